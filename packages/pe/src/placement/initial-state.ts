/** Creates the initial placement state: one slot per instance and node, with nothing assigned. */
import type { ColocationRule, Constraints, LocationRule } from '../constraints/constraint.ts';
import { rank, type Discovery, type Instance, type Node } from '../cluster-state/nodes-and-instances.ts';
import type { ClusterState } from '../cluster-state/cluster-state.ts';
import { byCodeUnit } from '@systole/kernel';
import {
  ABSENT,
  NOWHERE,
  PROBE_ALWAYS,
  PROBE_EXCLUSIVE,
  PROBE_NEVER,
  topSlot,
  updateAvailability,
  type PlacementState,
  type ColocationLink,
  type Methods,
  type NodeSlot,
  type Slot,
} from './placement-state.ts';
import { Capacities } from './capacities.ts';
import { BranchCache } from './branch-cache.ts';
import { insertLink } from './colocation-links.ts';

export function setUp(
  clusterState: ClusterState,
  constraints: Constraints,
  methods: Methods,
  explains: boolean,
): PlacementState {
  const slots: Slot[] = [];
  const tables = new Map<Instance['allowed'], Table>();
  for (const instance of clusterState.instances) {
    // Most instances share one table, so convert it only once.
    const table = tables.get(instance.allowed) ?? tableOf(clusterState, instance.allowed);
    tables.set(instance.allowed, table);
    slots.push(slotFor(instance, slots, table));
  }
  for (const slot of slots) {
    slot.children = slot.instance.children.map((child) => slotAt(slots, child));
  }
  const kinds = new Map<string, number>();
  const nodeSlots = clusterState.nodes.map((node) => nodeSlotFor(node, slots, kinds));
  const names = nodeSlots.toSorted((a, b) => byCodeUnit(a.name, b.name));
  const nameRank = new Int32Array(nodeSlots.length);
  for (const [position, nodeSlot] of names.entries()) nameRank[nodeSlot.index] = position;
  const state: PlacementState = {
    clusterState,
    constraints,
    nodeSlots,
    slots,
    roots: clusterState.roots.map((root) => slotAt(slots, root)),
    links: [],
    locationsOf: (slot) => locationsOf(constraints, slot),
    snapshots: [],
    feeds: [],
    tangled: new Set(),
    branches: new BranchCache(),
    linksVersion: 0,
    visitsLeft: 0,
    explains,
    contributions: [],
    fencing: [],
    recheck: undefined,
    nameRank,
    hasGuests: nodeSlots.some((nodeSlot) => nodeSlot.launcher !== undefined),
    usesUtilization: clusterState.options.placementStrategy !== 'default',
    methods,
  };
  for (const rule of constraints.colocations) addLink(state, rule);
  return state;
}

const slotAt = (slots: readonly Slot[], instance: Instance): Slot => {
  const slot = slots[instance.index];
  if (slot === undefined) throw new RangeError(`no slot for ${instance.id}`);
  return slot;
};

/** Creates a link for a colocation and registers it with the slots on both sides. */
export function addLink(state: PlacementState, rule: ColocationRule): ColocationLink {
  const link: ColocationLink = {
    rule,
    dependent: slotAt(state.slots, rule.dependent),
    primary: slotAt(state.slots, rule.primary),
    dependentRole: rank(rule.dependentRole),
    primaryRole: rank(rule.primaryRole),
    score: rule.score,
    nodeAttribute: rule.nodeAttribute,
    hasInfluence: rule.hasInfluence,
    isExplicit: rule.isExplicit,
  };
  state.links.push(link);
  insertLink(link.dependent.thisWith, link, 'primary');
  insertLink(link.primary.withThis, link, 'dependent');
  (state.feeds[link.dependent.family] ??= new Set()).add(link.primary.family);
  const isWithin = link.dependent.family === link.primary.family;
  if (isWithin && (link.isExplicit || link.dependent.index <= link.primary.index))
    state.tangled.add(link.primary.family);
  state.branches.clear();
  state.linksVersion += 1;
  return link;
}

const discoveryNumbers: Readonly<Record<Discovery, number>> = {
  always: PROBE_ALWAYS,
  never: PROBE_NEVER,
  exclusive: PROBE_EXCLUSIVE,
};

export const discoveryNumber = (discovery: Discovery): number => discoveryNumbers[discovery];

/** Scores and discovery modes by node index, in the form that a slot uses. */
interface Table {
  readonly scores: Int32Array;
  readonly discovery: Uint8Array | undefined;
}

function tableOf(clusterState: ClusterState, allowed: Instance['allowed']): Table {
  const scores = new Int32Array(clusterState.nodes.length).fill(ABSENT);
  let discovery: Uint8Array | undefined;
  for (const [node, { score, discovery: mode }] of allowed) {
    scores[node.index] = score;
    if (mode === 'always') continue;
    discovery ??= new Uint8Array(scores.length);
    discovery[node.index] = discoveryNumber(mode);
  }
  return { scores, discovery };
}

function slotFor(instance: Instance, slots: readonly Slot[], table: Table): Slot {
  const parent = instance.parent === undefined ? undefined : slotAt(slots, instance.parent);
  return {
    index: instance.index,
    id: instance.id,
    instance,
    kind: instance.kind,
    family: parent?.family ?? instance.index,
    parent,
    children: [],
    scores: table.scores.slice(),
    discovery: table.discovery?.slice(),
    counts: undefined,
    priority: instance.priority,
    promotionPriority: 0,
    role: rank(instance.role),
    nextRole: rank(instance.wantedRole),
    isManaged: instance.isManaged,
    isBlocked: instance.isBlocked,
    hasExclusiveProbes: instance.hasExclusiveProbes,
    isProvisional: true,
    isAssigning: false,
    isMerging: false,
    hasPromotionScores: false,
    isPromotionSorted: false,
    place: NOWHERE,
    placeScore: 0,
    current: currentNode(instance)?.index ?? NOWHERE,
    activeCount: activeNodesOf(instance).length,
    thisWith: [],
    withThis: [],
    lock: instance.kind === 'primitive' ? instance.lock : undefined,
    knownLinks: undefined,
  };
}

/** The nodes where an instance is active; for a bundle, those of its containers. */
function activeNodesOf(instance: Instance): readonly Node[] {
  if (instance.kind !== 'bundle') return instance.activeNodes;
  return [...new Set(instance.replicas.flatMap((replica) => replica.container.activeNodes))];
}

/**
 * The node treated as a resource's current location: the source of a partial migration; otherwise the first clean
 * online node, if the resource does not require fencing; otherwise the first active node.
 */
function currentNode(instance: Instance): Node | undefined {
  if (instance.kind === 'bundle') {
    const active = instance.replicas.filter((replica) => replica.container.activeNodes.length > 0);
    const only = active.length === 1 ? active[0] : undefined;
    if (only !== undefined) return currentNode(only.container);
  }
  const nodes = activeNodesOf(instance);
  const source = instance.kind === 'primitive' ? instance.partialMigration?.source : undefined;
  if (source !== undefined && nodes.includes(source)) return source;
  if (source === undefined && !instance.needsFencing) {
    const clean = nodes.find((node) => node.isOnline && !node.isUnclean);
    if (clean !== undefined) return clean;
  }
  return nodes[0];
}

function nodeSlotFor(node: Node, slots: readonly Slot[], kinds: Map<string, number>): NodeSlot {
  const connection = node.connection === undefined ? undefined : slotAt(slots, node.connection);
  const launcher =
    node.connection?.kind === 'primitive' && node.connection.launcher !== undefined
      ? slotAt(slots, node.connection.launcher)
      : undefined;
  const nodeSlot: NodeSlot = {
    index: node.index,
    node,
    name: node.name,
    isOnline: node.isOnline,
    isShutdown: node.isShutdown,
    isUnclean: node.isUnclean,
    isAvailable: false,
    placed: 0,
    free: new Capacities(node.utilization, kinds),
    ...(connection === undefined ? {} : { connection }),
    ...(launcher === undefined ? {} : { launcher }),
    isBundleNode: node.isBundleNode,
  };
  updateAvailability(nodeSlot);
  return nodeSlot;
}

/** The location constraints of a slot. A bundle's constraints for the promoted role apply to its inner clone. */
function locationsOf(constraints: Constraints, slot: Slot): readonly LocationRule[] {
  const own = constraints.locationsOf.get(slot.instance) ?? [];
  if (slot.kind !== 'clone' || slot.parent === undefined) return own;
  const bundle = constraints.locationsOf.get(topSlot(slot, true).instance) ?? [];
  return [...own, ...bundle.filter((rule) => rule.role === 'Promoted')];
}
