import { type Cib, type Procedure, withProcedure } from '@systole/cib';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { expect, test } from 'vitest';
import { cluster, factsOf, fence, present, web } from '../../status/test/resilience-support.ts';
import { stopDaemon } from '../src/drain.ts';
import { type ClusterFacts, obstaclesTo } from '../src/obstacles.ts';
import { beginStandby, leaving, released } from '../src/record.ts';
import { Run } from '../src/run.ts';
import { warnOfDeparture } from '../src/take-out.ts';
import { downIn, stateOf } from '../src/services.ts';
import { supervise } from '../src/supervise.ts';
import { decided } from './predictions.ts';

const startedAt = present.now / 1000;
const drain: Procedure = {
  runId: 'a',
  kind: 'remove',
  node: 'n1',
  holder: 'n2',
  user: 'root',
  command: '',
  step: '',
  startedAt,
};

const codesOf = (cib: Cib, facts: Partial<ClusterFacts>): readonly string[] =>
  obstaclesTo('n1', { cib, present, isIdle: true, ...facts }).map(({ code }) => code);

function supervised(cib: Cib, afterMs: number, daemonStartedAt = 0): Cib {
  const snapshot = { cib, present: { ...present, now: present.now + afterMs }, isIdle: true };
  return decided(supervise(snapshot, cib.status.procedure ?? drain, { node: 'n1', startedAt: daemonStartedAt })) ?? cib;
}

test.for([
  [{ loss: [] }, []],
  [{ loss: [{ kind: 'quorum', text: '', fix: '' }] }, ['quorum']],
  [{ loss: [{ kind: 'quorum', text: '', fix: '', isFailureOnly: true }] }, []],
  [{ isNeededForQuorum: false }, ['busy']],
  [{ isNeededForQuorum: true }, ['busy', 'quorum']],
  [{}, ['busy', 'quorum']],
] as const)('only a known quorum is safe: %j', ([facts, codes]) => {
  expect(codesOf(cluster([fence, ...web]), facts)).toEqual(codes);
});

test('a drain that leaves only replicas is rolled back', () => {
  const replicas = cluster([fence, 'primitive db ocf:heartbeat:Stateful', 'clone dbs db meta promotable=true']);
  const healthy = settled(withAttributeUpdate(replicas, { node: 'n1', values: { 'master-db': '10' } }), present);
  const drained = settled(beginStandby(healthy, { ...drain, data: { down: '' } }), present);
  expect(codesOf(drained, { loss: [] })).toEqual(['outage']);

  const waiting = supervised(supervised(drained, 0), 29_000);
  expect(waiting.status.procedure?.failure).toBeUndefined();
  const rescued = supervised(waiting, 30_000);
  expect(rescued.status.procedure?.failure).toBe('db could not run on the other nodes');
  expect(downIn(stateOf(settled(rescued, present), present))).toEqual([]);
});

test('a drain fails if the daemon has restarted between two observations', () => {
  const online = cluster([fence, ...web]);
  const stopping = withAttributeUpdate(online, { node: 'n1', values: { shutdown: String(startedAt) } });
  const settings = { members: [{ name: 'n1', isOnline: true }] };
  const seen = (cib: Cib): object => ({
    cib,
    status: { ...factsOf(cib).report, quorate: true },
    settings,
    isIdle: true,
    now: 0,
    wall: present.now,
  });
  const steps = stopDaemon(new Run({ runId: 'a', user: 'root', isForced: false }), 'n1');

  const calls = [undefined, seen(online), undefined, seen(stopping), undefined].map(
    (answer) => steps.next(answer).value?.name,
  );
  expect(calls).toEqual(['observe', 'shutDown', 'observe', 'sleep', 'observe']);
  expect(() => steps.next(seen(online))).toThrow('the daemon on n1 was started again');
});

const duringUncertainty = (cib = cluster([fence, ...web])): object => {
  const members = ['n1', 'n2'].map((name) => ({ name, isOnline: true, isNeededForQuorum: true }));
  const status = { ...factsOf(cib).report, quorate: false, quorum: { state: 'uncertain' } };
  return { cib, status, settings: { members }, isIdle: false, now: 0, wall: present.now };
};

function departure(how: 'stop' | 'fence', isForced: boolean, cib?: Cib): string {
  const steps = warnOfDeparture(new Run({ runId: 'a', user: 'root', isForced }), 'n1', how);
  steps.next();
  return JSON.stringify(steps.next(duringUncertainty(cib)).value);
}

test('a stop that costs quorum is refused, even while the previous stop is still changing the membership', () => {
  expect(() => departure('stop', false)).toThrow(/would lose quorum.*stop all managed resources.*--all.*--force/);
});

test.for([
  ['a forced stop', 'stop', true, web],
  ['fencing', 'fence', false, web],
  ['a stop without services', 'stop', false, []],
  ['a stop in maintenance', 'stop', false, [...web, 'property maintenance-mode=true']],
  ['a stop that leaves the services running', 'stop', false, [...web, 'property no-quorum-policy=freeze']],
] as const)('%s only warns that quorum is lost', ([, how, isForced, lines]) => {
  expect(departure(how, isForced, cluster([fence, ...lines]))).toContain('the cluster would lose quorum');
});

test.for([
  [{}, false],
  [{ standby: true }, true],
  [{ maintenance: true }, true],
] as const)('a stop whose only peer is %o warns of an outage: %s', ([peer, isWarned]) => {
  const cib = cluster([fence, ...web]);
  const { report } = factsOf(cib);
  const node = report.resources.find(({ id }) => id === 'web')?.nodes[0] ?? '';
  const members = report.nodes.map(({ name }) => ({ name, isOnline: true, isNeededForQuorum: false }));
  const nodes = report.nodes.map((row) => (row.name === node ? row : { ...row, ...peer }));
  const status = { ...report, nodes, quorate: true, quorum: { state: 'held' } };
  const steps = warnOfDeparture(new Run({ runId: 'a', user: 'root', isForced: false }), node, 'stop');
  steps.next();

  const { value } = steps.next({ cib, status, settings: { members }, isIdle: true, now: 0, wall: present.now });

  expect(JSON.stringify(value).includes('no other node takes over')).toBe(isWarned);
});

test('a procedure does not take uncertain quorum for none', () => {
  const steps = new Run({ runId: 'a', user: 'root', isForced: false }).begin({ ...drain, kind: 'restart' });
  steps.next();
  expect(steps.next(duringUncertainty()).value).toMatchObject({ name: 'sleep' });
});

test('a restart leaves the configuration and an earlier standby alone', () => {
  const before = cluster([fence, ...web]);
  const first = beginStandby(before, { ...drain, kind: 'restart' });
  const second = beginStandby(first, { ...drain, kind: 'restart' });
  const staysInStandby = (cib: Cib): boolean | undefined =>
    stateOf(released(cib, cib.status.procedure ?? drain, { result: 'cancelled', now: 0 }), present).nodeByName.get('n1')
      ?.isStandby;
  expect(first.configuration).toBe(before.configuration);
  expect([first, second].map(staysInStandby)).toEqual([false, true]);
});

test.for([
  ['prove', 1000, 0, true],
  ['prove', 1000, present.now + 1, false],
  ['prove', 61_000, 0, false],
  ['remove', 61_000, present.now + 1, true],
] as const)('%s after %i ms, with a daemon started at %i, keeps the turn: %s', ([kind, afterMs, since, keeps]) => {
  const procedure = leaving({ ...drain, kind, holder: 'n1', deadline: startedAt + 60 }, present.now);
  const { status } = supervised(withProcedure(cluster([fence, ...web]), procedure), afterMs, since);
  expect(status.procedure !== undefined).toBe(keeps);
});
