/** The five rules that hold for everything that the cluster runs, and the test of each rule for each kind of thing. */

export const rules = {
  data: 'nothing starts without its data',
  oneCopy: 'there is only one copy',
  noOutage: 'the cluster never causes the outage',
  success: 'success means that it happened',
  secrets: 'secrets stay secret',
} as const;

/** A test, by its file and a part of its title. If the title does not state the rule, `passage` is from the assertion that does. */
interface Citation {
  readonly file: string;
  readonly title: string;
  readonly passage?: string;
}

/** The tests that hold a rule for a kind, or the reason why the rule cannot apply. */
type Cell = readonly [Citation, ...Citation[]] | { readonly reason: string };

type Row = Readonly<Record<keyof typeof rules, Cell>>;

const at = (file: string, title: string, passage = title): Citation => ({ file, title, passage });

/** It runs its tests for every kind whose row cites it. */
export const sharedFile = 'test/transcripts/program-rules.test.ts';

const jobs = at.bind(undefined, 'test/netns/jobs.test.ts', 'a job declares its data, has the start guard');
const rollout = 'packages/services/test/versions/rollout.test.ts';
const versions = 'test/netns/service-versions.test.ts';
const databaseSetup = at.bind(undefined, 'test/netns/database-setup.ts', 'checks first, rolls back, keeps the data');
const postgresqlSetup = at.bind(undefined, 'test/netns/postgresql-setup.test.ts', 'checks first, rolls back');
const backupTools = at.bind(undefined, 'test/netns/backup-tools.test.ts');
const backupRules = 'packages/services/test/backups/backups.test.ts';
const pgsql = 'packages/ra/test/pgsql/actions.test.ts';
const mariadb = 'packages/ra/test/mariadb-safety.test.ts';
const redis = 'packages/ra/test/redis-safety.test.ts';

const declaresData = at(sharedFile, 'must declare its data, and never starts away from it');
const needsFencing = at(sharedFile, 'is recovered only with fencing and quorum');
const needsPrune = at(sharedFile, 'is not removed by a file that omits it');
const needsStart = at(sharedFile, 'is not reported as deployed if it does not start');
const hidesOutput = at(sharedFile, 'shows its output only to those who may read logs');
const needsVersion = at(rollout, 'a service starts only on a node that has its current %s');
const catchesUp = at('test/simulation/versions.test.ts', 'never starts behind a current node');
const sparesClients = at(rollout, 'the node with the clients gets the %s last');

const program: Row = {
  data: [declaresData],
  oneCopy: [needsFencing],
  noOutage: [needsPrune],
  success: [needsStart],
  secrets: [hidesOutput],
};

/** On real servers, no acknowledged write is lost, and one node accepts writes, when the primary is isolated. */
const survivesFaults = (kind: string): Citation =>
  at('test/netns/databases.test.ts', 'follows the rules', `name: '${kind}'`);

export const table: Readonly<Record<string, Row>> = {
  unit: {
    ...program,
    oneCopy: [needsFencing, at('test/netns/units.test.ts', 'prevent-external-start holds on a standby')],
    success: [
      needsStart,
      at('packages/services/test/steps/service-steps.test.ts', 'restores both if it does not start'),
    ],
  },
  command: {
    ...program,
    success: [
      needsStart,
      at('test/netns/service-discovery.test.ts', 'names the data and the files', 'exited with code 3'),
    ],
  },
  compose: { ...program, success: [needsStart, at('test/netns/compose.test.ts', 'is judged by its containers')] },
  job: {
    data: [declaresData, jobs('/srv/share is not mounted')],
    oneCopy: [needsFencing, at('test/simulation/jobs.test.ts', 'runs once for each due time'), jobs('start guard')],
    noOutage: [
      needsPrune,
      at('packages/services/test/jobs/planned-work.test.ts', 'waits for the run of a job'),
      at('test/transcripts/running-jobs.test.ts', 'does not interrupt a run without --force'),
    ],
    success: [needsStart, at('packages/machine/test/units/unit-ending.test.ts', 'is not a success')],
    secrets: [hidesOutput, jobs('made-up-login')],
  },
  timer: { ...program, success: [needsStart, jobs('systemd skipped holiday.service')] },
  files: {
    data: [needsVersion, catchesUp, at(versions, 'a node without them is unfit')],
    oneCopy: { reason: 'every node is meant to have the files, and they run nothing' },
    noOutage: [sparesClients, at(versions, 'only proven files are published')],
    success: [at(versions, 'files reach every node, or none')],
    secrets: [
      at(versions, 'one node sets up a whole stack from one file', 'PRIVATE KEY'),
      at('packages/daemon/test/host/readiness/standby-checks.test.ts', 'keeps the output on its node'),
    ],
  },
  release: {
    data: [needsVersion, catchesUp],
    oneCopy: [
      at('packages/services/test/versions/version-keeper.test.ts', '--once follows the installation on its node'),
      at('packages/services/test/versions/once-guard.test.ts', 'lifts the refusal'),
    ],
    noOutage: [sparesClients, at('test/simulation/versions.test.ts', 'without a failover')],
    success: [
      at(rollout, 'a release is committed only when the instance that runs has passed its test'),
      at('packages/machine/test/versions/file-tasks.test.ts', 'each service that the test applies to is tested'),
    ],
    secrets: [at('packages/machine/test/versions/file-tasks.test.ts', 'stays in its log')],
  },
  volume: {
    data: [
      at('test/simulation/volumes.test.ts', 'loses no write, and heals itself'),
      at('packages/ra/test/volume/lifecycle.test.ts', 'if the record names the peer'),
    ],
    oneCopy: [at('test/simulation/volumes.test.ts', 'from being a second writer')],
    noOutage: [
      at('packages/services/test/steps/volume-setup.test.ts', 'the peer is prepared before the service stops'),
    ],
    success: [
      at('packages/services/test/steps/volume-setup.test.ts', 'does not begin to synchronize causes a warning'),
      at('packages/services/test/steps/volume-setup.test.ts', 'is kept, but not called current'),
    ],
    secrets: [at(sharedFile, 'the secret of a volume is masked')],
  },
  backup: {
    data: [
      backupTools('a missing mount or another key is an error'),
      at('test/netns/service-backups.test.ts', 'the whole stack is restored on new machines'),
    ],
    oneCopy: [at(backupRules, 'only the recorded primary uploads'), backupTools('omits the discarded tail')],
    noOutage: [
      at(backupRules, 'nothing is stopped before the data has been restored'),
      at(backupRules, 'omits its backups is refused'),
    ],
    success: [backupTools('a stream that ends early is not saved'), at(backupRules, 'is a finding')],
    secrets: [
      at('test/netns/service-backups.test.ts', 'the whole stack is restored on new machines', 'shown.includes(secret)'),
    ],
  },
  postgresql: {
    data: [
      at(pgsql, 'nothing starts or is copied until it is mounted'),
      at(pgsql, 'the control file is older than the record'),
    ],
    oneCopy: [needsFencing, at(pgsql, 'excludes the other node before it ends recovery'), survivesFaults('postgresql')],
    noOutage: [needsPrune, postgresqlSetup('would not start again')],
    success: [needsStart, postgresqlSetup('were rolled back')],
    secrets: [hidesOutput, postgresqlSetup('not.toContain(password)')],
  },
  mariadb: {
    data: [
      at(mariadb, 'whose relay log was discarded is not promoted'),
      at(mariadb, 'a restarted standby waits for the last primary'),
    ],
    oneCopy: [needsFencing, at(mariadb, 'a demotion fails the commits that wait'), survivesFaults('mariadb')],
    noOutage: [needsPrune, databaseSetup('toMatch(unfit[1])')],
    success: [needsStart, databaseSetup('were rolled back')],
    secrets: [hidesOutput, at('packages/ra/contract/mariadb.test.ts', 'reveal no password')],
  },
  redis: {
    data: [at('packages/ra/contract/redis.test.ts', 'if the primary is empty and the replica is stale')],
    oneCopy: [needsFencing, at(redis, 'refuses writes while the record cannot be changed'), survivesFaults('redis')],
    noOutage: [needsPrune, at(redis, 'releases a replica before its planned stop'), databaseSetup('toMatch(unfit[1])')],
    success: [needsStart, databaseSetup('were rolled back')],
    secrets: [hidesOutput, at('packages/ra/contract/redis-administration.test.ts', 'reveals no password')],
  },
};
