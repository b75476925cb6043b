/** How a move affects the constraints of earlier moves and bans. */
import { expect, test } from 'vitest';
import { banResource, moveResource } from '../../src/edits/placement.ts';
import { Draft } from '../../src/draft/draft.ts';
import { configured } from '../../../diagnostics/test/support.ts';

/** The constraints after `web`, which runs on n1, was banned from some nodes and then moved. */
function after(bans: readonly string[], to: { readonly node?: string }): readonly string[] {
  const draft = new Draft(configured('node 1: n1\nnode 2: n2\nnode 3: n3\nprimitive web ocf:heartbeat:Dummy\n'));
  moveResource(draft, 'web', { node: 'n1', at: [] });
  for (const node of bans) banResource(draft, 'web', { node });
  moveResource(draft, 'web', { ...to, at: ['n1'] });
  return draft
    .finish()
    .constraints.map(({ id }) => id)
    .toSorted();
}

test("a move to a node removes only that node's ban", () => {
  expect(after(['n2', 'n3'], { node: 'n3' })).toEqual(['cli-ban-web-on-n2', 'cli-prefer-web']);
});

test('a move away replaces an earlier move, and keeps bans while an eligible node remains', () => {
  expect(after(['n2'], {})).toEqual(['cli-ban-web-on-n1', 'cli-ban-web-on-n2']);
  expect(after(['n2', 'n3'], {})).toEqual(['cli-ban-web-on-n1']);
});
