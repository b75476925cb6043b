/** After an interrupted `--once`, no deploy runs until the operator has decided. */
import { type Cib, interruptedOnceIn, nodeFacts, reasonCodes, withOutcome, withProcedure } from '@systole/cib';
import { withDataRecords } from '@systole/language/draft/data-records';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { type Failure, newProcedure, withProgress } from '@systole/procedures/driven-record';
import { stateOf } from '@systole/procedures/services';
import { interruptedMigrations } from '@systole/status/interrupted-migrations';
import { expect, test } from 'vitest';
import { cluster, fence, names, present } from '../../../status/test/resilience-support.ts';
import { nodesOf } from '../../src/steps/copies.ts';
import type { ServiceDecision } from '../../src/steps/memory.ts';
import type { RolloutPlan } from '../../src/steps/rollout-plan.ts';
import { withRollout } from '../../src/steps/rollout.ts';
import { decisionOf } from '../steps/volume-support.ts';

const base = cluster([fence, 'primitive web systemd:web', 'primitive worker systemd:worker']);
const [node = ''] = nodesOf(stateOf(base, present), 'web');
const version = 'bbbbbbbbbbbb';
const release = (service: string): RolloutPlan => ({ service, kind: 'release', version, planned: names });
const plan: RolloutPlan = { ...release('web'), others: [release('worker')], hasOnce: true };
const [steps, installing] = [withRollout(plan, []), 4];
const deploy = newProcedure(
  { kind: 'service-release', node, command: 'service deploy web worker', input: {} },
  { runId: 'a', user: 'root', holder: node, service: 'web' },
  present.now,
);

const cibAfter = (decision: ServiceDecision, before: Cib): Cib =>
  (decision !== undefined && 'cib' in decision ? decision.cib : undefined) ?? before;
const guarded = (cib: Cib): readonly string[] => interruptedOnceIn(cib).map(({ service }) => service);

const begun = cibAfter(decisionOf(steps[installing], base, { memory: { turn: node } }), base);
const inTurn = (service: string) => ({ ...release(service), nodes: [node], loading: [node], onceOn: node });
const memory = { turn: node, once: { node, hasRun: false }, rollout: inTurn('web'), otherRollouts: [inTurn('worker')] };

test('all services are marked before --once can begin, which counts as soon as the deploy is gone', () => {
  expect(guarded(withProcedure(begun, deploy))).toEqual([]);
  expect(guarded(begun)).toEqual(['web', 'worker']);
  expect(interruptedMigrations(begun)[0]?.text).toContain(`was interrupted on ${node}`);
});

test('the success of --once removes the mark', () => {
  const report = JSON.stringify({ release: { state: 'untested', version } });
  const values = Object.fromEntries(['web', 'worker'].map((name) => [nodeFacts.versions.name + name, report]));
  const cib = withAttributeUpdate(begun, { node, values });
  expect(guarded(cibAfter(decisionOf(steps[installing], cib, { memory }), cib))).toEqual([]);
});

test.for<readonly [string, Omit<Failure, 'cause'>, number]>([
  ['an exit status', { node }, 0],
  ['an interruption', { node, reasonCode: reasonCodes.onceInterrupted }, 2],
  ['a cancellation or a timeout', {}, 2],
  ['the failure of another node', { node: 'other' }, 2],
])('a rollback after %s leaves the expected marks', ([, failure, count]) => {
  const procedure = withProgress(deploy, { position: installing, rollback: { cause: '', undone: 0, ...failure } });
  expect(guarded(cibAfter(decisionOf(steps[0]?.undo?.[0], begun, { memory, procedure }), begun))).toHaveLength(count);
});

test('neither a later procedure nor an undo of the configuration lifts the refusal, but the operator does', () => {
  const later = withOutcome(begun, { ...deploy, runId: 'b', kind: 'service-set' }, { result: 'succeeded', now: 0 });
  const cib = { ...later, configuration: withDataRecords(later.configuration, base.configuration) };
  const first = (one: RolloutPlan) => decisionOf(withRollout(one, [])[0], cib);
  for (const refused of [plan, release('worker')])
    expect(first(refused)).toMatchObject({ code: 'refused', cause: expect.stringContaining('--once-checked') });
  expect(first({ ...release('web'), kind: 'files' })).toEqual({ isDone: false, memory: expect.anything() });
  const checked = cibAfter(first({ ...plan, isOnceChecked: true }), cib);
  expect(guarded(checked)).toEqual([]);
  expect(guarded({ ...checked, configuration: withDataRecords(checked.configuration, cib.configuration) })).toEqual([]);
});
