/** How recorded results determine a resource's role, its failures and the recovery. */
import { type Cib, type OperationRecord, policyInput } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { schedule } from '../support/checked.ts';
import { dummy, meta, noon } from '../support/cluster.ts';
import { planOf } from '../support/decided.ts';
import { cibWith, type Parts, primitiveOf, type Ran, clusterStateWith } from '../support/history.ts';
import { readClusterState } from '../../../../test/support/engine.ts';

const started: Ran = { operation: 'start' };
const watched: Ran = { operation: 'monitor', interval: 10_000 };
const failedMonitor: Ran = { ...watched, exit: 1, id: 'web_last_failure_0' };

const web = (ran: readonly Ran[], more: Parts = {}) => {
  const decision = schedule(cibWith({ ...more, ran }), { now: noon });
  const { clusterState } = decision;
  const { actions, changes, find } = planOf(decision);
  return {
    clusterState,
    web: primitiveOf(clusterState),
    actions,
    find,
    changes: changes.filter((action) => !action.includes('power')),
  };
};
const onFail = (value: string): Parts => ({
  resources: dummy(
    'web',
    `${meta('web', { 'resource-stickiness': 1 })}<operations><op id="w-m" name="monitor" interval="10s" on-fail="${value}"/></operations>`,
  ),
});

describe('a role', () => {
  test('follows from the latest result', () => {
    expect(web([started]).web.role).toBe('Started');
    expect(web([started, { operation: 'stop' }]).web.role).toBe('Stopped');
    expect(web([started, { operation: 'stop' }, started]).web.activeNodes.map((node) => node.name)).toEqual(['alpha']);
  });

  test('is Stopped if a probe found the resource stopped, as expected', () => {
    const { web: one, actions } = web([{ operation: 'monitor' }]);
    expect(one.role).toBe('Stopped');
    expect(actions.filter((action) => action.startsWith('monitor web'))).toEqual(['monitor web beta']);
  });

  test('is Started if a probe found the resource running although the cluster did not start it', () => {
    const { web: one, clusterState } = web([{ operation: 'monitor', exit: 0 }]);
    expect(one.role).toBe('Started');
    expect(one.isFailed).toBe(false);
    expect(clusterState.failedOperations).toHaveLength(0);
  });

  test('is Stopped on a node without the agent, which the resource then avoids', () => {
    const { web: one, changes } = web([{ operation: 'monitor', exit: 5, node: 'beta' }]);
    expect(one.role).toBe('Stopped');
    expect(changes).toEqual(['start web alpha']);
  });

  test('reflects a pending operation', () => {
    const { web: one } = web([{ operation: 'start', status: -1 }]);
    expect(one.pending).toMatchObject({ operation: 'start' });
    expect(one.role).toBe('Started');
  });
});

describe('a failed monitor', () => {
  test('causes a restart unless on-fail specifies otherwise', () => {
    const { web: one, changes } = web([started, watched, failedMonitor], onFail('restart'));
    expect(one).toMatchObject({ isFailed: true, role: 'Started' });
    expect(changes).toEqual(['start web alpha', 'stop web alpha']);
  });

  test('is cleared by a later success of the same monitor', () => {
    expect(web([started, failedMonitor, watched]).web.isFailed).toBe(false);
  });

  test('with on-fail=ignore is only recorded', () => {
    const { web: one, changes, clusterState } = web([started, failedMonitor], onFail('ignore'));
    expect(one).toMatchObject({ isFailed: false, hasIgnoredFailure: true });
    expect(changes).toEqual([]);
    expect(clusterState.failedOperations).toHaveLength(1);
  });

  test('with on-fail=block blocks the resource', () => {
    expect(web([started, failedMonitor], onFail('block')).web).toMatchObject({ isBlocked: true, isManaged: false });
  });

  test('with on-fail=stop keeps the resource stopped everywhere', () => {
    expect(web([started, failedMonitor], onFail('stop')).changes).toEqual(['stop web alpha']);
  });

  test('with on-fail=standby puts the node in standby', () => {
    const { clusterState } = web([started, failedMonitor], onFail('standby'));
    expect(clusterState.nodeByName.get('alpha')).toMatchObject({ isStandby: true, isStandbyByFailure: true });
  });

  test('with on-fail=fence makes the node unclean', () => {
    const { clusterState, find } = web([started, failedMonitor], onFail('fence'));
    expect(clusterState.nodeByName.get('alpha')?.isUnclean).toBe(true);
    expect(find('reboot alpha').reason).toMatch(/web.* failed/u);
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
    const withThreshold = (count: number) =>
      web([started], {
        attributes: counted,
        resources: dummy('web', meta('web', { 'migration-threshold': count, 'resource-stickiness': 1 })),
      }).changes;
    expect(withThreshold(3)).toEqual([]);
    expect(withThreshold(2)).toEqual(['start web beta', 'stop web alpha']);
  });

  test('expire after failure-timeout, and their fail count is cleared', () => {
    const resources = dummy('web', meta('web', { 'failure-timeout': '10min' }));
    const { web: one, changes } = web([started, failedMonitor], { resources, attributes: counted });
    expect(one.isFailed).toBe(false);
    expect(changes).toContain('clear_failcount web alpha');
  });

  test.for(['start', 'stop'])("of a %s leave the resource's state unknown, however old they are", (operation) => {
    const resources = dummy('web', meta('web', { 'failure-timeout': '10min' }));
    const failed: Ran = { operation, exit: 1, ago: 7200, id: 'web_last_failure_0' };
    const { web: one, actions } = web([{ operation: 'start', exit: 1, ago: 7300 }, failed], {
      resources,
      attributes: counted,
    });
    expect(one).toMatchObject({ isFailed: false, activeNodes: [] });
    expect(actions).toContain('monitor web alpha');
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

  test('that completed on the source but not on the target is resumed', () => {
    const resources = dummy('web', meta('web', { 'allow-migrate': 'true' }));
    const { web: one, changes } = web([seenOnBeta, started, sent], { resources });
    expect(changes).toEqual(['migrate_from web beta', 'stop web alpha']);
    expect(one.activeNodes.map((node) => node.name).toSorted()).toEqual(['alpha', 'beta']);
  });

  test('that completed on the target only needs its stop on the source', () => {
    const { web: one, changes } = web([started, sent, arrived]);
    expect(changes).toEqual(['stop web alpha']);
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
    expect(activeOn(closed(cib))).toEqual(['beta']);
  });

  const activeOn = (cib: Cib): readonly string[] =>
    primitiveOf(readClusterState(policyInput(cib, true), noon))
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
      'the target has reported, although its clock is behind',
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

test('an unconfigured resource is treated as removed: it is stopped and its history is deleted', () => {
  const { clusterState, changes } = web([{ resource: 'old', operation: 'start' }]);
  const old = primitiveOf(clusterState, 'old');
  expect(old).toMatchObject({ isRemoved: true, role: 'Started', isManaged: true });
  expect(changes.filter((action) => action.includes('old'))).toEqual(['delete old alpha', 'stop old alpha']);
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

describe.for<Ran>([{ operation: 'promote' }, { operation: 'monitor', interval: 10_000, expected: 8 }])(
  'a failed $operation that is followed by a successful demotion',
  (failed) => {
    const resources = `<clone id="webs">${meta('webs', { promotable: 'true', 'clone-max': 1, 'promoted-max': 0 })}${dummy('web')}</clone>`;
    // The failure has the call id 2. The demotion has replaced the records of all operations since the failure.
    const stopsAfter = (startCalls: string): boolean => {
      const ran: readonly Ran[] = [
        { resource: 'power', operation: 'start' },
        { ...failed, exit: 1, id: 'web_last_failure_0' },
        { resource: 'power', operation: 'monitor', exit: 0 },
        { operation: 'demote', id: 'web_last_0', startCalls },
      ];
      const { transition } = schedule(cibWith({ resources, ran }), { now: noon });
      return transition.actions.some(
        ({ resource, operation }) => resource?.startsWith('web') === true && operation === 'stop',
      );
    };

    test('still needs a restart if the instance has been running since before the failure', () => {
      expect(stopsAfter('1-1')).toBe(true);
    });

    test('is over if the instance has been restarted since', () => {
      expect(stopsAfter('3-3')).toBe(false);
    });
  },
);
