/** Derives the outages from a client's results. */
import type { Answer } from './probe.ts';

export interface Outage {
  /** The send times of the last successful request before the outage and of the first one after it. */
  readonly lastGood: number;
  readonly firstGood: number;
  readonly durationMs: number;
}

/** The outages that began after `since` and have ended, oldest first. */
export function outagesOf(answers: readonly Answer[], since: number): readonly Outage[] {
  const sorted = answers.toSorted((a, b) => a.asked - b.asked);
  let lastGood: number | undefined;
  let isDown = false;
  const outages: Outage[] = [];
  for (const answer of sorted) {
    if (answer.from === undefined) {
      isDown ||= answer.asked >= since;
      continue;
    }
    if (isDown && lastGood !== undefined)
      outages.push({ lastGood, firstGood: answer.asked, durationMs: answer.asked - lastGood });
    isDown = false;
    lastGood = answer.asked;
  }
  return outages;
}

/** The longest outage that began after `since`, or undefined if every request succeeded. */
export const longestOutage = (answers: readonly Answer[], since: number): Outage | undefined =>
  outagesOf(answers, since).toSorted((a, b) => b.durationMs - a.durationMs)[0];
