/**
 * Measures commits per second with two standbys: `npm run bench -- commits [--only mariadb,redis] [--clients 16] [--rounds 3]
 * [--seconds 10]`, as root.
 *
 * MariaDB under Systole is compared with Galera with durable settings, and with a stand-alone server that syncs its binary log. They take
 * turns, so all see the same host load. All servers share the real disk; with slow disks, each sync is a sleep instead. Standbys that
 * keep up have applied everything within about a second after the load, however long it has lasted.
 */
import { chmod, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { chosen, median, positiveInteger, spread } from '../lab/figures.ts';
import { loads, measure, type Measurement, type Servers, setSlowDisks, slowSyncMs } from './databases/commits.ts';

interface Side {
  readonly name: string;
  readonly work: string;
  readonly servers: Servers;
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: 'string' },
      clients: { type: 'string', default: '16' },
      rounds: { type: 'string', default: '3' },
      seconds: { type: 'string', default: '10' },
    },
  });
  const clients = positiveInteger('--clients', values.clients);
  const rounds = positiveInteger('--rounds', values.rounds);
  const seconds = positiveInteger('--seconds', values.seconds);
  for (const [database, load] of chosen(loads, values.only)) {
    await using stack = new AsyncDisposableStack();
    const sides: Side[] = [];
    for (const [name, open] of Object.entries(load.contenders)) {
      const work = await mkdtemp(join(tmpdir(), 'systole-commits-'));
      stack.defer(() => rm(work, { recursive: true, force: true }));
      await chmod(work, 0o755); // the database user must be able to traverse it
      sides.push({ name, work, servers: stack.use(await open(work)) });
    }
    for (const isSlow of load.hasSlowDisks ? [false, true] : [false]) {
      for (const { servers, work } of sides) await setSlowDisks(servers, work, isSlow);
      const results = new Map(sides.map((side): [Side, Measurement[]] => [side, []]));
      for (let round = 0; round < rounds; round++)
        for (const [{ servers }, found] of results) found.push(await measure(servers, load, clients, seconds));
      console.log(`${database}, ${clients} clients, ${isSlow ? `${slowSyncMs} ms for each sync` : 'real disk'}:`);
      print(results);
    }
  }
}

function print(results: ReadonlyMap<Side, readonly Measurement[]>): void {
  let own: number | undefined;
  for (const [{ name, servers }, found] of results) {
    const rates = found.map(({ perSecond }) => perSecond);
    const parts = [`${spread(rates)} commits per second`];
    if (own !== undefined) parts.push(`Systole reaches ${(own / median(rates)).toFixed(2)} times that`);
    own ??= median(rates);
    const delays = found.map(({ catchUpS }) => catchUpS);
    if (servers.lab.nodes.length > 1) parts.push(`the other nodes catch up in ${spread(delays, 1)} s`);
    console.log(`  ${name}: ${parts.join('; ')}`);
  }
}
