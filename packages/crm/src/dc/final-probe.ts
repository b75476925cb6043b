import type { Cib } from '@systole/cib';
import type { Transition } from '@systole/pe';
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
 * Orders stops on remote nodes before the shutdown of members. When the whole cluster shuts down, the first members to
 * leave would otherwise take quorum with them, and no member could issue those stops. If a majority of the members
 * stays, shutdowns do not wait for these stops, which may take long.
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
