/** Reads the disks and the directories of a volume. */
import { resolve } from 'node:path';
import { sh } from '@systole/kernel';
import type { StorageRequest } from '../definition/request.ts';
import { isWithin } from '../state/service-data.ts';
import { usageError } from './planner.ts';

export function readDevice(path: string): string {
  if (/^\/dev\/[\w#+.:=@/-]+$/.test(path)) return resolve(path);
  throw usageError(`expected a block device such as /dev/vdb, not "${path}"`);
}

/** A node cannot run, or be repaired, without these. */
const vital = [
  '/etc/systole',
  '/var/lib/systole',
  '/var/lib/drbd',
  '/usr/lib/systole',
  '/usr/bin',
  '/boot',
  '/root',
  '/var/log',
];
const volatile = ['/proc', '/sys', '/dev', '/run', '/var/run', '/etc/systole', '/var/lib/systole'];

/**
 * The absolute paths of the directories, in a fixed order.
 *
 * @param base The absolute directory in which relative paths start.
 * @param composeVolumes The directories of a Compose project's volumes, or the name of one that does not exist yet.
 * @throws SystoleError `invalid`
 */
export function directoriesOf(
  request: StorageRequest,
  base: string,
  composeVolumes: readonly string[] = [],
): readonly string[] {
  const paths = request.directories.map((word) => {
    const names = (volume: string): boolean => volume === word || volume.endsWith(`_${word}`);
    const [found, other] = new Set(
      composeVolumes.filter((one) => one.endsWith('/_data') && names(one.split('/').at(-2) ?? '')),
    );
    if (other !== undefined) throw usageError(`--data: ${word} may mean ${found} or ${other}; specify the path`);
    if (found === undefined && composeVolumes.some((one) => !one.startsWith('/') && names(one)))
      throw usageError(
        `--data: the volume ${word} does not exist yet. Start the project once on one node, so that Compose creates it`,
      );
    return found ?? resolve(base, word);
  });
  const directories = [...new Set(paths)].toSorted();
  for (const path of directories) {
    const outer = directories.find((other) => other !== path && isWithin(path, other));
    if (outer !== undefined) throw usageError(sh`--data: ${path} is inside ${outer}; specify only one of them`);
    if (/[:\\\p{Cc}]|\s$/u.test(path))
      throw usageError(
        sh`--data: ${path} has a colon, a backslash, a control character or a trailing space; rename it`,
      );
    if (vital.some((one) => isWithin(one, path)) || volatile.some((one) => isWithin(path, one)))
      throw usageError(sh`--data: each node needs its own ${path}; specify only the directories of the service`);
  }
  return directories;
}
