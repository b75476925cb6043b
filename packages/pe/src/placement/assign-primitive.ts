/** Places a primitive: applies mandatory colocations, then optional ones, then chooses the best node. */
import { allowsDuplicates, INFINITY } from '@systole/cib';
import {
  addScoreDeep,
  anyAvailable,
  NOWHERE,
  primitiveOf,
  PROMOTED,
  STOPPED,
  touch,
  updateAvailability,
  type PlacementState,
  type ColocationLink,
  type Slot,
} from './placement-state.ts';
import { chooseNode, assignTo } from './choose-node.ts';
import { linksAsDependent, linksAsPrimary } from './colocation-links.ts';
import { addDependentScores } from './colocation-scores.ts';
import { snapshotScores } from './score-rows.ts';
import { holdWithoutQuorum } from './without-quorum.ts';

export function assignPrimitive(state: PlacementState, slot: Slot, prefer: number, isFinal: boolean): number {
  const { parent } = slot;
  // Place the parent first, because it may place this resource itself.
  if (parent !== undefined && !parent.isAssigning) state.methods.assign(state, parent, prefer, isFinal);
  if (!slot.isProvisional) return slot.place;
  if (slot.isAssigning) return NOWHERE;
  slot.isAssigning = true;

  const asDependent = linksAsDependent(slot);
  const asPrimary = linksAsPrimary(state, slot);
  const isMandatory = (link: ColocationLink): boolean => Math.abs(link.score) >= INFINITY;
  for (const link of asDependent) if (isMandatory(link)) applyAsDependent(state, slot, link);
  for (const link of asPrimary) if (isMandatory(link)) addDependentScores(state, slot, link);
  for (const link of asDependent) if (!isMandatory(link)) applyAsDependent(state, slot, link);
  for (const link of asPrimary) if (!isMandatory(link)) addDependentScores(state, slot, link);

  const { cib, options, hasQuorum } = state.clusterState;
  if (slot.nextRole === STOPPED) {
    addScoreDeep(state, slot, undefined, -INFINITY, { type: 'targetRole' });
  } else if (
    slot.nextRole > slot.role &&
    !hasQuorum &&
    options.noQuorumPolicy === 'freeze' &&
    !allowsDuplicates(cib.configuration, slot.instance.configId)
  ) {
    slot.nextRole = slot.role;
  }
  snapshotScores(state, slot, 'primitive');

  if (options.isFencingEnabled && !options.hasFencing) slot.isManaged = false;
  if (!slot.isManaged) {
    slot.nextRole = slot.role;
    assignTo(state, slot, slot.current, true, isFinal);
  } else if (options.stopsAll) {
    assignTo(state, slot, NOWHERE, true, isFinal);
  } else {
    holdWithoutQuorum(state, slot);
    chooseNode(state, slot, prefer, isFinal);
  }
  slot.isAssigning = false;
  if (primitiveOf(slot)?.isConnection === true) connect(state, slot);
  return slot.place;
}

/**
 * Places the primary, then applies the colocation. A finite anti-colocation, or a colocation of the promoted role, is
 * undone if it leaves no eligible node.
 */
function applyAsDependent(state: PlacementState, slot: Slot, link: ColocationLink): void {
  const isRevocable = link.dependentRole >= PROMOTED || (link.score < 0 && link.score > -INFINITY);
  const before = slot.scores.slice();
  if (link.primary.isProvisional) state.methods.assign(state, link.primary, NOWHERE, true);
  state.methods.applyLink(state, slot, link.primary, link, true);
  if (isRevocable && !anyAvailable(state, slot.scores)) slot.scores = before;
  touch(state, slot);
}

/**
 * Updates a remote node after its connection is placed. The node is online if the connection will run, and a node that
 * was never seen then needs no fencing.
 */
function connect(state: PlacementState, slot: Slot): void {
  const node = state.clusterState.nodeByName.get(slot.id);
  const nodeSlot = node === undefined ? undefined : state.nodeSlots[node.index];
  if (nodeSlot === undefined) return;
  if (slot.place !== NOWHERE && slot.nextRole !== STOPPED) {
    nodeSlot.isOnline = true;
    if (!nodeSlot.node.isSeen) nodeSlot.isUnclean = false;
  } else {
    nodeSlot.isShutdown = true;
    // Without a connection, the node's resources cannot be stopped.
    if (nodeSlot.node.isCutOff && nodeSlot.node.running.length > 0)
      state.fencing.push({ node: nodeSlot.node, reason: 'it will not be connected again' });
  }
  updateAvailability(nodeSlot);
  state.branches.clear();
}
