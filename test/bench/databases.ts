/**
 * Measures data loss and downtime for a database client across repeated failovers: `npm run bench -- databases [--only
 * pgsql,pgsql-wait,paf,mariadb,galera,redis,patroni,repmgr] [--rounds 10] [--steps]`, as root.
 *
 * Real servers run in namespaces, configured as in `examples/`. A client inserts rows and records which were
 * acknowledged. Each round cuts the primary's power, kills its server and performs a switchover. After each fault, the
 * acknowledged rows are compared with the stored ones. The downtime is the longest gap between two acknowledgements.
 * `--steps` breaks it down into phases.
 */
import { chmod, mkdtemp, rm } from 'node:fs/promises';
import os, { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { chosen, sideBySide, spread } from '../lab/figures.ts';
import { stepsBetween } from '../lab/steps.ts';
import type { Contender } from './databases/contender.ts';
import type { Fault } from './databases/database.ts';
import { galera } from './databases/galera.ts';
import { mariadb } from './databases/mariadb.ts';
import { hasPatroni, hasRepmgr, patroni, repmgr } from './databases/postgresql-peers.ts';
import { paf, pgsql, pgsqlThatWaits } from './databases/postgresql.ts';
import { redis } from './databases/redis.ts';
import { underSystole } from './databases/under-systole.ts';
import { Writer } from './databases/writer.ts';

const peers = { ...(hasPatroni ? { patroni } : {}), ...(hasRepmgr ? { repmgr } : {}) };
const contenders: Readonly<Record<string, (work: string) => Promise<Contender>>> = {
  pgsql: (work) => pgsql(work).then(underSystole),
  'pgsql-wait': (work) => pgsqlThatWaits(work).then(underSystole),
  paf: (work) => paf(work).then(underSystole),
  mariadb: (work) => mariadb(work).then(underSystole),
  galera: (work) => galera(work).then(underSystole),
  redis: () => redis().then(underSystole),
  ...peers,
};
const faults: readonly Fault[] = ['power cut', 'server killed', 'switchover'];

/** The downtime of each fault, in seconds. */
type Interruptions = ReadonlyMap<Fault, readonly number[]>;

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: 'string' },
      rounds: { type: 'string', default: '10' },
      steps: { type: 'boolean', default: false },
    },
  });
  const found = new Map<string, Interruptions>();
  for (const [name, open] of chosen(contenders, values.only)) {
    const work = await mkdtemp(join(tmpdir(), `systole-${name}-`));
    await chmod(work, 0o755); // the database user must be able to traverse it
    try {
      await using contender = await open(work);
      found.set(name, await failOver(name, contender, Number(values.rounds), values.steps));
    } catch (error) {
      // Continue with the other databases.
      console.error(error);
      process.exitCode = 1;
    } finally {
      await rm(work, { recursive: true, force: true });
    }
  }
  if (!found.has('pgsql')) return;
  for (const fault of faults) {
    const sides = ['pgsql', ...Object.keys(peers)].map((name) => [name, found.get(name)?.get(fault) ?? []] as const);
    console.log(
      `PostgreSQL, ${fault}, seconds: ${sideBySide(
        sides.filter(([, seconds]) => seconds.length > 0),
        1,
      )}`,
    );
  }
}

async function failOver(
  name: string,
  contender: Contender,
  rounds: number,
  showsSteps: boolean,
): Promise<Interruptions> {
  const { lab, move } = contender;
  const writer = new Writer(contender);
  const possible = faults.filter((fault) => fault !== 'switchover' || move !== undefined);
  const found = new Map<Fault, number[]>(possible.map((fault) => [fault, []]));
  for (let round = 1; round <= rounds; round++) {
    for (const [fault, seconds] of found) {
      const from = await contender.primary();
      await writer.steady();
      const since = Date.now();
      if (fault === 'power cut') await lab.powerOff(from);
      else if (fault === 'server killed') await lab.machine(from).run('pkill', '-KILL', '-x', contender.server);
      else await move?.(from, lab.nodes.find((node) => node !== from) ?? '');
      await writer.steady();
      seconds.push(writer.longestGapMs(since) / 1000);
      if (showsSteps) console.log(stepsBetween(lab, since, Date.now()).join('\n'));
      const lost = `${(await writer.lost()).length} acknowledged rows lost so far`;
      console.log(
        `  ${name} ${round}: ${fault} on ${from}, ${seconds.at(-1)} s, ${lost}, load ${os.loadavg()[0]?.toFixed(1)}`,
      );
      await contender.repair(from, fault);
    }
  }
  for (const [fault, seconds] of found) console.log(`${name}, ${fault}: ${spread(seconds, 1)} s`);
  return found;
}
