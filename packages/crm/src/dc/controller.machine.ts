/**
 * The controller's states: outside an active view (`pending`), determining the DC (`electing`), `following` the DC, or
 * being the `dc`.
 *
 * There is no vote. Every member ranks all members by the same facts (lowest feature set, then rank in the view), so
 * each knows the DC without asking. If all members came from the same view, the facts are known in advance and
 * `electing` takes no time. That is the failover path.
 *
 * The DC stays in `integrating` until the partition is ready for planning. It then alternates between `scheduling` and
 * `executing` until it is `idle`. It is `unplanned` after a policy engine failure, until the next attempt. It is
 * `waiting` if nothing can start but operations are in flight or `transition-delay` applies.
 *
 * A state change during scheduling makes the result stale. During execution it aborts the transition, unless it changes
 * only settings that would have produced the same plan. An abort does not wait for operations in flight.
 */
import { effect } from '@systole/kernel';
import { assign, setup } from 'xstate';

export type ControllerEvent =
  | { readonly type: 'viewEnded' }
  | { readonly type: 'viewActivated' }
  /** All members have the same CIB. */
  | { readonly type: 'agreed'; readonly dc: string }
  /** The partition is ready for planning: quorum is decided, and no member is still joining. */
  | { readonly type: 'fit' }
  /** The partition is no longer ready, because quorum is uncertain. */
  | { readonly type: 'unfit' }
  /** The status or configuration has changed since it was planned for. */
  | { readonly type: 'statusChanged'; readonly reason: string }
  /** The current transition may continue, but another may be needed after it. */
  | { readonly type: 'outdated' }
  | { readonly type: 'scheduled'; readonly next: 'executing' | 'waiting' | 'idle' }
  /** The result is stale, but all or part of it is executed anyway (`concurrent-changes.ts`). */
  | { readonly type: 'staleAccepted' }
  | { readonly type: 'staleDiscarded' }
  /** The policy engine failed on this CIB, so it is unknown whether anything is left to do. */
  | { readonly type: 'planFailed' }
  /** The transition has ended or was aborted. `isWaiting` is true if operation results are still expected. */
  | { readonly type: 'transitionEnded'; readonly isDone: boolean; readonly isWaiting: boolean }
  | { readonly type: 'recheck' };

interface ControllerInput {
  readonly self: string;
}

interface ControllerContext extends ControllerInput {
  readonly dc: string | undefined;
  /** Whether the state has changed since the CIB was passed to the policy engine. */
  readonly isStale: boolean;
}

export const controllerMachine = setup({
  types: {
    context: {} as ControllerContext,
    events: {} as ControllerEvent,
    input: {} as ControllerInput,
  },
  actions: {
    compareCibs: effect<Record<string, never>>(),
    lead: effect<Record<string, never>>(),
    stepDown: effect<Record<string, never>>(),
    checkReadiness: effect<Record<string, never>>(),
    schedule: effect<Record<string, never>>(),
    discardSchedule: effect<Record<string, never>>(),
    carryOut: effect<Record<string, never>>(),
    abortTransition: effect<{ readonly reason: string }>(),
    settle: effect<Record<string, never>>(),
    wait: effect<Record<string, never>>(),
    scheduleRecheck: effect<Record<string, never>>(),
    setStale: assign({ isStale: true }),
    setFresh: assign({ isStale: false }),
    rememberDc: assign({ dc: ({ event }) => (event.type === 'agreed' ? event.dc : undefined) }),
    forgetDc: assign({ dc: undefined }),
  },
  guards: {
    isSelf: ({ context, event }) => event.type === 'agreed' && event.dc === context.self,
    isStale: ({ context }) => context.isStale,
    isEmpty: ({ event }) => event.type === 'scheduled' && event.next === 'idle',
    mustWait: ({ context, event }) =>
      event.type === 'scheduled'
        ? event.next === 'waiting'
        : event.type === 'transitionEnded' && event.isDone && event.isWaiting && !context.isStale,
    isDone: ({ context, event }) => event.type === 'transitionEnded' && event.isDone && !context.isStale,
  },
}).createMachine({
  id: 'controller',
  context: ({ input }) => ({ ...input, dc: undefined, isStale: false }),
  initial: 'pending',
  on: {
    viewEnded: { target: '.pending' },
  },
  states: {
    pending: {
      entry: 'forgetDc',
      on: { viewActivated: 'electing' },
    },
    electing: {
      entry: { type: 'compareCibs', params: {} },
      on: {
        agreed: [
          { guard: 'isSelf', target: 'dc', actions: 'rememberDc' },
          { target: 'following', actions: 'rememberDc' },
        ],
      },
    },
    following: {},
    dc: {
      initial: 'integrating',
      entry: { type: 'lead', params: {} },
      exit: { type: 'stepDown', params: {} },
      states: {
        integrating: {
          entry: { type: 'checkReadiness', params: {} },
          on: { fit: 'scheduling', statusChanged: { actions: { type: 'checkReadiness', params: {} } } },
        },
        scheduling: {
          entry: ['setFresh', { type: 'schedule', params: {} }],
          on: {
            statusChanged: { actions: 'setStale' },
            unfit: { target: 'integrating', actions: { type: 'discardSchedule', params: {} } },
            scheduled: [
              { guard: 'isEmpty', target: 'idle' },
              { guard: 'mustWait', target: 'waiting' },
              { target: 'executing' },
            ],
            staleAccepted: 'executing',
            staleDiscarded: 'integrating',
            planFailed: [{ guard: 'isStale', target: 'integrating' }, { target: 'unplanned' }],
          },
        },
        executing: {
          entry: { type: 'carryOut', params: {} },
          on: {
            statusChanged: {
              actions: ['setStale', { type: 'abortTransition', params: ({ event }) => ({ reason: event.reason }) }],
            },
            outdated: { actions: 'setStale' },
            unfit: {
              actions: [
                'setStale',
                { type: 'abortTransition', params: { reason: 'membership or quorum has changed' } },
              ],
            },
            transitionEnded: [
              { guard: 'mustWait', target: 'waiting' },
              { guard: 'isDone', target: 'idle' },
              { target: 'integrating' },
            ],
          },
        },
        waiting: {
          entry: { type: 'wait', params: {} },
          on: {
            statusChanged: 'integrating',
            unfit: 'integrating',
            recheck: 'integrating',
            transitionEnded: [{ guard: 'mustWait' }, { guard: 'isDone', target: 'idle' }],
          },
        },
        unplanned: {
          entry: { type: 'scheduleRecheck', params: {} },
          on: { statusChanged: 'integrating', unfit: 'integrating', recheck: 'integrating' },
        },
        idle: {
          entry: { type: 'settle', params: {} },
          on: { statusChanged: 'integrating', unfit: 'integrating', recheck: 'integrating' },
        },
      },
    },
  },
});
