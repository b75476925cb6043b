/** Schedules a small cluster and describes its actions in a form short enough for assertions. */
import type { Decision, TransitionAction } from '@systole/pe';
import { schedule } from './checked.ts';
import { cibOf, type ClusterParts, noon } from './cluster.ts';

export interface Decided {
  /** Real actions, sorted: `start web a` (operation, resource, node), `monitor/10000 web a`, `reboot a`. */
  readonly actions: readonly string[];
  /** The same without probes, monitors and their cancellations. */
  readonly changes: readonly string[];
  readonly messages: readonly string[];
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

export const decided = (parts: ClusterParts): Decided => planOf(schedule(cibOf(parts), { now: noon }));

/** Replaces the opening tag of the first node's status entry, to set that node's state. */
export const decidedWithState = (state: string, parts: ClusterParts): Decided =>
  decidedAfter((xml) => xml.replace(/<node_state id="1"[^>]*>/, state), parts);

/** Edits the CIB's XML before it is parsed. */
export const decidedAfter = (edit: (xml: string) => string, parts: ClusterParts): Decided =>
  planOf(schedule(cibOf(parts, edit), { now: noon }));

export function planOf({ transition, messages }: Decision): Decided {
  const { actions, orderings } = transition;
  const index = (wanted: string): number => {
    const at = actions.findIndex((action) => words(action) === wanted);
    if (at < 0) throw new Error(`no action "${wanted}" among: ${actions.map(words).join(', ')}`);
    return at;
  };
  const real = actions
    .filter((action) => action.kind !== 'pseudo')
    .map(words)
    .toSorted();
  return {
    actions: real,
    changes: real.filter((action) => !/^(?:monitor|cancel)/u.test(action)),
    messages: messages.map(({ text }) => text),
    find: (wanted) => actions[index(wanted)] as TransitionAction,
    isBefore: (first, then) => {
      const seen = new Set([index(first)]);
      for (const at of seen) for (const [a, b] of orderings) if (a === at) seen.add(b);
      return first !== then && seen.has(index(then));
    },
  };
}
