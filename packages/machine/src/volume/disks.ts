/** Decides whether a block device may be overwritten. */
import { closeSync, constants, openSync, readdirSync, readFileSync, readSync, realpathSync, statSync } from 'node:fs';
import { basename } from 'node:path';
import type { DiskFacts, StorageSurvey } from '@systole/api';
import { defined, sh } from '@systole/kernel';
import { deviceNumber } from '@systole/linux/system/device-number';
import { attempt, ifPresent, run } from './programs.ts';
import { mounts, type OpenFile, openFiles, processNames } from './usage.ts';

/** Each candidate costs a process. */
const sparesMax = 8;

const sysfs = (name: string, file: string): string =>
  ifPresent(() => readFileSync(`/sys/class/block/${name}/${file}`, 'utf8').trim()) ?? '';

const list = (directory: string): readonly string[] => (ifPresent(() => readdirSync(directory)) ?? []).toSorted();

const partitionsOf = (name: string): readonly string[] =>
  list(`/sys/class/block/${name}`).filter((one) => one.startsWith(name));

/** A device file can have any name. Without udev, for example, those in `/dev/mapper` are not links to `dm-N`. */
const kernelNameOf = (device: string): string =>
  basename(
    ifPresent(() =>
      realpathSync(`/sys/dev/block/${deviceNumber(statSync(device, { bigint: true }).rdev).join(':')}`),
    ) ?? device,
  );

const signaturesOf = (device: string): readonly string[] => [
  ...new Set(run('wipefs', '--noheadings', '--output', 'TYPE', device).match(/\S+/g)),
];

/** Opens the device exclusively, which fails while the kernel uses it. */
function firstBytes(device: string): string | undefined {
  let descriptor: number;
  try {
    descriptor = openSync(device, constants.O_RDONLY | constants.O_EXCL);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EBUSY') return undefined;
    throw error;
  }
  try {
    const buffer = Buffer.alloc(8);
    return buffer.toString('latin1', 0, readSync(descriptor, buffer));
  } finally {
    closeSync(descriptor);
  }
}

function problemOf(device: string, files: readonly OpenFile[], signatures: typeof signaturesOf): string | undefined {
  const name = kernelNameOf(device);
  const mount = mounts().find((one) => one.device === sysfs(name, 'dev'));
  const [holders, partitions] = [list(`/sys/class/block/${name}/holders`), partitionsOf(name)];
  // udev reads a device briefly whenever it has changed.
  const users = processNames(files.filter(({ path }) => path === device)).filter((one) => !one.includes('udev'));
  if (Number(sysfs(name, 'size')) === 0) return 'has no medium';
  if (sysfs(name, 'ro') === '1') return 'is read-only';
  if (mount !== undefined) return `is mounted on ${mount.point}`;
  if (partitions.length > 0) return `has partitions (${partitions.join(', ')})`;
  if (holders.length + users.length > 0) return `is in use by ${[...holders, ...users].join(', ')}`;
  const start = firstBytes(device);
  if (start === undefined) return 'is in use, for example as swap or by DRBD';
  const types = signatures(device);
  if (types.length > 0)
    return `has a signature (${types.join(', ')}). If you no longer need its contents, erase it: ${sh`wipefs --all ${device}`}`;
  // wipefs does not know the disks of SBD, for example.
  return /^[ -~]{8}$/.test(start) ? `has an unknown signature ("${start}")` : undefined;
}

function stablePathOf(path: string, device: string): string {
  const links = ['by-id', 'by-partuuid', 'by-path'].flatMap((kind) =>
    list(`/dev/disk/${kind}`).map((name) => `/dev/disk/${kind}/${name}`),
  );
  return links.find((link) => /^[\w#+.:=@/-]+$/.test(link) && ifPresent(() => realpathSync(link)) === device) ?? path;
}

export function inspectDisk(path: string, files: readonly OpenFile[], signatures = signaturesOf): DiskFacts {
  const device = ifPresent(() => realpathSync(path));
  if (device === undefined || !statSync(device).isBlockDevice())
    return { path, stablePath: path, bytes: 0, problem: device ? 'is not a block device' : 'does not exist' };
  return {
    path,
    stablePath: stablePathOf(path, device),
    bytes: Number(sysfs(kernelNameOf(device), 'size')) * 512,
    ...defined({ problem: problemOf(device, files, signatures) }),
  };
}

const pathOf = (name: string): string =>
  name.startsWith('dm-') ? `/dev/mapper/${sysfs(name, 'dm/name')}` : `/dev/${name}`;

export function spareDisks(files: readonly OpenFile[]): readonly DiskFacts[] {
  const mounted = new Set(mounts().map(({ device }) => device));
  return list('/sys/class/block')
    .filter((name) => !/^(?:loop|z?ram|drbd|sr|fd|nbd)\d/.test(name) && partitionsOf(name).length === 0)
    .filter((name) => Number(sysfs(name, 'size')) > 0 && !mounted.has(sysfs(name, 'dev')))
    .slice(0, sparesMax)
    .map((name) => inspectDisk(pathOf(name), files))
    .filter(({ problem }) => problem === undefined);
}

/** As the agent finds its disk (`disk.sh`). Reading one of DRBD's own devices would block while its writes are suspended. */
export const copyIds = (): readonly string[] =>
  list('/sys/class/block').flatMap((name) => {
    const bytes = Math.floor(Number(sysfs(name, 'size')) / 8) * 4096;
    if (bytes === 0 || name.startsWith('drbd')) return [];
    const { isOk, stdout } = attempt(
      'blkid',
      '-p',
      '--size',
      String(bytes),
      '-n',
      'drbd',
      '-s',
      'UUID',
      '-o',
      'value',
      pathOf(name),
    );
    return isOk && stdout.trim() !== '' ? stdout.trim().toUpperCase().padStart(16, '0') : [];
  });

/** By DRBD's device number. */
export const attachedDisks = (): NonNullable<StorageSurvey['attached']> =>
  Object.fromEntries(
    list('/sys/class/block')
      .filter((name) => /^drbd\d+$/.test(name))
      .flatMap((name) =>
        list(`/sys/class/block/${name}/slaves`).map((disk) => [
          name.slice(4),
          { ...inspectDisk(pathOf(disk), []), deviceBytes: Number(sysfs(name, 'size')) * 512 },
        ]),
      ),
  );

/** The disk may have been put to use since the command checked it. The agent checks the signatures, because it knows its own. */
export function needUnused(path: string): void {
  const { problem } = inspectDisk(path, openFiles(), () => []);
  if (problem !== undefined) throw new Error(`${path} ${problem}`);
}
