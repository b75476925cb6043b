/**
 * An operator may start a resource anywhere while it is in maintenance or unmanaged. When that ends, the cluster forgets where it was
 * stopped, so those nodes are probed before it starts again. Where it was running, its monitor finds out.
 *
 * Only the policy engine evaluates all the settings and rules that decide this. The DC therefore records the engine's result in the
 * status, and executes no plan that differs from the record.
 */
import { type Cib, type NodeState, resourceIdOf, type Unmanaged } from '@systole/cib';
import { isActive, runsNothing } from './may-run.ts';
import { withoutRecords } from './operations.ts';

interface Forgotten {
  readonly node: string;
  readonly resource: string;
}

export const nothingUnmanaged: Unmanaged = { resources: [], nodes: [] };

const nameOf = ({ id, name = id }: NodeState): string => name;

const isSameList = (a: readonly string[], b: readonly string[]): boolean =>
  a.length === b.length && a.every((one, index) => one === b[index]);

export function isRecorded(
  { status: { unmanaged = nothingUnmanaged } }: Cib,
  { resources, nodes }: Unmanaged,
): boolean {
  return isSameList(unmanaged.resources, resources) && isSameList(unmanaged.nodes, nodes);
}

/** Records what is unmanaged now. The nodes must clear their copies of the `forgotten` histories. */
export function withUnmanaged(
  cib: Cib,
  { resources, nodes }: Unmanaged,
): { cib: Cib; forgotten: readonly Forgotten[] } {
  if (isRecorded(cib, { resources, nodes })) return { cib, forgotten: [] };
  const { unmanaged: before = nothingUnmanaged, ...status } = cib.status;
  const released = new Set(before.resources).difference(new Set(resources));
  const readyNodes = new Set(before.nodes).difference(new Set(nodes));
  const forgotten = status.nodes
    .filter(({ inCluster }) => inCluster === 'true')
    .flatMap((state) =>
      state.history
        .filter((entry) => !isActive(entry) && !runsNothing(entry.agent) && entry.shutdownLock === undefined)
        .filter(({ id }) => readyNodes.has(nameOf(state)) || released.has(resourceIdOf(id)))
        .map(({ id }) => ({ node: nameOf(state), resource: id })),
    );
  const isEmpty = resources.length === 0 && nodes.length === 0;
  const recorded: Cib = { ...cib, status: isEmpty ? status : { ...status, unmanaged: { resources, nodes } } };
  return { cib: forgotten.reduce((after, one) => withoutRecords(after, one.node, one.resource), recorded), forgotten };
}
