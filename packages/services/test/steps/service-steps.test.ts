/** The decisions of the service procedures. `test/simulation/service-changes.test.ts` runs them through faults. */
import type { ServiceListener } from '@systole/api';
import { type Cib, diff, nodeFacts, pendingOperations, withProcedure } from '@systole/cib';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { inject } from '@systole/pe';
import { inputOf, newProcedure, progressOf, withProgress } from '@systole/procedures/driven-record';
import type { NodeSurvey, Reply, Request } from '@systole/procedures/driven-requests';
import { Driver } from '@systole/procedures/driven/driver';
import { turnIsTaken } from '@systole/procedures/run';
import { stateOf } from '@systole/procedures/services';
import { needsSupervision } from '@systole/procedures/supervise';
import { diagnosticText } from '@systole/kernel';
import { failedDeploys } from '@systole/diagnostics/findings/failed-deploys';
import { describe, expect, test } from 'vitest';
import { cluster, edited, fence, names, present } from '../../../status/test/resilience-support.ts';
import { serviceNamed } from '../../src/parts.ts';
import { beginDeploy, planRoll } from '../../src/steps/begin-deploy.ts';
import { activeNodeOf, copiesOf, startedSince } from '../../src/steps/copies.ts';
import { fingerprints, linesSince, starting } from '../../src/steps/health.ts';
import { kinds } from '../../src/steps/kinds.ts';
import type { ServiceRound } from '../../src/steps/memory.ts';
import type { RollPlan } from '../../src/steps/restart-plan.ts';
import { additionSteps, type ServiceAddition, type ServiceChange } from '../../src/steps/steps.ts';

const web = cluster([
  fence,
  'primitive web-server ocf:heartbeat:Dummy',
  'clone web web-server meta hot-standby=true',
  'primitive web-ip ocf:systole:vip params ip=10.0.0.100',
  'colocation web-ip-with-web 1000: web-ip web',
]);
const probed = withAttributeUpdate(web, {
  node: 'n1',
  values: { [`${nodeFacts.reachability.name}web`]: '{"state":"reachable"}' },
});
const author = { runId: 'a', user: 'root', node: 'n1' };
const endpoints = { name: 'web', addresses: ['10.0.0.100'], ports: [80] };
const startup = { name: 'web', primitives: ['web-server'], stableMs: 0, timeoutMs: 60_000, endpoints };

const socket = (text: string): ServiceListener => ({
  address: text.replace(/:\d+$/, ''),
  port: Number(/\d+$/.exec(text)),
});
const surveyOf = (node: string, ...sockets: readonly string[]): NodeSurvey => ({
  node,
  isBusy: false,
  listeners: sockets.map(socket),
});

const listening = (): Reply => ({ surveys: names.map((node) => surveyOf(node, '*:80')), logs: [] });

const without = (cib: Cib, node: string): Cib => {
  const down = inject(cib, { nodesDown: [node] }, present.now);
  if (!down.ok) throw new Error(down.error.join());
  return down.value;
};

/** Drives a procedure for up to 100 s. The cluster does nothing but `react` to a commit. Returns the orders and the steps. */
function drive(
  start: Cib,
  self: string,
  reply: (request: Request, cib: Cib) => Reply,
  until?: string,
  react = (cib: Cib): Cib => cib,
) {
  const driver = new Driver(self, kinds);
  const orders: string[] = [];
  let cib = start;
  let ms = 0;
  for (; ms < 100_000 && cib.status.procedure && progressOf(cib.status.procedure)?.hasEnded !== true; ms += 1000) {
    if (cib.status.procedure.step === until) break;
    const next = driver.next({
      cib,
      present: { ...present, now: present.now + ms },
      remaining: [],
      addressOf: (node) => node,
    });
    if (next !== undefined && 'cib' in next) cib = react(next.cib);
    if (next === undefined || !('request' in next)) continue;
    if (next.request.type === 'survey')
      orders.push(...(next.request.survey.orders ?? []).map(({ node, action }) => `${action} ${node}`));
    driver.report({ key: next.key, reply: reply(next.request, cib) });
  }
  const { procedure } = cib.status;
  return { cib, orders, ms, step: procedure?.step, ...(procedure && progressOf(procedure)) };
}

const begun = (cib: Cib, kind: string, input: unknown): Cib =>
  withProcedure(
    cib,
    newProcedure({ kind, node: 'n1', command: kind, input }, { ...author, holder: 'n1' }, present.now),
  );

describe('service add', () => {
  const adding = (cib: Cib, running: readonly string[]): Cib => {
    const outside = [{ target: { name: 'new', unit: 'new' }, running, enabled: running, unused: [], problems: [] }];
    const change = diff(web, edited(web, ['configure primitive new ocf:heartbeat:Dummy']));
    const input: ServiceAddition = {
      ...startup,
      name: 'new',
      primitives: ['new'],
      tops: ['new'],
      ids: ['new'],
      change,
      outside,
      endpoints: { ...endpoints, addresses: [] },
    };
    return begun(cib, 'service-add', input);
  };
  const answers = (nodes: readonly string[]) => (): Reply => ({ surveys: nodes.map((node) => surveyOf(node)) });

  test('disables and stops a unit before the cluster starts it, and restores both if it does not start', () => {
    const { orders, step, cib } = drive(adding(web, ['n2']), 'n1', answers(names));
    expect(orders).toEqual(['disable n2', 'stop n2', 'restore n2', 'enable n2']);
    expect([step, cib.configuration]).toEqual(['rolled back', web.configuration]);
  });

  test('verifies the service last, after its units have been disabled', () => {
    const input = inputOf(adding(web, ['n2']).status.procedure ?? expect.unreachable()) as ServiceAddition;
    expect(additionSteps(input).at(-1)?.text).toMatch(/^testing .* from other nodes$/);
  });

  test('touches no unit if another command has created the service', () => {
    const taken = edited(web, ['configure primitive new systemd:new']);
    expect(drive(adding(taken, ['n2']), 'n1', answers(names))).toMatchObject({ orders: [], step: 'rolled back' });
  });

  test('leaves the units alone in its rollback if another command has created the service meanwhile', () => {
    const stopped = drive(adding(web, ['n2']), 'n1', answers(names), 'checking web').cib;
    const taken = edited(stopped, ['configure primitive new systemd:new']);
    expect(drive(taken, 'n1', answers(names))).toMatchObject({ orders: [], step: 'rolled back' });
  });

  test('is taken over by one member if its node is lost, and does not leave an enabled unit on that node', () => {
    const cib = without(adding(web, ['n1', 'n2']), 'n1');
    expect(drive(cib, 'n3', answers([])).step).toBe('starting');
    const { step, rollback, warnings } = drive(cib, 'n2', answers(['n2', 'n3']));
    expect([step, rollback?.cause]).toEqual(['rolled back', 'cannot disable new on n1: the node is offline']);
    expect(warnings).toEqual(
      ['started', 'enabled'].map((verb) => `new was not ${verb} again on n1: the node is offline`),
    );
  });
});

describe('the rollback of service set', () => {
  const change = diff(web, edited(web, ['configure primitive marker ocf:heartbeat:Dummy']));
  const running = { before: startup, after: { ...startup, primitives: ['marker'] } };
  const reply = (): Reply => ({ surveys: names.map((node) => surveyOf(node)) });

  test("does not start a unit while the cluster's copy may be running", () => {
    const outside = [{ target: { name: 'web', unit: 'new' }, running: ['n2'], enabled: [], unused: [], problems: [] }];
    const stop = { change: diff(web, web), primitives: ['web-server'] };
    const input: ServiceChange = { name: 'web', change, stop, outside, running };
    const { orders, step } = drive(begun(web, 'service-set', input), 'n1', reply);
    expect([orders, step]).toEqual([['stop n2'], 'rolling back: stopping web']);
  });

  test('restores the configuration of a hot standby whose roll has failed', () => {
    const roll = { endpoints, nodes: names, minUptimeMs: 0, timeoutMs: 60_000 };
    const input: ServiceChange = { name: 'web', change, outside: [], running: { ...running, roll } };
    const { step, cib } = drive(begun(web, 'service-set', input), 'n1', reply);
    expect([step, cib.configuration]).toEqual(['rolled back', web.configuration]);
  });

  test('lets the service leave its node only if that is lost', () => {
    const banned = edited(web, ['configure location stay web-ip rule -inf: #uname ne n3']);
    const input: ServiceChange = {
      name: 'web',
      change,
      outside: [],
      pin: { node: 'n3', constraint: 'stay', change: diff(web, banned) },
      running,
    };
    const isPinned = (cib: Cib, until?: string): boolean =>
      drive(begun(cib, 'service-set', input), 'n1', reply, until).cib.configuration.constraints.some(
        ({ id }) => id === 'stay',
      );
    const recovering = 'rolling back: starting web';
    expect([isPinned(web, recovering), isPinned(without(web, 'n3'), recovering), isPinned(web)]).toEqual([
      true,
      false,
      false,
    ]);
  });
});

test('a survey is repeated at most twice a second', () => {
  const input = { name: 'web' };
  const survey = { request: { type: 'survey', survey: input } } as never;
  const step = { text: 'waiting', timeoutMs: 60_000, decide: () => survey };
  const driver = new Driver('n1', { ...kinds, stepsOf: () => [step] });
  let cib = begun(web, 'deploy', input);
  const isRequested = (ms: number): boolean => {
    const next = driver.next({ cib, present: { ...present, now: present.now + ms }, remaining: [], addressOf: String });
    if (next !== undefined && 'cib' in next) cib = next.cib;
    else if (next !== undefined) driver.report({ key: next.key, reply: {} });
    return next !== undefined && 'request' in next;
  };
  // The first move only records the step.
  expect([0, 0, 499, 500, 999].map(isRequested)).toEqual([false, true, false, true, false]);
});

test('a deploy keeps its turn without a command', () => {
  const cib = beginDeploy(web, present, { name: 'web' }, author);
  const { procedure } = cib.status;
  expect(procedure && needsSupervision(procedure, 'n1')).toBe(false);
  expect(() => beginDeploy(cib, present, { name: 'web' }, author)).toThrow('only one procedure');
  expect(JSON.stringify(procedure && turnIsTaken(procedure).details)).not.toContain('input');
});

test.for([
  ['its address cannot move', ['configure location home web-ip rule -inf: #uname ne n1']],
  ['no other node has a healthy instance', ['configure location home web rule -inf: #uname ne n1']],
] as const)('a deploy is refused before any restart if %s', ([reason, lines]) => {
  const before = settled(edited(probed, lines), present);
  const reply = (request: Request): Reply =>
    request.type === 'settle' ? { settled: settled(request.cib, present) } : listening();
  const { rollback, cib } = drive(beginDeploy(before, present, { name: 'web' }, author), 'n1', reply);
  expect(rollback).toMatchObject({ code: 'refused', cause: expect.stringContaining(reason) });
  expect(cib.configuration).toEqual(before.configuration);
});

describe('with only one reachable instance', () => {
  const verdict = {
    state: 'unreachable',
    reason: 'not-listening',
    cause: 'loopback only',
    isAvoided: true,
    callId: 99,
  };
  const values = { [`${nodeFacts.reachability.name}web`]: JSON.stringify(verdict) };
  const before = settled(
    ['n2', 'n3'].reduce((cib, node) => withAttributeUpdate(cib, { node, values }), probed),
    present,
  );

  test('a deploy to that node is refused', () => {
    const { rollback } = drive(beginDeploy(before, present, { name: 'web', node: 'n1' }, author), 'n1', listening);
    expect(rollback).toMatchObject({ code: 'refused', cause: expect.stringContaining('no other node has a healthy') });
  });

  test.for(['no-answer', 'http-error'])('it proceeds if another instance only fails the probes: %s', (reason) => {
    const blocked = { [`${nodeFacts.reachability.name}web`]: JSON.stringify({ ...verdict, reason }) };
    const cib = withAttributeUpdate(before, { node: 'n3', values: blocked });
    const step = 'restarting web on n1';
    expect(drive(beginDeploy(cib, present, { name: 'web', node: 'n1' }, author), 'n1', listening, step).step).toBe(
      step,
    );
  });

  test('a deploy to all nodes begins with the others', () => {
    const step = 'restarting web on n2';
    expect(drive(beginDeploy(before, present, { name: 'web' }, author), 'n1', listening, step).step).toBe(step);
  });
});

test('an instance counts as restarted if its start is new', () => {
  const [state, service] = [stateOf(web, present), serviceNamed(web.configuration, 'web')];
  const starts = copiesOf(state, service).flatMap(({ node, start }) => (node === 'n2' ? [] : (start ?? [])));
  expect(startedSince(state, service, starts)).toEqual(['n2']);
});

test.for([
  ['deploy', (roll: RollPlan): object => roll],
  [
    'service-release',
    (roll: RollPlan): object => ({ rollout: { service: 'web', kind: 'release', version: 'a', planned: names, roll } }),
  ],
] as const)('a %s ends as soon as its service is stopped on request', ([kind, input]) => {
  const started = begun(probed, kind, input(planRoll(probed, present, { name: 'web' })));
  const waiting = drive(
    started,
    'n1',
    listening,
    kind === 'deploy' ? 'preparing to restart web' : 'copying the release of web to all nodes',
  );
  expect(waiting.rollback).toBeUndefined();
  const { rollback, hasEnded } = drive(edited(waiting.cib, ['resource stop web']), 'n1', listening);
  expect([rollback?.cause, hasEnded]).toEqual(['web was stopped on request while it was being updated', true]);
});

test('a deploy names the node whose maintenance prevents it', () => {
  const held = edited(web, ['node maintenance n3']);
  expect(() => planRoll(held, present, { name: 'web' })).toThrow('web runs on n3, which is in maintenance');
});

test('a deploy that is cancelled withdraws its request', () => {
  const holder = activeNodeOf(stateOf(web, present), serviceNamed(web.configuration, 'web'));
  const reply = (request: Request): Reply =>
    request.type === 'settle' ? { settled: settled(request.cib, present) } : listening();
  const first = `restarting web on ${names.find((node) => node !== holder)}`;
  const { cib } = drive(beginDeploy(probed, present, { name: 'web' }, author), 'n1', reply, first);
  const procedure = cib.status.procedure ?? expect.unreachable();
  expect(pendingOperations(cib.configuration)).toHaveLength(1);
  const cancelled = withProgress(procedure, { ...(progressOf(procedure) ?? expect.unreachable()), isCancelled: true });
  const ended = drive(withProcedure(cib, cancelled), 'n1', reply);
  expect([ended.step, ended.cib.configuration]).toEqual(['failed', web.configuration]);
});

test('a deploy that 0.8.0 began as a restart in place continues with a request for all instances', () => {
  const cib = beginDeploy(web, present, { name: 'web' }, author);
  const current = { node: 'n3', at: present.now, phase: 'starting', starts: [], known: [], wasServing: true };
  const memory = { before: { holder: 'n1' }, roll: { restarted: { n2: 'start' }, current } };
  const stored = withProgress(cib.status.procedure ?? expect.unreachable(), { position: 3, round: 4, memory });
  const reply = (request: Request): Reply =>
    request.type === 'settle' ? { settled: settled(request.cib, present) } : listening();
  const step = `restarting web on ${planRoll(web, present, { name: 'web' }).nodes[0]}`;
  const continued = drive(withProcedure(cib, stored), 'n1', reply, step);
  expect([continued.step, pendingOperations(continued.cib.configuration).length]).toEqual([step, 1]);
});

test('a deploy watches an instance for longer than its monitor interval', () => {
  const slow = cluster([fence, 'primitive wiki ocf:heartbeat:Dummy op monitor interval=10s']);
  expect(planRoll(slow, present, { name: 'wiki' }).minUptimeMs).toBe(13_000);
});

test('a deploy is refused while a needed service is down', () => {
  const needy = edited(web, [
    'configure primitive db ocf:heartbeat:Dummy meta target-role=Stopped',
    'configure order web-after-db Mandatory: db web symmetrical=false',
  ]);
  expect(() => beginDeploy(needy, present, { name: 'web' }, author)).toThrow('while db is down');
});

test('a deploy waits for a needed service while the cluster is busy, and stops no instance', () => {
  const deploying = edited(beginDeploy(web, present, { name: 'web' }, author), [
    'configure primitive db ocf:heartbeat:Dummy',
    'configure order web-after-db Mandatory: db web symmetrical=false',
  ]);
  const { cib } = drive(deploying, 'n1', listening, 'preparing to restart web');
  const driver = new Driver('n1', kinds);
  const remaining = [{ operation: 'start', resource: 'db', node: 'n1' }];
  for (const now of [present.now, present.now + 20_000])
    expect(driver.next({ cib, present: { ...present, now }, remaining, addressOf: (node) => node })).toBeUndefined();
  const idle = drive(cib, 'n1', listening);
  expect(idle.rollback?.cause).toContain('while db is down');
  expect(idle.cib.configuration).toEqual(deploying.configuration);
});

test('the status reports a failed deploy that no command has seen, until the next deploy', () => {
  const deploying = edited(beginDeploy(web, present, { name: 'web' }, author), ['resource unmanage web']);
  const { cib } = drive(deploying, 'n1', listening);
  const later = { ...present, now: present.now + 200_000 };
  const next = new Driver('n1', kinds).next({ cib, present: later, remaining: [], addressOf: (node) => node });
  const released = next !== undefined && 'cib' in next ? next.cib : expect.unreachable();
  const warningsIn = (one: Cib): string => failedDeploys(one, later.now).map(diagnosticText).join();
  expect(warningsIn(released)).toMatch(/^the last deploy of web failed: web is unmanaged/);
  const again = beginDeploy({ ...released, configuration: web.configuration }, present, { name: 'web' }, author);
  expect(warningsIn(drive(again, 'n1', listening, 'preparing to restart web').cib)).toBe('');
  expect(failedDeploys(released, later.now + 86_400_000)).toEqual([]);
  expect(warningsIn(cib)).toBe('');
});

test("the log of a failure omits an earlier release's lines", () => {
  const lines = ['2026-01-01T10:00:00+0000 old error', '  its trace', '2026-01-01T10:05:00+0000 started', '  more'];
  const since = Date.parse('2026-01-01T10:05:00.600Z');
  expect(linesSince(lines, since)).toEqual(lines.slice(2));
  expect(linesSince(lines.slice(0, 2), since)).toEqual([]);
  expect(linesSince(['b', 'c', 'new'], since, fingerprints(['a', 'b', 'c']))).toEqual(['new']);
  expect(linesSince(['new'], since, fingerprints(['rotated']))).toEqual(['new']);
});

test('the observation of a new service continues while the DC plans for other changes', () => {
  const observed = (remaining: readonly [] | undefined): boolean => {
    let isAsked = false;
    const lasted = (condition: string): number => Number((isAsked ||= condition === 'running'));
    const round = { state: stateOf(web, present), memory: {}, remaining, lasted };
    expect(starting({ ...startup, stableMs: 10_000 }).decide(round as unknown as ServiceRound)).toBeUndefined();
    return isAsked;
  };
  expect([observed([]), observed(undefined)]).toEqual([true, true]);
});
