/**
 * Computes each resource's node scores before colocations are applied: tickets, node health, shutdown locks, location
 * constraints, stickiness, fail counts, exclusive discovery and link problems.
 *
 * The scores are added, so their order does not matter. -INFINITY overrides everything else.
 */
import { INFINITY, metaAttribute } from '@systole/cib';
import type { LocationRule, TicketRule } from '../constraints/constraint.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import {
  ABSENT,
  addScoreDeep,
  note,
  PROBE_EXCLUSIVE,
  PROBE_NEVER,
  PROMOTED,
  setDiscovery,
  sum,
  topSlot,
  UNKNOWN,
  updateAvailability,
  type PlacementState,
  type Slot,
  slotOf,
} from './placement-state.ts';
import { seniorCopy } from './senior-copy.ts';
import { resourceToBan, failCountAtThreshold } from './migration-threshold.ts';
import { applyLinkProblems } from './link-problems.ts';
import { locationRole } from './location-scores.ts';
import { lockResources } from './shutdown-lock.ts';
import { discoveryNumber } from './initial-state.ts';

export function applyCriteria(state: PlacementState): void {
  noteReadScores(state);
  for (const rule of state.constraints.tickets) applyTicket(state, slotOf(state, rule.resource), rule);
  lockResources(state);
  applyHealth(state);
  for (const rule of state.constraints.locations) {
    const slot = slotOf(state, rule.resource);
    if (rule.discovery === 'exclusive') slot.hasExclusiveProbes = true;
    applyLocation(state, slot, rule, true);
  }
  for (const root of state.roots) applyStickiness(state, root);
  applyFailures(state);
  for (const root of state.roots) applyExclusiveDiscovery(state, root);
  applyLinkProblems(state);
}

function noteReadScores(state: PlacementState): void {
  if (!state.explains) return;
  for (const { instance, node, score, reason } of state.clusterState.readScores) {
    note(state, slotOf(state, instance), node?.index, score, { type: 'status', reason });
  }
}

/** Applies the loss policy of a missing ticket: the resource is banned, only kept from being promoted, or frozen. */
function applyTicket(state: PlacementState, slot: Slot, rule: TicketRule): void {
  if (rule.isGranted && !rule.isStandby) return;
  if (slot.children.length > 0) {
    for (const child of slot.children) applyTicket(state, child, rule);
    return;
  }
  const ban = (): void => {
    addScoreDeep(state, slot, undefined, -INFINITY, { type: 'ticket', ticket: rule.ticket, constraint: rule.id });
  };
  const fitsRole = rule.role === 'Unknown' || rule.role === slot.instance.role;
  if (rule.isGranted || slot.instance.activeNodes.length === 0) {
    if (rule.role !== 'Promoted' || rule.lossPolicy === 'stop') ban();
    return;
  }
  switch (rule.lossPolicy) {
    case 'stop':
      ban();
      break;
    case 'demote':
      if (rule.role !== 'Promoted') ban();
      break;
    case 'fence':
      if (!fitsRole) return;
      ban();
      for (const node of slot.instance.activeNodes) fenceForTicket(state, node);
      break;
    case 'freeze':
      if (!fitsRole) return;
      slot.isManaged = false;
      slot.isBlocked = true;
      break;
  }
}

/**
 * Fences a node for `loss-policy=fence`. A member that is already unclean is fenced anyway and keeps its original
 * reason.
 */
function fenceForTicket(state: PlacementState, node: Node): void {
  const nodeSlot = state.nodeSlots[node.index];
  if (nodeSlot === undefined || (node.kind === 'member' && nodeSlot.isUnclean)) return;
  state.fencing.push({ node, reason: 'deadman ticket was lost' });
  // A guest is fenced by recovering its launcher, and may be available again immediately.
  if (node.kind === 'guest') return;
  nodeSlot.isUnclean = true;
  updateAvailability(nodeSlot);
}

/** The constraint that prevents promotion of a clone because its ticket is not granted or is in standby. */
export function missingPromotionTicket(state: PlacementState, slot: Slot): TicketRule | undefined {
  const rules = state.constraints.ticketsOf.get(slot.instance) ?? [];
  return rules.find((rule) => rule.role === 'Promoted' && (!rule.isGranted || rule.isStandby));
}

function applyHealth(state: PlacementState): void {
  for (const nodeSlot of state.nodeSlots) {
    const score = nodeSlot.node.healthScore;
    if (score === 0) continue;
    for (const root of state.roots) {
      if (score < 0 && metaAttribute(root.instance.meta, 'allow-unhealthy-nodes')) continue;
      applyScores(state, root, [{ at: nodeSlot.index, score }], true, (slot) =>
        note(state, slot, nodeSlot.index, score, { type: 'health' }),
      );
    }
  }
}

function applyLocation(state: PlacementState, slot: Slot, rule: LocationRule, hasScores: boolean): void {
  const scores = rule.scores.map(({ node, score }) => ({ at: node.index, score }));
  const mode = discoveryNumber(rule.discovery);
  applyScores(
    state,
    slot,
    scores,
    hasScores,
    (target) => {
      for (const { at, score } of scores) {
        const source = { type: 'location', constraint: rule.constraintId } as const;
        note(state, target, at, score, rule.id === rule.constraintId ? source : { ...source, rule: rule.id });
      }
    },
    locationRole(rule),
    mode,
  );
}

/**
 * Adds a location's scores to a resource and its descendants, and allows the nodes for all of them. In a colocated
 * group only the first member gets the scores; the others follow it and would otherwise count them again.
 */
function applyScores(
  state: PlacementState,
  slot: Slot,
  scores: readonly { readonly at: number; readonly score: number }[],
  counts: boolean,
  explain: (slot: Slot) => void,
  role = UNKNOWN,
  mode = 0,
): void {
  if (role === UNKNOWN || role === slot.nextRole) {
    for (const { at, score } of scores) locate(state, slot, at, counts ? score : 0, mode);
    if (counts && state.explains) explain(slot);
  }
  const { instance } = slot;
  switch (instance.kind) {
    case 'primitive':
      break;
    case 'group':
      for (const [position, member] of slot.children.entries()) {
        applyScores(state, member, scores, counts && (position === 0 || !instance.isColocated), explain, role, mode);
      }
      break;
    case 'clone':
      for (const child of slot.children) applyScores(state, child, scores, counts, explain, role, mode);
      break;
    case 'bundle':
      for (const replica of instance.replicas) {
        applyScores(state, slotOf(state, replica.container), scores, counts, explain, role, mode);
        if (replica.ip !== undefined)
          applyScores(state, slotOf(state, replica.ip), scores, counts, explain, role, mode);
      }
      if (instance.child !== undefined && role === PROMOTED) {
        applyScores(state, slotOf(state, instance.child), scores, counts, explain, role, mode);
      }
      break;
  }
}

function locate(state: PlacementState, slot: Slot, at: number, score: number, mode: number): void {
  const before = slot.scores[at] ?? ABSENT;
  // A rule can match every node, but resources outside a bundle must still never be probed on its nodes.
  if (before === ABSENT && state.nodeSlots[at]?.isBundleNode === true) setDiscovery(slot, at, PROBE_NEVER);
  slot.scores[at] = before === ABSENT ? score : sum(before, score);
  if ((slot.discovery?.[at] ?? 0) < mode) {
    if (mode === PROBE_EXCLUSIVE) slot.hasExclusiveProbes = true;
    setDiscovery(slot, at, mode);
  }
}

/**
 * Adds stickiness on the node where a resource is active. In an opt-in cluster this applies only if the node is still
 * allowed.
 */
function applyStickiness(state: PlacementState, slot: Slot): void {
  if (slot.children.length > 0) {
    for (const child of slot.children) applyStickiness(state, child);
    return;
  }
  const { activeNodes } = slot.instance;
  const isDuplicated = activeNodes.length > 1;
  const node = isDuplicated ? seniorCopy(state.clusterState.cib.configuration, slot.instance) : activeNodes[0];
  // Even without stickiness, the senior copy wins a tie.
  const stickiness = isDuplicated ? Math.max(1, slot.instance.stickiness) : slot.instance.stickiness;
  if (!slot.isManaged || stickiness < 1 || node === undefined) return;
  if (!state.clusterState.options.isSymmetric && slot.scores[node.index] === ABSENT) return;
  addScoreDeep(state, slot, node.index, stickiness, { type: 'stickiness' });
}

/**
 * Bans a resource from nodes where its fail count has reached `migration-threshold`, unless the count is about to be
 * cleared.
 */
function applyFailures(state: PlacementState): void {
  const { clusterState } = state;
  const cleared = new Set<string>();
  for (const demand of clusterState.demands) {
    if (demand.type === 'clearFailCount') cleared.add(`${demand.instance.index} ${demand.node.index}`);
  }
  for (const { node } of state.nodeSlots) {
    if (node.failures.size === 0) continue;
    for (const slot of state.slots) {
      const { instance } = slot;
      if (instance.kind !== 'primitive' || cleared.has(`${instance.index} ${node.index}`)) continue;
      const count = failCountAtThreshold(clusterState, instance, node);
      if (count === 0) continue;
      addScoreDeep(state, slotOf(state, resourceToBan(instance)), node.index, -INFINITY, {
        type: 'failures',
        count,
        threshold: instance.migrationThreshold,
      });
    }
  }
}

/** With `resource-discovery=exclusive`, bans the resource from all nodes that are not marked exclusive. */
function applyExclusiveDiscovery(state: PlacementState, slot: Slot): void {
  if (!slot.hasExclusiveProbes && !topSlot(slot, false).hasExclusiveProbes) return;
  for (const child of slot.children) applyExclusiveDiscovery(state, child);
  for (let at = 0; at < slot.scores.length; at += 1) {
    if (slot.scores[at] === ABSENT || slot.discovery?.[at] === PROBE_EXCLUSIVE) continue;
    slot.scores[at] = -INFINITY;
    note(state, slot, at, -INFINITY, { type: 'exclusiveDiscovery' });
  }
}
