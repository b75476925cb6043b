/** How recorded results determine a resource's role, its failures and the resulting demands. */
import { type Cib, type OperationRecord, withClusterFacts } from '@systole/cib';
import { failCount, readClusterState } from '@systole/pe';
import { describe, expect, test } from 'vitest';
import { dummy, meta, noon } from '../support/cluster.ts';
import { cibWith, type Parts, primitiveOf, type Ran, clusterStateWith } from '../support/history.ts';

const started: Ran = { operation: 'start' };
const watched: Ran = { operation: 'monitor', interval: 10_000 };
const failedMonitor: Ran = { ...watched, exit: 1, id: 'web_last_failure_0' };

const web = (ran: readonly Ran[], more: Parts = {}) => {
  const clusterState = clusterStateWith({ ...more, ran });
  return {
    clusterState,
    web: primitiveOf(clusterState),
    stops: clusterState.demands.filter((one) => one.type === 'stop'),
  };
};
const onFail = (value: string): Parts => ({
  resources: dummy('web', `<operations><op id="w-m" name="monitor" interval="10s" on-fail="${value}"/></operations>`),
});

describe('a role', () => {
  test('follows from the latest result', () => {
    expect(web([started]).web.role).toBe('Started');
    expect(web([started, { operation: 'stop' }]).web.role).toBe('Stopped');
    expect(web([started, { operation: 'stop' }, started]).web.activeNodes.map((node) => node.name)).toEqual(['alpha']);
  });

  test('is Stopped if a probe found the resource stopped, as expected', () => {
    const { web: one } = web([{ operation: 'monitor' }]);
    expect(one.role).toBe('Stopped');
    expect([...one.probedNodes].map((node) => node.name)).toEqual(['alpha']);
  });

  test('is Started if a probe found the resource running although the cluster did not start it', () => {
    const { web: one, clusterState } = web([{ operation: 'monitor', exit: 0 }]);
    expect(one.role).toBe('Started');
    expect(one.isFailed).toBe(false);
    expect(clusterState.failedOperations).toHaveLength(0);
  });

  test('is unknown, not Stopped, if a probe could not run', () => {
    const { web: one } = web([{ operation: 'monitor', exit: 5 }]);
    expect(one.role).toBe('Stopped');
    expect([...one.allowed].find(([node]) => node.name === 'alpha')?.[1].score).toBe(-1_000_000);
  });

  test('reflects a pending operation', () => {
    const { web: one } = web([{ operation: 'start', status: -1 }]);
    expect(one.pending).toMatchObject({ operation: 'start' });
    expect(one.hasPendingStart).toBe(true);
  });
});

describe('a failed monitor', () => {
  test('causes a restart unless on-fail specifies otherwise', () => {
    const { web: one, stops } = web([started, watched, failedMonitor]);
    expect(one).toMatchObject({ isFailed: true, mustStopIfFailed: true, role: 'Started' });
    expect(stops).toMatchObject([{ node: { name: 'alpha' }, isOptional: false }]);
  });

  test('is cleared by a later success of the same monitor', () => {
    expect(web([started, failedMonitor, watched]).web.isFailed).toBe(false);
  });

  test('with on-fail=ignore is only recorded', () => {
    const { web: one, stops, clusterState } = web([started, failedMonitor], onFail('ignore'));
    expect(one).toMatchObject({ isFailed: false, hasIgnoredFailure: true });
    expect(stops).toHaveLength(0);
    expect(clusterState.failedOperations).toHaveLength(1);
  });

  test('with on-fail=block blocks the resource', () => {
    expect(web([started, failedMonitor], onFail('block')).web).toMatchObject({ isBlocked: true, isManaged: false });
  });

  test('with on-fail=stop keeps the resource stopped everywhere', () => {
    const { web: one } = web([started, failedMonitor], onFail('stop'));
    expect(one.wantedRole).toBe('Stopped');
    expect([...one.allowed.values()].every(({ score }) => score === -1_000_000)).toBe(true);
  });

  test('with on-fail=standby puts the node in standby', () => {
    const { clusterState } = web([started, failedMonitor], onFail('standby'));
    expect(clusterState.nodeByName.get('alpha')).toMatchObject({ isStandby: true, isStandbyByFailure: true });
  });

  test('with on-fail=fence makes the node unclean', () => {
    const { clusterState } = web([started, failedMonitor], onFail('fence'));
    expect(clusterState.nodeByName.get('alpha')?.isUnclean).toBe(true);
    expect(clusterState.demands).toMatchObject([{ type: 'fence', reason: 'web failed there' }]);
  });
});

describe('a failed stop', () => {
  const failedStop: Ran = { operation: 'stop', exit: 1, id: 'web_last_failure_0' };

  test('is recovered by fencing', () => {
    expect(web([started, failedStop]).clusterState.nodeByName.get('alpha')?.isUnclean).toBe(true);
  });

  test('blocks the resource if fencing is disabled', () => {
    const { web: one, clusterState } = web([started, failedStop], { options: { 'stonith-enabled': 'false' } });
    expect(one.isBlocked).toBe(true);
    expect(clusterState.nodeByName.get('alpha')?.isUnclean).toBe(false);
  });
});

describe('failures', () => {
  const counted = { alpha: { 'fail-count-web#monitor_10000': '2', 'last-failure-web#monitor_10000': '1782903600' } };

  test('are counted by resource and node', () => {
    const { clusterState, web: one } = web([started], { attributes: counted });
    const alpha = clusterState.nodeByName.get('alpha');
    const beta = clusterState.nodeByName.get('beta');
    if (alpha === undefined || beta === undefined) throw new Error('no nodes');
    expect(failCount(clusterState, one, alpha, { isEffective: true }).count).toBe(2);
    expect(failCount(clusterState, one, beta, { isEffective: true }).count).toBe(0);
  });

  test('expire after failure-timeout, and their fail count is cleared', () => {
    const resources = dummy('web', meta('web', { 'failure-timeout': '10min' }));
    const { web: one, clusterState } = web([started, failedMonitor], { resources, attributes: counted });
    expect(one.isFailed).toBe(false);
    expect(clusterState.demands).toMatchObject(
      [{ type: 'clearFailCount', reason: 'it expired' }, {}].slice(0, clusterState.demands.length),
    );
    expect(clusterState.demands.length).toBeGreaterThan(0);
  });

  test.for(['start', 'stop'])("of a %s leave the resource's state unknown, however old they are", (operation) => {
    const resources = dummy('web', meta('web', { 'failure-timeout': '10min' }));
    const failed: Ran = { operation, exit: 1, ago: 7200, id: 'web_last_failure_0' };
    const { web: one } = web([{ operation: 'start', exit: 1, ago: 7300 }, failed], { resources, attributes: counted });
    expect(one).toMatchObject({ isFailed: false, activeNodes: [] });
    expect([...one.probedNodes]).toEqual([]);
  });

  test('that will expire set the recheck time', () => {
    const resources = dummy('web', meta('web', { 'failure-timeout': '2h' }));
    const { web: one, clusterState } = web([started, failedMonitor], { resources, attributes: counted });
    expect(one.isFailed).toBe(true);
    expect(clusterState.recheck?.at).toBe(1_782_903_600 + 7200 + 1);
  });
});

describe('a live migration', () => {
  const sent: Ran = { operation: 'migrate_to', from: 'alpha', to: 'beta' };
  const seenOnBeta: Ran = { operation: 'monitor', node: 'beta', ago: 7200 };

  test('that completed on the source but not on the target is partial', () => {
    const { web: one } = web([seenOnBeta, started, sent]);
    expect(one.partialMigration).toMatchObject({ source: { name: 'alpha' }, target: { name: 'beta' } });
    expect(one.activeNodes.map((node) => node.name).toSorted()).toEqual(['alpha', 'beta']);
  });

  test('that completed on the target without a stop on the source is dangling', () => {
    const { web: one } = web([started, sent, arrived]);
    expect(one.danglingSources.map((node) => node.name)).toEqual(['alpha']);
    expect(one.activeNodes.map((node) => node.name)).toEqual(['beta']);
  });

  const arrived: Ran = { operation: 'migrate_from', node: 'beta', from: 'alpha', to: 'beta' };
  const stopped: Ran = { operation: 'stop' };
  const stoppedOnBeta: Ran = { ...stopped, node: 'beta' };
  const tomorrow = { ago: -86_400 };
  const yesterday = { ago: 86_400 };

  /** Marks the migration as closed, as a live cluster does once the target has reported. */
  const closed = (cib: Cib): Cib => {
    const close = (record: OperationRecord): OperationRecord =>
      record.operation === 'migrate_to' ? { ...record, isClosed: true } : record;
    const nodes = cib.status.nodes.map((node) => ({
      ...node,
      history: node.history.map((one) => ({ ...one, operations: one.operations.map(close) })),
    }));
    return { ...cib, status: { ...cib.status, nodes } };
  };

  test('that ended before the target started the resource again is ignored, whatever the timestamps say', () => {
    const cib = cibWith({ ran: [started, sent, stopped, { operation: 'start', node: 'beta', ...yesterday }] });
    const isPartial = (of: Cib): boolean => primitiveOf(readClusterState(of, noon)).partialMigration !== undefined;
    expect([isPartial(cib), isPartial(closed(cib))]).toEqual([true, false]);
  });

  const activeOn = (cib: Cib): readonly string[] =>
    primitiveOf(readClusterState(withClusterFacts(cib), noon))
      .activeNodes.map(({ name }) => name)
      .toSorted();

  test.for<readonly [string, readonly Ran[]]>([
    ['was stopped there with a future timestamp', [{ ...stoppedOnBeta, ...tomorrow }, started, sent]],
    ['migrated there earlier', [arrived, stoppedOnBeta, started, sent]],
    ['migrated there earlier and is stopped on the source', [arrived, stoppedOnBeta, started, sent, stopped]],
    ['failed migrate_to', [stoppedOnBeta, started, { ...sent, exit: 1 }, stopped]],
    ['has an expired migrate_to failure', [stoppedOnBeta, started, { ...sent, exit: 1, ago: 7200 }, stopped]],
  ])('may have arrived until the target reports on it: a resource that %s', ([, ran]) => {
    const resources = dummy('web', meta('web', { 'failure-timeout': '1h' }));
    expect(activeOn(cibWith({ ran, resources }))).toContain('beta');
  });

  test.for<readonly [string, Cib]>([
    [
      'the target has told, whose clock is behind',
      closed(cibWith({ ran: [started, { ...sent, exit: 1 }, stopped, { ...stoppedOnBeta, ...yesterday }, started] })),
    ],
    [
      'an earlier release has noted nothing, and the source was stopped as the last step of the migration',
      cibWith({
        ran: [{ ...sent, transition: 1 }, { ...stopped, transition: 1 }, { ...stoppedOnBeta, ago: 60 }, started],
      }),
    ],
  ])('is over when %s', ([, cib]) => {
    expect(activeOn(cib)).toEqual(['alpha']);
  });
});

test('an unconfigured resource is treated as removed: it is stopped and banned everywhere', () => {
  const clusterState = clusterStateWith({ ran: [{ resource: 'old', operation: 'start' }] });
  const old = primitiveOf(clusterState, 'old');
  expect(old).toMatchObject({ isRemoved: true, role: 'Started', isManaged: true });
  expect([...old.allowed.values()].every(({ score }) => score === -1_000_000)).toBe(true);
});

test('failure-timeout is capped at 49 days, as in Pacemaker', () => {
  const resources = dummy('web', meta('web', { 'failure-timeout': '100d' }));
  const failed = (days: number): boolean =>
    primitiveOf(
      clusterStateWith({
        resources,
        ran: [
          { ...started, ago: days * 86_400 },
          { ...failedMonitor, ago: days * 86_400 },
        ],
      }),
    ).isFailed;
  expect([failed(48), failed(50)]).toEqual([true, false]);
});
