/** Reads the options that say where the data of a service is. */
import { resolve } from 'node:path';
import type { VolumeProtection } from '@systole/cib';
import { defined, sh } from '@systole/kernel';
import type { StorageRequest } from '@systole/services/definition/request';
import type { Settings } from '@systole/services/definition/settings';
import { isWithin } from '@systole/services/state/service-data';
import { UsageError } from '../../shell/failure.ts';

interface StorageOptions {
  readonly data?: readonly string[];
  readonly disk?: readonly string[];
  readonly 'data-from'?: string;
  readonly stateless?: boolean;
  readonly 'no-data'?: boolean;
  readonly 'local-data'?: boolean;
  readonly 'shared-data'?: boolean;
}

const declarations = ['no-data', 'local-data', 'shared-data'] as const;

const example = '  For example: --data /var/lib/wiki --disk /dev/vdb';

export function readDevice(path: string): string {
  if (/^\/dev\/[\w#+.:=@/-]+$/.test(path)) return resolve(path);
  throw new UsageError(`expected a block device such as /dev/vdb, not "${path}"`);
}

/** One declaration replaces the others. @throws UsageError */
export function declaredData(options: StorageOptions): Partial<Settings> {
  const [first, second] = declarations.filter((option) => options[option] === true);
  if (second !== undefined) throw new UsageError(`--${first} contradicts --${second}`);
  if (first === undefined) return {};
  return {
    hasNoData: first === 'no-data',
    hasLocalData: first === 'local-data',
    hasSharedData: first === 'shared-data',
    dataNode: options['data-from'],
  };
}

/** @throws UsageError */
export function readStorage(options: StorageOptions): StorageRequest | undefined {
  const { data = [], disk = [], 'data-from': source } = options;
  if (data.length + disk.length === 0 && (source === undefined || options['local-data'] === true)) return undefined;
  if (data.length + disk.length === 0) throw new UsageError('--data-from requires --data or --local-data', example);
  for (const option of ['stateless', ...declarations] as const)
    if (options[option] === true) throw new UsageError(`--${option} contradicts --data and --disk`);
  const disks = [...new Set(disk)].map((word) => {
    const [, node, path = ''] = /^(?:([^/=]+)=)?(.*)$/s.exec(word) ?? [];
    return { ...defined({ node }), path: readDevice(path) };
  });
  if (disks.length > 2 || new Set(disks.map(({ node }) => node)).size < disks.length)
    throw new UsageError(
      'a volume has one disk on each of two nodes. Specify --disk DEVICE, or --disk NODE=DEVICE for each of them',
    );
  if (data.length === 0)
    throw new UsageError('--disk requires --data. To change a disk, see: systole service replace-disk --help', example);
  return { directories: data, disks, ...defined({ source }) };
}

/** @throws UsageError */
export function readProtection(
  options: Partial<Record<`${'' | 'no-'}${keyof VolumeProtection}`, boolean>>,
): VolumeProtection | undefined {
  const choice = (option: keyof VolumeProtection): boolean | undefined => {
    if (options[`no-${option}`] !== true) return options[option];
    if (options[option] === true) throw new UsageError(`--${option} contradicts --no-${option}`);
    return false;
  };
  const protection = defined({ strict: choice('strict'), encrypt: choice('encrypt') });
  return Object.keys(protection).length === 0 ? undefined : protection;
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
