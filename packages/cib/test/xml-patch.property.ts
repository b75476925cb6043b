import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { applyPatch, type Element, parseTree, patchChanges, writeXml, type XmlOutput } from '../src/index.ts';

const value = fc.option(fc.constantFrom('1', '2'), { nil: undefined });

/** Siblings have distinct ids, except for references, which have none. */
function children(depth: number): fc.Arbitrary<readonly XmlOutput[]> {
  const reference = fc.constantFrom('x', 'y').map((id): XmlOutput => ({ name: 'ref', attributes: { 'id-ref': id } }));
  const inner = depth === 0 ? fc.array(reference, { maxLength: 2 }) : children(depth - 1);
  return fc
    .uniqueArray(fc.tuple(fc.constantFrom('a', 'b', 'c', 'd', 'e'), value, inner), { selector: ([id]) => id })
    .map((rows) =>
      rows.map(([id, score, content]) => ({ name: 'item', attributes: { id, score }, children: content })),
    );
}

function parsed(root: XmlOutput): Element {
  const tree = parseTree(writeXml(root));
  if (!tree.ok) throw new Error(tree.error.message);
  return tree.value;
}

test('the patch between two documents turns the first into the second', async () => {
  const document = children(1).map((content) => parsed({ name: 'cib', attributes: {}, children: content }));
  await fc.assert(
    fc.property(document, document, (before, after) => {
      const patch = parsed({ name: 'diff', attributes: {}, children: patchChanges(before, after) });
      const result = parsed(before);
      expect(applyPatch(result, patch)).toBeUndefined();
      expect(writeXml(result)).toBe(writeXml(after));
    }),
    { numRuns: 300 },
  );
});
