/** Recovery neither creates a second copy nor causes an outage of its own. */
import { digestOf, fencingFailuresAttribute, formatFencingFailures, INFINITY, startCallsName } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { schedule } from '../support/checked.ts';
import { planOf } from '../support/decided.ts';
import { basics, execute, isDelayed, next, running } from '../support/running.ts';

const web = 'primitive web ocf:test:web params port=80';

test('a stop that fails because of the configuration blocks the resource instead of fencing the node', () => {
  const cluster = running(web).inject({ results: ['web_stop_0@n1=6'] });
  expect(next(cluster).changes).toEqual(['reboot n1']);
  const failure = { resource: 'web', operation: 'stop', node: 'n1', incarnation: 1, at: 1, cause: 'rejected' } as const;
  cluster.setAttribute('n1', fencingFailuresAttribute, formatFencingFailures([failure]));
  expect(next(cluster).changes).toEqual([]);
});

test('a stop that the service refuses to save its data blocks it instead of fencing the node', () => {
  const cluster = running(`${web} op stop on-fail=fence`).inject({ results: ['web_stop_0@n1=1'] });
  const after = (exitReason: string) => next(cluster.editRecords('n1', 'web', () => ({ exitReason }))).changes;
  expect(after('the server is still running')).toEqual(['reboot n1', 'start web n2']);
  expect(after('refused to stop: the disk is full')).toEqual([]);
  const coded = { exitReason: 'the disk is full', other: { 'systole-reason': 'stop-refused' } };
  expect(next(cluster.editRecords('n1', 'web', () => coded)).changes).toEqual([]);
});

test('an expired shutdown lock keeps the history of its node', () => {
  const cluster = running(`${web}\nproperty shutdown-lock=true shutdown-lock-limit=1min`).setAttribute(
    'n1',
    'shutdown',
    '1',
  );
  execute(cluster, 'stop web n1').editNode('n1', ({ history }) => ({
    inCluster: 'false',
    controller: 'offline',
    history: history.map((one) => ({ ...one, shutdownLock: String(cluster.now / 1000) })),
  }));
  expect(next(cluster).changes).toEqual([]);
  cluster.now += 120_000;
  expect(next(cluster).changes).toEqual(['start web n2']);
});

describe('parameters', () => {
  test('of a pending start are not compared, because it has no digest yet', () => {
    const cluster = running('').configure(web);
    expect(next(cluster.begin(next(cluster).find('start web n1'))).changes).not.toContain('stop web n1');
  });

  test('that are secret are not compared in a stored input, where they are masked', () => {
    const cluster = running(`${web} password=secret`).editRecords('n1', 'web', () => ({
      secureParameters: ' password ',
      secureDigest: digestOf({ port: '80' }),
    }));
    const { cib, now } = cluster.replace(`${basics}${web} password=masked`);
    expect(planOf(schedule(cib, { now, mayBeMasked: true })).changes).toEqual([]);
    expect(next(cluster).changes).toEqual(['start web n1', 'stop web n1']);
  });
});

test('the expired failure of a cancelled monitor does not cancel it again', () => {
  const script = `${web} meta failure-timeout=1min`;
  const cluster = running(`${script} op monitor interval=10s on-fail=ignore`).inject({
    results: ['web_monitor_10000@n1=1'],
  });
  cluster.replace(basics + script).now += 3_600_000;
  expect(next(cluster.settle()).actions).toEqual([]);
});

describe('removed resources', () => {
  test('stop in the reverse order of their starts', () => {
    const cluster = running(
      'primitive fs ocf:test:fs\nprimitive db ocf:test:db\nprimitive log ocf:test:log\ngroup all fs db log',
    );
    for (const [id, calls] of Object.entries({ fs: '1-1', db: '2-3', log: '3-3' }))
      cluster.editRecords('n1', id, () => ({ other: { [startCallsName]: calls } }));
    const { isBefore } = next(cluster.replace(basics));
    expect([isBefore('stop db n1', 'stop fs n1'), isBefore('stop log n1', 'stop fs n1')]).toEqual([true, true]);
    expect(isBefore('stop log n1', 'stop db n1')).toBe(false);
  });

  test('stop on the other nodes while a failed stop blocks one copy', () => {
    const cluster = running('primitive db ocf:test:db\nclone all db')
      .replace(`${basics}property stonith-enabled=false`)
      .inject({ results: ['db_stop_0@n2=1'] });
    const { actions, changes } = next(cluster);
    expect(changes.filter((change) => change.startsWith('stop '))).toEqual(['stop db n1', 'stop db n3']);
    expect(actions.filter((action) => action.endsWith(' db n2'))).toEqual([]);
    expect(next(cluster.settle()).actions).toEqual([]);
  });

  test('stop before the same systemd unit starts under another name', () => {
    const cluster = running('primitive old systemd:nginx').replace(
      `${basics}primitive new systemd:nginx\nlocation moved new 5: n2`,
    );
    expect(next(cluster).isBefore('stop old n1', 'start new n2')).toBe(true);
  });

  test('that are still starting with unknown parameters delay every start', () => {
    const cluster = running('').configure(web);
    cluster
      .begin(next(cluster).find('start web n1'))
      .replace(`${basics}primitive new ocf:test:web\nlocation moved new 5: n2`);
    expect(isDelayed(cluster, 'start new n2')).toBe(true);
  });
});

describe('a promotable clone', () => {
  const promotedOnN1 = (agent = 'ocf:test:db') =>
    running(
      `primitive db ${agent} op monitor interval=10s op monitor interval=9s role=Promoted on-fail=demote\nclone pool db meta promotable=true clone-max=2`,
    )
      .setAttribute('n1', 'master-db', '10')
      .setAttribute('n2', 'master-db', '5')
      .settle();

  test('is not promoted before a node without a history has been probed', () => {
    const { actions, isBefore } = next(promotedOnN1().erase('n3').setAttribute('n2', 'master-db', '500'));
    expect(isBefore(actions.find((action) => action.endsWith(' n3')) ?? '', 'promote db:1 n2')).toBe(true);
  });

  test('is monitored again after a role change, which cancels all monitors', () => {
    const { isBefore } = next(promotedOnN1().inject({ results: ['db_monitor_9000@n1=1'] }));
    expect(isBefore('promote db:0 n1', 'monitor/9000 db:0 n1')).toBe(true);
  });

  test('does not move without quorum under no-quorum-policy=demote', () => {
    const cluster = promotedOnN1().configure('property no-quorum-policy=demote').inject({ hasQuorum: false });
    expect(next(cluster.setAttribute('n2', 'standby', 'on')).changes).toEqual(['demote db:0 n1', 'stop db:1 n2']);
  });

  test('of ocf:systole:notify is notified by default, even if the transition is aborted', () => {
    const actions = promotedOnN1('ocf:systole:notify').setAttribute('n2', 'standby', 'on').nextActions();
    expect(actions.find(({ meta }) => meta['notify_type'] === 'post')).toMatchObject({
      priority: INFINITY,
      meta: { allow_duplicates: 'false' },
    });
  });
});
