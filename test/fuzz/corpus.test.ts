import { describe, expect, test } from 'vitest';
import { filesBelow } from '../support/repository.ts';
import { fromHex, keptFor, targets } from './corpus.ts';

const sources = filesBelow('packages', ['.ts']);

describe.for(Object.entries(targets))('the saved fuzz inputs for the %s', ([name, { covers, run }]) => {
  test('violate no invariant', () => {
    const { broke, reach } = keptFor(name);
    expect(reach.length).toBeGreaterThan(5);
    for (const program of [...broke, ...reach]) expect(() => run(fromHex(program)), program).not.toThrow();
  });

  test('were guided by the coverage of files that exist', () => {
    expect(sources.filter((file) => covers.test(file))).not.toEqual([]);
  });
});
