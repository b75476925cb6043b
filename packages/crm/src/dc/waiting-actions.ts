/** Builds the list that `status` shows of actions that have not started, and what each is waiting for. */
import type { Transition, TransitionAction } from '@systole/pe';
import type { BlockedAction } from '@systole/te';
import type { NamedOperation, WaitingAction, WaitingActions } from '../contract/messages.ts';
import { historyName } from '../contract/transition-action.ts';
import type { HeldAction } from './hold-back.ts';

/** Limits the list, which is sent to all members. */
export const listedMax = 50;

export const noWaitingActions: WaitingActions = { actions: [], unlisted: 0 };

export interface WaitingSources {
  /** Actions left out of the current transition. */
  readonly held: readonly HeldAction[];
  /** Actions in the current transition that cannot start yet. */
  readonly blocked: readonly BlockedAction[];
  /** Actions postponed by `transition-delay`. */
  readonly delayed: readonly TransitionAction[];
  readonly watches?: Transition['watches'];
}

export function waitingActions({ held, blocked, delayed, watches = [] }: WaitingSources): WaitingActions {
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
    ...watches.map(({ awaits, resource, node, next }) => ({
      operation: 'update',
      resource,
      node: next,
      waitsFor: { operation: awaits, resource, node },
    })),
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

/** The policy engine plans an operation again until it has a result. That copy is not shown as waiting for itself. */
const isSame = (one: NamedOperation, other: NamedOperation): boolean =>
  one.operation === other.operation && one.resource === other.resource && one.node === other.node;
