/** Takes a snapshot of the scores of a resource and its descendants, just before it is placed. */
import { ABSENT, type PlacementState, type Slot } from './placement-state.ts';
import type { ScoreRow, Stage } from './placement.ts';

export function snapshotScores(state: PlacementState, slot: Slot, stage: Exclude<Stage, 'promotion'>): void {
  if (slot.instance.isRemoved) return;
  state.snapshots.push({ stage, slot, scores: slot.scores.slice() });
  for (const child of slot.children) snapshotScores(state, child, stage);
}

/** Converts the snapshots into one row per resource and allowed node. */
export function rowsOf(state: PlacementState): readonly ScoreRow[] {
  const rows: ScoreRow[] = [];
  for (const snapshots of state.snapshots) {
    const rsc = snapshots.slot.id;
    if (snapshots.stage === 'promotion') {
      const node = state.nodeSlots[snapshots.place]?.name;
      rows.push({ stage: 'promotion', rsc, score: snapshots.score, ...(node === undefined ? {} : { node }) });
      continue;
    }
    for (const nodeSlot of state.nodeSlots) {
      const score = snapshots.scores[nodeSlot.index] ?? ABSENT;
      if (score !== ABSENT) rows.push({ stage: snapshots.stage, rsc, node: nodeSlot.name, score });
    }
  }
  return rows;
}
