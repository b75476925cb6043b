import type { Cib } from '@systole/cib';
import type { Transition } from '@systole/pe';
import { nodeState, transientAttributes } from '../status/node-state.ts';

/**
 * Lets a node go only after it has been looked at. A clean-up forgets what runs on a node, so nothing need be stopped there
 * before it leaves, and what then runs on is started elsewhere (simulator, seed 10198). Pacemaker orders a probe before the
 * node's shutdown only where something waits for the resource's stop.
 */
export function withFinalProbe(transition: Transition): Transition {
  const { actions, orderings } = transition;
  const looksFirst = actions.flatMap((shutdown, last) =>
    shutdown.operation === 'do_shutdown'
      ? actions.flatMap(({ operation, intervalMs, node }, first) =>
          operation === 'monitor' && (intervalMs ?? 0) === 0 && node === shutdown.node ? [[first, last] as const] : [],
        )
      : [],
  );
  return looksFirst.length === 0 ? transition : { ...transition, orderings: [...orderings, ...looksFirst] };
}

/**
 * Lets members go only after what is to be stopped on remote nodes. When all are told to leave, the first to go would take the
 * quorum with them, and nobody could give those orders any more (simulator, with remote nodes, seed 45). While a
 * majority of the members stays, a shutdown does not wait for these stops, which may take long.
 */
export function withRemoteStopsFirst(transition: Transition, cib: Cib): Transition {
  const { actions, orderings } = transition;
  const stops = actions.flatMap(({ operation, via }, index) =>
    operation === 'stop' && via !== undefined ? [index] : [],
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
