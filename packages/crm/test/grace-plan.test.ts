import { type Cib, emptyCib } from '@systole/cib';
import { instant } from '@systole/kernel';
import type { Transition, TransitionAction } from '@systole/pe';
import { expect, test } from 'vitest';
import { withoutAbsent } from '../src/dc/grace-plan.ts';
import { action, transition } from './bus.ts';

const absent = [{ node: 'n1', since: instant(0), until: instant(35_000), isRemote: false, attributes: [] }];

/** `web` on n2, whose last completed operation was this one. */
function cibAfter(operation: string): Cib {
  const record = { id: 'web_last_0', operation, intervalMs: 0, callId: 1, exitCode: 0, status: 0 };
  const history = [{ id: 'web', agent: { class: 'lsb', type: 'web' }, operations: [record] }];
  const nodes = [{ id: 'n2', name: 'n2', inCluster: 'true', transientAttributes: [], history }];
  return { ...emptyCib, status: { nodes, tickets: [] } };
}

const inSequence = (...actions: readonly TransitionAction[]): Transition =>
  transition(
    actions,
    actions.slice(1).map((_, index) => [index, index + 1]),
  );
const allowed = (planned: Transition, last: string): readonly string[] =>
  withoutAbsent(planned, cibAfter(last), absent).actions.map(({ operation, node }) => `${operation} ${node}`);

test('a resource that is active in this partition may move within it', () => {
  expect(allowed(inSequence(action('n2', 'stop'), action('n3', 'start')), 'start')).toEqual(['stop n2', 'start n3']);
});

test('a resource that the absent node may have started is not started or promoted', () => {
  expect(allowed(inSequence(action('n3', 'start')), 'stop')).toEqual([]);
  expect(allowed(inSequence(action('n2', 'stop'), action('n3', 'start')), 'stop')).toEqual([]);
  expect(allowed(inSequence(action('n2', 'demote'), action('n3', 'promote')), 'demote')).toEqual([]);
});

test('a switchover to the absent node neither demotes nor notifies', () => {
  const notify = { ...action('n2', 'notify'), meta: { notify_type: 'pre', notify_operation: 'demote' } };
  expect(allowed(inSequence(notify, action('n2', 'demote'), action('n1', 'promote')), 'promote')).toEqual([]);
});

test('a stop that is not part of a move goes ahead', () => {
  expect(allowed(inSequence(action('n2', 'stop')), 'start')).toEqual(['stop n2']);
});
