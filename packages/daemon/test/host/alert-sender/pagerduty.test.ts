import { composeMessage } from '@systole/alerts/message-text';
import { emptyCib } from '@systole/cib';
import { epoch } from '@systole/kernel';
import { expect, test } from 'vitest';
import { pagerDutyEvents } from '../../../src/host/alert-sender/pagerduty.ts';

type Event = Parameters<typeof composeMessage>[0][number];

const common = { id: '1.0', at: epoch(1000), node: 'n1' };
const node = (state: 'lost' | 'left' | 'member'): Event => ({ ...common, kind: 'node', state });
const outage = (resource: string, isOver = false): Event => ({ ...common, kind: 'outage', resource, isOver });
const start = (exitCode: number): Event =>
  ({
    ...common,
    kind: 'resource',
    resource: 'web',
    hasSucceeded: exitCode === 0,
    expectedExitCode: 0,
    record: { operation: 'start', intervalMs: 0, status: 0, exitCode },
  }) as Event;

function requests(...events: readonly Event[]): readonly string[] {
  const message = composeMessage(events, { cluster: 'c', node: 'n2', hasQuorum: true, omittedCount: 0, cib: emptyCib });
  const bodies = pagerDutyEvents({ message, settings: new Map([['routing_key', 'R']]) });
  return (bodies as readonly { event_action: string; dedup_key: string }[]).map(
    (body) => `${body.event_action} ${body.dedup_key}`,
  );
}

test('a success opens no incident', () => {
  expect(requests(start(0), node('left'))).toEqual([]);
});

test('a recovery resolves the incident that the problem opened', () => {
  expect(requests(node('lost'), outage('web'))).toEqual(['trigger systole/c/outage/web', 'trigger systole/c/node/n1']);
  expect(requests(outage('web', true))).toEqual(['resolve systole/c/outage/web']);
  expect(requests(node('member'))).toContain('resolve systole/c/node/n1');
});

test('within one message, the last event decides whether the incident stays open', () => {
  const [trigger, resolve] = ['trigger systole/c/outage/web', 'resolve systole/c/outage/web'];
  expect(requests(outage('web'), outage('web', true))).toEqual([trigger, resolve]);
  expect(requests(outage('web', true), outage('web'))).toEqual([trigger]);
});

test('a failed operation opens an incident that a person must resolve', () => {
  expect(requests(start(1), start(0))).toEqual(['trigger systole/c/1.0']);
});

test('a large outage takes few requests', () => {
  expect(requests(...Array.from({ length: 150 }, (_, index) => outage(`r${index}`)))).toHaveLength(11);
});
