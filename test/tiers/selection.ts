/** Looks up test files and tests in the table of tiers. */
import { globSync } from 'node:fs';
import { matchesGlob } from 'node:path';
import { root } from '../support/repository.ts';
import { type Row, testFiles, type Tier } from './table.ts';

declare module 'vitest' {
  interface ProvidedContext {
    /** The tiers of this run. */
    tiers: readonly Tier[];
  }
}

const patterns = Object.entries(testFiles).filter(([pattern]) => pattern.includes('*'));

/** `file` is relative to the repository. */
export const rowOf = (file: string): Row =>
  testFiles[file] ?? patterns.find(([pattern]) => matchesGlob(file, pattern))?.[1] ?? { tier: 'quick' };

/** The tiers that have a test of the file. */
export function tiersOf(file: string): readonly Tier[] {
  const { tier, cases = {} } = rowOf(file);
  return [tier, ...(Object.keys(cases) as Tier[])];
}

/** `fullName` has the titles of the test and of its suites. */
export function tierOf(file: string, fullName: string): Tier {
  const { tier, cases } = rowOf(file);
  return tiersOf(file).find((one) => cases?.[one]?.some((title) => fullName.includes(title))) ?? tier;
}

export const netnsFiles = (): readonly string[] => globSync('test/netns/*.test.ts', { cwd: root }).toSorted();

const selections: Readonly<Record<string, readonly Tier[]>> = {
  ci: ['quick', 'ci'],
  gate: ['gate'],
  search: ['search'],
  full: ['quick', 'ci', 'gate', 'search'],
};

/** The tiers that a value of `TEST_TIER` selects. */
export function selectedBy(value = 'full'): readonly Tier[] {
  const tiers = selections[value];
  if (tiers === undefined)
    throw new Error(`TEST_TIER is "${value}": set it to one of ${Object.keys(selections).join(', ')}, or unset it`);
  return tiers;
}
