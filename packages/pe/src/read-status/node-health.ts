/**
 * Node health: evaluates the `#health…` attributes according to `node-health-strategy`. Semantics: Pacemaker's
 * lib/pengine/pe_health.c.
 */
import { addScores, parseScore } from '@systole/cib';
import type { Options } from '../config/options.ts';

const healthValues = (attributes: ReadonlyMap<string, string>): readonly string[] =>
  [...attributes].filter(([name]) => name.startsWith('#health')).map(([, value]) => value.toLowerCase());

function scoreOfColour(value: string, scores: Options['healthScores']): number | undefined {
  return value in scores ? scores[value as keyof Options['healthScores']] : parseScore(value);
}

/** A node's health score: the sum of its health attributes, plus `node-health-base` with the `progressive` strategy. */
export function healthScore(attributes: ReadonlyMap<string, string>, options: Options): number {
  if (options.healthStrategy === 'none') return 0;
  const base = options.healthStrategy === 'progressive' ? options.healthBase : 0;
  return healthValues(attributes).reduce(
    (sum, value) => addScores(scoreOfColour(value, options.healthScores) ?? 0, sum),
    base,
  );
}

/** A node's worst health colour. A numeric value maps to the worst colour whose score it does not exceed. */
export function healthColour(attributes: ReadonlyMap<string, string>, options: Options): 'yellow' | 'red' | undefined {
  if (options.healthStrategy === 'none') return undefined;
  const { red, yellow, green } = options.healthScores;
  let worst: 'yellow' | undefined;
  for (const value of healthValues(attributes)) {
    const score = scoreOfColour(value, options.healthScores);
    if (value === 'red') return 'red';
    if (value === 'yellow') worst = 'yellow';
    else if (score !== undefined && score <= red) return 'red';
    else if (score !== undefined && score <= yellow && yellow !== green) worst = 'yellow';
  }
  return worst;
}
