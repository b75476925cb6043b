/** The option `settings` for MariaDB. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { ServerSettings } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { serverArguments, type Settings } from '@systole/ra/mariadb/settings';
import type { MariadbOptions } from '@systole/ra/replication/mariadb-options';
import { readConfig } from '../postgresql/config-files.ts';
import { runFileSync } from '../system/run-file.ts';
import type { MariadbClient } from './mariadb-client.ts';
import { settingsFileName } from './mariadb-option-files.ts';
import type { Candidate, SettingsDriver } from './server-settings.ts';
import { readSettingsFile, scratchFile, writeSettingsFile } from './settings-file.ts';

interface Server {
  readonly settings: Settings;
  readonly client: MariadbClient;
  readonly isRunning: () => Promise<boolean>;
  /** What the option files have now. */
  readonly readOptions: () => Promise<MariadbOptions>;
}

const testTimeoutMs = 30_000;

const hyphenated = (name: string): string => name.replaceAll('_', '-');

const format = (name: string, value: string): string =>
  `[mariadbd]\n${name} = "${value.replaceAll(/["\\]/gu, String.raw`\$&`)}"`;

/** The directory that the server reads last. */
function includedDirectory({ config, user }: Settings): string | undefined {
  const texts = (config === undefined ? ['/etc/my.cnf', '/etc/mysql/my.cnf'] : [config])
    .filter((path) => existsSync(path))
    .map((path) => readConfig({ owner: user }, path));
  return texts
    .join('\n')
    .match(/(?<=^\s*!includedir\s+)\S.*?(?=\s*$)/gmu)
    ?.at(-1);
}

/** `--help` checks the options, and lists those that exist. The server only warns of a value that it replaces with another. */
async function test({ settings: { user }, readOptions }: Server, { settings, text }: Candidate): Promise<void> {
  const plugins = [...(await readOptions())].filter(([name]) => /^plugin-(?:load|dir|maturity)/u.test(name));
  using file = scratchFile(user, `${plugins.map(([name, value]) => `${format(name, value)}\n`).join('')}${text}`);
  const options = [`--defaults-file=${file.path}`, `--datadir=${file.directory}`, '--skip-grant-tables'];
  const argv = ['-u', user, '--', 'mariadbd', ...options, '--help', '--verbose'];
  const { status, stdout, stderr, error } = runFileSync('runuser', argv, { cwd: '/', timeout: testTimeoutMs });
  if (error !== undefined) throw error;
  const names = Object.keys(settings);
  const isAboutValue = (line: string): boolean =>
    names.some((name) => hyphenated(line).includes(`option '${hyphenated(name)}':`));
  const [problem] = stderr
    .split('\n')
    .filter((line) => (status !== 0 && line.includes('[ERROR]')) || isAboutValue(line));
  if (problem !== undefined || status !== 0) {
    const cause = problem?.replace(/^.*?\] (?:Buffered \w+: )?(?:mariadbd: )?/u, '') ?? `exit status ${status}`;
    throw new SystoleError('refused', `MariaDB rejects the settings: ${cause}`);
  }
  // The server also accepts an abbreviation, which could stand for a reserved setting.
  const known = new Set(stdout.match(/(?<=^ {2}(?:-\w, )?--)[\w-]+/gmu)?.map(hyphenated));
  const unknown = names.find((name) => !known.has(hyphenated(name)));
  if (unknown !== undefined) throw new SystoleError('refused', `${unknown} is not the full name of a MariaDB option`);
}

/** An option file allows suffixes such as `G`, and SQL does not. */
function numberOf(value: string): string | undefined {
  const [, digits, suffix = ''] = /^(\d+)([kmgtpe])$/iu.exec(value) ?? [];
  if (digits !== undefined) return String(BigInt(digits) * 1024n ** BigInt(' kmgtpe'.indexOf(suffix.toLowerCase())));
  return /^-?\d+(?:\.\d+)?$/u.test(value) ? value : undefined;
}

/** Hexadecimal digits mean the same in every SQL mode. */
function literalOf(value: string | undefined, type: string): string {
  if (value === undefined) return 'DEFAULT';
  if (type === 'BOOLEAN') return /^(?:|1|on|true)$/iu.test(value) ? 'ON' : 'OFF';
  const number = type === 'VARCHAR' ? undefined : numberOf(value);
  return number ?? `CONVERT(X'${Buffer.from(value).toString('hex')}' USING utf8mb4)`;
}

async function reload(server: Server, names: readonly string[], given: ServerSettings): Promise<readonly string[]> {
  const { client } = server;
  const options = await server.readOptions();
  const ofAgent = serverArguments(server.settings, options);
  const variables = new Map(
    client
      .query(
        `SELECT LOWER(variable_name), variable_type FROM information_schema.system_variables WHERE read_only = 'NO'`,
      )
      .map((line) => line.split('\t') as [string, string]),
  );
  return names.filter((name) => {
    const [variable, option] = [name.replaceAll('-', '_'), hyphenated(name)];
    const [type, value] = [variables.get(variable), given[name] ?? options.get(option)];
    const hasOwnDefault = ofAgent.some((one) => one.replace('loose-', '').startsWith(`--${option}=`));
    if (type === undefined || hasOwnDefault) return true;
    // In strict mode, a value that the running server would truncate is an error.
    return !client.accepts(`SET sql_mode = 'STRICT_ALL_TABLES'; SET GLOBAL ${variable} = ${literalOf(value, type)}`);
  });
}

export function mariadbSettings(server: Server): SettingsDriver {
  const { settings, client } = server;
  const fileIn = (directory: string) => ({ owner: settings.user, path: join(directory, settingsFileName) });
  const needDirectory = (): string => {
    const directory = includedDirectory(settings);
    if (directory !== undefined) return directory;
    throw new SystoleError('refused', "MariaDB's option file includes no directory; add a line with !includedir");
  };
  return {
    format,
    read: () => {
      const directory = includedDirectory(settings);
      return directory === undefined ? undefined : readSettingsFile(fileIn(directory));
    },
    test: async (candidate) => {
      if (Object.keys(candidate.settings).length > 0) needDirectory();
      await test(server, candidate);
    },
    install: (text) => writeSettingsFile(fileIn(needDirectory()), text),
    runId: async () => {
      if (!(await server.isRunning())) return undefined;
      return readConfig({ owner: settings.user }, client.query('SELECT @@pid_file')[0] ?? '').trim();
    },
    reload: (names, given) => reload(server, names, given),
  };
}
