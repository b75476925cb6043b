/** Takes a snapshot of the scores of a resource and its descendants, just before it is placed. */
import { ABSENT, type PlacementState, type Slot } from './placement-state.ts';
import type { ScoreRow, Stage } from './placement.ts';

export function showScores(state: PlacementState, slot: Slot, stage: Exclude<Stage, 'promotion'>): void {
  if (slot.instance.isRemoved) return;
  state.shown.push({ stage, slot, scores: slot.scores.slice() });
  for (const child of slot.children) showScores(state, child, stage);
}

/** Converts the snapshots into one row per resource and allowed node. */
export function rowsOf(state: PlacementState): readonly ScoreRow[] {
  const rows: ScoreRow[] = [];
  for (const shown of state.shown) {
    const rsc = shown.slot.id;
    if (shown.stage === 'promotion') {
      const node = state.nodeSlots[shown.place]?.name;
      rows.push({ stage: 'promotion', rsc, score: shown.score, ...(node === undefined ? {} : { node }) });
      continue;
    }
    for (const nodeSlot of state.nodeSlots) {
      const score = shown.scores[nodeSlot.index] ?? ABSENT;
      if (score !== ABSENT) rows.push({ stage: shown.stage, rsc, node: nodeSlot.name, score });
    }
  }
  return rows;
}
