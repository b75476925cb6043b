/**
 * Measures data loss and downtime for a database client across repeated failovers: `npm run bench -- databases [--only
 * pgsql,pgsql-standbys,pgsql-pacemaker,patroni,repmgr,paf,mariadb,mariadb-pacemaker,galera,mariadb-disk,redis,sentinel,sentinel-tuned]
 * [--release COMMIT,…] [--faults power,killed,switchover,hang,isolation,slow] [--rounds 3] [--steps]`, as root.
 *
 * Real servers run in namespaces, configured as in `examples/`. A client inserts rows and records which were
 * acknowledged. Each round cuts the primary's power, kills its server, performs a switchover and freezes it. After each
 * fault, the acknowledged rows are compared with the stored ones. The outage is the longest gap between two
 * acknowledgements. For `pgsql` and `patroni`, redundancy is back when the primary has a synchronous standby again.
 * The contenders under Pacemaker meet only the power cut.
 * `isolation` and `slow` measure how much Redis and MariaDB can lose: the first cuts the primary off from the other nodes, and the second
 * stalls its replication before a power cut.
 * `--release` adds `pgsql` from earlier commits. They and its peers take turns with it, so all see the same host load.
 * `--steps` prints Systole's log for each fault.
 */
import { chmod, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { chosen, positiveInteger, sideBySide } from '../lab/figures.ts';
import { postgresqlStandbys } from '../service-faults/setups/postgresql.ts';
import type { Contender } from './databases/contender.ts';
import type { Fault } from './databases/database.ts';
import { galera } from './databases/galera.ts';
import { mariadb } from './databases/mariadb-on-disk.ts';
import { pacemakerMariadb } from './databases/pacemaker-mariadb.ts';
import { pacemakerPostgresql } from './databases/pacemaker-postgresql.ts';
import { paf } from './databases/paf.ts';
import { hasPatroni, patroni } from './databases/patroni.ts';
import { published } from './databases/postgresql-published.ts';
import { replicated } from './databases/replicated.ts';
import { hasRepmgr, repmgr } from './databases/repmgr.ts';
import { sentinel } from './databases/sentinel.ts';
import { Trials } from './databases/trials.ts';
import { underSystole } from './databases/under-systole.ts';

type Open = (work: string) => Promise<Contender>;

const peers = { ...(hasPatroni ? { patroni } : {}), ...(hasRepmgr ? { repmgr } : {}) };
const contenders: Readonly<Record<string, Open>> = {
  pgsql: () => published(),
  'pgsql-standbys': () => published(undefined, postgresqlStandbys),
  'pgsql-pacemaker': pacemakerPostgresql,
  paf: (work) => paf(work).then(underSystole),
  mariadb: (work) => replicated('mariadb', work),
  'mariadb-pacemaker': pacemakerMariadb,
  'mariadb-disk': (work) => mariadb(work).then(underSystole),
  galera: (work) => galera(work).then(underSystole),
  redis: (work) => replicated('redis', work),
  sentinel: (work) => sentinel(work, 30_000),
  'sentinel-tuned': (work) => sentinel(work, 1000),
  ...peers,
};
const faults: Readonly<Record<string, Fault>> = {
  power: 'power cut',
  killed: 'server killed',
  switchover: 'switchover',
  hang: 'hang',
  isolation: 'isolation',
  slow: 'slow replication',
};

interface Plan {
  readonly selected: readonly Fault[];
  readonly rounds: number;
  readonly showsSteps: boolean;
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: 'string' },
      release: { type: 'string' },
      faults: { type: 'string' },
      rounds: { type: 'string', default: '3' },
      steps: { type: 'boolean', default: false },
    },
  });
  const plan: Plan = {
    selected: chosen(faults, values.faults).map(([, fault]) => fault),
    rounds: positiveInteger('--rounds', values.rounds),
    showsSteps: values.steps,
  };
  const releases = (values.release?.split(',') ?? []).map((commit): [string, Open] => [
    `pgsql ${commit}`,
    () => published(commit),
  ]);
  const groups = Map.groupBy([...chosen(contenders, values.only), ...releases], ([name]) =>
    name.startsWith('pgsql') || name in peers
      ? 'pgsql'
      : name.replace(/^sentinel.*/u, 'redis').replace(/^(?:galera|mariadb-pacemaker)$/u, 'mariadb'),
  );
  for (const group of groups.values()) {
    try {
      await compare(group, plan);
    } catch (error) {
      // Continue with the other databases.
      console.error(error);
      process.exitCode = 1;
    }
  }
}

async function compare(group: readonly [string, Open][], { selected, rounds, showsSteps }: Plan): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const all: Trials[] = [];
  for (const [name, open] of group) {
    const work = await mkdtemp(join(tmpdir(), 'systole-database-'));
    stack.defer(() => rm(work, { recursive: true, force: true }));
    await chmod(work, 0o755); // the database user must be able to traverse it
    all.push(new Trials(name, stack.use(await open(work))));
  }
  for (let round = 0; round < rounds; round++)
    for (const fault of selected)
      for (const trials of all.filter((one) => one.supports(fault))) await trials.run(fault, showsSteps);
  for (const fault of selected) {
    for (const figure of ['outage', 'redundancy'] as const) {
      const sides = all
        .map((trials) => [trials.name, trials.seconds(fault, figure)] as const)
        .filter(([, seconds]) => seconds.length > 0);
      if (sides.length > 0) console.log(withOperator(`${fault}, ${figure} in seconds: ${sideBySide(sides, 2)}`));
    }
  }
}

const withOperator = (text: string): string =>
  text.replaceAll(/, (?:Infinity|NaN) times ours/gu, '').replaceAll('Infinity', 'needs an operator');
