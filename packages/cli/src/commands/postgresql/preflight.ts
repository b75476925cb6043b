/** Gathers the facts about this node's server that `postgresql setup` checks, and reports the verdict. */
import { existsSync, statfsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { SystoleError } from '@systole/kernel';
import { listensEverywhere, readSetting } from '@systole/machine/postgresql/debian';
import {
  askPrimary,
  asRunning,
  contentsOf,
  hasDatabase,
  type LocalServer,
  mayWrite,
  query,
  whileRunning,
} from '@systole/machine/postgresql/local-server';
import { hasUser, storedPassword } from '@systole/machine/postgresql/replication-user';
import { startupErrors } from '@systole/machine/postgresql/startup-check';
import {
  checkedSettings,
  type PrimaryFacts,
  type StandbyFacts,
  type Verdict,
} from '@systole/services/postgresql/checks';
import type { Context } from '../../shell/context.ts';
import type { Pair } from './pair.ts';

type ServerFacts = Pick<
  PrimaryFacts,
  'isInRecovery' | 'running' | 'senders' | 'slots' | 'logicalSlots' | 'tablespaces'
> & { readonly standbyNames: string | null };

const tablespaces = `ARRAY(SELECT pg_tablespace_location(oid) FROM pg_tablespace WHERE pg_tablespace_location(oid) LIKE '/%')`;

const primaryQuery = `SELECT json_build_object(
  'isInRecovery', pg_is_in_recovery(),
  'running', json_build_object('wal_level', current_setting('wal_level')),
  'senders', (SELECT count(*) FROM pg_stat_replication),
  'slots', (SELECT count(*) FROM pg_replication_slots WHERE slot_name <> 'systole_standby'),
  'logicalSlots', ARRAY(SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'logical'),
  'tablespaces', ${tablespaces},
  'standbyNames', (SELECT max(setting) FROM pg_file_settings
    WHERE name = 'synchronous_standby_names' AND sourcefile LIKE '%/postgresql.auto.conf'))`;

export function inspectPrimary(server: LocalServer, hba: string): PrimaryFacts & ServerFacts {
  const { user, data } = server;
  const configured = Object.fromEntries(checkedSettings.map((name) => [name, readSetting(server, name)]));
  return whileRunning(server, () => ({
    ...(JSON.parse(query(server, primaryQuery)) as ServerFacts),
    user,
    data,
    configured,
    fileErrors: startupErrors(server),
    hba,
    freeBytes: freeBytesIn([data]),
    hasRole: hasUser(server),
    hasPassword: storedPassword(server) !== undefined,
    opensAddresses: !listensEverywhere(server),
    isTlsRequired: server.isTlsRequired,
  }));
}

const sourceQuery = `SELECT json_build_object('tablespaces', ${tablespaces},
  'bytes', (SELECT sum(pg_database_size(oid)) FROM pg_database WHERE has_database_privilege(oid, 'CONNECT')))`;

/** @param isReplaced The node's data will be replaced with a copy. */
export function inspectStandby(
  server: LocalServer,
  isReplaced: boolean,
): Omit<StandbyFacts, 'primary' | 'hasSameRules'> {
  const login = askPrimary(server, 'replication=true', 'IDENTIFY_SYSTEM');
  const answer = login.ok ? askPrimary(server, 'dbname=postgres', sourceQuery) : login;
  const source = answer.ok
    ? (JSON.parse(answer.value) as { readonly tablespaces: readonly string[]; readonly bytes: number })
    : undefined;
  const locations = source?.tablespaces ?? [];
  return {
    data: server.data,
    contents: isReplaced && hasDatabase(server) ? whileRunning(server, () => contentsOf(asRunning(server))) : [],
    loginProblem: login.ok ? undefined : login.error,
    primaryBytes: source?.bytes,
    freeBytes: isReplaced ? freeBytesIn([server.data, ...locations]) : Infinity,
    unusableTablespaces: locations.filter(
      (path) => !path.startsWith(`${server.data}/`) && !mayWrite(server, nearestExisting(path)),
    ),
  };
}

const nearestExisting = (path: string): string => (existsSync(path) ? path : nearestExisting(dirname(path)));

function freeBytesIn(paths: readonly string[]): number {
  const byDevice = new Map(paths.map(nearestExisting).map((path) => [statSync(path).dev, statfsSync(path)]));
  return [...byDevice.values()].reduce((sum, { bavail, bsize }) => sum + bavail * bsize, 0);
}

/** An older agent on the other node would ignore a new parameter. */
export async function needSameRelease(context: Context, { self, peer }: Pair): Promise<void> {
  const { parts } = await context.client.gather('likeness');
  const [own, other] = [self, peer].map((name) => parts.find(({ node }) => node === name)?.likeness?.['systole']);
  if (own !== other)
    throw new SystoleError(
      'refused',
      `${peer} must be online with the same release of Systole; see "systole cluster diff"`,
    );
}

/** Prints the warnings. @throws SystoleError `refused` with all problems. */
export function enforce(context: Context, node: string, { problems, risks, warnings }: Verdict): void {
  const { isForced } = context.options;
  const all = [...problems, ...(isForced ? [] : risks.map((text) => `${text}; to accept that, use --force`))];
  if (all.length > 0) {
    const list = all.map((text) => `\n  ${text}`).join('');
    throw new SystoleError('refused', `PostgreSQL on ${node} is not ready; nothing was changed:${list}`, {
      details: { problems: all },
    });
  }
  for (const text of [...risks, ...warnings]) context.remark(`warning: ${text}`);
}
