/** The gate repeats a part exactly when its inputs change, and stays within its budget. */
import { describe, expect, test } from 'vitest';
import { hashOf, inputsOf, readTree, type Tree } from '../gate/inputs.ts';
import { budgetSeconds, gateParts, onPlatform, searchedFiles } from '../gate/parts.ts';
import { cpuSecondsOf, readResults, resultAfter, resultsFile, stateOf } from '../gate/results.ts';
import { heavyFiles } from '../netns/heavy-files.ts';
import { root } from '../support/repository.ts';

const parts = gateParts(heavyFiles);
const tree = readTree(root, 'HEAD');
const inputs = new Map(parts.map((part) => [part.name, new Set(inputsOf(part, tree))]));
const repeatedAfter = (path: string): readonly string[] =>
  inputs
    .keys()
    .filter((name) => inputs.get(name)?.has(path))
    .toArray();

describe('a change', () => {
  test('of the manual repeats only the parts that read it', () => {
    expect(repeatedAfter('docs/reference/glossary.md')).toEqual(['static', 'bare', 'manual']);
    expect(repeatedAfter('docs/getting-started/tutorial.md')).toContain('netns-manual');
    expect(repeatedAfter('docs/getting-started/tutorial.md')).not.toContain('netns-failover');
    expect(onPlatform('debian-13', 'web').flatMap((part) => inputsOf(part, tree))).toContain('examples/web/README.md');
  });

  test('of one test on real daemons repeats no other', () => {
    expect(repeatedAfter('test/netns/failover.test.ts')).toEqual(['static', 'bare', 'manual', 'netns-failover']);
  });

  test('of the list of parts repeats no test of the product', () => {
    expect(repeatedAfter('test/gate/parts.ts')).toEqual(['static', 'bare', 'manual']);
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
    expect(repeatedAfter('.ci/packages')).toContain('static');
    expect(repeatedAfter(resultsFile)).toEqual([]);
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

test('the files that the gate leaves to the search exist', () => {
  expect(searchedFiles.filter((name) => !tree.files.has(`test/netns/${name}.test.ts`))).toEqual([]);
});

test('every part has been measured, and all fit into the budget, so a new part must displace another', () => {
  const results = readResults(root);
  expect([...inputs.keys()].filter((name) => results[name] === undefined)).toEqual([]);
  expect(cpuSecondsOf(results, [...inputs.keys()])).toBeLessThanOrEqual(budgetSeconds);
});
