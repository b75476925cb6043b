import { describe, expect, test } from 'vitest';
import { until } from '../lab/command.ts';
import { example } from '../lab/example.ts';
import { needs, skipIf } from '../support/needs.ts';
import { tooSlow } from '../support/tier.ts';
import { address, notHere, openCluster } from './cluster.ts';
import { prepareRedis } from './redis.ts';

const reason = notHere ?? needs('/usr/bin/redis-server', '/usr/bin/redis-cli').unmet;

describe('Redis with a primary and replicas, as in examples/redis', skipIf(tooSlow, reason), () => {
  test('keeps replicated data after a switchover and a power cut, and the old primary becomes a replica', async () => {
    await using cluster = await openCluster(await example('redis/redis.crm'), { prepare: prepareRedis });
    const { lab } = cluster;
    const redis = async (...words: readonly string[]): Promise<string> =>
      (await lab.client.tryRun(['timeout', '3', 'redis-cli', '-h', address, ...words])).stdout.trim();
    /** Writes a key, and waits until this many replicas have it. */
    const write = async (key: string, followers: number): Promise<void> => {
      await until('the primary answers', async () => (await redis('PING')) === 'PONG', 30_000);
      await until(
        'followers are there',
        async () => (await redis('INFO', 'replication')).includes(`connected_slaves:${followers}`),
        30_000,
      );
      // WAIT covers only the writes of its own connection. A replica that has just connected gets them up to a second
      // later.
      const commands = [`SET ${key} "value of ${key}"`, `WAIT ${followers} 10000`];
      const script = `printf '%s\\n' "$@" | timeout 15 redis-cli -h ${address}`;
      const { stdout } = await lab.client.tryRun(['sh', '-c', script, 'sh', ...commands]);
      expect(stdout.trim().split('\n')).toEqual(['OK', String(followers)]);
    };

    const first = await cluster.runsOn('address');
    await write('one', 2);
    await lab.systole(first, 'node', 'standby', first);
    const second = await cluster.runsOn('address', first, first);
    await until('the primary answers', async () => (await redis('PING')) === 'PONG', 30_000);
    expect(await redis('GET', 'one')).toBe('value of one');
    await lab.systole(second, 'node', 'online', first);
    await lab.settled(['n1', 'n2', 'n3']);
    await write('two', 2);

    // The node returns with an empty disk, so any data that it has afterwards was replicated to it.
    await lab.powerOff(second);
    const third = await cluster.runsOn('address', first, second);
    await until('the primary answers', async () => (await redis('PING')) === 'PONG', 30_000);
    expect([await redis('GET', 'one'), await redis('GET', 'two')]).toEqual(['value of one', 'value of two']);
    await cluster.boot(second);
    await lab.settled(['n1', 'n2', 'n3']);
    expect(await cluster.runsOn('address', second)).toBe(third);
    await write('three', 2);
    expect(cluster.watch.overlaps()).toEqual([]);
  }, 400_000);
});
