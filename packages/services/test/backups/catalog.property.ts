/** What a catalog can restore, when a primary continues a series, and what expires. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  beginsGeneration,
  type Catalog,
  continuationOf,
  expiredBackups,
  type FullBackup,
  periodsOf,
  planRestore,
  reportOf,
  type Term,
} from '../../src/backups/catalog.ts';

const settings = { seed: 137, numRuns: 300 };

const backup = (series: string, time: number, position = time): FullBackup => ({
  id: `${series}-${time}`,
  series,
  time,
  position,
  bytes: 1,
  snapshot: '',
  details: { lineage: 'a' },
});
const term = (series: string, until: number, lineage = 'a', number = 1): Term => ({
  series,
  number,
  lineage,
  position: until,
  until,
  details: {},
});

const time = fc.integer({ min: 0, max: 99 });

/** Each series has a span of 100 to itself. A backup may be later than the end of its log. */
const catalogs = fc
  .array(fc.record({ until: time, times: fc.uniqueArray(time, { maxLength: 4 }), tested: fc.nat(8) }), { maxLength: 3 })
  .map((all): Catalog => ({
    terms: all.map(({ until }, index) => term(`s${index}`, index * 100 + until)),
    backups: all.flatMap(({ times }, index) => times.map((one) => backup(`s${index}`, index * 100 + one))),
    tests: all.flatMap(({ times, tested }, index) =>
      times.slice(tested, tested + 1).map((one) => ({ backup: `s${index}-${index * 100 + one}`, time: 0 })),
    ),
    closed: [],
  }));

test('exactly the times in the reported periods can be restored, from an earlier backup of the same series', async () => {
  const law = fc.property(catalogs, fc.nat(300), (catalog, at) => {
    const plan = planRestore(catalog, at);
    expect(plan !== undefined).toBe(periodsOf(catalog).some(({ from, to }) => from <= at && at <= to));
    expect(plan === undefined || (plan.backup.time <= at && plan.backup.series === plan.head.series)).toBe(true);
  });
  await fc.assert(law, settings);
});

test('expiry keeps the whole kept period, the latest backup that can be restored, and the latest tested one', async () => {
  const law = fc.property(catalogs, fc.nat(600), fc.nat(300), (before, now, keep) => {
    const expired = expiredBackups(before, now, keep);
    const after = { ...before, backups: before.backups.filter((one) => !expired.includes(one)) };
    for (let at = Math.max(0, now - keep); at <= 300; at += 1)
      expect(planRestore(after, at)?.backup).toBe(planRestore(before, at)?.backup);
    expect(planRestore(after)?.backup).toBe(planRestore(before)?.backup);
    expect(expired.map(({ id }) => id)).not.toContain(before.tests.at(-1)?.backup);
  });
  await fc.assert(law, { ...settings, numRuns: 100 });
});

test('expiry deletes what nothing needs', () => {
  const catalog = {
    terms: [term('s', 90)],
    backups: [10, 20, 30, 80].map((one) => backup('s', one)),
    tests: [],
    closed: [],
  };
  expect(expiredBackups(catalog, 90, 55).map((one) => one.time)).toEqual([10, 20]);
});

const running: Catalog = { terms: [term('s', 50)], backups: [backup('s', 20)], tests: [], closed: [] };

test.for([
  ['the same primary', running, { lineage: 'a', ends: { a: 60 } }, 50],
  ['a successor that has more', running, { lineage: 'b', ends: { a: 55, b: 70 } }, 50],
  ['a successor that has discarded a tail', running, { lineage: 'b', ends: { a: 45, b: 70 } }, 45],
  ['a successor that lacks a full backup', running, { lineage: 'b', ends: { a: 15, b: 70 } }, undefined],
  ['a primary from an old snapshot', running, { lineage: 'a', ends: { a: 45 } }, undefined],
  ['another database', running, { lineage: 'x', ends: { x: 99 } }, undefined],
  ['restored data', { ...running, closed: ['s'] }, { lineage: 'b', ends: { a: 45, b: 70 } }, undefined],
  [
    'its successor, after a late upload of a deposed primary,',
    { ...running, terms: [term('s', 50), term('s', 58, 'b', 2), term('t', 60)] },
    { lineage: 'b', ends: { a: 45, b: 70 } },
    58,
  ],
  [
    'a deposed primary',
    { ...running, terms: [term('s', 50), term('s', 48, 'b', 2)] },
    { lineage: 'a', ends: { a: 60 } },
    undefined,
  ],
] as const)('%s continues the series only from a position that it shares', ([, catalog, history, from]) => {
  expect(continuationOf(catalog, history)?.from).toBe(from);
});

test('a failed test asks for one new backup, and earlier times stay suspect while they are kept', () => {
  const [failed, current] = [{ ...running, generation: 30_000 }, term('s', 50_000)];
  const fresh = { ...backup('s', 40_000), generation: 30_000 };
  const states = [
    running,
    failed,
    { ...failed, backups: [fresh, ...running.backups] },
    { ...failed, backups: [fresh] },
  ];
  expect(states.map((one) => reportOf(one, current, '')).map((one) => [one.needsBackup, one.suspectBefore])).toEqual([
    [undefined, undefined],
    ['damage', undefined],
    [undefined, 40],
    [undefined, undefined],
  ]);
});

test('a test that keeps failing costs at most one copy of the data a day', () => {
  const [old, failed, dayMs] = [backup('s', 20), { ...running, generation: 30 }, 86_400_000];
  const fresh = { ...backup('s', 40), generation: 30 };
  const passedAt = (at: number): Catalog => ({ ...failed, tests: [{ backup: '', time: at }] });
  expect([
    beginsGeneration(running, old, 30),
    beginsGeneration(failed, fresh, 30 + dayMs),
    beginsGeneration(passedAt(45), fresh, 50),
  ]).toEqual([true, true, true]);
  expect([beginsGeneration(passedAt(25), fresh, 50), beginsGeneration(failed, old, 30 + dayMs)]).toEqual([
    false,
    false,
  ]);
});
