import { chmod, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { until } from '../lab/command.ts';
import { needs, skipIf } from '../support/needs.ts';
import { tooSlow } from '../support/tier.ts';
import { notHere, openCluster } from './cluster.ts';
import { makeDisk, mariadb, prepareMariadb, setUp } from './mariadb.ts';

const needed = [
  '/usr/sbin/mariadbd',
  '/usr/bin/mariadb-install-db',
  '/usr/lib/ocf/resource.d/heartbeat/mysql',
  '/sbin/mkfs.ext4',
];
const reason = notHere ?? needs(...needed).unmet;

const minutes = 60_000;

describe('MariaDB on a shared disk', skipIf(tooSlow, reason), () => {
  test(
    'keeps every acknowledged row when the power is cut during writes',
    async () => {
      const work = await mkdtemp(join(tmpdir(), 'systole-mariadb-'));
      await chmod(work, 0o755); // the database user must be able to traverse it
      try {
        const image = await makeDisk(work);
        await using cluster = await openCluster(mariadb(image), {
          prepare: prepareMariadb,
        });
        const { lab } = cluster;
        const first = await cluster.runsOn('address');
        await lab.machine(first).run('mariadb', '--socket=/run/mysqld/mysqld.sock', '-e', setUp);

        // Inserts rows sequentially, and prints a number only when its row was acknowledged.
        const acknowledged: number[] = [];
        const client = 'mariadb --connect-timeout=1 -h 10.77.0.100 -u client shop -e';
        const writer = `i=0; while :; do i=$((i + 1)); ${client} "INSERT INTO orders VALUES ($i)" 2>/dev/null && echo $i; done`;
        lab.client.start(['sh', '-c', writer], (line, stream) => {
          if (stream === 'stdout') acknowledged.push(Number(line));
        });
        await until('rows are written', () => acknowledged.length > 50, 60_000);

        await lab.powerOff(first);
        const before = acknowledged.length;
        const survivor = ['n1', 'n2', 'n3'].find((node) => node !== first) ?? '';
        await cluster.runsOn('address', survivor, first);
        await until('rows are written again', () => acknowledged.length > before + 20, 60_000);

        const written = [...acknowledged];
        const { stdout } = await lab.client.tryRun(['sh', '-c', `${client} 'SELECT number FROM orders' --batch -N`]);
        const stored = new Set(stdout.trim().split('\n').map(Number));
        expect(written.filter((number) => !stored.has(number))).toEqual([]);
        expect(lab.power.log.some(({ node }) => node === first)).toBe(true);
        expect(cluster.watch.overlaps()).toEqual([]);
      } finally {
        await rm(work, { recursive: true, force: true });
      }
    },
    6 * minutes,
  );
});
