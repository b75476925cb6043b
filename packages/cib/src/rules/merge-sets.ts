/** Merges attribute sets into values, applying their rules and their precedence. */
import type { AttributeSet } from '../model/attributes.ts';
import { evaluateRule, type RuleContext } from './evaluate.ts';

export interface MergeOptions {
  /** The set with this id takes precedence over all others, regardless of scores. */
  readonly firstId?: string;
}

export function mergeSets(
  sets: readonly AttributeSet[],
  context: RuleContext,
  into: Map<string, string>,
  options: MergeOptions = {},
): void { throw new Error('REWRITE'); }

function inOrder(sets: readonly AttributeSet[], context: RuleContext, firstId?: string): readonly AttributeSet[] {
  const resolved = sets.some((set) => set.idRef !== undefined)
    ? sets.flatMap((set) => (set.idRef === undefined ? [set] : (context.references.set(set.idRef) ?? [])))
    : sets;
  return byPrecedence(resolved, firstId);
}

/** Sorts sets by descending precedence. */
export function byPrecedence(sets: readonly AttributeSet[], firstId?: string): readonly AttributeSet[] {
  if (sets.length === 1) return sets;
  const isFirst = (set: AttributeSet): number => (firstId !== undefined && set.id === firstId ? 0 : 1);
  return sets.toReversed().toSorted((a, b) => isFirst(a) - isFirst(b) || (b.score ?? 0) - (a.score ?? 0));
}

/** The merged values of the sets whose rules are true. */
export function valuesOf(
  sets: readonly AttributeSet[],
  context: RuleContext,
  options: MergeOptions = {},
): ReadonlyMap<string, string> {
  const values = new Map<string, string>();
  mergeSets(sets, context, values, options);
  return values;
}
