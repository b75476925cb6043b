/** Merges attribute sets into values, applying their rules and their precedence. */
import type { AttributeSet, Pair } from '../model/attributes.ts';
import { evaluateRule, type RuleContext } from './evaluate.ts';

export interface MergeOptions {
  /** The set with this id takes precedence over all others, regardless of scores. */
  readonly firstId?: string;
}

/** Adds the values of the sets whose rules are true. The first value of a name wins, including one already in `into`. */
export function mergeSets(
  sets: readonly AttributeSet[],
  context: RuleContext,
  into: Map<string, string>,
  options: MergeOptions = {},
): void {
  if (sets.length === 0) return;
  for (const { rule, pairs } of inOrder(sets, context, options.firstId)) {
    if (rule !== undefined && !evaluateRule(rule, context)) continue;
    for (const pair of pairs) {
      const { name, value } = resolvePair(pair, context);
      if (name !== undefined && value !== undefined) offer(into, name, value);
    }
  }
}

/** `#default` discards the value so far, which leaves the name to a later pair or to its default. */
function offer(values: Map<string, string>, name: string, value: string): void {
  if (/^#default$/i.test(value)) values.delete(name);
  else values.set(name, values.get(name) ?? value);
}

/** A reference may rename the pair that it refers to. */
function resolvePair(pair: Pair, { references }: RuleContext): Pair {
  if (pair.idRef === undefined) return pair;
  const target = references.pair(pair.idRef) ?? {};
  return pair.name === undefined ? target : { ...target, name: pair.name };
}

function inOrder(sets: readonly AttributeSet[], context: RuleContext, firstId?: string): readonly AttributeSet[] {
  const resolved = sets.some((set) => set.idRef !== undefined)
    ? sets.flatMap((set) => (set.idRef === undefined ? [set] : (context.references.set(set.idRef) ?? [])))
    : sets;
  return byPrecedence(resolved, firstId);
}

/** Sorts sets by descending precedence. */
function byPrecedence(sets: readonly AttributeSet[], firstId?: string): readonly AttributeSet[] {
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
