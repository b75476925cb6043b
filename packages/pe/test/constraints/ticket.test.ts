import { expect, test } from 'vitest';
import { clusterStateOf, dummy, meta, noon } from '../support/cluster.ts';
import { decided } from '../support/decided.ts';

const base = { resources: dummy('web'), constraints: '<rsc_ticket id="t" rsc="web" ticket="x"/>', running: ['web@a'] };

test.for([
  ['has no recorded state', ''],
  ['is in standby', '<ticket_state id="x" granted="true" standby="true"/>'],
] as const)('a resource stops if its ticket %s', ([, tickets]) => {
  expect(decided({ ...base, tickets }).changes).toEqual(['stop web a']);
});

test('the default loss policy for the promoted role is demote', () => {
  const { changes } = decided({
    nodes: ['a'],
    resources: `<clone id="pool">${meta('pool', { promotable: 'true' })}${dummy('db')}</clone>`,
    constraints: '<rsc_ticket id="t" rsc="pool" rsc-role="Promoted" ticket="x"/>',
    running: ['db@a:promoted'],
    attributes: ['a master-db=5'],
  });
  expect(changes).toEqual(['demote db:0 a']);
});

test('loss-policy=fence falls back to stop with an error if fencing is disabled', () => {
  const { changes, messages } = decided({
    ...base,
    constraints: '<rsc_ticket id="t" rsc="web" ticket="x" loss-policy="fence"/>',
  });
  expect(changes).toEqual(['stop web a']);
  expect(messages[0]).toContain('fencing is disabled');
});

test('every member of a set requires the ticket', () => {
  const set = '<resource_set id="s"><resource_ref id="web"/><resource_ref id="db"/></resource_set>';
  const resources = dummy('web') + dummy('db') + dummy('log');
  expect(decided({ resources, constraints: `<rsc_ticket id="t" ticket="x">${set}</rsc_ticket>` }).changes).toEqual([
    'start log a',
  ]);
});

const noonSeconds = noon / 1000;

test.each([
  ['it has not expired', `expires="${noonSeconds + 1}"`, true],
  ['it has expired and another site may hold it', `expires="${noonSeconds}"`, false],
  ['it was granted permanently', 'expires="0"', true],
  ['an operator has disabled the expiry guard', `expires="${noonSeconds}" systole-guard="off"`, true],
  ['its expiry is not a valid time', 'expires="soon"', true],
])('a ticket granted by booth, when %s', (_what, attributes, isGranted) => {
  const tickets = `<ticket_state id="x" granted="true" owner="4" ${attributes}/>`;
  const parts = { ...base, tickets };
  expect(decided(parts).changes).toEqual(isGranted ? [] : ['stop web a']);
  const { messages } = clusterStateOf(parts);
  expect(messages.some(({ text }) => text.includes('not renewed in time'))).toBe(!isGranted);
});
