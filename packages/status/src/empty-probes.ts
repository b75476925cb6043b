/**
 * Removes probes that found nothing. Every node has a history for every resource, and in the largest cluster 31 of 32
 * consist of such a probe. The policy engine needs them, but the status is the same without them and is computed six
 * times faster.
 */
import type { Cib, Resource, ResourceHistory } from '@systole/cib';
import { expectedExitCode } from '@systole/pe';
import { resourceIds } from './configured-resources.ts';

const notRunning = 7;

/**
 * Keeps the probes of clones and bundles, which determine instance numbers, and those that may reveal how a migration
 * ended.
 */
export function withoutEmptyProbes(cib: Cib): Cib {
  const { configuration, status } = cib;
  const plain = new Set(resourceIds(configuration.resources.filter(isSingle)));
  for (const { history } of status.nodes)
    for (const { id, operations } of history)
      if (operations.some(({ operation }) => operation.startsWith('migrate_'))) plain.delete(id);
  const nodes = status.nodes.map((node) => ({
    ...node,
    history: node.history.filter((history) => !(plain.has(history.id) && isEmptyProbe(history))),
  }));
  return { ...cib, status: { ...status, nodes } };
}

const isSingle = ({ kind }: Resource): boolean => kind === 'primitive' || kind === 'group';

const isEmptyProbe = ({ operations, shutdownLock }: ResourceHistory): boolean =>
  shutdownLock === undefined &&
  operations.every(
    (record) =>
      record.operation === 'monitor' &&
      record.intervalMs === 0 &&
      record.status === 0 &&
      record.exitCode === notRunning &&
      expectedExitCode(record) === notRunning,
  );
