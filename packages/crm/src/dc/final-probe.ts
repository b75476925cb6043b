import type { Cib } from '@systole/cib';
import type { Transition } from '@systole/pe';
import { areAllShuttingDown } from '../status/cluster-stop.ts';
import { nodeState, transientAttributes } from '../status/node-state.ts';

/**
 * Orders a node's probes before its shutdown. A cleanup erases what is known to run on the node, so it could otherwise
 * leave without stopping anything, and resources still running there would be started elsewhere too. Pacemaker orders a
 * probe before the shutdown only if something waits for the resource's stop.
 */
export function withFinalProbe(transition: Transition): Transition {
  const { actions, orderings } = transition;
  const finalProbes = actions.flatMap((shutdown, last) =>
    shutdown.operation === 'do_shutdown'
      ? actions.flatMap(({ operation, intervalMs, node }, first) =>
          operation === 'monitor' && (intervalMs ?? 0) === 0 && node === shutdown.node ? [[first, last] as const] : [],
        )
      : [],
  );
  return finalProbes.length === 0 ? transition : { ...transition, orderings: [...orderings, ...finalProbes] };
}

/**
 * Whether all members must stay until the last resource has stopped. The first to leave would take quorum with them, and
 * a watchdog resets a node that is still stopping resources without quorum. They do not wait for fencing, which may fail.
 */
export const shutsDownTogether = (actions: Transition['actions'], cib: Cib): boolean =>
  areAllShuttingDown(cib) && !actions.some(({ kind }) => kind === 'fence');

/**
 * Orders stops before the shutdown of members that would take quorum with them: all stops if the members shut down
 * together, and otherwise those on remote nodes, which no member could issue afterwards. If a majority of the members
 * stays, shutdowns do not wait for these stops, which may take long.
 */
export function withStopsFirst(transition: Transition, cib: Cib): Transition {
  const { actions, orderings } = transition;
  const isTogether = shutsDownTogether(actions, cib);
  const stops = actions.flatMap(({ kind, operation, via }, index) =>
    operation === 'stop' && (via !== undefined || (isTogether && kind === 'rsc')) ? [index] : [],
  );
  if (stops.length === 0 || keepsMajority(cib)) return transition;
  const shutdowns = actions.flatMap(({ operation }, index) => (operation === 'do_shutdown' ? [index] : []));
  const further = shutdowns.flatMap((last) => stops.map((first) => [first, last] as const));
  return { ...transition, orderings: [...orderings, ...further] };
}

function keepsMajority(cib: Cib): boolean {
  const members = cib.configuration.nodes.filter(({ type = 'member' }) => type === 'member');
  const staying = members
    .map(({ name }) => nodeState(cib, name))
    .filter((state) => state?.inCluster === 'true' && !transientAttributes(state).has('shutdown'));
  return 2 * staying.length > members.length;
}
