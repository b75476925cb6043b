import { type Cib, emptyCib, postponesActions } from '@systole/cib';
import type { Transition, TransitionAction } from '@systole/pe';
import { expect, test } from 'vitest';
import { configured } from '../../diagnostics/test/support.ts';
import { onlyStateless, withPostponement } from '../src/dc/only-stateless.ts';
import { withoutActions } from '../src/dc/without-actions.ts';
import { action, transition } from './bus.ts';

const configuration = configured(`
primitive db ocf:heartbeat:Dummy
primitive db-ip ocf:systole:vip params ip=10.0.0.101 meta allow-duplicates=true
colocation together inf: db-ip db
primitive web ocf:heartbeat:Dummy meta allow-duplicates=true
order db-first Mandatory: db web
`);

/** `web` is running on n1, and has failed there if `failedCall` is its latest call. */
function cibWith(failedCall = 0): Cib {
  const start = { id: 'web_last_0', operation: 'start', intervalMs: 0, callId: 1, exitCode: 0, status: 0 };
  const failure = { ...start, id: 'web_last_failure_0', operation: 'monitor', intervalMs: 1000, callId: failedCall };
  const history = [{ id: 'web', agent: { class: 'lsb', type: 'web' }, operations: [start, failure] }];
  const nodes = [{ id: 'n1', name: 'n1', inCluster: 'true', transientAttributes: [], history }];
  return { ...emptyCib, configuration, status: { nodes, tickets: [] } };
}

const step = (words: string): TransitionAction => {
  const [operation = '', resource = ''] = words.split(' ');
  return action('n1', operation, resource);
};
const wordsOf = ({ actions }: Transition): readonly string[] =>
  actions.map((one) => `${one.operation} ${one.resource}`);

test('during a wait, only stateless resources act', () => {
  const fence: TransitionAction = { ...action('n2', 'reboot'), kind: 'fence' };
  const plan = transition([fence, ...['start db', 'stop db', 'start db-ip', 'start web'].map(step)], []);
  expect(wordsOf(onlyStateless(plan, plan, cibWith()))).toEqual(['start web']);
});

test('a stateless resource does not start ahead of its prerequisite', () => {
  const plan = transition(['start db', 'start web'].map(step), [[0, 1]]);
  expect(wordsOf(onlyStateless(plan, plan, cibWith()))).toEqual([]);
});

test('it does not stop for a prerequisite whose stop is postponed, unless it has failed', () => {
  const plan = transition(['stop web', 'stop db'].map(step), [[0, 1]]);
  const withoutAbsent = withoutActions(plan, ({ resource }) => resource === 'db');
  expect(wordsOf(onlyStateless(plan, plan, cibWith()))).toEqual([]);
  expect(wordsOf(onlyStateless(withoutAbsent, plan, cibWith()))).toEqual([]);
  expect(wordsOf(onlyStateless(plan, plan, cibWith(2)))).toEqual(['stop web']);
});

test('the policy engine learns of a wait only if that can matter', () => {
  expect(withPostponement(cibWith(), 'n1').status.nodes[0]?.other).toEqual({ [postponesActions]: 'true' });
  expect(withPostponement(emptyCib, 'n1')).toBe(emptyCib);
});
