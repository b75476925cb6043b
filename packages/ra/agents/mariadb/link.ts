/**
 * A standby's replication threads. Its relay log may have acknowledged writes that are not applied yet. MariaDB discards that log when a
 * thread starts while both are stopped, so the mark `threads` has their IDs: the log is intact while one of them still exists. Once the
 * standby has stopped receiving, the mark `received` has all that it may have confirmed, and `draining` what it is applying.
 */
import { passwordsDigest } from '../../drivers/replication/credentials.ts';
import { upstreamAddress } from '../../drivers/replication/upstream.ts';
import { wordsOf } from '../../src/replication/member.ts';
import { accounts, passwordFor } from './accounts.ts';
import { disconnectClients, waitsForStandbys } from './clients.ts';
import { enforceStandbySettings } from './durability.ts';
import { isUnverified, keptName } from './files.ts';
import { formatGtids, type Gtid, mergedState, offsetOf, parseGtids } from './gtid.ts';
import { readRemainder, relayLogsOf, type Remainder } from './relay-log.ts';
import type { MariadbServer } from './server.ts';
import type { Row, Session } from './session.ts';
import { unverified } from './settings.ts';

export interface Link {
  readonly status: Row;
  readonly isIntact: boolean;
  readonly receives: boolean;
  readonly applies: boolean;
  /** Changing it would stop the link, and commits with it, so a rotation leaves it until it is rejected. */
  readonly hasOldPassword: boolean;
}

/** How long an operation waits for the relay log to be applied: before the position is published, and afterwards. */
const drainS = { first: 0.2, later: 3 };
const startPollMs = 5;
/** The value of the mark `threads` once everything has been applied. */
const drained = 'drained';

/**
 * The errors that say nothing about the data: none, a full or failed disk, a lack of memory, a lock, a killed thread, and a failure of the
 * relay log or of another thread. Any other is a transaction that does not fit.
 */
const temporary = new Set([
  0, 3, 1021, 1026, 1030, 1037, 1038, 1041, 1053, 1114, 1180, 1205, 1206, 1213, 1317, 1593, 1594, 1595, 1927, 1964,
]);
const damagedRelayLog = 1594;
const unreadableBinaryLog = 1236;
const tlsFailure = 2026;
const accessDenied = 1045;

export const slaveStatus = async (session: Session): Promise<Row | undefined> =>
  (await session.query('SHOW SLAVE STATUS'))[0];

export const errorOf = ({ status }: Link, thread: 'IO' | 'SQL'): number => Number(status[`Last_${thread}_Errno`]);

export const hasOtherData = (link: Link): boolean => !temporary.has(errorOf(link, 'SQL'));
export const lacksLog = (link: Link): boolean => errorOf(link, 'IO') === unreadableBinaryLog;

const loginOf = (server: MariadbServer): string => passwordsDigest(server.sharedSecrets.slice(0, 1));

/** Whether the link must be set up again. Starting a thread fixes only a temporary error. */
export const isSpent = (link: Link): boolean =>
  !link.isIntact ||
  (link.hasOldPassword && errorOf(link, 'IO') === accessDenied) ||
  errorOf(link, 'IO') === tlsFailure ||
  (!link.applies && (hasOtherData(link) || [0, damagedRelayLog].includes(errorOf(link, 'SQL')))) ||
  (!link.receives && (lacksLog(link) || errorOf(link, 'IO') === 0));

export const receivedBy = ({ instance }: MariadbServer): readonly Gtid[] =>
  parseGtids(instance.marks.get('received') ?? '');

function noteReceived(server: MariadbServer, more: readonly Gtid[]): void {
  server.instance.marks.set('received', formatGtids(mergedState(receivedBy(server), more)));
}

const appliedBy = async ({ local }: MariadbServer): Promise<readonly Gtid[]> =>
  parseGtids(await local.value('@@gtid_binlog_pos'));

export async function hasBacklog(server: MariadbServer): Promise<boolean> {
  const applied = await appliedBy(server);
  return offsetOf(applied) < offsetOf([...applied, ...receivedBy(server)]);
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

const isFiltered = (status: Row): boolean =>
  Object.entries(status).some(
    ([name, value]) => /^Replicate_(?:Wild_)?(?:Do|Ignore|Rewrite)_/u.test(name) && Boolean(value),
  );

/** A filter that an operator has set drops transactions without a trace, so the log no longer describes the data. */
async function distrustFiltered(server: MariadbServer): Promise<void> {
  server.instance.marks.delete('synchronized');
  if (await isUnverified(server)) return;
  await server.script(`: >${unverified}; sync .`);
  server.instance.call.log('a replication filter has been set, so this standby needs a new copy');
}

/** A server that may have discarded acknowledged writes must prove its position again, as after a restart. */
export async function readLink(server: MariadbServer): Promise<Link | undefined> {
  const { marks } = server.instance;
  const status = await slaveStatus(server.local);
  const known = marks.get('threads');
  if (status === undefined && known === undefined) return undefined;
  if (status !== undefined && isFiltered(status)) await distrustFiltered(server);
  const receives = status !== undefined && status['Slave_IO_Running'] !== 'No';
  const threads = await threadsOf(server);
  const isIntact = known === drained ? !receives : threads.some((id) => wordsOf(known).includes(id));
  if (!isIntact) for (const name of ['synchronized', 'threads', 'draining']) marks.delete(name);
  else if (known !== drained) marks.set('threads', threads.join(' '));
  const hasOldPassword = marks.get('login') !== loginOf(server);
  return status && { status, isIntact, receives, hasOldPassword, applies: status['Slave_SQL_Running'] === 'Yes' };
}

/** Starts the thread that an error has stopped. The other one is running. */
export async function retryLink(server: MariadbServer): Promise<void> {
  const link = await readLink(server);
  if (link === undefined || isSpent(link) || server.instance.marks.has('draining')) return;
  if (link.applies !== link.receives) await server.change(`START SLAVE ${link.applies ? 'IO' : 'SQL'}_THREAD`);
}

/** Reads a relay log that is not intact. */
async function readLeftovers(server: MariadbServer, { receives, applies }: Link): Promise<Remainder> {
  if (receives || applies) await server.change('STOP SLAVE');
  const remainder = await readRemainder(server, await appliedBy(server));
  noteReceived(server, remainder.received);
  server.instance.marks.set('scanned', '');
  return remainder;
}

/** Afterwards, the mark `received` has everything that this server can have confirmed. The rest of the link stays as it is. */
export async function stopReceiving(server: MariadbServer): Promise<void> {
  const { marks } = server.instance;
  const before = await readLink(server);
  if (before === undefined || marks.get('threads') === drained) return;
  if (!before.isIntact) {
    if (!marks.has('scanned') || before.receives || before.applies) await readLeftovers(server, before);
    return;
  }
  if (marks.has('replayed')) return;
  marks.set('draining', '');
  if (!before.applies) {
    await startApplying(server, 'START SLAVE SQL_THREAD');
    await readLink(server);
  }
  await server.change('STOP SLAVE IO_THREAD');
  const end = (await slaveStatus(server.local))?.['Gtid_IO_Pos'] ?? '';
  noteReceived(server, parseGtids(end));
  marks.set('draining', end);
}

/** Without GTIDs, the SQL thread keeps the relay log when it starts. Parallel threads crash the server then. This is tried once for each link. */
async function replayLeftovers(server: MariadbServer, link: Link): Promise<void> {
  const { marks } = server.instance;
  const { received, next } = await readLeftovers(server, link);
  marks.set('replayed', '');
  if (next === undefined || hasOtherData(link)) return;
  if (!marks.has('appliers')) marks.set('appliers', await server.local.value('@@slave_parallel_threads'));
  await server.change('SET GLOBAL slave_parallel_threads = 0');
  await server.change(
    'CHANGE MASTER TO MASTER_USE_GTID = no, RELAY_LOG_FILE = ?, RELAY_LOG_POS = ?',
    next.file,
    next.position,
  );
  await startApplying(server, 'START SLAVE SQL_THREAD');
  marks.set('threads', (await threadsOf(server)).join(' '));
  marks.set('draining', formatGtids(received));
}

/** Returns whether everything that was received has been applied. */
async function drain(server: MariadbServer, waitS: number): Promise<boolean> {
  const { instance, local, settings } = server;
  const position = instance.marks.get('draining') ?? '';
  const result = await local.value('MASTER_GTID_WAIT(?, ?)', [position, waitS], waitS * 1000 + settings.responseMs);
  if (result === '0') instance.marks.set('threads', drained);
  return result === '0';
}

/** Applies the relay log, and then removes the link. While that takes, or if it fails, the server has a backlog. */
export async function stopLink(server: MariadbServer): Promise<void> {
  const { marks } = server.instance;
  const isRepeated = marks.has('draining');
  const found = await readLink(server);
  if (found === undefined) return;
  if (!found.isIntact && !marks.has('replayed')) await replayLeftovers(server, found);
  await stopReceiving(server);
  const isApplying = (await readLink(server))?.isIntact === true && marks.get('threads') !== drained;
  if (isApplying && !(await drain(server, isRepeated ? drainS.later : drainS.first))) {
    // A client's lock may be in the way.
    if (isRepeated) await disconnectClients(server);
    return;
  }
  await server.change('STOP SLAVE');
  if (!(await hasBacklog(server))) await server.change('RESET SLAVE ALL');
  for (const name of ['draining', 'threads']) marks.delete(name);
}

/** Stops applying a backlog that the primary has too, or that a copy replaces. The relay log stays until the next link starts. */
export async function stopApplying(server: MariadbServer): Promise<void> {
  const { marks } = server.instance;
  if ((await readLink(server))?.isIntact !== true) return;
  if (marks.get('threads') !== drained && !(await drain(server, drainS.first))) {
    marks.delete('synchronized');
    await disconnectClients(server);
  }
  await server.change('STOP SLAVE');
}

async function forgetLink(server: MariadbServer): Promise<void> {
  const { marks } = server.instance;
  if (marks.has('appliers'))
    await server.change('SET GLOBAL slave_parallel_threads = ?', Number(marks.get('appliers')));
  for (const name of ['draining', 'threads', 'received', 'scanned', 'replayed', 'appliers']) marks.delete(name);
}

/** Precedes a promotion. Only a forced one finds a backlog, which the server could not apply, so that is kept. */
export async function abandonRelayLog(server: MariadbServer): Promise<void> {
  const { instance, layout } = server;
  if (await hasBacklog(server)) {
    if (!instance.marks.has('forced')) throw new Error('cannot be promoted: it has not applied its relay log');
    const name = `${keptName()}-relay-log`;
    const script = 'target=$PWD/$1; shift; mkdir "$target"; cd ..; [ $# = 0 ] || cp "$@" "$target"; sync -f "$target"';
    await server.script(script, name, ...(await relayLogsOf(server)));
    instance.call.log(`transactions that could not be applied are kept in ${layout.work}/${name}`);
  }
  if ((await slaveStatus(server.local)) !== undefined) await server.change('RESET SLAVE ALL');
  await forgetLink(server);
}

/** Requires a link that is stopped, and a primary that has everything in its relay log. */
export async function startLink(server: MariadbServer, primary: string): Promise<void> {
  const { instance, layout } = server;
  const host = await upstreamAddress(instance, primary);
  // An administrator's commit may be waiting, and would succeed below. A standby that waits for confirmations itself would apply nothing.
  if (await waitsForStandbys(server)) await disconnectClients(server);
  await server.change('RESET SLAVE ALL');
  await forgetLink(server);
  instance.marks.delete('crashed');
  await server.change('SET GLOBAL TRANSACTION READ WRITE');
  await server.change(
    'SET GLOBAL rpl_semi_sync_master_enabled = OFF, GLOBAL rpl_semi_sync_slave_enabled = ON, GLOBAL gtid_slave_pos = @@gtid_binlog_pos',
  );
  await enforceStandbySettings(server);
  const login = loginOf(server);
  await server.change(
    `CHANGE MASTER TO MASTER_HOST = ?, MASTER_PORT = ?, MASTER_USER = ?, MASTER_PASSWORD = ?, MASTER_SSL = 1, MASTER_SSL_CA = ?,
    MASTER_SSL_VERIFY_SERVER_CERT = 0, MASTER_USE_GTID = slave_pos, MASTER_CONNECT_RETRY = 1, MASTER_HEARTBEAT_PERIOD = 1`,
    host,
    layout.port,
    accounts.replica + instance.self,
    passwordFor('replica', server.sharedSecrets[0] ?? ''),
    // The agent has just checked the primary's certificate, but the server would refuse one that has expired.
    instance.marks.get('verified') === 'false' ? '' : `${layout.work}/trusted.pem`,
  );
  instance.marks.set('login', login);
  await startApplying(server, 'START SLAVE');
  instance.marks.set('threads', (await threadsOf(server)).join(' '));
}
