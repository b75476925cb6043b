/** What `status` shows of the actions that have not begun: what each of them waits for. */
import type { TransitionAction } from '@systole/pe';
import type { BlockedAction } from '@systole/te';
import type { NamedOperation, WaitingAction, WaitingActions } from '../context/messages.ts';
import { historyName } from '../context/transition-action.ts';
import type { HeldAction } from './hold-back.ts';

/** The list is sent to all members, so it stays small. */
const listedMax = 50;

export const noWaitingActions: WaitingActions = { actions: [], unlisted: 0 };

export interface WaitingSources {
  /** Left out of the current transition. */
  readonly held: readonly HeldAction[];
  /** Part of the current transition. */
  readonly blocked: readonly BlockedAction[];
  /** Postponed by `transition-delay`. */
  readonly delayed: readonly TransitionAction[];
}

export function waitingActions({ held, blocked, delayed }: WaitingSources): WaitingActions {
  const all: readonly WaitingAction[] = [
    ...held
      .filter(({ action, blocker }) => isShown(action) && !isSame(named(action), blocker))
      .map(({ action, blocker: { operation, resource, node } }) => ({
        ...named(action),
        waitsFor: { operation, ...(resource === undefined ? {} : { resource }), node },
      })),
    ...blocked
      .filter(({ action }) => isShown(action))
      .map(({ action, blocker }) => ({
        ...named(action),
        ...(blocker === undefined ? { cause: 'limit' as const } : { waitsFor: named(blocker) }),
      })),
    ...delayed.filter(isShown).map((action) => ({ ...named(action), cause: 'transition-delay' as const })),
  ];
  return { actions: all.slice(0, listedMax), unlisted: Math.max(0, all.length - listedMax) };
}

/** Monitors and notifications only accompany the actions that an operator is waiting for. */
const isShown = ({ kind, operation }: TransitionAction): boolean =>
  kind === 'fence' ||
  operation === 'do_shutdown' ||
  (kind === 'rsc' && !['monitor', 'notify', 'cancel', 'delete'].includes(operation));

function named(action: TransitionAction): NamedOperation {
  const { kind, operation, node = '' } = action;
  if (operation === 'do_shutdown') return { operation: 'shutdown', node };
  return kind === 'fence' ? { operation, node } : { operation, resource: historyName(action), node };
}

/** The policy engine plans an operation again until it has a result; that does not wait for itself. */
const isSame = (one: NamedOperation, other: NamedOperation): boolean =>
  one.operation === other.operation && one.resource === other.resource && one.node === other.node;
