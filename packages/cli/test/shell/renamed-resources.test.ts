/** A running resource cannot be renamed, because the cluster would start a second copy. */
import { admitChange } from '@systole/admission/admit-change';
import { type Cib, emptyCib } from '@systole/cib';
import { refuseRename, secondNames } from '@systole/language/edits/renamed-resources';
import { expect, test } from 'vitest';
import { configured } from '../support.ts';

const ran = (id: string) => ({
  id,
  agent: { class: 'ocf', provider: 'heartbeat', type: 'IPaddr2' },
  operations: [
    {
      id: `${id}_last_0`,
      operation: 'start',
      intervalMs: 0,
      exitCode: 0,
      status: 0,
      callId: 5,
      operationKey: `${id}_start_0`,
      transitionKey: '1:1:0:x',
      transitionMagic: '0:0;1:1:0:x',
    },
  ],
});

/** A one-node CIB with the given resources running. */
const cibOf = (script: string, running: readonly string[] = []): Cib => ({
  ...emptyCib,
  configuration: configured(`node n1\n${script}`),
  status: {
    ...emptyCib.status,
    nodes: [
      {
        id: 'n1',
        name: 'n1',
        inCluster: 'true',
        controller: 'online',
        join: 'member',
        expected: 'member',
        transientAttributes: [],
        history: running.map(ran),
      },
    ],
  },
});

const address = (id: string, ip = '10.0.0.1'): string => `primitive ${id} IPaddr2 params ip=${ip}`;

function refuseSecondNames(before: Cib, after: Cib): void {
  const [error] = admitChange(
    before,
    { ...before, configuration: after.configuration },
    { now: 0, override: 'import' },
  ).errors;
  if (error !== undefined) throw new Error(error.text);
}

test('refuses to rename a running resource, but not a stopped one', () => {
  expect(() => refuseRename(cibOf(address('vip'), ['vip']), 'vip', 'ip', 0)).toThrow('vip is running on n1');
  expect(() => refuseRename(cibOf(address('vip')), 'vip', 'ip', 0)).not.toThrow();
});

test('allows renaming a group while its members run', () => {
  const cib = cibOf(`${address('vip')}\ngroup g vip`, ['vip']);
  expect(() => refuseRename(cib, 'g', 'h', 0)).not.toThrow();
});

test('refuses an edit, file or shadow copy that amounts to a rename', () => {
  const before = cibOf(address('vip'), ['vip']);
  expect(() => refuseSecondNames(before, cibOf(address('ip')))).toThrow('renaming it to ip would start a second copy');
  expect(() => refuseSecondNames(before, cibOf(address('ip', '10.0.0.2')))).not.toThrow();
  expect(() => refuseSecondNames(before, cibOf(''))).not.toThrow();
});

test('refuses to move an address from one resource to another in a single change', () => {
  const pair = (first: string, second: string): string => `${address('vip', first)}\n${address('ip', second)}`;
  const before = cibOf(pair('10.0.0.1', '10.0.0.2'), ['vip']);
  const swapped = cibOf(pair('10.0.0.2', '10.0.0.1'));
  expect(() => refuseSecondNames(before, swapped)).toThrow('vip is running on n1; renaming it to ip');
  expect(() => refuseSecondNames(cibOf(pair('10.0.0.1', '10.0.0.2')), swapped)).not.toThrow();
  expect(() => refuseSecondNames(before, cibOf(pair('10.0.0.3', '10.0.0.2')))).not.toThrow();
});

test.for([
  ['its node is in maintenance', 'node n1 attributes maintenance=true\nnode n2', true],
  ['removed resources are not stopped', 'property stop-removed-resources=false', true],
  ['the cluster can stop it', '', false],
  ['the whole cluster is in maintenance', 'property maintenance-mode=true', false],
] as const)('a rename with a changed parameter while %s (%j) is refused: %s', ([, setting, isRefused]) => {
  const cib = (script: string, running: readonly string[] = []): Cib => {
    const plain = cibOf(script, running);
    return {
      ...plain,
      configuration: configured(`${setting.startsWith('node') ? '' : 'node n1'}\n${setting}\n${script}`),
    };
  };
  const refusal = (after: string, running = ['vip']): string | undefined =>
    secondNames(cib(address('vip'), running), cib(after, running), 0)[0]?.text;
  expect(refusal(address('ip', '10.0.0.2'))).toEqual(
    isRefused ? expect.stringContaining('vip would keep running on n1') : undefined,
  );
  expect(refusal(address('ip', '10.0.0.2'), [])).toBeUndefined();
  expect(refusal(`${address('ip', '10.0.0.2')} meta target-role=Stopped`)).toBeUndefined();
  expect(refusal('primitive other Dummy')).toBeUndefined();
});
