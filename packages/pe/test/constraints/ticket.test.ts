import { expect, test } from 'vitest';
import { clusterStateOf, constraintsOf, dummy, noon, type ClusterParts } from '../support/cluster.ts';

const read = (constraints: string, parts: Partial<ClusterParts> = {}) =>
  constraintsOf({ resources: dummy('web') + dummy('db'), constraints, ...parts }).tickets;

test('a ticket without a recorded state is not granted', () => {
  const [rule] = read('<rsc_ticket id="t" rsc="web" ticket="site-a"/>');
  expect(rule).toMatchObject({ ticket: 'site-a', isGranted: false, lossPolicy: 'stop' });
});

test('the state of a ticket comes from the status', () => {
  const tickets = '<ticket_state id="site-a" granted="true" standby="true"/>';
  const [rule] = read('<rsc_ticket id="t" rsc="web" ticket="site-a"/>', { tickets });
  expect(rule).toMatchObject({ isGranted: true, isStandby: true });
});

test('the default loss policy for the promoted role is demote', () => {
  expect(read('<rsc_ticket id="t" rsc="web" rsc-role="Promoted" ticket="x"/>')[0]?.lossPolicy).toBe('demote');
});

test('loss-policy=fence falls back to stop with an error if fencing is disabled', () => {
  const parts = {
    resources: dummy('web'),
    constraints: '<rsc_ticket id="t" rsc="web" ticket="x" loss-policy="fence"/>',
  };
  const { tickets, messages } = constraintsOf(parts);
  expect(tickets[0]?.lossPolicy).toBe('stop');
  expect(messages[0]?.text).toContain('fencing is disabled');
  const fencing = constraintsOf({ ...parts, options: { 'fencing-enabled': 'true' } });
  expect(fencing.tickets[0]?.lossPolicy).toBe('fence');
});

test('every member of a set requires the ticket', () => {
  const set = '<resource_set id="s"><resource_ref id="web"/><resource_ref id="db"/></resource_set>';
  expect(read(`<rsc_ticket id="t" ticket="x">${set}</rsc_ticket>`).map(({ resource }) => resource.id)).toEqual([
    'web',
    'db',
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
  const parts = { resources: dummy('web'), constraints: '<rsc_ticket id="t" rsc="web" ticket="x"/>', tickets };
  expect(constraintsOf(parts).tickets[0]).toMatchObject({ isGranted });
  const { messages } = clusterStateOf(parts);
  expect(messages.some(({ text }) => text.includes('not renewed in time'))).toBe(!isGranted);
});
