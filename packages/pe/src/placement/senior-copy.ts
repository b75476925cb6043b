/** Chooses the copy that stays when a resource with `allow-duplicates` is found on several nodes after a split brain. */
import { allowsDuplicates, type Configuration, type OperationRecord } from '@systole/cib';
import type { Instance, Node } from '../cluster-state/nodes-and-instances.ts';

/** A pending operation has no call id yet, and is the newest. */
const order = ({ callId }: OperationRecord): number => (callId < 0 ? Number.MAX_SAFE_INTEGER : callId);

/**
 * The node whose copy has been running the longest, which clients are most likely to be using. Undefined if the times of the
 * starts, which have a resolution of one second, do not decide it.
 */
export function seniorCopy(configuration: Configuration, instance: Instance): Node | undefined {
  if (instance.kind !== 'primitive' || instance.partialMigration !== undefined) return undefined;
  if (instance.parent?.kind === 'clone' || !allowsDuplicates(configuration, instance.configId)) return undefined;
  const copies = instance.activeNodes
    .filter((node) => node.isOnline && !node.isUnclean)
    .map((node) => {
      const records = instance.histories.find((history) => history.node === node)?.source.operations ?? [];
      const [latest] = records.filter(({ intervalMs }) => intervalMs === 0).toSorted((a, b) => order(b) - order(a));
      const isServing = latest?.status === 0 && latest.exitCode === 0 && latest.operation !== 'migrate_to';
      return { node, since: (isServing ? latest.lastChange : undefined) ?? Number.MAX_SAFE_INTEGER };
    });
  const earliest = Math.min(...copies.map(({ since }) => since));
  const [senior, ...tied] = copies.filter(({ since }) => since === earliest);
  return copies.length > 1 && tied.length === 0 ? senior?.node : undefined;
}
