/** Plans what `service remove` does with a replicated volume. */
import type { Configuration, ServiceParts, Volume } from '@systole/cib';
import { refused } from '@systole/procedures/run';
import { definitionOf } from '../definition/stored.ts';
import type { VolumeRelease } from '../steps/volume-tasks.ts';
import { type CopyState, newestCopy } from './copies.ts';

/** @throws SystoleError `refused` if the newest data may be on a node that is offline, unless the command is forced. */
export function releaseOf(
  configuration: Configuration,
  service: ServiceParts & { readonly volume: Volume },
  copies: readonly CopyState[],
  { suffix, isForced }: { readonly suffix: string; readonly isForced: boolean },
): VolumeRelease {
  const { name, volume } = service;
  const found = newestCopy(copies);
  const newest = found?.isOnline === true ? volume.copies.find(({ node }) => node === found.node) : undefined;
  const offline = copies.filter(({ isOnline }) => !isOnline).map(({ node }) => node);
  if (newest === undefined && !isForced)
    throw refused(
      `the newest data of ${name} cannot be read${offline.length === 0 ? `, because no copy is known to be current. Start ${volume.clone} on both nodes` : ` while ${offline.join(' and ')} is offline`}; see: systole status. To remove the service and leave the data on its disks, use --force`,
    );
  return {
    volume,
    suffix,
    units: definitionOf(configuration, service.name).units ?? [],
    nodes: copies.filter(({ isOnline }) => isOnline).map(({ node }) => node),
    ...(newest !== undefined && { newest }),
  };
}
