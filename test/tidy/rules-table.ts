/** The five rules that hold for everything that the cluster runs, and the test of each rule for each kind of thing. */

export const rules = {
  data: 'nothing starts without its data',
  oneCopy: 'there is only one copy',
  noOutage: 'the cluster never causes the outage',
  success: 'success means that it happened',
  secrets: 'secrets stay secret',
} as const;

/** A test, by its file and a passage of it, or the reason why the rule cannot apply. */
type Cell = { readonly file: string; readonly passage: string } | { readonly reason: string };

type Row = Readonly<Record<keyof typeof rules, Cell>>;

const at = (file: string, passage: string): Cell => ({ file, passage });

const programs = 'test/transcripts/program-rules.test.ts';
const jobs = 'test/netns/jobs.test.ts';
const versions = 'test/simulation/versions.test.ts';
const databases = 'test/netns/databases.test.ts';

/** That file runs these for each kind of program. */
const program = {
  data: at(programs, 'must declare its data, and never starts away from it'),
  oneCopy: at(programs, 'is recovered only with fencing and quorum'),
  noOutage: at(programs, 'is not removed by a file that omits it'),
  secrets: at(programs, 'shows its output only to those who may read logs'),
};

const version = {
  data: at(versions, 'never starts behind a current node'),
  noOutage: at('packages/services/test/versions/rollout.test.ts', 'the node with the clients goes last'),
};

/** One suite of faults runs on each kind of database. */
const database = {
  data: at(databases, 'follows the rules'),
  oneCopy: at(databases, 'follows the rules'),
  noOutage: at(databases, 'follows the rules'),
  success: at('test/simulation/database-setups.test.ts', 'is finished or rolled back'),
  secrets: at('test/netns/database-setup.ts', 'find /etc/systole -name password'),
};

export const table: Readonly<Record<string, Row>> = {
  unit: {
    ...program,
    oneCopy: at('test/netns/units.test.ts', 'prevent-external-start holds on a standby'),
    success: at('packages/services/test/steps/service-steps.test.ts', 'restores both if it does not start'),
  },
  command: { ...program, success: at('test/netns/service-discovery.test.ts', 'exited with code 3') },
  compose: { ...program, success: at('test/netns/compose.test.ts', 'is judged by its containers') },
  job: {
    ...program,
    oneCopy: at(jobs, 'has the start guard'),
    noOutage: at('packages/services/test/jobs/planned-work.test.ts', 'waits for the run of a job'),
    success: at('packages/machine/test/units/unit-ending.test.ts', 'is not a success'),
    secrets: at(jobs, 'made-up-login'),
  },
  timer: { ...program, success: at(jobs, 'systemd skipped holiday.service') },
  files: {
    ...version,
    oneCopy: { reason: 'every node is meant to have the files, and they run nothing' },
    success: at('test/netns/service-versions.test.ts', 'files reach every node, or none'),
    secrets: at('test/netns/service-versions.test.ts', 'PRIVATE KEY'),
  },
  release: {
    ...version,
    oneCopy: { reason: 'every node is meant to install the release, and the row of its program covers what runs' },
    success: at(versions, 'a node that cannot install the release waits until it can'),
    secrets: at('packages/machine/test/versions/file-tasks.test.ts', 'stays in its log'),
  },
  volume: {
    data: at('test/simulation/volumes.test.ts', 'loses no write, and heals itself'),
    oneCopy: at('test/simulation/volumes.test.ts', 'from being a second writer'),
    noOutage: at('packages/services/test/steps/volume-setup.test.ts', 'the peer is prepared before the service stops'),
    success: at('packages/services/test/steps/volume-setup.test.ts', 'is kept, but not called current'),
    secrets: at(programs, 'the secret of a volume is masked'),
  },
  postgresql: {
    ...database,
    success: at('test/netns/postgresql-setup.test.ts', 'checks first, rolls back'),
    secrets: at('test/netns/postgresql-setup.test.ts', 'keeps the password and TLS to itself'),
  },
  mariadb: database,
  redis: database,
};
