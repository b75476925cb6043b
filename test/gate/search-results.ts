/** When each part of the search last ran, and last passed. The file is committed, so that a new machine continues where another has stopped. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export const searchFile = '.ci/search-results.json';

/** Times are in ISO 8601 and UTC, so they sort as text. */
interface SearchResult {
  readonly triedAt: string;
  readonly passedAt?: string;
  readonly passedOn?: string;
}

export type SearchResults = Readonly<Record<string, SearchResult>>;

export const readSearchResults = (checkout: string): SearchResults =>
  JSON.parse(readFileSync(join(checkout, searchFile), 'utf8')) as SearchResults;

/** The part that has waited longest comes first. One that fails goes to the end too, so that it cannot starve the others. */
export function byWait(results: SearchResults, names: readonly string[]): readonly string[] {
  const triedAt = (name: string): number => Date.parse(results[name]?.triedAt ?? '') || 0;
  return names.toSorted((a, b) => triedAt(a) - triedAt(b));
}

/** `passedOn` is the commit, if the part has passed. */
export const withAttempt = (results: SearchResults, name: string, now: string, passedOn?: string): SearchResults => ({
  ...results,
  [name]: { ...results[name], triedAt: now, ...(passedOn !== undefined && { passedAt: now, passedOn }) },
});

/** The parts that have not passed after that time. */
export const overdueSince = (results: SearchResults, names: readonly string[], time: string): readonly string[] =>
  names.filter((name) => (results[name]?.passedAt ?? '') <= time);
