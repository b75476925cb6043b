/** Checks whether a transition would have been planned the same with the current settings. */
import type { Cib } from '@systole/cib';
import type { Transition } from '@systole/pe';

/** The policy engine's earlier input, updated with the current configuration, tickets and transient attributes. */
export function withSettingsOf(asked: Cib, now: Cib): Cib {
  const states = new Map(now.status.nodes.map((state) => [state.id, state]));
  const nodes = asked.status.nodes.map((state) => {
    const { transientAttributes = state.transientAttributes } = states.get(state.id) ?? {};
    return transientAttributes === state.transientAttributes ? state : { ...state, transientAttributes };
  });
  return { ...asked, configuration: now.configuration, status: { ...now.status, nodes } };
}

/** The policy engine is deterministic, including the order of actions, so plans can be compared element by element. */
export function isSamePlan(one: Transition, other: Transition): boolean {
  return (
    one.actions.length === other.actions.length &&
    one.orderings.length === other.orderings.length &&
    one.actions.every((action, index) => JSON.stringify(action) === JSON.stringify(other.actions[index])) &&
    JSON.stringify(one.pending) === JSON.stringify(other.pending) &&
    one.orderings.every(
      ([first, then], index) => first === other.orderings[index]?.[0] && then === other.orderings[index][1],
    )
  );
}
