/** Many resources in trouble at once: the work stays linear, and none of them affects another's recovery. */
import { healthCheckMeta, importCib } from '@systole/cib';
import type { Decision } from '@systole/pe';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Board } from '../src/placement/board.ts';
import { type BadState, badStates, badStateTime, inBadState, TroubledCluster } from './support/bad-states.ts';
import { schedule } from './support/checked.ts';
import { planOf } from './support/decided.ts';

function planner(xml: string): (seconds?: number) => Decision {
  const imported = importCib(xml);
  if (!imported.ok) throw new Error(imported.error.message);
  return (seconds = 0) => schedule(imported.value.cib, { now: badStateTime + seconds * 1000 });
}

const decide = (cluster: TroubledCluster, lost?: number): Decision => planner(cluster.toXml(lost))();
const changesOf = (decision: Decision, pattern: RegExp): readonly string[] =>
  planOf(decision).changes.filter((change) => pattern.test(change));

/** The number of primitives that were placed, in all trials together. */
function withWork(cluster: TroubledCluster): readonly [Decision, number] {
  const record = vi.spyOn(Board.prototype, 'record');
  onTestFinished(() => record.mockRestore());
  record.mockClear();
  return [decide(cluster, 2), record.mock.calls.length];
}

describe.each(Object.keys(badStates) as BadState[])('%s', (state) => {
  test('a decision places each resource only a few times, and finishes', () => {
    const count = 72;
    const [decision, work] = withWork(inBadState(state, 3, count));
    expect(decision.unfinished).toEqual([]);
    // With short capacity, some trials must cover all resources, until the budget is spent.
    expect(work / count).toBeLessThan(state === 'unhealthy-short-of-capacity' ? 60 : 10);
    if (state.includes('unhealthy')) expect(changesOf(decision, /^stop /u)).toEqual([]);
    if (state.includes('down')) expect(changesOf(decision, /^start /u)).toHaveLength(count);
  });

  test('unrelated services are retried and repaired as they would be alone', () => {
    const outcomes = [new TroubledCluster(3), inBadState(state, 3, 48)].map((cluster) => {
      cluster.add('shop', { failedOn: [0, 1, 2] }).addFailedStack('nfs', [0, 1], [0]);
      Object.assign(cluster, { hasQuorum: true, capacity: undefined });
      return changesOf(decide(cluster), / (?:shop|nfs)/u);
    });
    expect(outcomes[0]).toEqual(expect.arrayContaining(['start shop n1', 'start nfs-app n2']));
    expect(outcomes[1]).toEqual(outcomes[0]);
  });
});

test('jobs that wait for a disabled resource cost no trial each', () => {
  const cluster = new TroubledCluster(8).add('queue', {}, { 'target-role': 'Stopped' });
  for (let job = 0; job < 50; job++) cluster.add(`job${job}`, { failedOn: [0] }).order('queue', `job${job}`);
  const [decision, work] = withWork(cluster);
  expect(decision.unfinished).toEqual([]);
  expect(work).toBeLessThan(50 * 4);
});

test('retries take no more capacity than is left', () => {
  const cluster = new TroubledCluster(3);
  cluster.capacity = 4;
  for (let app = 0; app < 20; app++)
    cluster.add(`app${app}`, app < 6 ? { runsOn: [app % 3] } : { failedOn: [0, 1, 2] });
  const decision = decide(cluster);
  expect(
    planOf(decision)
      .changes.map((change) => change.replace(/app\d+/u, 'app'))
      .toSorted(),
  ).toEqual(['n1', 'n1', 'n2', 'n2', 'n3', 'n3'].map((node) => `start app ${node}`));
  expect(decision.unfinished).toEqual([]);
});

test('a shared database moves if its dependents can be retried nowhere else', () => {
  const cluster = new TroubledCluster(3).add('database', { runsOn: [0] });
  for (let app = 0; app < 12; app++) {
    cluster.add(`app${app}`, { failedOn: [1, 2] }).colocate(`app${app}`, 'database');
    cluster.constrain('location', `rsc="app${app}" node="n1" score="-INFINITY"`);
  }
  const changes = changesOf(planner(cluster.toXml())(600), /^start /u);
  expect(changes).toHaveLength(13);
  expect(changes).toContain('start database n2');
});

describe('a search that exceeds its budget', () => {
  /** All stacks are connected, and only the last one can be repaired. */
  const connectedStacks = (): TroubledCluster => {
    const cluster = new TroubledCluster(16).add('storage', { runsOn: [0] });
    for (let at = 0; at < 24; at++) {
      cluster.addFailedStack(`stack${at}`, [0, 1], [0]).order('storage', `stack${at}-mirrors`);
      // Moving the primary would cost the address, which only a trial can show.
      if (at < 23) cluster.constrain('location', `rsc="stack${at}-address" node="n2" score="-INFINITY"`);
    }
    return cluster;
  };

  test('is reported, spares other resources, and reaches the remaining goals in later runs', () => {
    const run = planner(connectedStacks().addFailedStack('nfs', [0, 1], [0]).toXml());
    const first = run();
    expect(first.unfinished.length).toBeGreaterThan(0);
    expect(first.transition.unfinished).toEqual(first.unfinished.map(({ id }) => id));
    expect(planOf(first).messages).toEqual([expect.stringMatching(/^the recovery search for stack\d+, .* next run$/u)]);
    expect(first.transition.settings.recheckBy).toBe(badStateTime / 1000 + 5);
    expect(planOf(first).changes).toContain('start nfs-app n2');
    expect(planOf(first).changes).not.toContain('start stack23-app n2');
    const isRepaired = (seconds: number): boolean => planOf(run(seconds)).changes.includes('start stack23-app n2');
    expect([5, 10, 15, 20, 25, 30, 35, 40, 45, 50].some(isRepaired)).toBe(true);
  });

  test('never stops an unhealthy copy for lack of a trial', () => {
    const cluster = new TroubledCluster(16);
    for (let app = 0; app < 100; app++) cluster.addUnhealthy(`app${app}`, 0);
    for (let app = 1; app < 100; app++) cluster.order(`app${app - 1}`, `app${app}`);
    const [decision, work] = withWork(cluster);
    expect(planOf(decision).changes).toEqual([]);
    expect(work / 100).toBeLessThan(100);
  });
});

test('after three unhealthy starts, a further node is tried only every five minutes', () => {
  const targetAfter = (failedOn: readonly number[], seconds: number): string | undefined => {
    const condition = { failedOn, runsOn: failedOn.slice(-1), isUnhealthy: true };
    const xml = new TroubledCluster(5).add('app', condition, { 'health-check': 'true' }).toXml();
    const recent = xml.replaceAll(/(last-failure-[^>]*value=")\d+/g, `$1${badStateTime / 1000 - seconds}`);
    return planner(recent)().transition.actions.find(({ key }) => key === 'app_start_0')?.node;
  };
  expect(targetAfter([0, 1], 10)).toBe('n3');
  expect([299, 301].map((seconds) => targetAfter([0, 1, 2], seconds))).toEqual([undefined, 'n4']);
  expect([299, 301].map((seconds) => targetAfter([0, 1, 2, 3], seconds))).toEqual([undefined, 'n5']);
});

describe('a start during a recovery', () => {
  const waitOf = (cluster: TroubledCluster): string | undefined => {
    const xml = cluster.toXml().replaceAll('rc-code="1"', '$& systole-usual-start="1000"');
    const start = planner(xml)().transition.actions.find((one) => one.operation === 'start' && one.resource === 'app');
    expect(start?.meta[healthCheckMeta.usualStartMs]).toBe('1000');
    return start?.meta[healthCheckMeta.waitMs];
  };
  const failedOn = (...nodes: readonly number[]): TroubledCluster =>
    new TroubledCluster(3).add('app', { failedOn: nodes }, { 'health-check': 'true' });

  test('is cut short while another node is left', () => {
    expect(waitOf(failedOn(0))).toBe('5000');
  });

  test('keeps its whole timeout on the last node', () => {
    expect(waitOf(failedOn(0, 1))).toBeUndefined();
    expect(waitOf(failedOn(0).constrain('location', 'rsc="app" node="n3" score="-INFINITY"'))).toBeUndefined();
    expect(waitOf(failedOn(0, 1, 2))).toBeUndefined();
  });
});

test.for([
  [2, 500],
  [12, 500],
  [12, 100],
] as const)('retries do not draw a database away from %i dependents that prefer its node with %i', ([count, score]) => {
  const cluster = new TroubledCluster(3).add('database', { runsOn: [1] });
  const [broken, jobs] = [['shop', 'wiki'], Array.from({ length: count }, (_, index) => `job${index}`)];
  for (const id of broken) cluster.add(id, { failedOn: [0, 1, 2] });
  for (const id of jobs) cluster.add(id, { runsOn: [1] });
  for (const id of [...broken, ...jobs])
    cluster.order('database', id).constrain('colocation', `rsc="${id}" with-rsc="database" score="${score}"`);
  const decision = decide(cluster);
  expect(changesOf(decision, /^stop /u)).toEqual([]);
  expect(changesOf(decision, /^start /u)).toHaveLength(2);
});
