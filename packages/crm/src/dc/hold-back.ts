/**
 * Removes from a transition the actions that must wait for operations in flight. The remaining actions are safe whatever the
 * results of those operations are; `docs/decisions/0021-planning-around-pending-operations.md` has the argument.
 */
import type { Transition, TransitionAction } from '@systole/pe';
import { historyName } from '../context/transition-action.ts';
import { affectsOthers, type InFlight, isMigration } from './in-flight.ts';
import { withoutActions } from './without-actions.ts';

export interface HeldAction {
  readonly action: TransitionAction;
  /** One of the operations that it waits for. */
  readonly blocker: InFlight;
}

export interface HeldBack {
  /** What can be executed now. */
  readonly transition: Transition;
  readonly held: readonly HeldAction[];
}

export function holdBack(planned: Transition, inFlight: readonly InFlight[]): HeldBack {
  if (inFlight.length === 0) return { transition: planned, held: [] };
  const blockers = blockersOf(planned, inFlight);
  return {
    transition: withoutActions(planned, (_, index) => blockers.has(index)),
    held: planned.actions.flatMap((action, index) => {
      const blocker = blockers.get(index);
      return blocker === undefined ? [] : [{ action, blocker }];
    }),
  };
}

/** For each action that must wait, by its index, the operation that it waits for. */
function blockersOf(
  { actions, orderings, pending }: Transition,
  inFlight: readonly InFlight[],
): ReadonlyMap<number, InFlight> {
  const blockers = new Map<number, InFlight>();
  const block = (index: number, blocker: InFlight | undefined): void => {
    if (blocker !== undefined && !blockers.has(index)) blockers.set(index, blocker);
  };
  const byResource = Map.groupBy(inFlight, ({ resource }) => resource);
  const fencing = byResource.get(undefined) ?? [];
  const orphanedProbe = probeOfRemoved(actions, inFlight);
  for (const [index, action] of actions.entries()) {
    if (action.kind === 'pseudo') continue;
    if (action.operation === 'start') block(index, orphanedProbe);
    block(
      index,
      fencing.find((fence) => waitsForFencing(action, fence)),
    );
    if (action.kind === 'fence') continue;
    if (action.operation === 'do_shutdown')
      block(
        index,
        inFlight.find((one) => involves(one, action.node)),
      );
    else
      block(
        index,
        byResource.get(historyName(action))?.find((one) => conflicts(action, one)),
      );
  }
  for (const { resource, node, actions: dependents } of pending?.operations ?? []) {
    const blocker = byResource.get(resource)?.find((one) => one.node === node);
    for (const index of dependents) block(index, blocker);
  }
  const next = Map.groupBy([...orderings, ...(pending?.restarts ?? [])], ([first]) => first);
  // Iterating a map also visits the entries that are added meanwhile.
  for (const [first, blocker] of blockers) for (const [, then] of next.get(first) ?? []) block(then, blocker);
  return blockers;
}

/** A probe that the new plan does not repeat is of a resource that was removed. It may find a service that any new resource manages. */
function probeOfRemoved(actions: Transition['actions'], inFlight: readonly InFlight[]): InFlight | undefined {
  const probes = inFlight.filter(({ isProbe }) => isProbe === true);
  if (probes.length === 0) return undefined;
  const monitored = new Set(actions.filter(({ operation }) => operation === 'monitor').map(historyName));
  return probes.find(({ resource = '' }) => !monitored.has(resource));
}

/** Nothing is ordered on a node that is being fenced, and no second fencing action targets it. */
const waitsForFencing = ({ kind, node }: TransitionAction, fence: InFlight): boolean =>
  node === fence.node && (kind === 'fence' || fence.operation !== 'on');

const involves = ({ node, source, target, notifier }: InFlight, name: string | undefined): boolean =>
  name !== undefined && [node, source, target, notifier].includes(name);

/**
 * For two operations of one resource. Monitors and probes on other nodes may run, except during a live migration, when their
 * results would be outdated at once.
 */
const conflicts = ({ operation, node }: TransitionAction, running: InFlight): boolean =>
  node === running.node ||
  isMigration(running.operation) ||
  (affectsOthers(operation) && affectsOthers(running.operation));
