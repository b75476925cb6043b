/** Reads the disks and the directories of a volume. */
import { resolve } from 'node:path';
import { sh } from '@systole/kernel';
import type { StorageRequest } from '@systole/services/definition/request';
import { isWithin } from '@systole/services/state/service-data';
import { UsageError } from '../../shell/failure.ts';

export function readDevice(path: string): string {
  if (/^\/dev\/[\w#+.:=@/-]+$/.test(path)) return resolve(path);
  throw new UsageError(`expected a block device such as /dev/vdb, not "${path}"`);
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
 * @param composeVolumes The directories of a Compose project's volumes, or the name of one that does not exist yet.
 * @throws UsageError
 */
export function directoriesOf(request: StorageRequest, composeVolumes: readonly string[] = []): readonly string[] {
  const paths = request.directories.map((word) => {
    const names = (volume: string): boolean => volume === word || volume.endsWith(`_${word}`);
    const [found, other] = new Set(
      composeVolumes.filter((one) => one.endsWith('/_data') && names(one.split('/').at(-2) ?? '')),
    );
    if (other !== undefined) throw new UsageError(`--data: ${word} may mean ${found} or ${other}; specify the path`);
    if (found === undefined && composeVolumes.some((one) => !one.startsWith('/') && names(one)))
      throw new UsageError(
        `--data: the volume ${word} does not exist yet. Start the project once on one node, so that Compose creates it`,
      );
    return found ?? resolve(word);
  });
  const directories = [...new Set(paths)].toSorted();
  for (const path of directories) {
    const outer = directories.find((other) => other !== path && isWithin(path, other));
    if (outer !== undefined) throw new UsageError(sh`--data: ${path} is inside ${outer}; specify only one of them`);
    if (/[:\\\p{Cc}]|\s$/u.test(path))
      throw new UsageError(
        sh`--data: ${path} has a colon, a backslash, a control character or a trailing space; rename it`,
      );
    if (vital.some((one) => isWithin(one, path)) || volatile.some((one) => isWithin(path, one)))
      throw new UsageError(sh`--data: each node needs its own ${path}; specify only the directories of the service`);
  }
  return directories;
}
