/** Finds out whether the file system of a server's data directory is mounted. Otherwise, that directory is on the disk below it. */
import { realpath } from 'node:fs/promises';
import { ignoreCodes } from '@systole/kernel';
import { bootMounts } from '@systole/linux/system/boot-mounts';
import { textOrEmpty } from '@systole/linux/system/optional-file';
import { parseMounts } from '@systole/linux/system/separate-storage';
import type { Marks } from '../../src/replication/member.ts';

export interface DataMount {
  /** As the server's configuration names it. */
  readonly directory: string;
  readonly point: string;
}

const mountPoints = (): readonly string[] => parseMounts(textOrEmpty('/proc/self/mountinfo')).map(({ point }) => point);

/** The points that contain the directory, innermost first, without the root. */
async function above(directory: string, points: Iterable<string>): Promise<readonly string[]> {
  const path = (await realpath(directory).catch(ignoreCodes('ENOENT', 'ENOTDIR', 'ELOOP', 'EACCES'))) ?? directory;
  return [...points].filter((point) => `${path}/`.startsWith(`${point}/`)).toSorted((a, b) => b.length - a.length);
}

export const mountOf = async (directory: string): Promise<DataMount> => ({
  directory,
  point: (await above(directory, mountPoints()))[0] ?? '/',
});

/** The mount point that the data was last on, if it is not mounted. If that is unknown, `/etc/fstab` decides. */
export async function missingMount(
  directory: string,
  last: DataMount | undefined,
  fstab: string = textOrEmpty('/etc/fstab'),
): Promise<string | undefined> {
  const expected = last?.directory === directory ? [last.point] : await above(directory, bootMounts(fstab));
  const mounted = mountPoints();
  return expected.find((point) => point !== '/' && !mounted.includes(point));
}

/** Such a server still uses the directory that is now hidden. It has nothing of value, so it is killed and started again. */
export const hasMountReturned = (marks: Marks): boolean =>
  marks.has('unmounted') && mountPoints().includes(marks.get('unmounted') ?? '');
