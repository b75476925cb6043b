/**
 * Which writes a server syncs. A primary syncs every commit, and so does a strict standby. Any other standby confirms from memory, and syncs
 * once a second, because syncing each event of the relay log defeats group commit.
 *
 * After a power cut, its binary log may disagree with its data. InnoDB records the replication position with each transaction, so the
 * log is corrected from that. This does not hold for a change of the schema, after which the standby needs a new copy.
 */
import { hash } from 'node:crypto';
import { access, constants, open, readdir, stat } from 'node:fs/promises';
import { byCodeUnit, ignoreCodes } from '@systole/kernel';
import { messageOf, readOwnedFile } from '../../drivers/replication/instance.ts';
import { formatGtids, parseGtids, standbyDomain, stateAt } from './gtid.ts';
import type { MariadbServer } from './server.ts';
import { relayLog, unsynced } from './settings.ts';

const syncIntervalMs = 1000;

const synced = { sync_binlog: '1', sync_relay_log: '1', innodb_flush_log_at_trx_commit: '1' };
const relaxed = { sync_binlog: '0', sync_relay_log: '0', innodb_flush_log_at_trx_commit: '2' };
const always = { binlog_format: 'ROW', gtid_strict_mode: '1', innodb_flush_log_at_timeout: '1' };

/** It outlasts the server's process, but not the page cache. */
const cacheMark = ({ instance }: MariadbServer): string => `mariadb-unsynced-${instance.resource}`;

/** Restores the settings that differ, and returns their names. */
async function apply(server: MariadbServer, settings: Readonly<Record<string, string>>): Promise<readonly string[]> {
  const names = Object.keys(settings);
  const present = await server.local.row(`SELECT ${names.map((name) => `@@global.${name} AS ${name}`).join()}`);
  const changed = names.filter((name) => present[name] !== settings[name]);
  if (changed.length > 0)
    await server.change(`SET ${changed.map((name) => `GLOBAL ${name} = ${settings[name]}`).join()}`);
  return changed;
}

/** Changes when a table or a database is created, renamed, rebuilt or dropped. */
export async function schemaStamp({ layout: { directory } }: MariadbServer): Promise<string> {
  const entries = await readdir(directory, { withFileTypes: true });
  const names = entries
    .filter((one) => !one.isFile() && !one.isSocket() && !one.name.startsWith('.'))
    .map(({ name }) => name);
  const stats = await Promise.all(names.map((name) => stat(`${directory}/${name}`).catch(ignoreCodes('ENOENT'))));
  const lines = names.flatMap((name, at) => (stats[at]?.isDirectory() === true ? `${name} ${stats[at].mtimeMs}` : []));
  return hash('sha256', lines.toSorted(byCodeUnit).join('\n'));
}

const storedStamp = async ({ layout }: MariadbServer): Promise<string | undefined> =>
  (await readOwnedFile(`${layout.work}/${unsynced}`))?.trim();

async function storeStamp(server: MariadbServer, stamp: string): Promise<void> {
  await server.script(`echo "$1" >${unsynced}; sync ${unsynced} .`, stamp);
  server.instance.bootMarks.set(cacheMark(server), '');
}

/** Requires that everything is on disk. */
export async function forgetUnsynced(server: MariadbServer): Promise<void> {
  if ((await storedStamp(server)) !== undefined) await server.script(`rm ${unsynced}; sync .`);
}

/** From here on, a power cut loses nothing. Closing a binary log syncs it. */
export async function syncEverything(server: MariadbServer): Promise<void> {
  await apply(server, { ...always, ...synced });
  if ((await storedStamp(server)) === undefined) return;
  await server.change('FLUSH LOCAL ENGINE LOGS, BINARY LOGS');
  await forgetUnsynced(server);
  server.instance.marks.delete('inconsistent');
}

/** An operator's `SET GLOBAL` would weaken the guarantee. */
export async function enforcePrimarySettings(server: MariadbServer): Promise<void> {
  const changed = await apply(server, { ...always, ...synced, gtid_domain_id: '0' });
  if (changed.length > 0) server.instance.call.log(`restored ${changed.join(', ')}, on which replication depends`);
}

/** By the server's process ID: the last failure of its sync, if any. */
const syncers = new Map<number, string | undefined>();

async function syncNewestLog(directory: string): Promise<void> {
  const name = (await readOwnedFile(`${directory}/${relayLog}.index`))?.trim().split('/').at(-1);
  if (!name) return;
  const flags = constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW;
  await using file = await open(`${directory}/${name}`, flags).catch(ignoreCodes('ENOENT'));
  await file?.datasync();
}

/** MariaDB can sync the relay log only after a number of events, so the resident process does that while the server is a standby. */
function keepSyncing({ instance: { pid, call }, layout: { directory, work } }: MariadbServer): void {
  if (pid === undefined) return;
  if (syncers.get(pid) !== undefined) call.log(`cannot sync the relay log: ${syncers.get(pid)}`);
  const sync = async (): Promise<void> => {
    const [result] = await Promise.allSettled([syncNewestLog(directory)]);
    syncers.set(pid, result.status === 'rejected' ? messageOf(result.reason) : undefined);
    const checks = await Promise.allSettled([access(`/proc/${pid}`), access(`${work}/${unsynced}`)]);
    if (checks.every(({ status }) => status === 'fulfilled')) setTimeout(() => void sync(), syncIntervalMs).unref();
    else syncers.delete(pid);
  };
  if (syncers.has(pid)) return;
  syncers.set(pid, undefined);
  void sync();
}

/** Requires a standby whose replication position has been set. The first call must precede the start of its threads. */
export async function enforceStandbySettings(server: MariadbServer): Promise<void> {
  const common = { ...always, gtid_domain_id: String(standbyDomain) };
  if (server.settings.isStrict) await syncEverything(server);
  else {
    if ((await storedStamp(server)) === undefined) await storeStamp(server, await schemaStamp(server));
    keepSyncing(server);
  }
  await apply(server, { ...common, ...(server.settings.isStrict ? synced : relaxed) });
}

/** A schema that has not changed between two inspections is on disk, together with the position after its last change. */
export async function noteSchema(server: MariadbServer, stamp: string): Promise<void> {
  const { marks } = server.instance;
  const stored = await storedStamp(server);
  const isSettled = marks.get('schema') === stamp && !marks.has('inconsistent');
  marks.set('schema', stamp);
  if (isSettled && stored !== undefined && stored !== stamp) await storeStamp(server, stamp);
}

export const hasUnsyncedWrites = async (server: MariadbServer): Promise<boolean> =>
  (await storedStamp(server)) !== undefined;

/** Follows the start of the server. The mark `received` keeps what only the binary log had. */
export async function recoverFromPowerCut(server: MariadbServer): Promise<void> {
  const { instance, local } = server;
  const stamp = await storedStamp(server);
  if (stamp === undefined || instance.bootMarks.has(cacheMark(server))) return;
  const row = await local.row(`SELECT @@gtid_binlog_state AS logged, @@gtid_slave_pos AS applied,
    (SELECT engine FROM information_schema.tables WHERE table_schema = 'mysql' AND table_name = 'gtid_slave_pos') AS engine`);
  const [logged, applied] = [parseGtids(row['logged'] ?? ''), parseGtids(row['applied'] ?? '')];
  const state = formatGtids(stateAt(logged, applied));
  if (state !== formatGtids(logged)) {
    instance.marks.set('received', formatGtids(logged));
    await server.change('RESET MASTER');
    await server.change('SET GLOBAL gtid_binlog_state = ?', state);
  }
  if (row['engine'] === 'InnoDB' && stamp === (await schemaStamp(server))) await forgetUnsynced(server);
  else {
    instance.marks.set('inconsistent', '');
    instance.call.log('this standby was changing its schema when its machine crashed, so it needs a new copy');
  }
}
