/** `service set` and `deploy` on whole nodes: the shell's plan, the procedure's steps and the policy engine together. */
import {
  type Cib,
  type Configuration,
  configuredNames,
  diff,
  reachabilityIn,
  withProcedure,
  withQuorum,
} from '@systole/cib';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { rolledBack } from '@systole/language/draft/agent-state';
import { type DrivenClaim, newProcedure, progressOf } from '@systole/procedures/driven-record';
import type { Reply, Request } from '@systole/procedures/driven-requests';
import { Driver } from '@systole/procedures/driven/driver';
import { planChange, stagesOf } from '@systole/services/definition/change-plan';
import { deployClaim, planRoll } from '@systole/services/steps/begin-deploy';
import { kinds } from '@systole/services/steps/kinds';
import { describe, expect, test } from 'vitest';
import { added, change, service, surveyed } from '../../packages/services/test/definition/support.ts';
import { ScriptedCluster } from '../support/scripted-cluster.ts';

const nodes = ['n1', 'n2', 'n3'];

function commit(cluster: ScriptedCluster, before: Cib, after: Cib): void {
  const answer = cluster.ask({ type: 'change', change: diff(before, after), user: 'root', isUnchecked: true });
  if (!answer.ok && answer.code !== 'conflict') throw new Error(answer.message);
}

function clusterWith(...lines: readonly string[]): ScriptedCluster {
  const cluster = new ScriptedCluster().configure('property fencing-enabled=false\nrsc_defaults self-healing=true');
  for (const line of lines) {
    const { cib } = cluster;
    commit(cluster, cib, { ...cib, configuration: added(service(line), cib.configuration).configuration });
  }
  cluster.conduct = ({ action, values }) => {
    const isBad = action === 'start' ? values['OCF_RESKEY_command'] === 'bad' : values['target'] === 'bad';
    return { durationMs: 100, ...(isBad && { code: 1 }) };
  };
  cluster.sockets = () => [{ protocol: 'tcp', address: '*', port: 443 }];
  return cluster.run(10_000);
}

/** Returns the starts and stops, and why the procedure has failed. */
function drive(cluster: ScriptedCluster, claim: DrivenClaim, meanwhile?: () => void) {
  const present = () => ({ now: cluster.wall, timeZone: 'UTC' });
  const cib = withQuorum(cluster.cib, true);
  const earlier = cluster.calls.length;
  commit(
    cluster,
    cib,
    withProcedure(cib, newProcedure(claim, { runId: `${earlier}`, user: 'root', holder: 'n1' }, cluster.wall)),
  );
  const fulfil = (wanted: Request): Reply => {
    if (wanted.type === 'settle') return { settled: settled(wanted.cib, present()) };
    for (const target of wanted.type === 'cleanUp' ? wanted.targets : [])
      cluster.ask({ type: 'cleanUp', ...target, isWhole: false });
    return {
      surveys: nodes.map((node) => ({ node, isBusy: false, listeners: [] })),
      ...(wanted.type === 'cleanUp' && { isCleaned: true }),
    };
  };
  const driver = new Driver('n1', kinds);
  const interim = new Set<Configuration>();
  let progress;
  for (
    const end = cluster.now + 300_000;
    cluster.cib.status.procedure !== undefined && cluster.now < end;
    cluster.run(200)
  ) {
    const node = cluster.node('n1');
    const seen = withQuorum(node.cib, true);
    progress = seen.status.procedure && progressOf(seen.status.procedure);
    const remaining = node.isClusterIdle ? [] : node.remainingActions;
    const next = driver.next({ cib: seen, present: present(), remaining, addressOf: () => undefined });
    if (next !== undefined && 'request' in next) driver.report({ key: next.key, reply: fulfil(next.request) });
    if (next !== undefined && 'cib' in next) commit(cluster, seen, next.cib);
    interim.add(seen.configuration);
    meanwhile?.();
  }
  expect(progress).toMatchObject({ hasEnded: true, warnings: [] });
  const calls = cluster.calls.slice(earlier).filter(({ action }) => ['start', 'stop', 'migrate_from'].includes(action));
  return {
    actions: calls.map(({ action, subject, node }) => `${action} ${subject.replace(/:\d+$/, '')} ${node}`),
    cause: progress?.rollback?.cause,
    interim,
  };
}

function set(cluster: ScriptedCluster, line: string) {
  const cib = withQuorum(cluster.cib, true);
  const request = change(cib.configuration, line);
  const stages = stagesOf(cib.configuration, request, surveyed(request));
  const input = planChange(cib, { now: cluster.wall, timeZone: 'UTC' }, request, surveyed(request), stages);
  const claim = { kind: 'service-set', node: 'n1', command: line, input };
  const { interim, ...result } = drive(cluster, claim);
  const expected = result.cause === undefined ? stages.final : cib.configuration;
  expect(cluster.cib.configuration).toEqual(expected);
  const restorable = [...interim].flatMap((earlier) => rolledBack(expected, earlier, []).constraints);
  expect(restorable.map(({ id }) => id)).not.toContain(input.pin?.constraint);
  return result;
}

/** The instances that start from now on listen on port 443 of this address. */
function install(cluster: ScriptedCluster, address: string): void {
  const [earlier, before] = [cluster.callsOf('start').length, cluster.sockets];
  const isRestarted = (node: string): boolean =>
    cluster
      .callsOf('start')
      .slice(earlier)
      .some((one) => one.node === node && one.subject.startsWith('web-server'));
  cluster.sockets = (node) =>
    isRestarted(node)
      ? [...(before?.(node) ?? []).filter(({ port }) => port !== 443), { protocol: 'tcp', address, port: 443 }]
      : (before?.(node) ?? []);
}

/** Returns the nodes on which the server was stopped, in order. */
function deploy(
  cluster: ScriptedCluster,
  address: string,
  options: { node?: string; minUptimeMs?: number } = {},
  meanwhile?: () => void,
) {
  const cib = withQuorum(cluster.cib, true);
  const plan = planRoll(cib, { now: cluster.wall, timeZone: 'UTC' }, { name: 'web', minUptimeMs: 1000, ...options });
  install(cluster, address);
  const { cause, actions } = drive(cluster, deployClaim(plan, 'n1'), meanwhile);
  const stopped = actions.filter((one) => one.startsWith('stop web-server')).map((one) => one.slice(-2));
  expect(cluster.run(2000).cib.configuration).toEqual(cib.configuration);
  return { cause, stopped };
}

describe('a Compose project', () => {
  const shop = (data: string): ScriptedCluster => clusterWith(`shop --compose /srv/shop --ip 10.0.0.100 ${data}`);

  test('keeps its directory if it has data', () => {
    expect(() => set(shop('--shared-data'), 'shop --compose /srv/new')).toThrow('without its data');
    expect(set(shop('--no-data'), 'shop --compose /srv/new').cause).toBeUndefined();
  });

  test('has the name of its service in messages', () => {
    const names = configuredNames(shop('--no-data').cib.configuration);
    expect(names.all(['shop-ip', 'shop-containers'])).toEqual(['shop']);
  });
});

describe('a stateless service', () => {
  const web = (more = ''): ScriptedCluster =>
    clusterWith(`web --command a${more} --ip 10.0.0.100 --check good --stateless`);
  const restart = (node: string, ...ids: readonly string[]): readonly string[] => [
    ...ids.toReversed().map((id) => `stop ${id} ${node}`),
    ...ids.map((id) => `start ${id} ${node}`),
  ];

  test.for([
    ['a new command', 'web --command b', undefined],
    ['a second command', 'web --command a --command c', undefined],
    ['a command that fails', 'web --command bad', expect.stringContaining('failed on')],
  ] as const)('keeps an instance running if it is a hand-written clone, and gets %s', ([, line, expected]) => {
    const cluster = clusterWith().configure(
      'primitive app ocf:systole:command params command=a op monitor interval=2s\nclone web app',
      10_000,
    );
    const { actions, cause } = set(cluster, line);
    const down = new Set<string>();
    const mostDown = actions.map((action) => {
      const node = action.slice(-2);
      if (action.startsWith('stop')) down.add(node);
      else down.delete(node);
      return down.size;
    });
    expect([Math.max(...mostDown), down.size, cause]).toEqual([1, 0, expected]);
  });

  test('is restarted one instance at a time, and its address moves once', () => {
    expect(set(web(), 'web --command b').actions).toEqual([
      ...restart('n2', 'web-server'),
      ...restart('n3', 'web-server'),
      'migrate_from web-ip n2',
      'stop web-ip n1',
      ...restart('n1', 'web-server'),
    ]);
  });

  test.for(['web --command bad', 'web --command bad --command a', 'web --command a --command bad'])(
    'has "%s" on one standby only',
    (line) => {
      const cluster = web();
      const { actions, cause } = set(cluster, line);
      expect(cause).toContain('web failed on n2');
      expect(actions.filter((one) => !one.endsWith(' n2'))).toEqual([]);
      expect(cluster.where('web-server')).toEqual(nodes);
    },
  );

  test.for([
    ['', 'web --command b --command a'],
    [' --command b', 'web --unset command=a'],
  ])('gains and loses programs one instance at a time: %#', ([more, line = '']) => {
    const { actions, cause } = set(web(more), line);
    const order = actions.filter((one) => !one.includes('web-ip')).map((one) => one.slice(-2));
    expect([cause, order.filter((node, index) => node !== order[index - 1])]).toEqual([undefined, ['n2', 'n3', 'n1']]);
  });

  test('loses only the first standby to an unreachable release, until a deploy succeeds', () => {
    const cluster = web();
    const { configuration } = cluster.cib;
    const cause = 'web is unreachable on n2: it listens on 127.0.0.1:443, but not on 10.0.0.100';
    expect(deploy(cluster, '127.0.0.1')).toEqual({ cause, stopped: ['n2'] });
    expect(deploy(cluster, '127.0.0.1', { node: 'n2' })).toEqual({ cause, stopped: ['n2'] });
    expect(deploy(cluster, '127.0.0.1')).toEqual({ cause, stopped: ['n2'] });
    expect(deploy(cluster, '*')).toEqual({ stopped: ['n2', 'n3', 'n1'] });
    expect(cluster.cib.configuration).toEqual(configuration);
  });

  test('keeps its address away from an unreachable instance that has rebooted', () => {
    const cluster = web().configure('location best web-ip 500: n2');
    install(cluster, '127.0.0.1');
    cluster.powerOff('n2');
    const moves = cluster.run(10_000).callsOf('migrate_from').length;
    cluster.boot('n2').run(20_000);
    expect([cluster.where('web-server'), cluster.callsOf('migrate_from').length]).toEqual([nodes, moves]);
  });

  test.for([
    ['while the periodic probes are off', 'rsc_defaults client-probes=false'],
    ['if it is an ordinary clone', 'set web.hot-standby false'],
  ])('keeps its address away from an unreachable release %s', ([, line = '']) => {
    const cluster = web();
    const { cib } = cluster;
    const resources = cib.configuration.resources.map((one) => ({
      ...one,
      meta: one.meta.map((set) => ({ ...set, pairs: set.pairs.filter(({ name }) => !line.includes(`.${name} `)) })),
    }));
    if (line.startsWith('set')) commit(cluster, cib, { ...cib, configuration: { ...cib.configuration, resources } });
    else cluster.configure(line);
    const verdicts = () => reachabilityIn(cluster.run(10_000).cib).map(({ node, state }) => `${node} ${state}`);
    const periodic = verdicts().length;
    expect(deploy(cluster, '127.0.0.1')).toEqual({
      cause: expect.stringContaining('unreachable on n2'),
      stopped: ['n2'],
    });
    cluster.run(60_000).configure('location best web-ip 500: n2\nlocation away web-ip -inf: n1', 10_000);
    expect(cluster.where('web-ip')).toEqual(['n3']);
    expect(deploy(cluster, '*')).toEqual({ stopped: ['n2', 'n1', 'n3'] });
    expect(verdicts()).toHaveLength(periodic);
  });

  test('watches each of the three instances for the minimum uptime', () => {
    const timed = (minUptimeMs: number): number => {
      const cluster = web();
      const began = cluster.now;
      deploy(cluster, '*', { minUptimeMs });
      return cluster.now - began;
    };
    expect(timed(20_000) - timed(10_000)).toBeGreaterThanOrEqual(29_000);
  });

  test('has one instance deployed, although another one is unreachable', () => {
    const cluster = web();
    deploy(cluster, '127.0.0.1');
    expect(deploy(cluster, '*', { node: 'n3' })).toEqual({ stopped: ['n3'] });
  });

  test('keeps its old address if it does not listen on the new one', () => {
    const cluster = web();
    cluster.sockets = () => [{ protocol: 'tcp', address: '0.0.0.0', port: 443 }];
    const { cause, actions } = set(cluster.run(40_000), 'web --ip fd00::100');
    expect(cause).toContain('it listens on 0.0.0.0:443, but not on fd00::100');
    expect(actions.filter((one) => !one.includes('web-ip2'))).toEqual([]);
  });

  test('is repaired by a deploy after a release has failed to start', () => {
    const cluster = web();
    const { conduct } = cluster;
    cluster.conduct = (call) => (call.action === 'start' ? { code: 1 } : conduct(call));
    expect(deploy(cluster, '*').cause).toContain('web failed on n2');
    cluster.run(100_000).conduct = conduct;
    expect(deploy(cluster, '*')).toEqual({ stopped: ['n3', 'n1'] });
  });

  test('gets a new address before it loses the old one, without a restart', () => {
    expect(set(web(), 'web --ip 10.0.0.101').actions).toEqual(['start web-ip2 n1', 'stop web-ip n1']);
  });

  test('keeps running while a check is changed, and gets its check back if the new one fails', () => {
    const cluster = web();
    expect(set(cluster, 'web --check better --start-timeout 3min')).toEqual({ actions: [] });
    expect(set(cluster, 'web --check bad')).toEqual({ actions: [], cause: expect.stringContaining('health check') });
  });

  test('keeps its instances and its address while a service that it needs moves', () => {
    const cluster = clusterWith('db --command db', 'web --command a --ip 10.0.0.100 --stateless --needs db');
    const starts = cluster.callsOf('start').map(({ subject }) => subject);
    expect(starts.indexOf('db-server')).toBe(0);
    cluster.configure(`location away db -inf: ${cluster.where('db-server').join()}`, 5000);
    expect(cluster.callsOf('stop').map(({ subject }) => subject)).toEqual(['db-server']);
  });
});

describe('a service that runs on one node at a time', () => {
  test('stays on its node, and returns to its settings, if a change fails', () => {
    const cluster = clusterWith('db --command a --ip 10.0.0.100');
    const home = cluster.where('db-server');
    const { actions, cause } = set(cluster, 'db --command bad');
    expect(cause).toContain('db failed to start');
    expect(actions.filter((one) => !one.endsWith(home.join()))).toEqual([]);
    expect(cluster.where('db-server')).toEqual(home);
  });

  /** It runs on n2, and only its stickiness keeps it from n3. */
  function single(more = ''): ScriptedCluster {
    const cluster = clusterWith('web --command a --ip 10.0.0.100');
    cluster.configure(`location home web 5000: n2\nrsc_defaults resource-stickiness=100 ${more}`, 10_000);
    return cluster.configure('location better web 5001: n3', 10_000);
  }

  test('is deployed in place', () => {
    const cluster = single();
    expect(deploy(cluster, '*')).toEqual({ stopped: ['n2'] });
    expect(cluster.where('web-server')).toEqual(['n2']);
  });

  test('fails over if its node is lost during a deploy', () => {
    const cluster = single();
    const earlier = cluster.callsOf('stop').length;
    const cut = (): void =>
      void (cluster.isUp('n2') && cluster.callsOf('stop').length > earlier && cluster.powerOff('n2'));
    expect(deploy(cluster, '*', {}, cut).cause).toBeUndefined();
    expect(cluster.where('web-server')).toEqual(['n3']);
  });

  test.for(['', 'client-probes=false'])('fails a deploy that listens only on localhost, with "%s"', (more) => {
    const cluster = single(more);
    expect(deploy(cluster, '127.0.0.1').cause).toContain('web is unreachable on n2: it listens on 127.0.0.1:443');
    expect(deploy(cluster, '*')).toEqual({ stopped: ['n2'] });
  });

  test('is deployed if it has never listened on its address, and its probes are off', () => {
    const cluster = single('client-probes=false');
    cluster.sockets = () => [{ protocol: 'tcp', address: '127.0.0.1', port: 443 }];
    expect(deploy(cluster, '127.0.0.1')).toEqual({ stopped: ['n2'] });
  });

  test('fails a deploy that moves one of its ports to localhost', () => {
    const cluster = single();
    cluster.sockets = () => [80, 443].map((port) => ({ protocol: 'tcp', address: '*', port }));
    expect(deploy(cluster.run(40_000), '127.0.0.1').cause).toContain('it listens on 127.0.0.1:443');
  });

  test('is repaired by a deploy after a release has failed on all nodes', () => {
    const cluster = single();
    const { conduct } = cluster;
    cluster.conduct = (call) =>
      call.action === 'start' && call.subject === 'web-server' ? { code: 1 } : conduct(call);
    expect(deploy(cluster, '*').cause).toContain('web failed on n2');
    cluster.run(100_000).conduct = conduct;
    expect(deploy(cluster, '*').cause).toBeUndefined();
    expect(cluster.where('web-server')).toHaveLength(1);
  });

  test('keeps a change of its failover while it is down', () => {
    const cluster = clusterWith('db --command a --fast-failover 2s');
    cluster.conduct = ({ action, subject }) => (action !== 'stop' && subject === 'db-server' ? { code: 1 } : {});
    expect(set(cluster.run(100_000), 'db --unset fast-failover').cause).toBeUndefined();
  });

  test('is retried only on the node of its local data if one of several programs fails', () => {
    const cluster = clusterWith('db --command a --command b --ip 10.0.0.100 --local-data --data-from n2');
    const { conduct } = cluster;
    cluster.conduct = (call) =>
      call.action !== 'stop' && call.values['OCF_RESKEY_command'] === 'b' ? { code: 1 } : conduct(call);
    const starts = cluster.run(300_000).callsOf('start');
    expect(starts.length).toBeGreaterThan(4);
    expect(new Set(starts.map(({ node }) => node))).toEqual(new Set(['n2']));
  });

  test('stops only the program that it loses', () => {
    expect(set(clusterWith('db --command a --command b'), 'db --command a').actions).toEqual(['stop db-server n1']);
  });
});
