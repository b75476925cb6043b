/** Scores: integer preferences, with ±INFINITY for mandatory ones. */

/** An integer from -INFINITY to INFINITY. */
export type Score = number;

/**
 * A score of 1,000,000 or more means "must", and its negative means "must not". Source: Pacemaker Explained, "Score".
 */
export const INFINITY: Score = 1_000_000;

/**
 * Adds scores as Pacemaker does: -INFINITY takes precedence over INFINITY, and finite sums are clamped to ±INFINITY.
 */
export function addScores(a: Score, b: Score): Score {
  if (a <= -INFINITY || b <= -INFINITY) return -INFINITY;
  if (a >= INFINITY || b >= INFINITY) return INFINITY;
  return Math.max(-INFINITY, Math.min(INFINITY, a + b));
}

const words: Readonly<Record<string, Score>> = { red: -INFINITY, yellow: 0, green: 0 };

/**
 * Parses `INFINITY`, `inf`, `+INFINITY`, `-inf`, a health colour or a number (fractions are truncated). Returns
 * undefined for anything else.
 */
export function parseScore(text: string): Score | undefined {
  const trimmed = text.trim();
  const infinite = /^([+-]?)(?:infinity|inf)$/i.exec(trimmed);
  if (infinite !== null) return infinite[1] === '-' ? -INFINITY : INFINITY;
  if (/^[+-]?\d+(?:\.\d*)?$/.test(trimmed)) {
    return Math.max(-INFINITY, Math.min(INFINITY, Math.trunc(Number(trimmed))));
  }
  return words[trimmed.toLowerCase()];
}

/** `INFINITY`, `-INFINITY` or the number. */
export function formatScore(score: Score): string {
  if (score >= INFINITY) return 'INFINITY';
  return score <= -INFINITY ? '-INFINITY' : String(score);
}
