/**
 * Chooses which instances of a promotable clone are promoted.
 *
 * The agent publishes an instance's promotion score in the node attribute `master-NAME`. The score is used twice: first
 * to place the instances, then to choose which to promote. The second step also considers location constraints for the
 * promoted role, role colocations, and the scores of resources colocated with the promoted role.
 */
import { INFINITY, metaAttribute, parseScore, resourceIdOf } from '@systole/cib';
import { byNumber, type Compare } from '@systole/kernel';
import {
  ABSENT,
  addScoreDeep,
  note,
  NOWHERE,
  placeOf,
  PROMOTED,
  roleOf,
  STARTED,
  sum,
  touch,
  UNKNOWN,
  UNPROMOTED,
  STOPPED,
  type PlacementState,
  type ColocationLink,
  type NodeSlot,
  type Slot,
} from './placement-state.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import { missingPromotionTicket } from './base-scores.ts';
import { sortInstancesAfter } from './assign-instances.ts';
import { hasInfluence, linksAsDependent, linksAsPrimary } from './colocation-links.ts';
import { factorOf } from './colocation-factor.ts';
import { explainChange, mergeScores } from './colocation-scores.ts';
import { setPromoted, setUnpromoted, markUnpromoted } from './roles.ts';

/** Adds promotion scores to the instances' node scores, so that instances are placed where they can be promoted. */
export function addPromotionScores(state: PlacementState, clone: Slot): void {
  if (clone.hasPromotionScores) return;
  clone.hasPromotionScores = true;
  const known = knownOf(clone);
  for (const child of clone.children) {
    for (const nodeSlot of state.nodeSlots) {
      const at = nodeSlot.index;
      const before = child.scores[at] ?? ABSENT;
      if (before === ABSENT || !nodeSlot.isAvailable) continue;
      const score = promotionScore(state, known, child, nodeSlot)?.score ?? 0;
      if (score > 0) {
        child.scores[at] = sum(before, score);
        touch(state, child);
        note(state, child, at, score, { type: 'promotion' });
      }
      if (score > child.priority) child.priority = score;
    }
  }
}

interface PromotionScore {
  readonly score: number;
}

/**
 * The promotion score that the agent set for an instance on a node; for a group, the sum over its members. Undefined if
 * none is set.
 */
function promotionScore(
  state: PlacementState,
  known: Known,
  slot: Slot,
  nodeSlot: NodeSlot,
): PromotionScore | undefined {
  if (slot.children.length > 0) {
    const scores = slot.children.flatMap((member) => promotionScore(state, known, member, nodeSlot) ?? []);
    return scores.length === 0 ? undefined : { score: scores.reduce((total, { score }) => total + score, 0) };
  }
  if (!doesPromotionScoreCount(known, slot, nodeSlot)) return undefined;
  const { instance } = slot;
  let value = promotionAttribute(state, slot, nodeSlot, instance.historyId ?? instance.id);
  if (value === undefined && !instance.isUnique) {
    value = promotionAttribute(state, slot, nodeSlot, resourceIdOf(instance.id));
  }
  return value === undefined ? undefined : { score: parseScore(value) ?? 0 };
}

function promotionAttribute(state: PlacementState, slot: Slot, nodeSlot: NodeSlot, name: string): string | undefined {
  const isOnHost = metaAttribute(slot.instance.meta, 'container-attribute-target') === 'host';
  const { launcher } = nodeSlot;
  if (launcher === undefined || !isOnHost) return nodeSlot.node.attributes.get(`master-${name}`);
  // Use the container's current host before placement, and its assigned host afterwards.
  const host = slot.isProvisional ? launcher.instance.activeNodes[0] : state.nodeSlots[launcher.place]?.node;
  return host?.attributes.get(`master-${name}`);
}

/** For each primitive id in an anonymous clone, the nodes where an instance is active and where its state is known. */
type Known = ReadonlyMap<string, { readonly active: ReadonlyMap<Node, Slot>; readonly probed: ReadonlySet<Node> }>;

function knownOf(clone: Slot): Known {
  const known = new Map<string, { readonly active: Map<Node, Slot>; readonly probed: Set<Node> }>();
  for (const child of clone.children) {
    for (const slot of child.kind === 'primitive' ? [child] : child.children) {
      const { configId, activeNodes, probedNodes } = slot.instance;
      const of = known.get(configId) ?? { active: new Map<Node, Slot>(), probed: new Set<Node>() };
      known.set(configId, of);
      for (const node of activeNodes) if (!of.active.has(node)) of.active.set(node, slot);
      for (const node of probedNodes) of.probed.add(node);
    }
  }
  return known;
}

/**
 * Whether a node's promotion score applies to this instance. It does where the instance is active or has been probed;
 * for an anonymous instance, also on probed nodes with no active instance. If nothing is known about the instance, it
 * applies everywhere, so that permanent scores count at cluster start.
 */
function doesPromotionScoreCount(known: Known, slot: Slot, nodeSlot: NodeSlot): boolean {
  if ((slot.scores[nodeSlot.index] ?? ABSENT) < 0) return false;
  const { instance } = slot;
  const { node } = nodeSlot;
  if (!instance.isUnique) {
    const same = known.get(instance.configId);
    const active = same?.active.get(node);
    if (active === slot) return true;
    if (active === undefined && same?.probed.has(node) === true) return true;
  }
  if (instance.activeNodes.length === 0 && instance.probedNodes.size === 0) return true;
  return instance.probedNodes.has(node) || instance.activeNodes.includes(node);
}

/** Chooses the next role of each instance. */
export function chooseRoles(state: PlacementState, clone: Slot): void {
  clone.counts = new Int32Array(state.nodeSlots.length);
  const known = knownOf(clone);
  for (const instance of clone.children) setPriority(state, clone, instance, known);
  sortForPromotion(state, clone);
  const promoted: Slot[] = [];
  for (const instance of clone.children) {
    state.snapshots.push({
      stage: 'promotion',
      slot: instance,
      place: placeOf(instance),
      score: instance.promotionPriority,
    });
    if (promote(state, clone, instance, countAgainst(state, instance, promoted))) promoted.push(instance);
  }
}

/**
 * How many of the promoted instances count towards `promoted-max` for this one. A failed, unmanaged instance, such as a
 * crashed primary on a node in maintenance, prevents a new promotion but does not displace a healthy promoted instance.
 * That demotion would leave no working primary, and the failed one could later be promoted with its outdated data.
 */
function countAgainst(state: PlacementState, instance: Slot, promoted: readonly Slot[]): number {
  const isServing = instance.role === PROMOTED && !instance.instance.isFailed && instance.place === instance.current;
  if (!state.clusterState.options.isLive || !isServing) return promoted.length;
  return promoted.filter((other) => other.isManaged || !other.instance.isFailed).length;
}

/** Sets an instance's promotion priority on its assigned node, before the scores of dependents are added. */
function setPriority(state: PlacementState, clone: Slot, instance: Slot, known: Known): void {
  if (roleOf(instance, true) === STARTED) markUnpromoted(instance);
  const place = placeOf(instance);
  const nodeSlot = state.nodeSlots[place];
  if (nodeSlot === undefined) return;
  const nextRole = roleOf(instance, false);
  if (nextRole === STARTED || nextRole === UNKNOWN) {
    // Without a promotion score, an instance is promoted only if a constraint for the role raises its priority.
    const score = isUnprobedRival(clone, known, nodeSlot)
      ? undefined
      : promotionScore(state, known, instance, nodeSlot)?.score;
    instance.priority = score ?? -1;
  } else if (nextRole === UNPROMOTED || nextRole === STOPPED) {
    instance.priority = -INFINITY;
  }
  // `resource move` and `resource ban` identify a replica by its host.
  const host = state.clusterState.options.isLive && nodeSlot.isBundleNode ? nodeSlot.launcher?.place : undefined;
  for (const holder of [instance, clone]) {
    for (const rule of state.locationsOf(holder)) {
      if (rule.role !== 'Promoted') continue;
      const scoreAt = (at: number | undefined) => rule.scores.find(({ node }) => node.index === at)?.score;
      const score = scoreAt(place) ?? scoreAt(host);
      if (score !== undefined) instance.priority = sum(instance.priority, score);
    }
  }
  for (const link of linksAsDependent(instance)) {
    state.methods.applyLink(state, instance, link.primary, link, true);
  }
  instance.promotionPriority = nextRole === PROMOTED ? INFINITY : instance.priority;
}

/**
 * Whether the node is unprobed while another instance is promoted. A permanent score on that node may date from before
 * it crashed in the promoted role, and must not take the role from an instance with newer data.
 */
const isUnprobedRival = (clone: Slot, known: Known, { node, launcher }: NodeSlot): boolean =>
  launcher === undefined && // the state inside a stopped container is known without a probe
  clone.children.some((one) => roleOf(one, true) === PROMOTED) &&
  ![...known.values()].some(({ active, probed }) => active.has(node) || probed.has(node));

/**
 * Adds the scores of resources colocated with the promoted role, and sorts the instances by descending promotion
 * priority.
 */
function sortForPromotion(state: PlacementState, clone: Slot): void {
  if (clone.isPromotionSorted) return;
  clone.isPromotionSorted = true;
  clone.isMerging = true;
  for (const instance of clone.children) {
    const place = placeOf(instance);
    if (instance.promotionPriority < 0 || place === NOWHERE) continue;
    clone.scores[place] = sum(instance.promotionPriority, clone.scores[place] ?? 0);
  }
  touch(state, clone);
  for (const link of linksAsPrimary(state, clone)) addPromotedDependent(state, clone, link);
  const ticket = missingPromotionTicket(state, clone);
  if (ticket !== undefined) {
    const source = { type: 'ticket', ticket: ticket.ticket, constraint: ticket.id } as const;
    addScoreDeep(state, clone, undefined, -INFINITY, source);
  }
  for (const instance of clone.children) {
    const place = placeOf(instance);
    if (!instance.isManaged && instance.nextRole === PROMOTED) instance.promotionPriority = INFINITY;
    else if (place === NOWHERE) instance.promotionPriority = -INFINITY;
    else if (instance.promotionPriority >= 0) instance.promotionPriority = clone.scores[place] ?? 0;
  }
  clone.children = sortInstancesAfter(state, clone.children, byPromotion);
  clone.isMerging = false;
}

const byPromotion: Compare<Slot> = (a, b) =>
  byNumber(b.promotionPriority, a.promotionPriority) || byNumber(roleOf(b, true), roleOf(a, true));

function addPromotedDependent(state: PlacementState, clone: Slot, link: ColocationLink): void {
  if (link.primaryRole !== PROMOTED || !hasInfluence(link)) return;
  const before = clone.scores;
  clone.scores = mergeScores(state, link.dependent, clone, before, link, factorOf(link.score), {
    followsPrimaries: false,
    isNonnegative: true,
    rollsBack: true,
  });
  touch(state, clone);
  explainChange(state, clone, before, link, 'primary');
}

/** Promotes an instance if it is eligible. Returns whether it was promoted. */
function promote(state: PlacementState, clone: Slot, instance: Slot, promoted: number): boolean {
  const { options, hasQuorum } = state.clusterState;
  const max = clone.instance.kind === 'clone' ? clone.instance.promotedMax : 0;
  const isRoom = promoted < max || !clone.isManaged;
  const place = instance.promotionPriority >= 0 && isRoom ? promotionPlace(state, clone, instance) : NOWHERE;
  const isFrozen = instance.role < PROMOTED && !hasQuorum && options.noQuorumPolicy === 'freeze';
  if (place === NOWHERE || isFrozen || clone.counts === undefined) {
    setUnpromoted(instance);
    return false;
  }
  clone.counts[place] = (clone.counts[place] ?? 0) + 1;
  setPromoted(instance);
  return true;
}

/** The node where an instance can be promoted, or `NOWHERE`. A group qualifies only if all its members do. */
function promotionPlace(state: PlacementState, clone: Slot, slot: Slot): number {
  for (const member of slot.children) if (promotionPlace(state, clone, member) === NOWHERE) return NOWHERE;
  const place = placeOf(slot);
  const nodeSlot = state.nodeSlots[place];
  if (nodeSlot === undefined) return NOWHERE;
  if (!slot.isManaged) {
    // An unmanaged instance keeps its role, so it qualifies only if it is already promoted.
    if (roleOf(slot, true) !== PROMOTED) return NOWHERE;
  } else if (slot.priority < 0 || !nodeSlot.isAvailable || isGuestWithoutHost(nodeSlot)) {
    return NOWHERE;
  }
  if (clone.scores[place] === ABSENT) return NOWHERE;
  const perNode = clone.instance.kind === 'clone' ? clone.instance.promotedNodeMax : 0;
  if (slot.isManaged && (clone.counts?.[place] ?? 0) >= perNode) return NOWHERE;
  return place;
}

const isGuestWithoutHost = (nodeSlot: NodeSlot): boolean =>
  nodeSlot.launcher !== undefined && nodeSlot.launcher.place === NOWHERE;
