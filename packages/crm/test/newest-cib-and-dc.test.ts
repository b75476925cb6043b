import { describe, expect, test } from 'vitest';
import { newestCibHolderOf, dcOf, losersOf } from '../src/replication/newest-cib-and-dc.ts';

const member = (name: string, lineage: number, epoch: number, updates = 0, featureSet = 1) => ({
  name,
  lineage,
  version: { adminEpoch: 0, epoch, updates },
  featureSet,
});

describe('the newest CIB', () => {
  test('is the one from the latest quorate view, regardless of versions', () => {
    expect(newestCibHolderOf([member('a', 4, 9, 99), member('b', 5, 3)]).name).toBe('b');
  });

  test('is the one with the highest version if the lineages are equal', () => {
    expect(newestCibHolderOf([member('a', 4, 9), member('b', 4, 9, 1), member('c', 4, 8, 70)]).name).toBe('b');
  });

  test('is the one from the higher-ranked member in a tie', () => {
    expect(newestCibHolderOf([member('a', 4, 9), member('b', 4, 9)]).name).toBe('a');
  });
});

describe('members that have lost their CIB', () => {
  const lost = (name: string, lineage?: number) => ({
    ...member(name, 0, 0),
    hasLost: true,
    ...(lineage === undefined ? {} : { previous: { lineage, version: member(name, 0, lineage).version } }),
  });

  test('offer no CIB of their own if another member has a CIB', () => {
    const all = [lost('a'), member('b', 4, 3), lost('c')];
    expect(newestCibHolderOf(all).name).toBe('b');
    expect(losersOf(all)).toEqual([]);
  });

  test.for([
    ['a later view', 5, 'a'],
    ['the same configuration', 4, 'b'],
    ['an earlier view', 3, 'b'],
  ] as const)('compete with an older record that has %s', ([, lineage, holder]) => {
    const all = [lost('a', lineage), member('b', 4, 4)];
    expect(newestCibHolderOf(all).name).toBe(holder);
  });

  test('do not agree on a CIB among themselves or with a new node', () => {
    expect(losersOf([lost('b'), member('c', 0, 0, 5), lost('a', 2)])).toEqual(['a', 'b']);
    expect(losersOf([member('a', 0, 0), member('b', 0, 0, 2)])).toEqual([]);
  });

  test('continue with the newest remaining record if an operator forces it', () => {
    const all = [member('c', 0, 0, 5), lost('a', 2), lost('b', 7), { ...lost('d'), isForced: true }];
    expect(losersOf(all)).toEqual([]);
    expect(newestCibHolderOf(all).name).toBe('b');
  });
});

describe('the DC', () => {
  test('is the highest-ranked member with the lowest feature set', () => {
    expect(dcOf([member('a', 1, 1, 0, 2), member('b', 1, 1), member('c', 1, 1)])).toBe('b');
  });
});
