/** What the status reports when fencing is withheld or the policy engine fails. */
import { type Cib, emptyCib, fencingFailuresAttribute, formatFencingFailures, nodeFacts } from '@systole/cib';
import { epoch, instant } from '@systole/kernel';
import { expect, test } from 'vitest';
import { composeMessage } from '../../alerts/src/message-text.ts';
import { policyMessages, UnfinishedSearch } from '../src/policy-problems.ts';

const withAttribute = (name: string, value: string): Cib => ({
  ...emptyCib,
  status: { nodes: [{ id: 'n1', transientAttributes: [{ pairs: [{ name, value }] }], history: [] }], tickets: [] },
});

test('status reports the failing policy engine of the DC, and not that of a former DC', () => {
  const cib = withAttribute(nodeFacts.policyProblem.name, 'no decision within 30 s, so its thread was replaced');
  expect(policyMessages(cib, 'n1')).toEqual([
    {
      level: 'error',
      text: expect.stringContaining('the policy engine on n1 failed: no decision within 30 s') as string,
    },
  ]);
  expect(policyMessages(cib, 'n2')).toEqual([]);
});

test('status reports a recovery search that stays unfinished for 30 seconds, until it finishes', () => {
  const search = new UnfinishedSearch();
  const note = (seconds: number, ...ids: readonly string[]) => search.note(ids, instant(seconds * 1000));
  expect([note(0, 'a'), note(25), note(30, 'a'), note(55, 'a')]).toEqual([undefined, undefined, undefined, undefined]);
  expect([note(60, 'a', 'b'), note(65, 'c'), note(90, 'c'), note(95)]).toEqual(['a, b', 'a, b', 'c', undefined]);
  expect(policyMessages(withAttribute(nodeFacts.unfinishedSearch.name, 'a, b'), 'n1')).toEqual([
    { level: 'warning', text: expect.stringContaining('recovery of a, b is delayed') as string },
  ]);
});

test('an alert says that a resource is blocked and why its node is not fenced', () => {
  const failure = { resource: 'db', operation: 'stop', incarnation: 1, at: 5, cause: 'deleted' } as const;
  const failures = ['n3', 'n2'].map((node) => ({ ...failure, node }));
  const cib = withAttribute(fencingFailuresAttribute, formatFencingFailures(failures));
  const record = { id: 'db_last_0', operation: 'stop', intervalMs: 0, callId: 3, exitCode: 1, status: 0 };
  const event = { kind: 'resource', id: '1', node: 'n2', resource: 'db', record, at: epoch(5000) } as const;
  const context = { cluster: 'shop', node: 'n1', hasQuorum: true, omittedCount: 0, cib };
  const { events } = composeMessage([{ ...event, expectedExitCode: 0, hasSucceeded: false }], context);
  expect(events).toMatchObject([
    {
      level: 'error',
      text: expect.stringMatching(
        /^db is blocked on n2: .*n2 is not fenced, because stop of db failed on n3 too/,
      ) as string,
    },
  ]);
});
