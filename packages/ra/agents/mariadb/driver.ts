/** The replication core's driver for MariaDB with semi-synchronous replication. */
import { messageOf } from '../../drivers/replication/instance.ts';
import { awaiting } from '../../drivers/replication/steps.ts';
import type { Comparison, Driver, Member, Provenance, Server } from '../../src/replication/member.ts';
import type { Position } from '../../src/replication/record.ts';
import type { Relation } from '../../src/replication/rejoin.ts';
import type { Replica } from '../../src/replication/standbys.ts';
import { isOperatorsAccount } from './accounts.ts';
import { cancelCopy, readCopy, startCopy } from './copy.ts';
import { isUnverified } from './files.ts';
import * as gtid from './gtid.ts';
import { hasBacklog, hasOtherData, isSpent, lacksLog, readLink, slaveStatus, startLink, stopLink } from './link.ts';
import { hasFilesLostBy, lostFilesHeldBy } from './lost-files.ts';
import { keepRewoundLogs } from './rewind.ts';
import { makeReadOnly, resign, setGate, takeOver } from './roles.ts';
import { type MariadbServer, nodeOf } from './server.ts';
import type { Session } from './session.ts';
import { semiSyncTimeoutMs } from './settings.ts';

/** The upstream of a link that must be set up again. It is no node's name. */
const nobody = '';

const detached: Server = {
  isPrimary: false,
  isLoading: false,
  isCopying: false,
  cannotSave: false,
  upstream: undefined,
  link: 'down',
  lineage: '',
  offset: 0,
  replicas: [],
};

async function readState(session: Session) {
  const row =
    await session.row(`SELECT @@global.server_id AS id, @@gtid_binlog_state AS state, @@rpl_semi_sync_master_enabled AS waits,
    @@rpl_semi_sync_master_timeout = ${semiSyncTimeoutMs} AND @@rpl_semi_sync_master_wait_no_slave AS indefinitely`);
  const required = row['waits'] === '1' ? (row['indefinitely'] === '1' ? 1 : Number.NaN) : 0;
  return { id: Number(row['id']), state: gtid.parseGtids(row['state'] ?? ''), required };
}

/** What another server has received from this primary, if it replicates and responds. */
async function receivedOn(server: MariadbServer, node: string, id: number): Promise<number | undefined> {
  using peer = await server.openPeer(node);
  const [result] = await Promise.allSettled([slaveStatus(peer)]);
  const status = result.status === 'fulfilled' ? result.value : undefined;
  if (status?.['Slave_IO_Running'] !== 'Yes' || status['Slave_SQL_Running'] !== 'Yes') return undefined;
  return Number(status['Master_Server_Id']) === id
    ? gtid.offsetOf(gtid.parseGtids(status['Gtid_IO_Pos'] ?? ''))
    : undefined;
}

/** A primary does not show what each standby has confirmed, so they are asked. */
async function replicasOf(server: MariadbServer, id: number): Promise<readonly Replica[]> {
  const senders = (await server.processes()).filter(({ command }) => command === 'Binlog Dump');
  const nodes = [...new Set(senders.flatMap((row) => nodeOf(row) ?? []))];
  const offsets = await Promise.all(nodes.map((node) => receivedOn(server, node, id)));
  return nodes.flatMap((node, at) => (offsets[at] === undefined ? [] : { node, offset: offsets[at], silentMs: 0 }));
}

async function observeStandby(server: MariadbServer, id: number, state: readonly gtid.Gtid[]): Promise<Server> {
  const own = { ...detached, lineage: gtid.lineageOf(state), offset: gtid.offsetOf(state) };
  const copy = await readCopy(server);
  if (copy !== undefined)
    return { ...own, isCopying: true, cannotSave: copy.state === 'failed', upstream: copy.primary };
  const link = await readLink(server);
  if (link === undefined || (!link.receives && !link.applies)) return own;
  const { status, receives, applies } = link;
  if (server.instance.marks.has('draining'))
    return { ...own, upstream: nobody, isLoading: !receives && (await hasBacklog(server, link)) };
  const hasOwnWrites = state.some(({ serverId }) => serverId === id);
  const upstream = status['Master_Host'] ?? nobody;
  if (hasOwnWrites || isSpent(link) || (await lostFilesHeldBy(server)).has(upstream))
    return { ...own, upstream: nobody };
  return {
    ...own,
    offset: gtid.offsetOf([...state, ...gtid.parseGtids(status['Gtid_IO_Pos'] ?? '')]),
    upstream,
    link: applies && status['Slave_IO_Running'] === 'Yes' ? 'up' : 'down',
    cannotSave: !applies,
    backlogS: Number(status['Seconds_Behind_Master']),
  };
}

export async function observe(server: MariadbServer): Promise<Server> {
  if (server.instance.marks.has('starting')) return { ...detached, isLoading: true };
  const { id, state, required } = await readState(server.local);
  if (!gtid.isPrimaryId(id)) return await observeStandby(server, id, state);
  const replicas = await replicasOf(server, id);
  return { ...detached, isPrimary: true, lineage: String(id), offset: gtid.offsetOf(state), replicas, required };
}

async function contentsOf({ local }: MariadbServer): Promise<gtid.Contents> {
  const row = await local.row(`SELECT
    EXISTS (SELECT 1 FROM information_schema.schemata WHERE schema_name NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema', 'test'))
      OR EXISTS (SELECT 1 FROM information_schema.tables WHERE table_schema = 'test') AS has_databases,
    EXISTS (SELECT 1 FROM mysql.global_priv WHERE ${isOperatorsAccount}) AS has_accounts`);
  if (row['has_databases'] === '1') return gtid.contents.databases;
  return row['has_accounts'] === '1' ? gtid.contents.accounts : gtid.contents.nothing;
}

/** The transactions that are known to describe the data. */
async function provenState(server: MariadbServer): Promise<readonly gtid.Gtid[]> {
  return (await isUnverified(server)) ? [] : (await readState(server.local)).state;
}

async function position(server: MariadbServer, provenance: Provenance): Promise<Position> {
  const state = await provenState(server);
  const place = gtid.recordedPosition(state, provenance) ?? {
    term: 0,
    offset: gtid.unrecordedOffset(state, await contentsOf(server)),
  };
  return { ...place, source: provenance.isSynchronized ? 'memory' : 'snapshot' };
}

async function readLog(peer: Session): Promise<gtid.PrimaryLog & { readonly id: number }> {
  const { Log_name: oldest } = await peer.row('SHOW BINARY LOGS');
  const purged = gtid.parseGtids(await peer.value('BINLOG_GTID_POS(?, 4)', [oldest ?? '']));
  return { ...(await readState(peer)), purged };
}

/** Replication keeps running unless the primary responds. Its log is read again afterwards, so that it covers what was received. */
async function compare(server: MariadbServer, primary: string): Promise<Comparison> {
  const unknown = { relation: 'unknown', offset: 0 } as const;
  using peer = await server.openPeer(primary);
  const [first] = await Promise.allSettled([readState(peer)]);
  if (first.status === 'rejected')
    return {
      ...unknown,
      cause: `cannot connect to ${primary}, port ${server.layout.port}: ${messageOf(first.reason)}`,
    };
  if (!gtid.isPrimaryId(first.value.id)) return unknown;
  const link = await readLink(server);
  if (!(await stopLink(server))) return unknown;
  const log = await readLog(peer);
  const state = await provenState(server);
  let relation: Relation;
  if (!gtid.hasLineage(state)) relation = (await contentsOf(server)) === gtid.contents.nothing ? 'expired' : 'diverged';
  else relation = link !== undefined && hasOtherData(link) ? 'diverged' : gtid.relationTo(state, log);
  if (relation === 'contained' && link && lacksLog(link) && Number(link.status['Master_Server_Id']) === log.id)
    relation = 'expired';
  const lost = (await lostFilesHeldBy(server)).get(primary);
  if (lost !== undefined) server.instance.call.log(`this server has lost the file ${lost}, so it needs a new copy`);
  if (lost !== undefined || (relation === 'expired' && (await hasFilesLostBy(server, primary)))) relation = 'diverged';
  await keepRewoundLogs(server, relation === 'diverged' ? [] : gtid.forkOf(state, log.state));
  server.instance.marks.set('primary-gtids', gtid.formatGtids(log.state));
  return { relation, offset: gtid.offsetOf(log.state) };
}

async function detach(server: MariadbServer): Promise<void> {
  await cancelCopy(server);
  await resign(server);
  await stopLink(server);
}

/** `compare` has stopped the link. */
async function follow(server: MariadbServer, primary: string, rebuild: boolean): Promise<void> {
  await cancelCopy(server);
  await (rebuild ? startCopy(server, primary) : startLink(server, primary));
}

async function explain(server: MariadbServer, primary: string): Promise<string> {
  const copy = await readCopy(server);
  if (copy?.state === 'failed') return `cannot copy the data from ${primary}: ${copy.cause}`;
  const status = await slaveStatus(server.local);
  return `cannot replicate from ${primary}: ${status?.['Last_SQL_Error'] || status?.['Last_IO_Error'] || 'no response'}`;
}

const done = <Result>(result: Result) => awaiting(Promise.resolve(result));

const driverOf = (server: MariadbServer): Driver => ({
  guarantee: 'synchronous',
  managesGate: true,
  observe: () => awaiting(observe(server)),
  position: (provenance) => awaiting(position(server, provenance)),
  // The binary log is the position.
  checkpoint: () => done(undefined),
  detach: () => awaiting(detach(server)),
  promote: () => awaiting(takeOver(server)),
  pauseWrites: () => awaiting(makeReadOnly(server)),
  // Only a promotion makes the server writable again.
  resumeWrites: () => done(undefined),
  setGate: (gate) => awaiting(setGate(server, gate).then(() => true)),
  offsetOf: (node) => awaiting(readState(server.local).then(({ id }) => receivedOn(server, node, id))),
  compare: (primary) => awaiting(compare(server, primary)),
  // The data stays in place until the copy is complete, and is then moved aside.
  keep() {
    server.instance.marks.set('keep', '');
    return done(undefined);
  },
  follow: (primary, rebuild) => awaiting(follow(server, primary, rebuild)),
  explain: (_problem, primary) => awaiting(explain(server, primary)),
});

export const memberOf = (server: MariadbServer): Member =>
  server.instance.member(driverOf(server), server.settings.maxLagMs, server.settings.isStrict);
