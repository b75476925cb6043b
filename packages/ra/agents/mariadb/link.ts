/**
 * A standby's replication threads. Its relay log may have acknowledged writes that are not applied yet. MariaDB discards that log when a
 * thread starts while both are stopped, so the mark `threads` has their IDs: the log is intact while one of them still exists.
 */
import { readdir } from 'node:fs/promises';
import { byCodeUnit } from '@systole/kernel';
import { wordsOf } from '../../src/replication/member.ts';
import { accounts, passwordFor } from './accounts.ts';
import { offsetOf, parseGtids } from './gtid.ts';
import { isClient, type MariadbServer } from './server.ts';
import type { Row, Session } from './session.ts';
import { relayLog } from './settings.ts';

export interface Link {
  readonly status: Row;
  readonly isIntact: boolean;
  readonly receives: boolean;
  readonly applies: boolean;
}

/** How long one operation waits for the relay log to be applied. */
const drainS = 3;
const startPollMs = 5;
/** The value of the mark `threads` once everything has been applied. */
const drained = 'drained';

/** The errors of a transaction that does not fit the data: a missing or duplicate row, table, database, column or account, and so on. */
const mismatches = new Set([
  145, 1007, 1008, 1032, 1049, 1050, 1051, 1054, 1060, 1061, 1062, 1091, 1146, 1194, 1396, 1451, 1452, 1677, 1950,
]);
const damagedRelayLog = 1594;
const unreadableBinaryLog = 1236;

export const slaveStatus = async (session: Session): Promise<Row | undefined> =>
  (await session.query('SHOW SLAVE STATUS'))[0];

const errorOf = ({ status }: Link, thread: 'IO' | 'SQL'): number => Number(status[`Last_${thread}_Errno`]);

export const hasOtherData = (link: Link): boolean => mismatches.has(errorOf(link, 'SQL'));
export const lacksLog = (link: Link): boolean => errorOf(link, 'IO') === unreadableBinaryLog;

/** Whether the link must be set up again. Starting a thread fixes only a temporary error. */
export const isSpent = (link: Link): boolean =>
  !link.isIntact ||
  (!link.applies && (hasOtherData(link) || [0, damagedRelayLog].includes(errorOf(link, 'SQL')))) ||
  (!link.receives && (lacksLog(link) || errorOf(link, 'IO') === 0));

export async function hasBacklog({ local }: MariadbServer, { status }: Link): Promise<boolean> {
  return (
    offsetOf(parseGtids(await local.value('@@gtid_slave_pos'))) < offsetOf(parseGtids(status['Gtid_IO_Pos'] ?? ''))
  );
}

async function threadsOf(server: MariadbServer): Promise<readonly string[]> {
  const rows = await server.processes();
  return rows.filter(({ command }) => command === 'Slave_IO' || command === 'Slave_SQL').map(({ id }) => id ?? '');
}

/** The statement returns while the process list still shows the new SQL thread as `Connect`, so `threadsOf` would miss it. */
async function startApplying(server: MariadbServer, statement: string): Promise<void> {
  const isUnnamed = async (): Promise<boolean> =>
    !(await server.processes()).some(({ command }) => command === 'Slave_SQL') &&
    (await slaveStatus(server.local))?.['Slave_SQL_Running'] === 'Yes';
  await server.change(statement);
  while (await isUnnamed()) await server.instance.sleep(startPollMs);
}

/** A server that may have discarded acknowledged writes must prove its position again, as after a restart. */
export async function readLink(server: MariadbServer): Promise<Link | undefined> {
  const { marks } = server.instance;
  const status = await slaveStatus(server.local);
  const known = marks.get('threads');
  if (status === undefined && known === undefined) return undefined;
  const receives = status !== undefined && status['Slave_IO_Running'] !== 'No';
  const threads = await threadsOf(server);
  const isIntact = known === drained ? !receives : threads.some((id) => wordsOf(known).includes(id));
  if (!isIntact) for (const name of ['synchronized', 'threads', 'draining']) marks.delete(name);
  else if (known !== drained) marks.set('threads', threads.join(' '));
  return status && { status, isIntact, receives, applies: status['Slave_SQL_Running'] === 'Yes' };
}

/** Starts the thread that an error has stopped. The other one is running. */
export async function retryLink(server: MariadbServer): Promise<void> {
  const link = await readLink(server);
  if (link === undefined || isSpent(link) || server.instance.marks.has('draining')) return;
  if (link.applies !== link.receives) await server.change(`START SLAVE ${link.applies ? 'IO' : 'SQL'}_THREAD`);
}

/** Returns the link afterwards. It is no longer intact if its transactions cannot be applied. */
async function drain(server: MariadbServer, { applies }: Link): Promise<Link | undefined> {
  const { instance, local, settings } = server;
  instance.marks.set('draining', '');
  if (!applies) {
    await startApplying(server, 'START SLAVE SQL_THREAD');
    await readLink(server);
  }
  await server.change('STOP SLAVE IO_THREAD');
  const link = await readLink(server);
  if (link?.isIntact !== true) return link;
  const position = link.status['Gtid_IO_Pos'] ?? '';
  const result = await local.value('MASTER_GTID_WAIT(?, ?)', [position, drainS], drainS * 1000 + settings.responseMs);
  if (result === '0') instance.marks.set('threads', drained);
  // A client's lock may be in the way.
  else await server.disconnect(isClient);
  return await readLink(server);
}

/** Returns false while the relay log is still being applied. A log that is not intact stays, for `replayRelayLog`. */
export async function stopLink(server: MariadbServer): Promise<boolean> {
  const { marks } = server.instance;
  let link = await readLink(server);
  if (link?.isIntact === true && marks.get('threads') !== drained) link = await drain(server, link);
  if (link?.isIntact === true && marks.get('threads') !== drained) return false;
  if (link !== undefined && (link.receives || link.applies)) await server.change('STOP SLAVE');
  if (link?.isIntact === true) await server.change('RESET SLAVE ALL');
  for (const name of ['draining', 'threads']) marks.delete(name);
  return true;
}

/** Applies what a restart has left in the relay log. Before a forced promotion, that may be the only copy of some acknowledged writes. */
export async function replayRelayLog(server: MariadbServer): Promise<void> {
  const { instance, local, layout } = server;
  if ((await slaveStatus(local)) === undefined) return;
  const logs = (await readdir(layout.directory)).filter((name) => new RegExp(`^${relayLog}\\.\\d+$`, 'u').test(name));
  const script = `login=$1 position=$2; shift 2; cd ..
mariadb-binlog --no-defaults --skip-gtid-strict-mode --start-position="$position" "$@" | mariadb "$login" --binary-mode --max-allowed-packet=1G`;
  const position = await local.value('@@gtid_binlog_pos');
  if (logs.length > 0 && position !== '') {
    // The statements keep their GTIDs, and no standby can confirm them yet.
    await server.change('SET GLOBAL rpl_semi_sync_master_enabled = OFF');
    const replay = server.script(script, server.toolLogin, position, ...logs.toSorted(byCodeUnit));
    await instance.attempt('apply the rest of the relay log', replay);
  }
  await server.change('RESET SLAVE ALL');
}

/** Requires a link that is stopped. A standby that waits for confirmations itself would apply nothing. */
export async function startLink(server: MariadbServer, primary: string): Promise<void> {
  const { instance, layout } = server;
  // An administrator's commit may be waiting, and would succeed below.
  await server.disconnect((row) => isClient(row) && row['command'] !== 'Sleep');
  await server.change('RESET SLAVE ALL');
  await server.change(
    'SET GLOBAL rpl_semi_sync_master_enabled = OFF, GLOBAL rpl_semi_sync_slave_enabled = ON, GLOBAL gtid_slave_pos = @@gtid_binlog_pos',
  );
  await server.change(
    `CHANGE MASTER TO MASTER_HOST = ?, MASTER_PORT = ?, MASTER_USER = ?, MASTER_PASSWORD = ?, MASTER_SSL = 1, MASTER_SSL_CA = ?,
    MASTER_SSL_VERIFY_SERVER_CERT = 0, MASTER_USE_GTID = slave_pos, MASTER_CONNECT_RETRY = 1, MASTER_HEARTBEAT_PERIOD = 1`,
    primary,
    layout.port,
    accounts.replica + instance.self,
    passwordFor('replica', server.secret),
    `${layout.work}/trusted.pem`,
  );
  await startApplying(server, 'START SLAVE');
  instance.marks.set('threads', (await threadsOf(server)).join(' '));
}
