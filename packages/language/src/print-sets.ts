/** Prints attribute sets, pairs and rules. */
import { type AttributeSet, type Expression, formatScore, INFINITY, type Pair, type Rule } from '@systole/cib';
import { pairText, quote } from './quote.ts';

/** IDs that are referred to elsewhere and must therefore be printed. */
export type Referenced = ReadonlySet<string>;

export const infinity = (score: number): string => formatScore(score).replace('INFINITY', 'inf');

export const words = (...parts: readonly (string | undefined)[]): string =>
  parts.filter((part) => part !== undefined && part !== '').join(' ');

export const descriptionLine = (value: { readonly description?: string }): readonly string[] =>
  value.description === undefined ? [] : [pairText('description', value.description)];

export const setLines = (word: string, sets: readonly AttributeSet[], referenced: Referenced): readonly string[] =>
  sets.map((set) => words(word, setText(set, referenced)));

function setText(set: AttributeSet, referenced: Referenced): string {
  if (set.idRef !== undefined) return `$id-ref=${set.idRef}`;
  const { id, score, rule } = set;
  return words(
    id !== undefined && referenced.has(id) ? `$id=${id}` : undefined,
    score === undefined ? undefined : `${infinity(score)}:`,
    rule === undefined ? undefined : ruleText(rule, referenced),
    ...set.pairs.map((pair) => onePair(pair, referenced)),
  );
}

export function onePair(pair: Pair, referenced: Referenced): string { throw new Error('REWRITE'); }

export function ruleText(rule: Rule, referenced: Referenced): string { throw new Error('REWRITE'); }
