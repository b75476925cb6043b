/** Schedules a small cluster and describes its actions in a form short enough for assertions. */
import { planActions } from '../../src/actions/plan-actions.ts';
import { assign } from '../../src/placement/assign.ts';
import { readConstraints } from '../../src/constraints/read-constraints.ts';
import type { ClusterState } from '../../src/cluster-state/cluster-state.ts';
import type { TransitionAction } from '../../src/graph/transition.ts';
import { type ClusterParts, clusterStateOf } from './cluster.ts';

export interface Decided {
  /** Real actions, sorted: `start web a` (operation, resource, node), `monitor/10000 web a`, `reboot a`. */
  readonly actions: readonly string[];
  /** Keys of the pseudo-actions. */
  readonly points: readonly string[];
  readonly cycles: readonly (readonly string[])[];
  readonly find: (words: string) => TransitionAction;
  /** Whether the first action completes before the second starts. Both must exist. */
  readonly isBefore: (first: string, then: string) => boolean;
}

const subject = (action: TransitionAction): string => action.instance ?? action.resource ?? action.key;

function words(action: TransitionAction): string {
  if (action.kind === 'pseudo') return action.key;
  if (action.kind === 'fence') return `${action.operation} ${action.node}`;
  if (action.operation === 'do_shutdown') return `shutdown ${action.node}`;
  const interval = action.intervalMs === undefined ? '' : `/${action.intervalMs}`;
  return `${action.operation}${interval} ${subject(action)} ${action.node}`;
}

export const decided = (parts: ClusterParts): Decided => decide(clusterStateOf(parts));

/** Replaces the opening tag of the first node's status entry, to set that node's state. */
export const decidedWithState = (state: string, parts: ClusterParts): Decided =>
  decide(clusterStateOf(parts, (xml) => xml.replace(/<node_state id="1"[^>]*>/, state)));

/** Edits the CIB's XML before it is parsed. */
export const decidedAfter = (edit: (xml: string) => string, parts: ClusterParts): Decided =>
  decide(clusterStateOf(parts, edit));

function decide(clusterState: ClusterState): Decided {
  const constraints = readConstraints(clusterState);
  const { transition, cycles } = planActions(clusterState, constraints, assign(clusterState, constraints));
  const { actions, orderings } = transition;
  const index = (wanted: string): number => {
    const at = actions.findIndex((action) => words(action) === wanted);
    if (at < 0) throw new Error(`no action "${wanted}" among: ${actions.map(words).join(', ')}`);
    return at;
  };
  return {
    actions: actions
      .filter((action) => action.kind !== 'pseudo')
      .map(words)
      .toSorted(),
    points: actions
      .filter((action) => action.kind === 'pseudo')
      .map(words)
      .toSorted(),
    cycles,
    find: (wanted) => actions[index(wanted)] as TransitionAction,
    isBefore: (first, then) => {
      const seen = new Set([index(first)]);
      for (const at of seen) for (const [a, b] of orderings) if (a === at) seen.add(b);
      return first !== then && seen.has(index(then));
    },
  };
}
