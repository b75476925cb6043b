/** The service fault table covers everything that is published, and its judge notices each violation. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { recipes } from '../../packages/cli/src/recipes/recipes.ts';
import { faults } from '../service-faults/faults.ts';
import { judge, type Observations } from '../service-faults/judge.ts';
import type { Probe } from '../service-faults/observer.ts';
import { knownFailures, leftOut, setups } from '../service-faults/table.ts';
import { root } from '../support/repository.ts';

test('every recipe and example has a set-up, or a reason why not', () => {
  const examples = readdirSync(join(root, 'examples'), { withFileTypes: true }).filter((entry) => entry.isDirectory());
  const published = new Set([...recipes, ...examples].map(({ name }) => name));
  const columns = new Set(setups.map(({ name, variantOf }) => variantOf ?? name));
  expect([...columns, ...Object.keys(leftOut)].toSorted()).toEqual([...published].toSorted());
});

test('every known failure names a cell', () => {
  const cells = setups.flatMap((setup) => faults.map((fault) => `${setup.name}: ${fault.name}`));
  expect(cells).toEqual(expect.arrayContaining(knownFailures.map(({ setup, fault }) => `${setup}: ${fault}`)));
});

/** Each sample lists its copies as `NODE:PID`. */
const seen = (...samples: readonly string[]): Observations => ({
  requests: [true, false, false, true, true].map((isOk, number) => ({ at: number * 1000, number, isOk })),
  samples: samples.map((text, at) => ({
    at,
    copies: [...text.matchAll(/(\w+):(\d+)/gu)].map(([, node = '', pid]) => ({ node, pid: Number(pid) })),
  })),
  probes: [],
  hasRecovered: true,
  lostWrites: [],
  falseClaims: [],
});

const broken = (...args: Parameters<typeof judge>): readonly string[] => Object.keys(judge(...args).violations);

test('the judge tells two writers from a failover and back', () => {
  /** `+NODE` is a write that the node has acknowledged, and `-NODE` one that it has refused. */
  const after = (writes: string): readonly string[] => {
    const probes = writes.split(' ').map((text, at): Probe => ({
      at,
      number: at,
      node: text.slice(1),
      state: text[0] === '+' ? 'writable' : 'ready',
    }));
    return broken({}, { ...seen('n1:1'), probes });
  };
  expect(after('+n1 -n2 +n1 +n2 -n1 +n2 -n2 +n1')).toEqual([]);
  expect(after('+n1 +n2 -n2 +n1')).toEqual(['one copy']);
});

test('the judge bounds the loss of asynchronous replication', () => {
  expect(broken({ lostWritesMax: 2 }, { ...seen('n1:1'), lostWrites: [1, 2] })).toEqual([]);
  expect(broken({ lostWritesMax: 2 }, { ...seen('n1:1'), lostWrites: [1, 2, 3] })).toEqual(['no lost write']);
});

test('the judge tolerates an overlap only if the set-up declares it, and it ends in time', () => {
  const both = 'n1:1 n2:2';
  expect(broken({ overlapMsMax: 2 }, seen('n1:1', both, both, 'n2:2', both, 'n1:1'))).toEqual([]);
  expect(broken({ overlapMsMax: 2 }, seen('n1:1', both, both, both, 'n2:2'))).toEqual(['one copy']);
  expect(broken({ overlapMsMax: 2 }, seen('n1:1', both))).toEqual(['one copy']);
});

test('the judge measures the outage, and applies each rule', () => {
  expect(judge({}, seen('n1:1', '', 'n2:2'))).toEqual({ outageMs: 3000, violations: {} });
  expect(broken({}, seen('n1:1', 'n1:1 n2:2', 'n2:2'))).toEqual(['one copy']);
  expect(broken({ startsCopy: true, startsMax: 0 }, seen('n2:2', 'n1:1 n2:2', 'n2:2'))).toEqual([]);
  expect(broken({ startsCopy: true }, seen('n1:1', 'n1:1 n2:2'))).toEqual(['one copy']);
  expect([2999, 3000].map((outageMsMax) => broken({ outageMsMax }, seen('n1:1')))).toEqual([['no harm'], []]);
  expect(broken({ startsMax: 0 }, seen('n1:1', '', 'n1:2'))).toEqual(['no harm']);
  expect(broken({}, { ...seen('n1:1'), hasRecovered: false, lostWrites: [3], falseClaims: ['OK'] })).toEqual([
    'no lost write',
    'no operator',
    'the truth',
  ]);
});
