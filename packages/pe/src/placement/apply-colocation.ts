/**
 * Applies a colocation to its dependent after the primary has been placed. It changes the dependent's node scores if
 * the dependent is still unassigned, and its promotion priority if only its role remains to be chosen.
 */
import { INFINITY } from '@systole/cib';
import {
  ABSENT,
  anyAvailable,
  NOWHERE,
  placeOf,
  placeScoreOf,
  PROMOTED,
  isAnyBlocked,
  roleOf,
  sum,
  UNKNOWN,
  UNPROMOTED,
  type PlacementState,
  type ColocationLink,
  type Slot,
} from './placement-state.ts';
import { containerIn, innerOf } from './bundle-parts.ts';
import { leaveUnassigned } from './choose-node.ts';
import { effectOf } from './colocation-effect.ts';
import { sortedNodeSlots } from './compare-nodes.ts';
import { explainChange } from './colocation-scores.ts';
import { placeValue } from './same-place.ts';

/** Applies `link` to `dependent`. Returns the amount added to the dependent's promotion priority. */
export function applyLink(
  state: PlacementState,
  dependent: Slot,
  primary: Slot,
  link: ColocationLink,
  forDependent: boolean,
): number {
  if (forDependent && dependent.kind === 'group') return applyToGroup(state, dependent, primary, link);
  switch (primary.kind) {
    case 'primitive':
      return applyToPrimitive(state, dependent, primary, link);
    case 'group':
      return applyWithGroup(state, dependent, primary, link);
    case 'clone':
      return applyWithClone(state, dependent, primary, link);
    case 'bundle':
      return applyWithBundle(state, dependent, primary, link);
  }
}

function applyToPrimitive(state: PlacementState, dependent: Slot, primary: Slot, link: ColocationLink): number {
  switch (effectOf(dependent, primary, link, false)) {
    case 'role':
      return applyToPriority(state, dependent, primary, link);
    case 'place':
      applyToScores(state, dependent, primary, link);
      return 0;
    case 'nothing':
      return 0;
  }
}

/** Applies a colocation whose dependent is a group. It affects the first member, which the other members follow. */
function applyToGroup(state: PlacementState, group: Slot, primary: Slot, link: ColocationLink): number {
  const { instance } = group;
  let delta = 0;
  if (instance.kind === 'group' && instance.isColocated) {
    const first = group.children[0];
    if (first === undefined) return 0;
    delta = applyLink(state, first, primary, link, true);
  } else {
    // The members of a non-colocated group cannot all be forced onto one node.
    if (link.score >= INFINITY) return 0;
    for (const member of group.children) delta = sum(delta, applyLink(state, member, primary, link, false));
  }
  if (delta !== 0) group.priority = sum(delta, group.priority);
  return delta;
}

/**
 * Applies a colocation whose primary is a group. A mandatory colocation uses the last member, which runs only if all
 * members do; an optional one uses the first.
 */
function applyWithGroup(state: PlacementState, dependent: Slot, group: Slot, link: ColocationLink): number {
  if (group.isProvisional) return 0;
  const { instance } = group;
  if (instance.kind === 'group' && instance.isColocated) {
    const member = link.score >= INFINITY ? group.children.at(-1) : group.children[0];
    return member === undefined ? 0 : applyLink(state, dependent, member, link, false);
  }
  if (link.score >= INFINITY) return 0;
  let delta = 0;
  for (const member of group.children) delta = sum(delta, applyLink(state, dependent, member, link, false));
  return delta;
}

function applyWithClone(state: PlacementState, dependent: Slot, clone: Slot, link: ColocationLink): number {
  if (clone.isProvisional) return 0;
  if (clone.instance.isPromotable && link.primaryRole !== UNKNOWN) {
    if (dependent.isProvisional) {
      applyWithRole(state, dependent, clone, link);
      return 0;
    }
    if (link.dependentRole === PROMOTED) return applyPromotedWithRole(state, dependent, clone, link);
  }
  if (canInterleave(link)) {
    const instance = compatibleInstance(state, dependent, clone, UNKNOWN, undefined);
    if (instance !== undefined) return applyLink(state, dependent, instance, link, true);
    if (link.score >= INFINITY) leaveUnassigned(state, dependent);
    return 0;
  }
  if (link.score >= INFINITY) {
    const hosts = new Set<number>();
    for (const instance of clone.children) {
      const place = placeOf(instance);
      if (place !== NOWHERE && !isAnyBlocked(instance)) hosts.add(place);
    }
    const before = dependent.scores;
    dependent.scores = onlyOn(before, hosts);
    explainChange(state, dependent, before, link, 'dependent');
    return 0;
  }
  let delta = 0;
  for (const instance of clone.children) delta = sum(delta, applyLink(state, dependent, instance, link, false));
  return delta;
}

function applyWithBundle(state: PlacementState, dependent: Slot, bundle: Slot, link: ColocationLink): number {
  if (bundle.isProvisional) return 0;
  if (link.dependent.kind === 'clone' || link.dependent.kind === 'bundle') {
    const container = compatibleContainer(state, dependent, bundle);
    if (container !== undefined) return applyLink(state, dependent, container, link, true);
    if (link.score >= INFINITY) leaveUnassigned(state, dependent);
    return 0;
  }
  const { instance } = bundle;
  if (instance.kind !== 'bundle') return 0;
  const hosts = new Set<number>();
  let delta = 0;
  for (const replica of instance.replicas) {
    const container = containerIn(state, replica);
    if (link.score < INFINITY) {
      delta = sum(delta, applyLink(state, dependent, container, link, false));
      continue;
    }
    if (container.place === NOWHERE || isAnyBlocked(container)) continue;
    if (link.primaryRole >= PROMOTED && (innerOf(container)?.nextRole ?? UNKNOWN) < PROMOTED) continue;
    hosts.add(container.place);
  }
  if (link.score >= INFINITY) {
    const before = dependent.scores;
    dependent.scores = onlyOn(before, hosts);
    explainChange(state, dependent, before, link, 'dependent');
  }
  return delta;
}

/** A copy of `scores` with every node except `hosts` banned. */
function onlyOn(scores: Int32Array, hosts: ReadonlySet<number>): Int32Array {
  return scores.map((score, at) => (score === ABSENT || hosts.has(at) ? score : -INFINITY));
}

/** Adds the colocation's score on the primary's node. A mandatory colocation bans all other nodes instead. */
function applyToScores(state: PlacementState, dependent: Slot, primary: Slot, link: ColocationLink): void {
  const { score, nodeAttribute } = link;
  const nodeSlot = primary.place === NOWHERE ? undefined : state.nodeSlots[primary.place];
  if (nodeSlot === undefined && score < 0) return;
  const before = dependent.scores;
  const scores = before.slice();
  const place = nodeSlot === undefined ? undefined : placeValue(state, nodeSlot, nodeAttribute, primary);
  for (const at of scores.keys()) {
    const old = scores[at] ?? ABSENT;
    if (old === ABSENT) continue;
    const here = state.nodeSlots[at];
    if (nodeSlot === undefined) {
      scores[at] = sum(-score, old);
    } else if (here !== undefined && placeValue(state, here, nodeAttribute, dependent) === place) {
      if (score < INFINITY) scores[at] = sum(score, old);
    } else if (score >= INFINITY) {
      scores[at] = -INFINITY;
    }
  }
  // Ignore a finite colocation that would leave no eligible node. An infinite one always applies.
  if (Math.abs(score) < INFINITY && !anyAvailable(state, scores)) return;
  dependent.scores = scores;
  explainChange(state, dependent, before, link, 'dependent');
}

/** Adjusts the promotion priority of an assigned dependent according to the primary's node and role. */
function applyToPriority(state: PlacementState, dependent: Slot, primary: Slot, link: ColocationLink): number {
  const here = state.nodeSlots[dependent.place];
  if (here === undefined) return 0;
  const nodeSlot = state.nodeSlots[primary.place];
  if (nodeSlot !== undefined && link.primaryRole !== UNKNOWN) {
    const roleSlot = innerOf(primary) ?? primary;
    if (roleSlot.nextRole !== link.primaryRole) return 0;
  }
  const mine = placeValue(state, here, link.nodeAttribute, dependent);
  const other = nodeSlot === undefined ? undefined : placeValue(state, nodeSlot, link.nodeAttribute, primary);
  let sign = 1;
  if (mine !== other) {
    if (link.score < INFINITY || link.dependentRole !== PROMOTED) return 0;
    sign = -1;
  } else if (link.dependentRole === UNPROMOTED) {
    sign = -1;
  }
  const delta = sign * link.score;
  dependent.priority = sum(delta, dependent.priority);
  return delta;
}

/**
 * Applies a colocation with the promoted or unpromoted instances of a clone, using their nodes and their scores on
 * those nodes.
 */
function applyWithRole(state: PlacementState, dependent: Slot, clone: Slot, link: ColocationLink): void {
  const before = dependent.scores;
  let scores = before;
  const places = new Map<number, number>();
  for (const instance of clone.children) {
    const place = placeOf(instance);
    if (place === NOWHERE || roleOf(instance, false) !== link.primaryRole) continue;
    if (link.score < INFINITY) scores = addedAt(state, scores, dependent, clone, place, link);
    if (!places.has(place)) places.set(place, placeScoreOf(instance));
  }
  const isBothPromoted = link.dependentRole === PROMOTED && link.primaryRole === PROMOTED;
  if (link.score >= INFINITY && !isBothPromoted) {
    scores = scores.map((score, at) => {
      if (score === ABSENT) return score;
      const there = places.get(at);
      return there === undefined ? -INFINITY : sum(score, there);
    });
  }
  dependent.scores = scores;
  explainChange(state, dependent, before, link, 'dependent');
}

function addedAt(
  state: PlacementState,
  scores: Int32Array,
  dependent: Slot,
  primary: Slot,
  place: number,
  link: ColocationLink,
): Int32Array {
  const nodeSlot = state.nodeSlots[place];
  const value = nodeSlot === undefined ? undefined : placeValue(state, nodeSlot, link.nodeAttribute, primary);
  return scores.map((score, at) => {
    const here = state.nodeSlots[at];
    if (score === ABSENT || here === undefined) return score;
    return placeValue(state, here, link.nodeAttribute, dependent) === value ? sum(score, link.score) : score;
  });
}

/** Applies a colocation of a promoted instance with another clone's promoted or unpromoted instance. */
function applyPromotedWithRole(state: PlacementState, dependent: Slot, clone: Slot, link: ColocationLink): number {
  if (compatibleInstance(state, dependent, clone, link.primaryRole, link.nodeAttribute) !== undefined) {
    dependent.priority = sum(dependent.priority, link.score);
    return link.score;
  }
  if (link.score < INFINITY) return 0;
  dependent.priority = -INFINITY;
  return -INFINITY;
}

/**
 * Whether the colocation applies instance by instance: the dependent has `interleave=true`, and both clones allow the
 * same number of instances per node.
 */
function canInterleave(link: ColocationLink): boolean {
  const { instance } = link.dependent;
  if (instance.kind !== 'clone' && instance.kind !== 'bundle') return false;
  if (instance.kind === 'bundle' || !instance.isInterleaved) return false;
  return maxPerNode(link.dependent) === maxPerNode(link.primary);
}

function maxPerNode(slot: Slot): number {
  const { instance } = slot;
  if (instance.kind === 'clone') return instance.nodeMax;
  return instance.kind === 'bundle' ? instance.perHost : 1;
}

/** The clone's instance on the dependent's node or, if the dependent is unassigned, on its best allowed node. */
function compatibleInstance(
  state: PlacementState,
  dependent: Slot,
  clone: Slot,
  role: number,
  attribute: string | undefined,
): Slot | undefined {
  const matching = clone.children.filter(
    (instance) =>
      (role === UNKNOWN || role === roleOf(instance, false)) &&
      !isAnyBlocked(instance) &&
      placeOf(instance) !== NOWHERE,
  );
  const key = (at: number, instance: Slot): number | string | undefined => {
    const nodeSlot = state.nodeSlots[at];
    return attribute === undefined || nodeSlot === undefined ? at : placeValue(state, nodeSlot, attribute, instance);
  };
  const byPlace = new Map<number | string | undefined, Slot>();
  for (const instance of matching) {
    const where = key(placeOf(instance), instance);
    if (!byPlace.has(where)) byPlace.set(where, instance);
  }
  const place = placeOf(dependent);
  const candidates = place === NOWHERE ? sortedNodeSlots(state, dependent.scores, NOWHERE) : [place];
  for (const at of candidates) {
    const found = byPlace.get(key(at, clone.children[0] ?? clone));
    if (found !== undefined) return found;
  }
  return undefined;
}

/** The bundle's container on the dependent's host or, if the dependent is unassigned, on its best allowed node. */
function compatibleContainer(state: PlacementState, dependent: Slot, bundle: Slot): Slot | undefined {
  const { instance } = bundle;
  if (instance.kind !== 'bundle') return undefined;
  const hostOf = (at: number): number => {
    const nodeSlot = state.nodeSlots[at];
    return nodeSlot?.isBundleNode === true ? (nodeSlot.launcher?.place ?? NOWHERE) : at;
  };
  const place = placeOf(dependent);
  const own = place === NOWHERE ? NOWHERE : hostOf(place);
  const candidates = own === NOWHERE ? sortedNodeSlots(state, dependent.scores, NOWHERE).map(hostOf) : [own];
  for (const at of candidates) {
    if (at === NOWHERE) continue;
    for (const replica of instance.replicas) {
      const container = containerIn(state, replica);
      if (container.place === at && !container.isBlocked) return container;
    }
  }
  return undefined;
}
