/** Derives an outage from a client's results. */
import type { Answer } from './probe.ts';

export interface Outage {
  /** The send times of the last successful request before the outage and of the first one after it. */
  readonly lastGood: number;
  readonly firstGood: number;
  readonly durationMs: number;
}

/** The longest outage that began after `since`, or undefined if every request succeeded. */
export function longestOutage(answers: readonly Answer[], since: number): Outage | undefined {
  const sorted = answers.toSorted((a, b) => a.asked - b.asked);
  let lastGood: number | undefined;
  let isDown = false;
  let longest: Outage | undefined;
  for (const answer of sorted) {
    if (answer.from === undefined) {
      isDown ||= answer.asked >= since;
      continue;
    }
    if (isDown && lastGood !== undefined) {
      const outage = { lastGood, firstGood: answer.asked, durationMs: answer.asked - lastGood };
      if (longest === undefined || outage.durationMs > longest.durationMs) longest = outage;
    }
    isDown = false;
    lastGood = answer.asked;
  }
  return longest;
}
