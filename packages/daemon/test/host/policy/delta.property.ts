import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { deltaOf, withDelta } from '../../../src/host/policy/delta.ts';

/** Versions built from the same few parts, rearranged and mixed with new ones. */
const versions = fc.array(fc.jsonValue({ maxDepth: 2 }), { minLength: 1, maxLength: 6 }).chain((parts) => {
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 7 },
      fc.constantFrom(...parts),
      fc.array(tie('value'), { maxLength: 4 }),
      fc.dictionary(fc.constantFrom('a', 'b', 'constructor', '__proto__'), tie('value'), { noNullPrototype: true }),
    ),
  }));
  return fc.array(value, { minLength: 2, maxLength: 6 });
});

test('applying each delta reproduces each version, including its field order', async () => {
  await fc.assert(
    fc.property(versions, (all) => {
      const copies: unknown[] = [];
      for (const [at, version] of all.entries()) {
        copies.push(withDelta(copies.at(-1), structuredClone(deltaOf(all[at - 1], version))));
      }
      expect(JSON.stringify(copies)).toBe(JSON.stringify(all));
    }),
    { numRuns: 500 },
  );
});

test('a delta omits shared values, even if they moved within a list', () => {
  const history = ['first', 'second', 'third'].map((id) => ({ id }));
  const configuration = { resources: [{ id: 'configured' }] };
  const cibWith = (list: readonly object[]) => ({ configuration, status: { nodes: [{ id: '1', history: list }] } });
  const told = JSON.stringify(deltaOf(cibWith(history), cibWith([{ id: 'added' }, ...history.slice(1).toReversed()])));
  expect(told).toContain('added');
  expect(told).not.toMatch(/configured|first|second|third/);
});
