import { describe, expect, test } from 'vitest';
import { entryHead, orderedHead } from '../src/wire/codec-tables.ts';
import { fragmentSizesFor } from '../src/order/fragment-size.ts';

describe('a message that is larger than one entry', () => {
  test.for([
    ['packets of 1500 bytes', 1408, 2, 681],
    ['the same over IPv6', 1388, 2, 671],
    ['a path MTU of 1200', 1108, 1, 1048],
    ['jumbo packets', 8908, 8, 1048],
    ['the smallest possible budget', 256, 1, 219],
  ] as const)('is split into fragments that fill a datagram: %s', ([, budget, fragments, partBytes]) => {
    const fragmentSizes = fragmentSizesFor(budget);
    expect(fragmentSizes.partBytes).toBe(partBytes);
    const size = orderedHead + fragments * (entryHead + partBytes);
    expect(size).toBeLessThanOrEqual(budget);
    expect(size + entryHead + partBytes).toBeGreaterThan(budget);
    expect(partBytes).toBeLessThanOrEqual(fragmentSizes.wholeBytes);
  });
});
