/**
 * Measures data loss and downtime for a database client across repeated failovers: `npm run bench -- databases [--only
 * pgsql,patroni,repmgr,paf,mariadb,galera,redis] [--rounds 3] [--steps]`, as root.
 *
 * Real servers run in namespaces, configured as in `examples/`. A client inserts rows and records which were
 * acknowledged. Each round cuts the primary's power, kills its server, performs a switchover and freezes it. After each
 * fault, the acknowledged rows are compared with the stored ones. The outage is the longest gap between two
 * acknowledgements. For `pgsql` and `patroni`, redundancy is back when the primary has a synchronous standby again.
 * `--steps` prints Systole's log for each fault.
 */
import { chmod, mkdtemp, rm } from 'node:fs/promises';
import os, { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { sleep } from '../lab/command.ts';
import { chosen, sideBySide, spread } from '../lab/figures.ts';
import { stepsBetween } from '../lab/steps.ts';
import { Attempts } from './databases/attempts.ts';
import type { Contender } from './databases/contender.ts';
import type { Fault } from './databases/database.ts';
import { galera } from './databases/galera.ts';
import { mariadb } from './databases/mariadb.ts';
import { paf } from './databases/paf.ts';
import { hasPatroni, patroni } from './databases/patroni.ts';
import { published } from './databases/postgresql-published.ts';
import { redis } from './databases/redis.ts';
import { hasRepmgr, repmgr } from './databases/repmgr.ts';
import { underSystole } from './databases/under-systole.ts';
import { Writer } from './databases/writer.ts';

const peers = { ...(hasPatroni ? { patroni } : {}), ...(hasRepmgr ? { repmgr } : {}) };
const contenders: Readonly<Record<string, (work: string) => Promise<Contender>>> = {
  pgsql: published,
  paf: (work) => paf(work).then(underSystole),
  mariadb: (work) => mariadb(work).then(underSystole),
  galera: (work) => galera(work).then(underSystole),
  redis: () => redis().then(underSystole),
  ...peers,
};
const faults: readonly Fault[] = ['power cut', 'server killed', 'switchover', 'hang'];
/** If redundancy is not back this long after the service, it is waiting for an operator. That is nine of Patroni's cycles. */
const unattendedMs = 90_000;

/** In seconds from the fault. Redundancy takes infinitely long if it needs an operator. */
type Figures = Readonly<Record<'outage' | 'redundancy', number[]>>;
type Interruptions = ReadonlyMap<Fault, Figures>;

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: 'string' },
      rounds: { type: 'string', default: '3' },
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
    for (const figure of ['outage', 'redundancy'] as const) {
      const sides = ['pgsql', ...Object.keys(peers)]
        .map((name) => [name, found.get(name)?.get(fault)?.[figure] ?? []] as const)
        .filter(([, seconds]) => seconds.length > 0);
      console.log(withOperator(`PostgreSQL, ${fault}, ${figure} in seconds: ${sideBySide(sides, 1)}`));
    }
  }
}

const withOperator = (text: string): string =>
  text.replaceAll(/, (?:Infinity|NaN) times ours/gu, '').replaceAll('Infinity', 'needs an operator');

async function inject({ lab, server, move }: Contender, fault: Fault, node: string): Promise<void> {
  if (fault === 'power cut') await lab.powerOff(node);
  else if (fault === 'switchover') await move?.(node, node === 'n1' ? 'n2' : 'n1');
  else await lab.machine(node).run('pkill', fault === 'hang' ? '-STOP' : '-KILL', '-x', server);
}

async function failOver(
  name: string,
  contender: Contender,
  rounds: number,
  showsSteps: boolean,
): Promise<Interruptions> {
  const { lab, move, isRedundant, steps } = contender;
  const writer = new Writer(contender);
  const standby = isRedundant === undefined ? undefined : new Attempts(lab, isRedundant, 500);
  const possible = faults.filter(
    (fault) => (fault !== 'switchover' || move !== undefined) && (fault !== 'hang' || standby !== undefined),
  );
  const found = new Map<Fault, Figures>(possible.map((fault) => [fault, { outage: [], redundancy: [] }]));
  for (let round = 1; round <= rounds; round++) {
    for (const [fault, { outage, redundancy }] of found) {
      const from = await contender.primary();
      await writer.steady();
      // Otherwise each fault would meet the same phase of a manager's 10 s cycle.
      if (standby !== undefined) await sleep(Math.random() * 10_000);
      const since = Date.now();
      await inject(contender, fault, from);
      await writer.steady();
      const gapMs = writer.inserts.longestGap(since).ms;
      await contender.repair(from, fault);
      if (standby !== undefined) {
        const isBack = await standby.becomeSteady(unattendedMs);
        redundancy.push(isBack ? (standby.longestGap(since).endedAt - since) / 1000 : Infinity);
      }
      outage.push(gapMs / 1000);
      if (showsSteps) console.log(((await steps?.(since)) ?? stepsBetween(lab, since, Date.now())).join('\n'));
      const figures = [
        `outage ${outage.at(-1)} s`,
        ...redundancy.slice(-1).map((seconds) => (seconds === Infinity ? 'no redundancy' : `redundancy ${seconds} s`)),
        `${(await writer.lost()).length} acknowledged rows lost so far`,
        `load ${os.loadavg()[0]?.toFixed(1)}`,
      ];
      console.log(`  ${name} ${round}: ${fault} on ${from}, ${figures.join(', ')}`);
      if (redundancy.at(-1) === Infinity) {
        // Killing the frozen server is not enough to make Patroni rejoin.
        await lab.powerOff(from);
        await contender.repair(from, 'power cut');
      }
    }
  }
  for (const [fault, { outage }] of found) console.log(`${name}, ${fault}: ${spread(outage, 1)} s`);
  return found;
}
