/**
 * The placement stage: (cluster state, constraints) → the node and role of each instance.
 *
 * Resources are placed one at a time and never reassigned, so the order matters. Remote connections come first, because
 * other resources need their nodes. The rest follow by priority, then in configuration order; with a placement
 * strategy, also by how strongly they prefer their nodes. Placing a resource first places the primaries of its
 * colocations, wherever they are in that order.
 */
import { compareNumbers } from './compare-numbers.ts';
import { INFINITY } from '@systole/cib';
import type { Constraints } from '../constraints/constraint.ts';
import type { InstanceRole, Node } from '../cluster-state/nodes-and-instances.ts';
import type { ClusterState } from '../cluster-state/cluster-state.ts';
import { applyLink } from './apply-colocation.ts';
import { ABSENT, NOWHERE, primitiveOf, type PlacementState, type Methods, type Slot } from './placement-state.ts';
import { assignBundle } from './assign-bundle.ts';
import { assignClone } from './assign-clone.ts';
import { sortedNodeSlots } from './compare-nodes.ts';
import { applyCriteria } from './base-scores.ts';
import { assignGroup } from './assign-group.ts';
import { placeDeepPrimaries } from './colocation-chains.ts';
import { addImplied } from './implied-colocations.ts';
import { ownAndPrimaryScores } from './colocation-scores.ts';
import type { AllowedScore, Place, PlacedNode, Placement, ScoreRow } from './placement.ts';
import { assignPrimitive } from './assign-primitive.ts';
import { rowsOf } from './score-rows.ts';
import { setUp } from './initial-state.ts';

export interface PlaceOptions {
  /** Record the source of each score. Costs time and memory. */
  readonly explains?: boolean;
}

export function assign(clusterState: ClusterState, constraints: Constraints, options: PlaceOptions = {}): Placement {
  const state = setUp(clusterState, constraints, methods, options.explains ?? false);
  applyCriteria(state);
  addImplied(state);
  const first = state.slots.map((slot) => (needsCandidates(state, slot) ? slot.scores.slice() : slot.scores));
  const order = placingOrder(state);
  for (const slot of order) {
    if (primitiveOf(slot)?.isConnection === true) {
      const target = primitiveOf(slot)?.partialMigration?.target.index ?? NOWHERE;
      state.methods.assign(state, slot, target, true);
    }
  }
  for (const slot of order) {
    if (primitiveOf(slot)?.isConnection === true) continue;
    placeDeepPrimaries(state, slot);
    state.methods.assign(state, slot, NOWHERE, true);
  }
  return resultOf(state, order, first);
}

/** Whether the resource's initial candidate nodes must be saved. Only unfencing and utilization orderings use them. */
const needsCandidates = (state: PlacementState, slot: Slot): boolean =>
  state.clusterState.options.hasUnfencing || (state.usesUtilization && (primitiveOf(slot)?.utilization.size ?? 0) > 0);

const methods: Methods = {
  applyLink,
  assign: (state, slot, prefer, isFinal) => {
    switch (slot.kind) {
      case 'primitive':
        return assignPrimitive(state, slot, prefer, isFinal);
      case 'group':
        return assignGroup(state, slot, prefer, isFinal);
      case 'clone':
        return assignClone(state, slot, prefer, isFinal);
      case 'bundle':
        return assignBundle(state, slot, prefer, isFinal);
    }
  },
};

/**
 * The order of placement: that of the cluster state or, with a placement strategy, the resources with the strongest
 * node preferences first.
 */
function placingOrder(state: PlacementState): readonly Slot[] {
  if (!state.usesUtilization) return state.roots;
  const base = new Int32Array(state.nodeSlots.map((nodeSlot) => nodeSlot.node.score));
  const nodes = sortedNodeSlots(state, base, NOWHERE);
  const keyed = state.roots.map((slot) => {
    const scores = ownAndPrimaryScores(state, slot);
    const scoreAt = (at: number): number => {
      const score = scores[at] ?? ABSENT;
      return score === ABSENT ? -INFINITY : score;
    };
    return { slot, key: [slot.priority, scoreAt(slot.current), ...nodes.map(scoreAt)] };
  });
  state.branches.clear();
  return keyed.toSorted((a, b) => compareNumbers(b.key, a.key)).map(({ slot }) => slot);
}

function resultOf(state: PlacementState, order: readonly Slot[], first: readonly Int32Array[]): Placement {
  let rows: readonly ScoreRow[] | undefined;
  return {
    places: state.slots.map((slot, index) => new PlaceOfSlot(state, slot, first[index] ?? slot.scores)),
    nodes: state.nodeSlots.map((nodeSlot): PlacedNode => ({
      node: nodeSlot.node,
      isOnline: nodeSlot.isOnline,
      isShutdown: nodeSlot.isShutdown,
      isUnclean: nodeSlot.isUnclean,
      isAvailable: nodeSlot.isAvailable,
      free: nodeSlot.free.byName,
    })),
    order: order.map((slot) => slot.instance),
    impliedColocations: state.links.filter((link) => !link.isExplicit).map((link) => link.rule),
    fencing: state.fencing,
    get scores() {
      return (rows ??= rowsOf(state));
    },
    contributions: state.contributions,
    messages: [],
    ...(state.recheck === undefined ? {} : { recheck: state.recheck }),
  };
}

const roleNames: readonly InstanceRole[] = ['Unknown', 'Stopped', 'Started', 'Unpromoted', 'Promoted'];
const discoveries = ['always', 'never', 'exclusive'] as const;

/** A class, because object literals with their own getters are slow to create and read. */
class PlaceOfSlot implements Place {
  readonly instance: Place['instance'];
  readonly node: Node | undefined;
  readonly nextRole: InstanceRole;
  readonly role: InstanceRole;
  readonly isManaged: boolean;
  readonly isBlocked: boolean;
  readonly priority: number;
  readonly hasExclusiveProbes: boolean;
  readonly children: Place['children'];
  readonly promotionScore: number | undefined;
  readonly lock: Place['lock'];
  readonly #nodeSlots: PlacementState['nodeSlots'];
  readonly #slot: Slot;
  readonly #first: Int32Array;
  #allowed: Place['allowed'] | undefined;

  constructor({ nodeSlots }: PlacementState, slot: Slot, first: Int32Array) {
    this.instance = slot.instance;
    this.node = nodeSlots[slot.place]?.node;
    this.nextRole = roleNames[slot.nextRole] ?? 'Unknown';
    this.role = roleNames[slot.role] ?? 'Unknown';
    this.isManaged = slot.isManaged;
    this.isBlocked = slot.isBlocked;
    // A promotable instance's own priority field was reused for its promotion score.
    this.priority = slot.parent !== undefined && topIsPromotable(slot) ? slot.parent.instance.priority : slot.priority;
    this.hasExclusiveProbes = slot.hasExclusiveProbes;
    this.children = slot.children.map((child) => child.instance);
    this.promotionScore = topIsPromotable(slot) ? slot.promotionPriority : undefined;
    this.lock = slot.lock;
    this.#nodeSlots = nodeSlots;
    this.#slot = slot;
    this.#first = first;
  }

  /** Built on demand. Few instances need it, and with many nodes it would dominate the size of the result. */
  get allowed(): Place['allowed'] {
    return (this.#allowed ??= allowedOf(this.#slot));
  }

  allowedOn({ index }: Node): AllowedScore | undefined {
    return allowedAt(this.#slot, this.#slot.scores[index] ?? ABSENT, index);
  }

  get candidates(): readonly Node[] {
    return this.#nodeSlots.filter(({ index }) => (this.#first[index] ?? ABSENT) !== ABSENT).map(({ node }) => node);
  }
}

const allowedOf = (slot: Slot): Place['allowed'] => Array.from(slot.scores, (score, at) => allowedAt(slot, score, at));

const allowedAt = (slot: Slot, score: number, at: number): AllowedScore | undefined =>
  score === ABSENT ? undefined : { score, discovery: discoveries[slot.discovery?.[at] ?? 0] ?? 'always' };

const topIsPromotable = (slot: Slot): boolean => slot.parent?.kind === 'clone' && slot.parent.instance.isPromotable;
