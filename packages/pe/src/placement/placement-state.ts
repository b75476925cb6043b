/**
 * The mutable state of one placement run, with a `Slot` per instance and a `NodeSlot` per node. It is created from the
 * cluster state, updated by the functions in this directory as they place each resource, and finally converted into a
 * `Placement`.
 *
 * Each slot keeps its scores in an integer array indexed by node, because placement reads them repeatedly. A node that
 * is not allowed has the value `ABSENT`. Unlike -INFINITY this is not a score: an absent node is not listed, and a
 * constraint can still allow it.
 */
import { INFINITY } from '@systole/cib';
import type { ColocationRule, Constraints, LocationRule } from '../constraints/constraint.ts';
import { isBundled, type Instance, type PrimitiveInstance, type Node } from '../cluster-state/nodes-and-instances.ts';
import type { Recheck, ClusterState } from '../cluster-state/cluster-state.ts';
import type { Capacities } from './capacities.ts';
import type { BranchCache } from './branch-cache.ts';
import type { Contribution, ContributionSource, Stage } from './placement.ts';

/** Marks a node that is not allowed. Lower than any value that adding scores can produce. */
export const ABSENT = -0x8000_0000;

/** Role ranks. A higher role includes the lower ones. */
export const UNKNOWN = 0;
export const STOPPED = 1;
export const STARTED = 2;
export const UNPROMOTED = 3;
export const PROMOTED = 4;

/** Resource discovery modes. If two apply, the higher one wins. */
export const PROBE_ALWAYS = 0;
export const PROBE_NEVER = 1;
export const PROBE_EXCLUSIVE = 2;

/** The node index that means no node. */
export const NOWHERE = -1;

/** The state of a node during placement. */
export interface NodeSlot {
  readonly index: number;
  readonly node: Node;
  readonly name: string;
  isOnline: boolean;
  isShutdown: boolean;
  isUnclean: boolean;
  /** Online, clean, not shutting down, and not in standby or maintenance. */
  isAvailable: boolean;
  /** Number of primitives assigned to this node so far. */
  placed: number;
  readonly free: Capacities;
  readonly connection?: Slot;
  /** For a guest node, the resource that it runs in. */
  readonly launcher?: Slot;
  readonly isBundleNode: boolean;
}

/** A colocation with both sides resolved to slots. */
export interface ColocationLink {
  readonly rule: ColocationRule;
  readonly dependent: Slot;
  readonly primary: Slot;
  readonly dependentRole: number;
  readonly primaryRole: number;
  readonly score: number;
  readonly nodeAttribute: string;
  readonly hasInfluence: boolean;
  readonly isExplicit: boolean;
}

/** The state of an instance during placement. */
export interface Slot {
  readonly index: number;
  readonly id: string;
  readonly instance: Instance;
  readonly kind: Instance['kind'];
  /** The index of the instance's top-level resource. */
  readonly family: number;
  readonly parent: Slot | undefined;
  /** A clone's children are re-sorted several times during placement. */
  children: Slot[];
  /** Scores by node index; see `ABSENT`. */
  scores: Int32Array;
  /** Discovery modes by node index; undefined while all are `PROBE_ALWAYS`. */
  discovery: Uint8Array | undefined;
  /** For a clone or bundle, the number of instances assigned to each node; later, the number promoted there. */
  counts: Int32Array | undefined;
  priority: number;
  promotionPriority: number;
  role: number;
  nextRole: number;
  isManaged: boolean;
  isBlocked: boolean;
  hasExclusiveProbes: boolean;
  /** Not assigned yet, or assigned only tentatively. */
  isProvisional: boolean;
  isAssigning: boolean;
  /** The slot's scores are being merged into another's. Guards against colocation cycles. */
  isMerging: boolean;
  /** A promotable clone whose promotion scores have been added to its instances' scores. */
  hasPromotionScores: boolean;
  /** A promotable clone whose instances have been sorted for promotion. */
  isPromotionSorted: boolean;
  /** The index of the node that a primitive is assigned to (`place`), and its score there (`placeScore`). */
  place: number;
  placeScore: number;
  /**
   * The index of the resource's current node, or `NOWHERE`. See `currentNode` for resources that are active on several.
   */
  readonly current: number;
  readonly activeCount: number;
  /**
   * The slot's own colocations as dependent (`thisWith`) and as primary (`withThis`), in the order in which they are
   * applied.
   */
  readonly thisWith: ColocationLink[];
  readonly withThis: ColocationLink[];
  lock: { readonly node: Node; readonly since: number } | undefined;
  /** Cached result of `linksAsPrimary`, valid until a link is added. */
  knownLinks: { readonly version: number; readonly links: readonly ColocationLink[] } | undefined;
}

/** A snapshot of a slot's scores, or an instance's promotion score. */
type ScoreSnapshot =
  | { readonly stage: Exclude<Stage, 'promotion'>; readonly slot: Slot; readonly scores: Int32Array }
  | { readonly stage: 'promotion'; readonly slot: Slot; readonly place: number; readonly score: number };

/** Options for merging another resource's scores. */
export interface MergeOptions {
  /** Follow the resource's primaries instead of its dependents. */
  readonly followsPrimaries: boolean;
  /** Do not let a non-negative score become negative. */
  readonly isNonnegative: boolean;
  /** Roll back the merge if it leaves no eligible node. */
  readonly rollsBack: boolean;
}

/** The operations that depend on the kind of resource. Implemented in `assign.ts`. */
export interface Methods {
  /**
   * Places a resource, tentatively if `isFinal` is false. Returns its node if it is entirely on one, otherwise
   * `NOWHERE`.
   */
  readonly assign: (state: PlacementState, slot: Slot, prefer: number, isFinal: boolean) => number;
  /** Applies a colocation whose primary is placed. Returns the amount added to the dependent's promotion priority. */
  readonly applyLink: (
    state: PlacementState,
    dependent: Slot,
    primary: Slot,
    link: ColocationLink,
    forDependent: boolean,
  ) => number;
}

export interface PlacementState {
  readonly clusterState: ClusterState;
  readonly constraints: Constraints;
  readonly nodeSlots: readonly NodeSlot[];
  readonly slots: readonly Slot[];
  readonly roots: readonly Slot[];
  /** All colocation links. More are added when bundles are placed on remote nodes. */
  readonly links: ColocationLink[];
  readonly locationsOf: (slot: Slot) => readonly LocationRule[];
  /** Score snapshots, taken just before each resource is placed. They become the result's score rows. */
  readonly snapshots: ScoreSnapshot[];
  readonly explains: boolean;
  readonly contributions: Contribution[];
  readonly fencing: { readonly node: Node; readonly reason: string }[];
  /** When the next shutdown lock expires. */
  recheck: Recheck | undefined;
  /** Each node's rank when sorted by name. The final tie-break. */
  readonly nameRank: Int32Array;
  /** Whether there are guest nodes. Only then can two nodes count as the same location for a colocation by `#uname`. */
  readonly hasGuests: boolean;
  readonly usesUtilization: boolean;
  /** For each family, the families that contain its primaries. Their cached branches include this family's. */
  readonly feeds: Set<number>[];
  /** Families with internal colocations other than a simple chain of each member with the previous one. */
  readonly tangled: Set<number>;
  readonly branches: BranchCache<ColocationLink>;
  /** Incremented whenever a link is added. */
  linksVersion: number;
  /** Remaining visit budget of the current merge. */
  visitsLeft: number;
  methods: Methods;
}

export const primitiveOf = (slot: Slot): PrimitiveInstance | undefined =>
  slot.instance.kind === 'primitive' ? slot.instance : undefined;

export const slotOf = (state: PlacementState, instance: Instance): Slot => {
  const slot = state.slots[instance.index];
  if (slot === undefined) throw new RangeError(`no slot for ${instance.id}`);
  return slot;
};

/** The outermost ancestor of a slot, stopping below a bundle unless `includeBundle` is set. */
export function topSlot(slot: Slot, includeBundle: boolean): Slot {
  const { parent } = slot;
  return parent === undefined || (!includeBundle && parent.kind === 'bundle') ? slot : topSlot(parent, includeBundle);
}

export const isInBundle = (slot: Slot): boolean => isBundled(slot.instance);

/** Adds two scores. -INFINITY takes precedence over INFINITY, and finite sums are clamped to ±INFINITY. */
export function sum(a: number, b: number): number {
  if (a <= -INFINITY || b <= -INFINITY) return -INFINITY;
  if (a >= INFINITY || b >= INFINITY) return INFINITY;
  const total = a + b;
  return total >= INFINITY ? INFINITY : total <= -INFINITY ? -INFINITY : total;
}

/** Recomputes whether the node can run resources. */
export function updateAvailability(nodeSlot: NodeSlot): void {
  const { node } = nodeSlot;
  nodeSlot.isAvailable =
    nodeSlot.isOnline && !nodeSlot.isShutdown && !nodeSlot.isUnclean && !node.isStandby && !node.isMaintenance;
}

/** Adds `score` on one node. A node that was not allowed becomes allowed, starting from the node's own score. */
function addScore(state: PlacementState, slot: Slot, at: number, score: number): void {
  const before = slot.scores[at];
  const base = before === undefined || before === ABSENT ? allow(state, slot, at) : before;
  slot.scores[at] = sum(base, score);
}

/** Returns the initial score of a newly allowed node, and disables discovery if it is a bundle node. */
function allow(state: PlacementState, slot: Slot, at: number): number {
  const nodeSlot = state.nodeSlots[at];
  if (nodeSlot?.isBundleNode === true) setDiscovery(slot, at, PROBE_NEVER);
  return nodeSlot?.node.score ?? 0;
}

export function setDiscovery(slot: Slot, at: number, mode: number): void {
  if (slot.discovery === undefined && mode === PROBE_ALWAYS) return;
  slot.discovery ??= new Uint8Array(slot.scores.length);
  slot.discovery[at] = mode;
}

/** Invalidates the cached branches that depend on a slot. Must be called whenever the slot's scores change. */
export function touch(state: PlacementState, slot: Slot): void {
  const { family } = slot;
  if (!state.branches.has(family)) return;
  const waiting: number[] = [];
  const invalidatePrimaries = (by: number, but?: number): void => {
    for (const fed of state.feeds[by] ?? []) if (fed !== but && state.branches.has(fed)) waiting.push(fed);
  };
  if (isInChain(state, slot)) {
    state.branches.invalidateUpTo(family, slot.index);
    invalidatePrimaries(family, family);
  } else {
    waiting.push(family);
  }
  for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
    state.branches.invalidate(next);
    invalidatePrimaries(next);
  }
}

/**
 * Whether the slot is a member of a group that is a simple colocation chain. The later members' branches then do not
 * depend on this member's scores, so a long group need not be walked again for each member.
 */
const isInChain = (state: PlacementState, slot: Slot): boolean =>
  slot.parent?.kind === 'group' && slot.parent.parent === undefined && !state.tangled.has(slot.family);

/** Adds `score` to a resource and all its descendants, on one node or, if `at` is undefined, on all nodes. */
export function addScoreDeep(
  state: PlacementState,
  slot: Slot,
  at: number | undefined,
  score: number,
  source: ContributionSource,
): void {
  for (const child of slot.children) addScoreDeep(state, child, at, score, source);
  if (at === undefined) {
    for (let each = 0; each < state.nodeSlots.length; each += 1) addScore(state, slot, each, score);
  } else {
    addScore(state, slot, at, score);
  }
  touch(state, slot);
  note(state, slot, at, score, source);
}

/** Records a score contribution for `explain()`, if explanations are enabled. */
export function note(
  state: PlacementState,
  slot: Slot,
  at: number | undefined,
  score: number,
  source: ContributionSource,
): void {
  if (!state.explains) return;
  const node = at === undefined ? undefined : state.nodeSlots[at]?.node;
  state.contributions.push({ instance: slot.instance, score, source, ...(node === undefined ? {} : { node }) });
}

/** Whether any available node has a non-negative score. */
export function anyAvailable(state: PlacementState, scores: Int32Array): boolean {
  const { nodeSlots } = state;
  for (let at = 0; at < scores.length; at += 1) {
    if ((scores[at] ?? ABSENT) >= 0 && nodeSlots[at]?.isAvailable === true) return true;
  }
  return false;
}

/**
 * The single node that a slot or all its descendants are assigned to; `NOWHERE` if there is none or there are several.
 */
export function placeOf(slot: Slot): number {
  if (slot.children.length === 0) return slot.place;
  let found = NOWHERE;
  for (const child of slot.children) {
    const places = placesOf(child);
    for (const place of places) {
      if (found !== NOWHERE && place !== found) return NOWHERE;
      found = place;
    }
  }
  return found;
}

/** All nodes that a slot or any of its descendants is assigned to. */
export function placesOf(slot: Slot): readonly number[] {
  if (slot.children.length === 0) return slot.place === NOWHERE ? [] : [slot.place];
  return [...new Set(slot.children.flatMap(placesOf))];
}

/** The slot's score on its assigned node, or that of its first assigned descendant. */
export function placeScoreOf(slot: Slot): number {
  if (slot.children.length === 0) return slot.placeScore;
  for (const child of slot.children) if (placesOf(child).length > 0) return placeScoreOf(child);
  return 0;
}

/** The highest current (`isCurrent`) or next role of a slot and its descendants. */
export function roleOf(slot: Slot, isCurrent: boolean): number {
  if (slot.kind === 'primitive') return isCurrent ? slot.role : slot.nextRole;
  if (slot.kind === 'bundle') return UNKNOWN;
  let highest = UNKNOWN;
  for (const child of slot.children) highest = Math.max(highest, roleOf(child, isCurrent));
  return highest;
}

/** Whether the slot or any of its descendants is blocked. */
export const isAnyBlocked = (slot: Slot): boolean => slot.isBlocked || slot.children.some(isAnyBlocked);
