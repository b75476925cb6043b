/**
 * Computes a resource's *offer*: the integer that it adds, for each node, to the scores of a colocated resource. The
 * offer depends on the resource's own scores and the colocation's weight, but not on the scores that it is added to.
 */
import { INFINITY } from '@systole/cib';
import { ABSENT, type PlacementState, type ColocationLink, type Slot } from './placement-state.ts';
import { locatedScores } from './location-scores.ts';
import { hasInfluence } from './colocation-links.ts';
import { placeValue } from './same-place.ts';

/** The amount that `source` adds on each node when reached through `link`; 0 where it has no preference. */
export function offerOf(
  state: PlacementState,
  source: Slot,
  target: Slot,
  link: ColocationLink,
  factor: number,
): Int32Array {
  const offered = offeredScores(source, link, state);
  const best = bestByPlace(state, offered, source, target, link.nodeAttribute);
  const offer = new Int32Array(offered.length);
  for (let at = 0; at < offer.length; at += 1) {
    const score = best(at);
    if (factor < 0 && score < 0 && !mayCountAvoidance(link, score)) continue;
    offer[at] = weakened(factor, score);
  }
  return offer;
}

/** `factor` × `score`, rounded to the nearest integer. A non-zero product never rounds to 0. */
function weakened(factor: number, score: number): number {
  const exact = Math.fround(factor * score);
  const rounded = Math.trunc(exact < 0 ? exact - 0.5 : exact + 0.5);
  if (rounded !== 0 || score === 0) return rounded;
  return factor > 0 ? 1 : factor < 0 ? -1 : 0;
}

/**
 * Whether a dependent's negative score may attract an anti-colocated primary. Normally it must not, or the primary
 * would move whenever the dependent fails somewhere. The exception is a dependent with only one allowed node, if its
 * score outweighs the primary's stickiness.
 */
function mayCountAvoidance(link: ColocationLink, score: number): boolean {
  return link.primary.instance.stickiness < -score && hasInfluence(link) && isAllowedOnOne(link.dependent);
}

function isAllowedOnOne(slot: Slot): boolean {
  let allowed = 0;
  for (const score of slot.scores) if (score >= 0) allowed += 1;
  return allowed === 1;
}

/**
 * The source's scores. Only a group's first member holds the group's location scores, so they are added here for a
 * later member that has its own explicit colocation.
 */
function offeredScores(source: Slot, link: ColocationLink, state: PlacementState): Int32Array {
  const group = source.parent;
  if (source !== link.dependent || !link.isExplicit || group?.kind !== 'group' || source === group.children[0]) {
    return source.scores;
  }
  return locatedScores(source, state.constraints.locationsOf.get(group.instance) ?? []);
}

/**
 * Returns a lookup of the source's best score among the nodes that share a given node's value of the colocation
 * attribute.
 */
function bestByPlace(
  state: PlacementState,
  offered: Int32Array,
  source: Slot,
  target: Slot,
  attribute: string,
): (at: number) => number {
  const { nodeSlots } = state;
  if (attribute === '#uname' && !state.hasGuests) {
    return (at) => {
      const score = offered[at] ?? ABSENT;
      return score === ABSENT || nodeSlots[at]?.isAvailable !== true ? -INFINITY : Math.max(score, -INFINITY);
    };
  }
  const best = new Map<string | undefined, number>();
  for (const nodeSlot of nodeSlots) {
    const score = offered[nodeSlot.index] ?? ABSENT;
    if (score === ABSENT || !nodeSlot.isAvailable) continue;
    const value = placeValue(state, nodeSlot, attribute, source);
    if (score > (best.get(value) ?? -INFINITY)) best.set(value, score);
  }
  return (at) => {
    const nodeSlot = nodeSlots[at];
    return nodeSlot === undefined ? -INFINITY : (best.get(placeValue(state, nodeSlot, attribute, target)) ?? -INFINITY);
  };
}
