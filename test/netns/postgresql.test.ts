import { chmod, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { until } from '../lab/command.ts';
import { example } from '../lab/example.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';
import { inDataDirectory, makeDisks, pgsqlDisks, prepare, programs, startWriter } from './postgresql.ts';

const reason = notHere ?? needs(`${programs}/postgres`, '/usr/lib/ocf/resource.d/heartbeat/pgsql').unmet;
const nodes = ['n1', 'n2'] as const;

const minutes = 60_000;

describe('PostgreSQL with synchronous replication, as in examples/postgresql', skipIf(reason), () => {
  test(
    'has every acknowledged row on the promoted node, after a switchover and after a power cut',
    async () => {
      const work = await mkdtemp(join(tmpdir(), 'systole-pgsql-'));
      await chmod(work, 0o755); // the database user must be able to traverse it
      try {
        await makeDisks(pgsqlDisks(work));
        await using cluster = await openCluster(await example('postgresql/postgresql.crm', inDataDirectory), {
          nodes,
          quorum: { two_node: true },
          prepare: prepare(work),
        });
        const { lab } = cluster;
        /**
         * Whether the agent considers the node synchronized, and so eligible for promotion. It checks every few
         * seconds.
         */
        const isReplicated = async (node: string): Promise<boolean> => {
          const words = ['node', 'attribute', node, 'show', 'pgsql-data-status'];
          return (await lab.trySystole(node, words)).stdout.includes('STREAMING|SYNC');
        };
        const other = (node: string): string => nodes.find((name) => name !== node) ?? node;

        const first = await cluster.runsOn('address');
        await until('the other node follows synchronously', () => isReplicated(other(first)), 60_000, 1000);
        const { more, lost } = await startWriter(cluster);
        await more(20);

        // Switchover: the other node is promoted, and the old primary becomes its standby when it returns.
        await lab.systole(first, 'node', 'standby', first);
        const second = await cluster.runsOn('address', other(first), first);
        expect(second).toBe(other(first));
        await more(20);
        expect(await lost()).toEqual([]);
        await lab.systole(second, 'node', 'online', first);
        await until('the previous primary follows', () => isReplicated(first), 60_000, 1000);
        await more(20);

        // Cut the power during writes.
        await lab.powerOff(second);
        expect(await cluster.runsOn('address', first, second)).toBe(first);
        await more(20);
        expect(await lost()).toEqual([]);
        expect(lab.power.log.some(({ node }) => node === second)).toBe(true);
        expect(cluster.watch.overlaps()).toEqual([]);
      } finally {
        await rm(work, { recursive: true, force: true });
      }
    },
    8 * minutes,
  );
});
