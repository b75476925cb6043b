/** What `service remove` does with a replicated volume. */
import type { ServiceParts, Volume } from '@systole/cib';
import type { VolumeRelease } from '../steps/volume-tasks.ts';
import { copyStates } from '../volume/copies.ts';
import { releaseOf } from '../volume/release.ts';
import type { Planner, Planning } from './planner.ts';
import { attachedDisks, newSuffix } from './volume-survey.ts';

/** The command tells the operator to mount or erase these disks, and their names may have changed at a reboot. */
function* withCurrentNames(planner: Planner, volume: Volume): Planning<Volume> {
  const disks = yield* attachedDisks(planner, volume, []);
  const copies = volume.copies.map((copy, index) => ({ ...copy, disk: disks[index]?.disk?.stablePath ?? copy.disk }));
  return { ...volume, copies };
}

export const warnOfMountPoints = (planner: Planner, node: string): void =>
  planner.remark(
    `warning: ${node} is offline, and keeps its empty mount points. To remove them, run chattr -i and rmdir there, and delete systole-volume.conf in /etc/systemd/system/*.d`,
  );

/** @throws SystoleError `refused` if the newest data may be on a node that is offline, unless the command is forced. */
export function* planRelease(planner: Planner, service: ServiceParts): Planning<VolumeRelease | undefined> {
  if (service.volume === undefined) return undefined;
  const [{ configuration }, { status }] = [planner.cib, planner];
  const volume = yield* withCurrentNames(planner, service.volume);
  const copies = copyStates(planner.cib, volume, status);
  const options = { suffix: newSuffix(planner), isForced: planner.isForced };
  const release = releaseOf(configuration, { ...service, volume }, copies, options);
  for (const { node, isOnline } of copies) if (!isOnline) warnOfMountPoints(planner, node);
  return release;
}
