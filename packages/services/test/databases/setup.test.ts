import { emptyConfiguration } from '@systole/cib';
import type { DatabaseFacts } from '@systole/procedures/database-task';
import { describe, expect, test } from 'vitest';
import { databasesIn, refuseSharedServer, withDatabase, withNodes } from '../../src/databases/definition.ts';
import { checkStandby, chooseNodes, type Installed } from '../../src/databases/plan.ts';
import {
  checkRedis,
  type RedisFacts,
  withAddedSettings,
  withoutAddedSettings,
} from '../../src/databases/redis-checks.ts';
import { fitted } from '../../src/recipes/fitted.ts';

const on = (node: string, facts: Partial<DatabaseFacts> = {}): Installed => ({
  node,
  server: {
    parameters: {},
    release: 'Redis 7.0',
    contents: [],
    bytes: 10,
    freeBytes: 100,
    before: { isRunning: true, hasCredentials: false },
    problems: [],
    asPrimary: { problems: [], risks: [], warnings: [] },
    ...facts,
  },
});
const data = { contents: ['3 keys'] };
const offline = { node: 'n3', problem: 'it is offline' };

describe('the nodes of a new database', () => {
  test.for([
    ['the one with data', [on('n1'), on('n2', data), on('n3')], { preferred: 'n1' }, 'n2 n1 n3'],
    ['that of the command, if all are empty', [on('n1'), on('n2'), { node: 'n3' }], { preferred: 'n2' }, 'n2 n1'],
    ['the last primary', [on('n1', data), on('n2', data)], { former: 'n2' }, 'n2 n1'],
    ['not a last primary that was reinstalled', [on('n1', data), on('n2')], { former: 'n2' }, 'n1 n2'],
    ['the named one', [on('n1'), on('n2'), offline], { dataFrom: 'n2', standbys: ['n1'] }, 'n2 n1'],
  ] as const)('the primary is %s', ([, surveyed, wishes, expected]) => {
    const { primary, standbys } = chooseNodes('redis', surveyed, wishes);
    expect([primary, ...standbys].map(({ node }) => node).join(' ')).toBe(expected);
  });

  test.for([
    [[on('n1', data), on('n2', data)], {}, 'cannot tell which node has the data'],
    [[on('n1'), on('n2'), offline], {}, 'cannot tell which node has the data'],
    [[{ ...offline, node: 'n2' }, offline], {}, 'no node can be the primary'],
    [[on('n1', data), on('n2', data)], { former: 'n2', dataFrom: 'n1' }, 'n2 was the last primary'],
    [[on('n1', data), on('n2'), offline], { former: 'n3' }, 'n3: it is offline'],
    [[on('n1', data), { node: 'n2' }], { standbys: ['n2'] }, 'n2: Redis is not installed'],
    [[on('n1', data), { node: 'n2' }], {}, 'no node can be a standby'],
  ] as const)('refusal %#', ([surveyed, wishes, message]) => {
    expect(() => chooseNodes('redis', surveyed, wishes)).toThrow(message);
  });

  test('a standby needs the same release and room, and only a former copy may have data', () => {
    const standby = on('n2', { ...data, release: 'Valkey 8.1', freeBytes: 9 });
    expect(checkStandby(standby, on('n1'), false)).toMatchObject({
      problems: [expect.stringContaining('same release'), expect.stringContaining('are free')],
      risks: [expect.stringContaining('it contains 3 keys')],
    });
    expect(checkStandby(on('n2', data), on('n1'), true)).toEqual({ problems: [], risks: [], warnings: [] });
  });

  test("a standby must have been inspected in the primary's data directory", () => {
    const [standby, primary] = [on('n2', { paths: { dir: '/a' } }), on('n1', { paths: { dir: '/b' } })];
    expect(checkStandby(standby, primary, false).problems).toEqual(['its dir is /a, but /b on n1; make them the same']);
  });
});

describe('the resources', () => {
  const cluster = fitted(emptyConfiguration, 'test', 'node n1\nnode n2\nnode n3');
  const database = {
    kind: 'redis',
    name: 'cache',
    resource: 'cache-server',
    parameters: { config: '/etc/redis/redis.conf', tls: 'true' },
    nodes: ['n1', 'n3'],
    address: { id: 'cache-ip', ip: '10.0.0.9/24', nic: 'eth0' },
  } as const;
  const created = withDatabase(cluster, database);

  test('are found again, also with other nodes', () => {
    expect(databasesIn(created, 'redis')).toEqual([database]);
    expect(databasesIn(withNodes(created, 'cache', ['n1', 'n2']), 'redis')).toEqual([
      { ...database, nodes: ['n1', 'n2'] },
    ]);
    expect(databasesIn(created, 'mariadb')).toEqual([]);
  });

  test('that an operator wrote run wherever they are not banned', () => {
    const text = `primitive redis ocf:systole:redis\nclone store redis meta promotable=true notify=true
      location away store -inf: n2\nlocation cli-ban-store-on-n1 store -inf: n1`;
    expect(databasesIn(fitted(cluster, 'test', text), 'redis')).toMatchObject([{ name: 'store', nodes: ['n1', 'n3'] }]);
  });

  test('of two databases cannot share a server', () => {
    expect(() => refuseSharedServer(created, { ...database, name: 'other' })).toThrow('on n1 belongs to cache');
    expect(() =>
      refuseSharedServer(created, { ...database, name: 'other', parameters: { config: '/b' } }),
    ).not.toThrow();
  });
});

describe('a Redis server', () => {
  const debian = { bind: '127.0.0.1 -::1', dir: '/var/lib/redis' };
  const running = { dir: '/var/lib/redis', dbfilename: 'dump.rdb', appendonly: 'no', replicaof: '' };
  const check = (values: object, facts: Partial<RedisFacts> = {}): string => {
    const { problems, asPrimary } = checkRedis({
      config: 'redis.conf',
      series: '7.0',
      values: new Map(Object.entries({ ...debian, requirepass: 'x', ...values })),
      commands: {},
      running,
      directory: '/var/lib/redis',
      hasData: true,
      usesTls: true,
      supportsTls: true,
      neighbors: [],
      ...facts,
    });
    return [...problems, ...asPrimary.problems, ...asPrimary.risks].join('\n');
  };

  test.for([
    [{}, {}, /^$/u],
    [{ requirepass: '' }, { hasData: false }, /^$/u],
    [{}, { series: '10.0' }, /^$/u],
    [{ requirepass: '' }, {}, /has no password, so it refuses/u],
    [{ requirepass: '', 'protected-mode': 'no' }, {}, /would listen on all addresses/u],
    [{ appendonly: 'yes' }, {}, /a restart would load other data/u],
    [{}, { running: { ...running, dir: '/srv' } }, /a restart would load other data/u],
    [{}, { running: { ...running, replicaof: 'n2 6379' } }, /is a replica of n2/u],
    [{}, { running: 'NOAUTH' }, /refuses CONFIG GET \(NOAUTH\)/u],
    [{}, { supportsTls: false }, /built without TLS/u],
    [{}, { supportsTls: false, usesTls: false }, /^$/u],
    [{}, { neighbors: ['redis-b.conf'] }, /would write the same files/u],
    [{}, { commands: { config: 'secret', keys: '', shutdown: '' } }, /^$/u],
    [{}, { commands: { setrange: '' } }, /disables SETRANGE/u],
    [{}, { commands: { psync: 'secret' } }, /renames PSYNC/u],
    [{ 'user default': 'on nopass ~* +@all' }, { hasData: false }, /has no password, so it refuses/u],
    [{ requirepass: '', 'user default': 'on #abc ~* +@all' }, {}, /^$/u],
    [{}, { series: '6.0' }, /too old/u],
    [{ 'cluster-enabled': 'yes' }, {}, /Redis Cluster/u],
    [{ 'tls-port': '6380' }, {}, /needs tls-ca-cert-file/u],
  ] as const)('with %j and %j', ([values, facts, expected]) => {
    expect(check(values, facts)).toMatch(expected);
  });

  test('loses only the added settings in a rollback', () => {
    const added = withAddedSettings('port 6379\n', new Map(Object.entries(debian)), 'random');
    expect(added).toContain('bind * -::*\nrequirepass random\n');
    expect(withoutAddedSettings(`${added}appendonly yes\n`)).toBe('port 6379\nappendonly yes\n');
  });
});
