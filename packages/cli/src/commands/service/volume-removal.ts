/** What `service remove` does with a replicated volume, and where the data is afterwards. */
import type { StatusReport } from '@systole/api';
import type { Configuration, ServiceParts, Volume } from '@systole/cib';
import { sh } from '@systole/kernel';
import type { VolumeRelease } from '@systole/services/steps/volume-tasks';
import { copyStates } from '@systole/services/volume/copies';
import { releaseOf } from '@systole/services/volume/release';
import type { Context } from '../../shell/context.ts';
import { attachedDisks, newSuffix, surveyStorage } from './volume-survey.ts';

/** The command tells the operator to mount or erase these disks, and their names may have changed at a reboot. */
async function withCurrentNames(context: Context, volume: Volume): Promise<Volume> {
  const disks = await attachedDisks(context, volume, []);
  const copies = volume.copies.map((copy, index) => ({ ...copy, disk: disks[index]?.disk?.stablePath ?? copy.disk }));
  return { ...volume, copies };
}

export const warnOfMountPoints = (context: Context, node: string): void =>
  context.remark(
    `warning: ${node} is offline, and keeps its empty mount points. To remove them, run chattr -i and rmdir there, and delete systole-volume.conf in /etc/systemd/system/*.d`,
  );

/** @throws SystoleError `refused` if the newest data may be on a node that is offline, unless the command is forced. */
export async function planRelease(
  context: Context,
  configuration: Configuration,
  service: ServiceParts,
  status: StatusReport,
): Promise<VolumeRelease | undefined> {
  if (service.volume === undefined) return undefined;
  const volume = await withCurrentNames(context, service.volume);
  const copies = copyStates(configuration, volume, status);
  const options = { suffix: newSuffix(), isForced: context.options.isForced };
  const release = releaseOf(configuration, { ...service, volume }, copies, options);
  for (const { node, isOnline } of copies) if (!isOnline) warnOfMountPoints(context, node);
  return release;
}

/** Looks at the directories, because data that does not fit stays on the disk. */
export async function describeRelease(context: Context, { volume, newest }: VolumeRelease): Promise<string> {
  const { name, directories, copies } = volume;
  const found = newest && (await surveyStorage(context, name, { directories, disks: [] }, []));
  const facts = found?.find(({ node }) => node === newest?.node)?.storage.directories ?? [];
  const copied = facts.filter(({ exists }) => exists).map(({ path }) => path);
  const left = directories.filter((path) => !copied.includes(path));
  const disks = (newest === undefined ? copies : [newest]).map(
    ({ node, disk }) => `on ${node}: ${sh`mount -t ext4 ${disk} /mnt`}`,
  );
  return [
    ...(copied.length === 0 ? [] : [`Its data is in ${copied.join(', ')} on ${newest?.node}.`]),
    ...(left.length === 0
      ? []
      : [
          `The data of ${left.join(', ')} was not copied back. To read it in ${left.map((path) => `/mnt${path}`).join(', ')}, run ${disks.join(', or ')}`,
        ]),
    `The disks still have the volume: ${copies.map(({ node, disk }) => `${disk} on ${node}`).join(', ')}. To reuse one, erase it with wipefs --all.`,
  ].join('\n');
}
