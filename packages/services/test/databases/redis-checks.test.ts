import { describe, expect, test } from 'vitest';
import {
  checkRedis,
  type RedisFacts,
  withAddedSettings,
  withoutAddedSettings,
} from '../../src/databases/redis-checks.ts';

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
