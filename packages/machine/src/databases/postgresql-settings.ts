/** The option `settings` for PostgreSQL. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { SystoleError } from '@systole/kernel';
import { readConfig } from '../postgresql/config-files.ts';
import { hasDatabase, isRunning, type LocalServer, query, reload, runAs } from '../postgresql/local-server.ts';
import { startupErrors } from '../postgresql/startup-check.ts';
import type { Candidate, SettingsDriver } from './server-settings.ts';
import { installIncluded, readSettingsFile, scratchFile } from './settings-file.ts';

const fileName = 'systole-settings.conf';

/** A standby needs at least the primary's values of these. */
const limits = [
  'max_connections',
  'max_worker_processes',
  'max_wal_senders',
  'max_prepared_transactions',
  'max_locks_per_transaction',
];

const quoted = (text: string): string => `'${text.replaceAll('\\', '\\\\').replaceAll("'", "''")}'`;

const nameList = (names: readonly string[]): string => names.map((name) => `'${name.toLowerCase()}'`).join();

function test(server: LocalServer, options: string | undefined, { settings, text }: Candidate): void {
  // A new standby has no data to test with yet, and gets settings that the other nodes have tested.
  if (!hasDatabase(server)) return;
  const auto = join(server.data, 'postgresql.auto.conf');
  const altered = (existsSync(auto) ? readConfig(server, auto) : '').toLowerCase().match(/(?<=^\s*)[\w.]+/gmu);
  const overridden = Object.keys(settings).find((name) => altered?.includes(name.toLowerCase()));
  if (overridden !== undefined)
    throw new SystoleError(
      'refused',
      `ALTER SYSTEM overrides ${overridden}; on each node, first run: ALTER SYSTEM RESET ${overridden}`,
    );
  using file = scratchFile(server.owner, `include ${quoted(server.config)}\n${text}`);
  const [error] = startupErrors({ ...server, config: file.path }, options);
  if (error !== undefined)
    throw new SystoleError('refused', `PostgreSQL would not start: ${error.replaceAll(file.path, fileName)}`);
}

/** Reading `pg_file_settings` sets `pending_restart` in this session. */
function reloadSettings(server: LocalServer, names: readonly string[]): readonly string[] {
  reload(server);
  const pending = query(
    server,
    `DO 'BEGIN PERFORM FROM pg_file_settings; END';
    SELECT lower(name) FROM pg_settings WHERE pending_restart AND lower(name) IN (${nameList(names)})`,
  ).split('\n');
  return names.filter((name) => pending.includes(name.toLowerCase()));
}

function lowered(server: LocalServer, options = ''): readonly string[] {
  const { owner, bin, data, config } = server;
  const script = `p=$0 d=$1 c=$2; shift 2; for name; do "$p" -C "$name" -D "$d" -c config_file="$c" ${options}; done`;
  const configured = runAs(owner, ['sh', '-ec', script, join(bin, 'postgres'), data, config, ...limits]).split('\n');
  const running = query(server, `SELECT ${limits.map((name) => `current_setting('${name}')`).join()}`).split('|');
  return limits.filter((_, index) => Number(configured[index]) < Number(running[index]));
}

/** @param options The resource's `start_opt`. */
export function postgresqlSettings(server: LocalServer, options: string | undefined): SettingsDriver {
  const file = { owner: server.owner, path: join(dirname(server.config), fileName) };
  return {
    format: (name, value) => `${name} = ${quoted(value)}`,
    read: () => readSettingsFile(file),
    test: (candidate) => Promise.resolve(test(server, options, candidate)),
    install: (text) => {
      // The configuration may be part of the data, and then arrives with the copy.
      if (existsSync(server.config)) installIncluded(file, server.config, `include_if_exists '${fileName}'`, text);
    },
    runId: () =>
      Promise.resolve(
        isRunning(server)
          ? runAs(server.owner, ['sed', '-n', '1p;3p', join(server.data, 'postmaster.pid')])
          : undefined,
      ),
    reload: (names) => Promise.resolve(reloadSettings(server, names)),
    lowered: () => lowered(server, options),
  };
}
