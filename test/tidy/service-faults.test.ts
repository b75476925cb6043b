/** The service fault table covers everything that is published, and its judge notices each violation. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { databaseKinds } from '@systole/services/databases/kinds';
import { recipes } from '@systole/services/recipes/recipes';
import { describe, expect, test } from 'vitest';
import { databases } from '../service-faults/databases/suite.ts';
import { faults } from '../service-faults/faults.ts';
import { judge, type Observations } from '../service-faults/judge.ts';
import type { Probe } from '../service-faults/observer.ts';
import { knownFailures, leftOut, setups } from '../service-faults/table.ts';
import { deadlinesOf } from '../service-faults/truth.ts';
import { root } from '../support/repository.ts';
import { faultCells } from '../tiers/table.ts';

test('every recipe, example and database has a set-up, or a reason why not', () => {
  const examples = readdirSync(join(root, 'examples'), { withFileTypes: true }).filter((entry) => entry.isDirectory());
  const published = new Set([...[...recipes, ...examples].map(({ name }) => name), ...Object.keys(databaseKinds)]);
  const columns = new Set(setups.map(({ name, variantOf }) => variantOf ?? name));
  expect([...columns, ...Object.keys(leftOut)].toSorted()).toEqual([...published].toSorted());
});

test('every kind of database is in the database suite', () => {
  expect(databases.map(({ kind }) => kind)).toEqual(expect.arrayContaining(Object.keys(databaseKinds)));
});

test('every known failure names a cell', () => {
  const cells = setups.flatMap((setup) => faults.map((fault) => `${setup.name}: ${fault.name}`));
  expect(cells).toEqual(expect.arrayContaining(knownFailures.map(({ setup, fault }) => `${setup}: ${fault}`)));
});

test("the gate's samples name existing faults", () => {
  const named = Object.values(faultCells).flatMap(({ ci = [], gate }) => [...ci, ...(gate === 'all' ? [] : gate)]);
  expect(faults.map(({ name }) => name)).toEqual(expect.arrayContaining(named));
  expect(setups.map(({ name }) => name)).toEqual(expect.arrayContaining(Object.keys(faultCells)));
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
  status: { answers: [], deadlines: deadlinesOf({}) },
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

test('the judge adds up the periods whose writes are lost', () => {
  expect(broken({ lossMsMax: 200 }, { ...seen('n1:1'), lostAt: [0, 10, 20, 9000] })).toEqual([]);
  expect(broken({ lossMsMax: 200 }, { ...seen('n1:1'), lostAt: [0, 100, 9000] })).toEqual(['no lost write']);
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

describe('the truth', () => {
  const healthy =
    'OK: 2 of 2 nodes online, 1 of 1 services healthy\nCluster is healthy.\nSurvives the loss of any one node.';
  const oldWarning = 'WARNING: n2 was fenced (2 of 2 nodes online, 1 of 1 services healthy)';
  const degraded = 'WARNING: web fails its check (2 of 2 nodes online, 0 of 1 services healthy)';
  const critical = 'CRITICAL: web is down (2 of 2 nodes online, 0 of 1 services healthy)';
  const survives = `${degraded}\nSurvives the loss of any one node.`;

  /** The client, or the listed standbys, fail from second 0 until `endS`. The status is requested at `askedS`. */
  function isFalse(text: string, askedS: number, endS: number, unready?: readonly string[]): boolean {
    const visits = Array.from({ length: 100 }, (_, number) => ({ number, at: number * 1000, fails: number < endS }));
    const standbys = ['n2', 'n3'];
    const requests = visits.map((visit) => ({ ...visit, isOk: !visit.fails || unready !== undefined }));
    const probes = visits.flatMap((visit) =>
      standbys.map((node): Probe => ({
        ...visit,
        node,
        state: visit.fails && unready?.includes(node) === true ? 'unready' : 'ready',
      })),
    );
    const answers = [{ askedAt: askedS * 1000, answeredAt: askedS * 1000 + 500, standbys, text }];
    const status = { answers, deadlines: deadlinesOf({ check: { intervalMs: 2000 } }) };
    return broken({}, { ...seen('n1:1'), requests, probes, status }).includes('the truth');
  }

  test('a failing service may be called healthy only for one check interval and its confirmation', () => {
    expect([12, 13].map((askedS) => isFalse(healthy, askedS, 20))).toEqual([false, true]);
    expect([oldWarning, degraded, critical].map((text) => isFalse(text, 13, 20))).toEqual([true, false, false]);
  });

  test('an outage of a minute must be critical', () => {
    expect([60, 61].map((askedS) => isFalse(degraded, askedS, 90))).toEqual([false, true]);
    expect(isFalse(critical, 61, 90)).toBe(false);
  });

  test('the status may report a recovery one request before the client sees it', () => {
    expect([17, 18, 19, 25].map((askedS) => isFalse(healthy, askedS, 20))).toEqual([true, false, false, false]);
  });

  test('a healthy cluster needs all standbys, and survival needs one', () => {
    expect([12, 13].map((askedS) => isFalse(healthy, askedS, 20, ['n2']))).toEqual([false, true]);
    expect([['n2'], ['n2', 'n3']].map((unready) => isFalse(survives, 13, 20, unready))).toEqual([false, true]);
    expect(isFalse(degraded, 13, 20, ['n2', 'n3'])).toBe(false);
  });

  test('only a set-up with a very slow check gets a whole minute', () => {
    const lenient = setups.filter((setup) => deadlinesOf(setup).outageMs > 50_000);
    expect(lenient.map(({ name }) => name)).toEqual(['virtual-machine', 'guest-node']);
  });
});
