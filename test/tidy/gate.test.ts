/** The gate repeats a part exactly when its inputs change, and stays within its budget. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { attemptOfCi } from '../gate/ci-results.ts';
import { hashOf, inputsOf, readTree, type Tree } from '../gate/inputs.ts';
import { budgetedParts, budgetSeconds, gateParts, onPlatform } from '../gate/parts.ts';
import { cpuSecondsOf, readResults, resultAfter, resultsFile, stateOf } from '../gate/results.ts';
import { byWait, overdueSince, searchFile, withAttempt } from '../gate/search-results.ts';
import { root } from '../support/repository.ts';

const parts = gateParts();
const tree = readTree(root, 'HEAD');
const inputs = new Map(parts.map((part) => [part.name, new Set(inputsOf(part, tree))]));
const repeatedAfter = (path: string): readonly string[] =>
  inputs
    .keys()
    .filter((name) => inputs.get(name)?.has(path))
    .toArray();

const readingAll = ['ci-static', 'ci-bare', 'ci-tests'];

describe('a change', () => {
  test('of the manual repeats only the parts that read it', () => {
    expect(repeatedAfter('docs/reference/glossary.md')).toEqual(readingAll);
    expect(repeatedAfter('docs/getting-started/tutorial.md')).toContain('netns-manual');
    expect(repeatedAfter('docs/getting-started/tutorial.md')).not.toContain('netns-arbiter');
    expect(onPlatform('debian-13', 'web').flatMap((part) => inputsOf(part, tree))).toContain('examples/web/README.md');
  });

  test('of one test on real daemons repeats no other', () => {
    expect(repeatedAfter('test/netns/arbiter.test.ts')).toEqual([...readingAll, 'netns-arbiter']);
  });

  test('of the list of parts repeats no test of the product', () => {
    expect(repeatedAfter('test/gate/parts.ts')).toEqual(readingAll);
  });

  test('of the table of tiers repeats no part with daemons that only the gate runs', () => {
    expect(repeatedAfter('test/tiers/table.ts').filter((name) => /^(?:netns|faults|seeds)-/u.test(name))).toEqual([]);
  });

  test('of the shell repeats every part with daemons, but no seed', () => {
    const repeated = repeatedAfter('packages/cli/src/main.ts');
    expect(
      [...inputs.keys()].filter((name) => /^(?:netns|faults|examples)-/u.test(name) && !repeated.includes(name)),
    ).toEqual([]);
    expect(repeated).not.toContain('seeds-mixed');
  });

  test('of the kernel or of a library repeats everything, and one of the results nothing', () => {
    expect(repeatedAfter('packages/kernel/src/result.ts')).toHaveLength(parts.length);
    expect(repeatedAfter('package-lock.json')).toHaveLength(parts.length);
    expect(repeatedAfter('.ci/packages')).toContain('ci-static');
    expect([resultsFile, searchFile].flatMap(repeatedAfter)).toEqual([]);
  });

  test('of an input or of the command changes the hash', () => {
    const part = { name: 'a', kind: 'light', command: 'true', inputs: ['src/**'] } as const;
    const treeWith = (used: string, other: string): Tree => ({
      files: new Map(Object.entries({ 'src/a': used, 'docs/b': other })),
      pagesNamed: new Map(),
    });
    const hash = hashOf(part, treeWith('1', '1'));
    expect(hashOf(part, treeWith('1', '2'))).toBe(hash);
    expect(hashOf(part, treeWith('2', '1'))).not.toBe(hash);
    expect(hashOf({ ...part, command: 'false' }, treeWith('1', '1'))).not.toBe(hash);
    expect(hashOf({ ...part, selection: ['move'] }, treeWith('1', '1'))).not.toBe(hash);
  });
});

test('a part that passes after a failure is flaky until its inputs change', () => {
  const attempt = { inputs: 'a', hasPassed: true, seconds: 1, cpuSeconds: 1 };
  const failed = resultAfter(undefined, { ...attempt, hasPassed: false });
  const flaky = resultAfter(resultAfter(failed, attempt), attempt);
  const fixed = resultAfter(flaky, { ...attempt, inputs: 'b' });
  expect([stateOf(failed, 'a'), stateOf(flaky, 'a'), stateOf(flaky, 'b'), stateOf(fixed, 'b')]).toEqual([
    'FAILED',
    'FLAKY',
    'outdated',
    'passed',
  ]);
});

test("the gate accepts CI's pass on another commit only if the part's inputs are the same", () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'systole-gate-'));
  const identity = ['-c', 'user.name=test', '-c', 'user.email=test@example.com'];
  const git = (...args: readonly string[]): string =>
    execFileSync('git', [...identity, ...args], { cwd: directory.path, encoding: 'utf8', stdio: 'pipe' }).trim();
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(directory.path, path)), { recursive: true });
    writeFileSync(join(directory.path, path), text);
  };
  const part = { name: 'ci-a', kind: 'light', command: 'true', inputs: ['test/**'], ciStep: 'a' } as const;
  const attemptAfter = (path: string, text: string): unknown => {
    write(path, text);
    git('add', path);
    git('commit', '--message', path);
    return attemptOfCi(directory.path, part, hashOf(part, readTree(directory.path, 'HEAD')));
  };
  git('init');
  expect(attemptAfter('test/a', "'README.md'")).toBeUndefined();
  write('.ci/results/ci/a', `${git('rev-parse', 'HEAD')} 7\n`);
  expect(attemptAfter('unrelated', 'text')).toMatchObject({ hasPassed: true, seconds: 7 });
  expect(attemptAfter('README.md', 'text')).toBeUndefined();
});

test('the search takes the part that has waited longest, and a failure keeps the last pass', () => {
  const [first, second, third] = ['2027-01-01T00:00:00Z', '2027-01-02T00:00:00Z', '2027-01-03T00:00:00Z'];
  const results = withAttempt(withAttempt(withAttempt({}, 'a', first, 'abc'), 'b', second, 'abc'), 'a', third);
  expect(byWait(results, ['a', 'b', 'new'])).toEqual(['new', 'b', 'a']);
  expect(results['a']).toEqual({ triedAt: third, passedAt: first, passedOn: 'abc' });
  expect(overdueSince(results, ['a', 'b', 'new'], first)).toEqual(['a', 'new']);
});

test('the parts that have been measured fit into the budget', () => {
  expect(cpuSecondsOf(readResults(root), budgetedParts(parts))).toBeLessThanOrEqual(budgetSeconds);
});
