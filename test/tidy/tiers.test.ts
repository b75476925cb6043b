/** The table of tiers names what exists, and the gate runs whatever a guarantee cites. */
import { globSync } from 'node:fs';
import { mixedLimits, planFor, quickLimits, shipped } from '@systole/simulator';
import { describe, expect, test } from 'vitest';
import { safetyLaws } from '../../packages/simulator/src/laws/all.ts';
import { gateParts, mixedSeeds } from '../gate/parts.ts';
import { filesBelow, read, root } from '../support/repository.ts';
import { rowOf, tierOf, tiersOf } from '../tiers/selection.ts';
import { testFiles } from '../tiers/table.ts';

const rows = Object.entries(testFiles);

describe('the table of tiers', () => {
  test('names files and tests that exist', () => {
    expect(rows.filter(([pattern]) => globSync(pattern, { cwd: root }).length === 0)).toEqual([]);
    const titles = rows.flatMap(([file, { cases = {} }]) =>
      Object.values(cases).flatMap((some) => some.map((title) => ({ file, title }))),
    );
    expect(titles.filter(({ file, title }) => !read(file).includes(title))).toEqual([]);
  });

  test('has weights and searched tests only in test/netns, and no quick ones there', () => {
    const isMisplaced = (file: string): boolean =>
      file.startsWith('test/netns/')
        ? tiersOf(file).includes('quick')
        : tiersOf(file).includes('search') || rowOf(file).weight !== undefined;
    expect(Object.keys(testFiles).filter(isMisplaced)).toEqual([]);
  });

  test("gives a test its own tier, or else its file's", () => {
    const file = 'test/netns/upgrade.test.ts';
    expect(tierOf(file, 'a release older than the latest one > is refused')).toBe('gate');
    expect(tierOf(file, 'a rolling upgrade > keeps services')).toBe('ci');
    expect(['test/netns/new.test.ts', 'packages/cib/test/new.test.ts'].flatMap(tiersOf)).toEqual(['gate', 'quick']);
  });
});

const guarantees = [...read('docs/reference/guarantees.md').matchAll(/^\| Guarantee .*\n.*\n((?:\|.*\n)+)/gmu)]
  .flatMap(([, table = '']) => table.trimEnd().split('\n'))
  .map((row) => row.split('|').map((cell) => cell.trim()))
  .map(([, text = '', , checks = '']) => ({ text, checks: checks.replaceAll('`', '').split(', ') }));

describe('each guarantee', () => {
  const parts = gateParts();
  const seededLaws = new Set(
    Array.from({ length: mixedSeeds }, (_, index) => planFor(index + 1, mixedLimits(index + 1, quickLimits)))
      .flatMap(({ settings }) => safetyLaws(settings, shipped.schedule))
      .map(({ id }) => id),
  );
  const simulator = filesBelow('packages/simulator/src', ['.ts']).map(read).join('\n');

  /** Whether the gate checks a law, or runs every test of a file. */
  function isGated(check: string, beside: readonly string[] = []): boolean {
    // Every run ends with the liveness checks. A safety law that no seed of the gate has needs a cited file with plans of its own.
    const isRun =
      check.startsWith('L') || seededLaws.has(check) || beside.some((one) => one.startsWith('test/simulation/'));
    if (/^[SL]\d+$/u.test(check)) return isRun && simulator.includes(`'${check}'`);
    if (!/\.(?:test|property)\.ts$/u.test(check) || globSync(check, { cwd: root }).length === 0) return false;
    // The parts without root select their files by tier, and the others name them.
    return tiersOf(check).every(
      (tier) =>
        tier !== 'search' &&
        (!check.startsWith('test/netns/') ||
          parts.some(({ inputs, ciStep }) => inputs.includes(check) && (ciStep !== undefined) === (tier === 'ci'))),
    );
  }

  test('cites only laws and tests that a part of the gate runs', () => {
    expect(guarantees.length).toBeGreaterThan(10);
    expect(
      guarantees.flatMap(({ text, checks }) =>
        checks.filter((one) => !isGated(one, checks)).map((one) => `${one}: ${text}`),
      ),
    ).toEqual([]);
  });

  test('may not cite a test that is left to the search, or that does not exist', () => {
    const searched = rows.filter(([, { tier }]) => tier === 'search').map(([file]) => file);
    expect([...searched, 'test/netns/absent.test.ts', 'S0', 'S140', ''].filter((one) => isGated(one))).toEqual([]);
  });
});
