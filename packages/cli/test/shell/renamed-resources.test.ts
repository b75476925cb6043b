/** What runs gets no second name: the cluster would start it beside itself. */
import { type Cib, emptyCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { admitChange } from '@systole/diagnostics/admission/admit-change';
import { refuseRename } from '@systole/language/edits/renamed-resources';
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

/** One node, where some resources run. */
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

test('a rename of what runs is refused, of what does not run it is not', () => {
  expect(() => refuseRename(cibOf(address('vip'), ['vip']), 'vip', 'ip')).toThrow('vip runs on n1');
  expect(() => refuseRename(cibOf(address('vip')), 'vip', 'ip')).not.toThrow();
});

test('a group may get another name while its members run', () => {
  const cib = cibOf(`${address('vip')}\ngroup g vip`, ['vip']);
  expect(() => refuseRename(cib, 'g', 'h')).not.toThrow();
});

test('so is an edit, a file or a copy that comes to the same', () => {
  const before = cibOf(address('vip'), ['vip']);
  expect(() => refuseSecondNames(before, cibOf(address('ip')))).toThrow('as ip it would be started a second time');
  expect(() => refuseSecondNames(before, cibOf(address('ip', '10.0.0.2')))).not.toThrow();
  expect(() => refuseSecondNames(before, cibOf(''))).not.toThrow();
});

test('so is giving the address of one to another, by the change that takes it from the first', () => {
  const pair = (first: string, second: string): string => `${address('vip', first)}\n${address('ip', second)}`;
  const before = cibOf(pair('10.0.0.1', '10.0.0.2'), ['vip']);
  const swapped = cibOf(pair('10.0.0.2', '10.0.0.1'));
  expect(() => refuseSecondNames(before, swapped)).toThrow('vip runs on n1: as ip it would be started');
  expect(() => refuseSecondNames(cibOf(pair('10.0.0.1', '10.0.0.2')), swapped)).not.toThrow();
  expect(() => refuseSecondNames(before, cibOf(pair('10.0.0.3', '10.0.0.2')))).not.toThrow();
});
