import { describe, expect, test } from 'vitest';
import { until } from '../lab/command.ts';
import { example } from '../lab/example.ts';
import { needs, skipIf } from '../support/needs.ts';
import { tooSlow } from '../support/tier.ts';
import { notHere, openCluster } from './cluster.ts';

const reason =
  notHere ??
  needs('/etc/init.d/nginx', '/usr/bin/redis-server', '/usr/bin/redis-cli', '/usr/lib/ocf/resource.d/heartbeat/redis')
    .unmet;

const nodes = ['n1', 'n2'] as const;
const web = '10.77.0.101';
const cache = '10.77.0.102';

/** Each machine gets its own disk for the cache, and a configuration that accepts remote clients. */
const prepare = [
  'mount -t tmpfs tmpfs /var/lib/redis',
  String.raw`printf 'bind 0.0.0.0\nprotected-mode no\ndir /var/lib/redis\n' >/run/redis.conf`,
  'mount --bind /run/redis.conf /etc/redis/redis.conf',
  'chown redis /var/lib/redis',
  'mkdir -p /run/redis',
  'chown redis /run/redis',
  '',
].join(' && ');

describe('two services on opposite nodes, as in examples/crossed-pair', skipIf(tooSlow, reason), () => {
  test('run apart while both nodes are online, together on the survivor, and apart again', async () => {
    // Remove the time-based failback rule: this test is only about placement.
    const text = (await example('crossed-pair/crossed.crm', { 'systemd:nginx': 'lsb:nginx' })).replace(
      /^rsc_defaults .*\n/gmu,
      '',
    );
    await using cluster = await openCluster(`${text}rsc_defaults resource-stickiness=0\n`, {
      nodes,
      quorum: { two_node: true },
      prepare,
    });
    const { lab } = cluster;
    const page = async (): Promise<boolean> =>
      (await lab.client.tryRun(['curl', '-s', '-m', '1', '-o', '/dev/null', `http://${web}/`])).code === 0;
    const redis = async (...words: readonly string[]): Promise<string> =>
      (await lab.client.tryRun(['timeout', '2', 'redis-cli', '-h', cache, ...words])).stdout.trim();
    const serve = async (): Promise<void> => {
      await until('the web server answers', page, 20_000);
      await until('the cache answers', async () => (await redis('PING')) === 'PONG', 20_000);
    };
    const places = async (ask: string): Promise<readonly string[]> => [
      await cluster.runsOn('web-server', ask),
      await cluster.runsOn('cache-server', ask),
    ];

    expect(await places('n1')).toEqual(['n2', 'n1']);
    await serve();

    await lab.powerOff('n2');
    await cluster.runsOn('web-server', 'n1', 'n2');
    expect(await places('n1')).toEqual(['n1', 'n1']);
    await serve();

    // The power switch has rebooted n2, and the web server fails back.
    await until('n2 is a member again', async () => (await lab.status('n2'))?.quorate === true, 60_000, 200);
    await cluster.runsOn('web-server', 'n1', 'n1');
    expect(await places('n1')).toEqual(['n2', 'n1']);
    await serve();

    await lab.systole('n2', 'node', 'standby', 'n1');
    await cluster.runsOn('cache-server', 'n2', 'n1');
    expect(await places('n2')).toEqual(['n2', 'n2']);
    await serve();
  }, 180_000);
});
