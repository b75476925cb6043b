/**
 * Start, stop and manage apply to the whole resource despite conflicting settings, as checked with the policy engine.
 */
import { emptyCib } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { setResourceMeta, setRole } from '../../src/edits/resource-meta.ts';
import { Draft } from '../../src/draft/draft.ts';
import { configured } from '../../../diagnostics/test/support.ts';
import { readClusterState } from '../../../../test/support/engine.ts';

const dummy = (id: string, meta = ''): string => `primitive ${id} ocf:heartbeat:Dummy ${meta && `meta ${meta}`}\n`;

function after(script: string, edit: (draft: Draft) => void) {
  const draft = new Draft(configured(`node n1\n${script}`));
  edit(draft);
  const { instances } = readClusterState({ ...emptyCib, configuration: draft.finish() }, 0);
  const primitives = instances.filter(({ kind }) => kind === 'primitive');
  const those = (has: (one: (typeof instances)[number]) => boolean) =>
    [...new Set(primitives.filter(has).map(({ configId }) => configId))].toSorted();
  return {
    stopped: those(({ isDisabled }) => isDisabled),
    unmanaged: those(({ isManaged }) => !isManaged),
    remarks: draft.remarks,
  };
}

describe('a group', () => {
  const started = `${dummy('a', 'target-role=Started')}${dummy('b', 'target-role=Started is-managed=yes')}group g a b\n`;

  test("is stopped or unmanaged despite its members' settings, also inside a clone", () => {
    for (const [script, id] of [
      [started, 'g'],
      [`${started}clone gs g`, 'gs'],
    ] as const) {
      expect(after(script, (draft) => setRole(draft, [id], 'Stopped')).stopped).toEqual(['a', 'b']);
      expect(after(script, (draft) => setResourceMeta(draft, [id], 'is-managed', 'false')).unmanaged).toEqual([
        'a',
        'b',
      ]);
    }
  });

  test('is started without a member that was stopped individually, which is reported', () => {
    const script = `${dummy('a')}${dummy('b', 'target-role=Stopped')}group g a b meta target-role=Stopped`;
    expect(after(script, (draft) => setRole(draft, ['g'], 'Started'))).toMatchObject({
      stopped: ['b'],
      remarks: ['b stays stopped because of its own setting; to change that: systole resource start b'],
    });
    expect(after(script, (draft) => setRole(draft, ['g', 'b'], 'Started'))).toMatchObject({ stopped: [], remarks: [] });
  });

  test("is stopped even if a member's template sets Started", () => {
    const script = 'rsc_template t ocf:heartbeat:Dummy meta target-role=Started\nprimitive a @t\ngroup g a';
    expect(after(script, (draft) => setRole(draft, ['g'], 'Stopped')).stopped).toEqual(['a']);
  });
});

test('a clone is started even if its child sets Stopped', () => {
  const script = `${dummy('c', 'target-role=Stopped')}clone cs c`;
  expect(after(script, (draft) => setRole(draft, ['cs'], 'Started')).stopped).toEqual([]);
});

test.for([
  ['the defaults', `${dummy('a')}rsc_defaults target-role=Stopped is-managed=false`],
  ['its template', 'rsc_template t ocf:heartbeat:Dummy meta target-role=Stopped is-managed=false\nprimitive a @t'],
  ['the clone around its group', `${dummy('a')}group g a\nclone gs g meta target-role=Stopped is-managed=false`],
])('a resource is started and managed despite %s', ([, script = '']) => {
  expect(after(script, () => undefined)).toMatchObject({ stopped: ['a'], unmanaged: ['a'] });
  expect(after(script, (draft) => setRole(draft, ['a'], 'Started')).stopped).toEqual([]);
  expect(after(script, (draft) => setResourceMeta(draft, ['a'], 'is-managed', 'true')).unmanaged).toEqual([]);
});

test.for([
  ['two sets', dummy('a', 'target-role=Started meta target-role=Started')],
  ['a set with a higher score', dummy('a', '1: target-role=Started meta 5: target-role=Started')],
  ["another's set", `${dummy('b', '$id=shared target-role=Started')}${dummy('a', 'priority=1 meta $id-ref=shared')}`],
])('a resource is stopped despite %s', ([, script = '']) => {
  expect(after(script, (draft) => setRole(draft, ['a'], 'Stopped')).stopped).toEqual(['a']);
});

test('a resource is started even if a set shared with another resource sets Stopped', () => {
  const script = `${dummy('b', '$id=shared target-role=Stopped')}${dummy('a', '$id-ref=shared')}`;
  expect(after(script, (draft) => setRole(draft, ['a'], 'Started')).stopped).toEqual(['b']);
});

test('reports a rule that may override the command', () => {
  const script = dummy('a', '10: rule #uname eq n1 target-role=Started');
  expect(after(script, (draft) => setRole(draft, ['a'], 'Stopped')).remarks).toEqual([
    'a rule sets target-role=Started for a and may take precedence; see systole configure show a',
  ]);
});

test('a tag expands to its resources', () => {
  const script = `${dummy('a')}${dummy('b')}${dummy('c')}group g b\ntag night a g`;
  expect(after(script, (draft) => setRole(draft, ['night'], 'Stopped')).stopped).toEqual(['a', 'b']);
});
