/**
 * An operator may start a resource anywhere while it is in maintenance or unmanaged. When that ends, the cluster forgets where it was
 * stopped, so those nodes are probed before it starts again. Where it was running, its monitor finds out.
 */
import { type Cib, handsOffSettings, type NodeState, resourceIdOf, resourcesWithin } from '@systole/cib';
import { isActive, mayRun, runsNothing } from './may-run.ts';
import { isInMaintenance } from './node-state.ts';
import { withoutRecords } from './operations.ts';

interface Forgotten {
  readonly node: string;
  readonly resource: string;
}

const nameOf = ({ id, name = id }: NodeState): string => name;

/** `before` and `after` are the CIB without and with a change. The nodes must clear their copies of the `forgotten` histories. */
export function afterMaintenance(before: Cib, after: Cib): { cib: Cib; forgotten: readonly Forgotten[] } {
  const ended = handsOffSettings(before.configuration).difference(handsOffSettings(after.configuration));
  const readyNodes = after.status.nodes.filter(
    (state) => isInMaintenance(before, nameOf(state)) && !isInMaintenance(after, nameOf(state)),
  );
  if (ended.size === 0 && readyNodes.length === 0) return { cib: after, forgotten: [] };
  const released = new Set([
    ...before.configuration.resources
      .flatMap(resourcesWithin)
      .filter(({ id, kind }) => kind !== 'template' && ended.has(`resource:${id}`))
      .flatMap(resourcesWithin)
      .map(({ id }) => id),
    // A resource is unmanaged everywhere while it runs on a node in maintenance.
    ...readyNodes.flatMap(({ history }) => history.filter(mayRun).map(({ id }) => resourceIdOf(id))),
  ]);
  const isEverything =
    ended.has('cluster') ||
    ended.has('defaults') ||
    before.configuration.resources.some(({ id, kind }) => kind === 'template' && ended.has(`resource:${id}`));
  const forgotten = after.status.nodes
    .filter(({ inCluster }) => inCluster === 'true')
    .flatMap((state) =>
      state.history
        .filter((entry) => !isActive(entry) && !runsNothing(entry.agent) && entry.shutdownLock === undefined)
        .filter(({ id }) => isEverything || readyNodes.includes(state) || released.has(resourceIdOf(id)))
        .map(({ id }) => ({ node: nameOf(state), resource: id })),
    );
  return { cib: forgotten.reduce((cib, one) => withoutRecords(cib, one.node, one.resource), after), forgotten };
}
