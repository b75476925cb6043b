import { describe, expect, test } from 'vitest';
import { cycles, isAcyclic } from '../../src/graph/find-cycles.ts';

const after =
  (pairs: readonly (readonly [number, number])[]) =>
  (index: number): readonly number[] =>
    pairs.filter(([first]) => first === index).map(([, then]) => then);

describe('ordering cycles', () => {
  test('a chain of any length is not a cycle', () => {
    const pairs = Array.from({ length: 50_000 }, (_, at): [number, number] => [at, at + 1]);
    expect(isAcyclic(50_001, pairs)).toBe(true);
  });

  test('two actions that wait for each other form a cycle, which excludes their successors', () => {
    const pairs = [
      [0, 1],
      [1, 2],
      [2, 1],
      [2, 3],
    ] as const;
    expect(isAcyclic(4, pairs)).toBe(false);
    expect(cycles(4, after(pairs))).toEqual([[1, 2]]);
  });

  test('overlapping cycles are reported as one, and disjoint cycles separately', () => {
    const touching = [
      [0, 1],
      [1, 0],
      [1, 2],
      [2, 1],
    ] as const;
    const apart = [
      [0, 1],
      [1, 0],
      [2, 3],
      [3, 2],
    ] as const;
    expect(cycles(3, after(touching))).toEqual([[0, 1, 2]]);
    expect(cycles(4, after(apart))).toEqual([
      [0, 1],
      [2, 3],
    ]);
  });

  test('a long cycle is found without overflowing the stack', () => {
    const count = 50_000;
    const next = (index: number): readonly number[] => [(index + 1) % count];
    expect(cycles(count, next)[0]?.length).toBe(count);
  });
});
