import { chmod, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { run } from '../lab/command.ts';
import { example } from '../lab/example.ts';
import { needs, skipIf } from '../support/needs.ts';
import { address, notHere, openCluster } from './cluster.ts';
import {
  makeDisks,
  pafDisks,
  pafInDataDirectory,
  personalise,
  prepare,
  programs,
  query,
  startWriter,
} from './postgresql.ts';

const reason = notHere ?? needs(`${programs}/postgres`, '/usr/lib/ocf/resource.d/heartbeat/pgsqlms').unmet;

const minutes = 60_000;

describe('PostgreSQL under PAF, as in examples/postgresql', skipIf(reason), () => {
  test(
    'keeps every acknowledged row after a switchover and a power cut, and reintegrates the lost node',
    async () => {
      const work = await mkdtemp(join(tmpdir(), 'systole-paf-'));
      await chmod(work, 0o755); // the database user must be able to traverse it
      try {
        const disks = pafDisks(work);
        const { nodes } = disks;
        await makeDisks(disks, true);
        await using cluster = await openCluster(await example('postgresql/paf.crm', pafInDataDirectory), {
          prepare: prepare(work),
        });
        const { lab } = cluster;
        const followers = (count: number): Promise<unknown> =>
          lab.until(
            `${count} nodes follow`,
            async () =>
              (await query(cluster, "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'")) ===
              `${count}`,
            60_000,
            500,
          );

        const first = await cluster.runsOn('address');
        await followers(2);
        const { more, lost } = await startWriter(cluster);
        await more(20);

        const second = nodes.find((node) => node !== first) ?? '';
        await lab.systole(first, 'resource', 'move', 'database', second);
        expect(await cluster.runsOn('address', first, first)).toBe(second);
        await followers(2);
        await more(20);
        expect(await lost()).toEqual([]);

        await lab.powerOff(second);
        const third = await cluster.runsOn('address', first, second);
        await more(20);
        expect(await lost()).toEqual([]);
        expect(cluster.watch.overlaps()).toEqual([]);

        // The old primary's data may be ahead of the new primary's, so it gets a fresh copy.
        const data = join(work, second, 'main');
        await run(['sh', '-c', `rm -r ${data} && install -d -o postgres -m 700 ${data}`]);
        const copy = `${programs}/pg_basebackup -h ${address} -U postgres -X stream -R -D ${data}`;
        await lab.client.run('runuser', '-u', 'postgres', '--', 'sh', '-c', copy);
        await run(['sh', '-c', personalise(disks, second)]);
        await cluster.boot(second);
        await lab.settled([third, ...nodes]);
        await followers(2);
        expect(await cluster.runsOn('address', third)).toBe(third);

        // The agent reads its clone's definition in every action, also when that has just been deleted.
        const shown = await lab.systole(third, 'configure', 'show', 'type:node', 'type:property', 'power', 'address');
        const rest = await lab.file('rest.crm', shown);
        const before = lab.log.length;
        const since = (): typeof lab.log => lab.log.slice(before);
        await lab.systole(third, '--force', 'configure', 'load', 'replace', '--prune', rest);
        const stopped = (): Set<string> =>
          new Set(since().flatMap(({ msg }) => /^stop of pgsqld on (\w+) done/.exec(msg)?.[1] ?? []));
        await lab.until('all instances are stopped', () => stopped().size === nodes.length, 2 * minutes);
        expect(since().filter(({ event }) => event === 'fencing.requested')).toEqual([]);
      } finally {
        await rm(work, { recursive: true, force: true });
      }
    },
    8 * minutes,
  );
});
