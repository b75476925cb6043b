import type { Transition, TransitionAction } from '@systole/pe';

/** Removes the matching actions from a transition, together with all actions that depend on them. */
export function withoutActions(transition: Transition, isHeld: (action: TransitionAction) => boolean): Transition {
  const { settings, actions, orderings } = transition;
  const held = new Set([...actions.entries()].flatMap(([index, action]) => (isHeld(action) ? [index] : [])));
  if (held.size === 0) return transition;
  const next = Map.groupBy(orderings, ([first]) => first);
  for (const first of held) for (const [, then] of next.get(first) ?? []) held.add(then); // the loop also visits the entries that it adds
  const kept = [...actions.keys()].filter((index) => !held.has(index));
  const place = new Map(kept.map((index, position) => [index, position]));
  return {
    settings,
    actions: actions.filter((_, index) => !held.has(index)),
    orderings: orderings.flatMap(([first, then]) => {
      const [before, after] = [place.get(first), place.get(then)];
      return before === undefined || after === undefined ? [] : [[before, after] as const];
    }),
  };
}
