/** Helpers for applying location constraints to scores. */
import type { LocationRule } from '../constraints/constraint.ts';
import { ABSENT, PROMOTED, STOPPED, sum, UNKNOWN, type Slot } from './placement-state.ts';

/** The rank of the role that a location constraint applies to. */
export const locationRole = (rule: LocationRule): number =>
  rule.role === 'Promoted' ? PROMOTED : rule.role === 'Stopped' ? STOPPED : UNKNOWN;

/** A copy of a slot's scores with the given location constraints added. */
export function locatedScores(slot: Slot, rules: readonly LocationRule[]): Int32Array {
  const scores = slot.scores.slice();
  for (const rule of rules) {
    const role = locationRole(rule);
    if (role !== UNKNOWN && role !== slot.nextRole) continue;
    for (const { node, score } of rule.scores) {
      const before = scores[node.index] ?? ABSENT;
      scores[node.index] = before === ABSENT ? score : sum(before, score);
    }
  }
  return scores;
}
