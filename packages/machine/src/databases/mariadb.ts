/** The distribution's MariaDB server on this machine. The agent passes its settings on the command line, so the primary's files stay as they are. */
import { existsSync, globSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { SystoleError } from '@systole/kernel';
import { describeProcesses } from '@systole/linux/processes/living-processes';
import { accounts, isOperatorsAccount } from '@systole/ra/mariadb/accounts';
import { systemDatabases, weakTableQueries } from '@systole/ra/mariadb/inspection';
import { printOptions, readOptions } from '@systole/ra/mariadb/options';
import { isListening } from '@systole/ra/mariadb/socket';
import { type Layout, layoutOf, readSettings, type Settings, unverified } from '@systole/ra/mariadb/settings';
import { checkMariadb, type RunningMariadb, seriesOf } from '@systole/services/databases/mariadb-checks';
import { runAs } from '../postgresql/local-server.ts';
import { runFile, runFileSync } from '../system/run-file.ts';
import type { LocalDatabase } from './local-database.ts';
import { provideApplication } from './mariadb-applications.ts';
import { MariadbClient } from './mariadb-client.ts';
import { installFiles, restoreFiles, sharedFiles } from './mariadb-option-files.ts';
import { unitState } from './units.ts';
import { mariadbSettings } from './mariadb-settings.ts';

const pollMs = 50;
/** Crash recovery of a large database. */
const startMs = 600_000;
const companions = ['mysql.service', 'mysqld.service', 'mariadb.socket', 'mariadb-extra.socket'];

const usersAccounts = `SELECT CONCAT(user, '@', host) FROM mysql.user WHERE is_role = 'N'`;
const isRemote = `host NOT IN ('localhost', '127.0.0.1', '::1')`;

const queries: Readonly<Record<Exclude<keyof RunningMariadb, 'upstreams' | 'otherDirectory'>, string>> = {
  ...weakTableQueries,
  accounts: `${usersAccounts} AND ${isOperatorsAccount}`,
  open: `${usersAccounts} AND ${isRemote} AND plugin = 'mysql_native_password' AND authentication_string = ''`,
  administrators: `${usersAccounts} AND ${isOperatorsAccount} AND CONCAT('''', user, '''@''', host, '''') IN
    (SELECT grantee FROM information_schema.user_privileges WHERE privilege_type = 'READ_ONLY ADMIN')`,
  replicas: `SELECT host FROM information_schema.processlist WHERE command = 'Binlog Dump' AND user NOT LIKE '${accounts.replica}%'`,
};

function inspectRunning(server: MariadbClient, { directory }: Layout): RunningMariadb {
  const [used = directory] = server.query('SELECT @@datadir');
  const isSame = existsSync(directory) && realpathSync(used) === realpathSync(directory);
  const answers = Object.entries(queries).map(([name, sql]) => [name, server.query(sql)]);
  const upstreams =
    server
      .query('SHOW ALL SLAVES STATUS', '--vertical')
      .join('\n')
      .match(/(?<=^ *Master_Host: ).+/gmu) ?? [];
  return { ...(Object.fromEntries(answers) as RunningMariadb), upstreams, otherDirectory: isSame ? undefined : used };
}

/** Each database is a directory, so this works for a stopped server too. Some installations have an empty one named `test`. */
function databasesIn({ directory }: Layout): readonly string[] {
  const isDatabase = (name: string): boolean =>
    !name.startsWith('.') &&
    ![...systemDatabases, 'lost+found'].includes(name) &&
    globSync(name === 'test' ? '*.frm' : '{db.opt,*.frm}', { cwd: `${directory}/${name}` }).length > 0;
  return existsSync(directory) ? readdirSync(directory).filter(isDatabase).toSorted() : [];
}

/** The socket closes long before the data is saved. */
async function stop(server: MariadbClient, layout: Layout, stopUnit: () => void): Promise<void> {
  stopUnit();
  if (!(await isListening(layout.socket))) return;
  const pid = Number(readFileSync(server.query('SELECT @@pid_file')[0] ?? '', 'utf8'));
  server.query('SHUTDOWN');
  while (describeProcesses([pid]).length > 0) await sleep(pollMs);
}

async function start({ user, defaults }: Settings, { socket }: Layout): Promise<void> {
  const script = 'setsid "$@" </dev/null >/dev/null 2>&1 & echo $!';
  const pid = Number((await runFile('sh', ['-c', script, 'sh', 'mariadbd', ...defaults, `--user=${user}`])).stdout);
  for (const end = performance.now() + startMs; !(await isListening(socket)); await sleep(pollMs))
    if (describeProcesses([pid]).length === 0 || performance.now() > end)
      throw new SystoleError('failed', 'MariaDB has not started; run mariadbd to see the cause');
}

/** The agent's accounts would outlast a rollback. A server that the agent has never started has none. */
function removeAccounts(server: MariadbClient): void {
  const own = server.query(
    `SELECT CONCAT(QUOTE(user), '@', QUOTE(host)) FROM mysql.global_priv WHERE user LIKE 'systole\\_%'`,
  );
  if (own.length > 0)
    server.query(`SET sql_log_bin = 0; DROP TABLE IF EXISTS mysql.systole_check; DROP USER ${own.join()}`);
}

const run = async ([program = '', ...args]: readonly string[]): Promise<string> =>
  (await runFile(program, args)).stdout;

const isInstalled = (program: string): boolean => runFileSync('sh', ['-c', 'command -v "$0"', program]).status === 0;

export async function localMariadb(given: LocalDatabase['parameters']): Promise<LocalDatabase | undefined> {
  const version = /Ver (\d+\.\d+\.\d+)/u.exec(runFileSync('mariadbd', ['--no-defaults', '--version']).stdout)?.[1];
  if (version === undefined) return undefined;
  const settings = readSettings(given);
  const options = await readOptions(run, settings);
  const layout = layoutOf(options);
  const server = new MariadbClient(settings, layout);
  const isRunning = (): Promise<boolean> => isListening(layout.socket);
  const unit = settings.config === undefined ? 'mariadb' : undefined;
  return {
    parameters: { port: given['port'] ?? String(layout.port) },
    user: settings.user,
    unit,
    companions: settings.config === undefined ? companions : [],
    dataDirectory: layout.directory,
    settings: mariadbSettings({ settings, client: server, isRunning, readOptions: () => readOptions(run, settings) }),
    isRunning,
    contents: async () => [
      ...databasesIn(layout).map((name) => `the database ${name}`),
      ...((await isRunning()) && server.refusal() === undefined ? server.query(queries.accounts) : []).map(
        (name) => `the account ${name}`,
      ),
    ],
    inspect: async (hasCredentials) => ({
      release: `MariaDB ${seriesOf(version)}`,
      paths: { datadir: layout.directory },
      ...checkMariadb({
        version,
        missingPrograms: ['mariadb-backup', 'socat'].filter((program) => !isInstalled(program)),
        options,
        running: (await isRunning()) ? (server.refusal() ?? inspectRunning(server, layout)) : undefined,
        hasData: databasesIn(layout).length > 0,
        isFormerMember: hasCredentials && unitState(unit) === 'masked',
      }),
    }),
    rehearse: async () => {
      const { rehearseMariadb } = await import('./mariadb-rehearsal.ts');
      return await rehearseMariadb(settings.user, await printOptions(run, settings), layout.directory);
    },
    sharedSettings: () => Promise.resolve(sharedFiles(settings, options)),
    configure: async (shared) => {
      if (shared !== undefined) await installFiles(settings, shared);
    },
    provideApplication: (application, file) => provideApplication(server, application, file),
    distrustData: async () => {
      const { work } = layoutOf(await readOptions(run, settings));
      if (existsSync(work)) runAs(settings.user, ['sh', '-ec', ': >"$0/$1"; sync "$0"', work, unverified]);
    },
    restoreSettings: (isPrimary) => (isPrimary ? Promise.resolve() : restoreFiles(settings)),
    removeAccounts: () => removeAccounts(server),
    stop: (stopUnit) => stop(server, layout, stopUnit),
    start: () => start(settings, layout),
  };
}
