/** The replication core's driver for MariaDB with semi-synchronous replication. */
import { now } from '../../drivers/replication/instance.ts';
import { awaiting } from '../../drivers/replication/steps.ts';
import { upstreamNode } from '../../drivers/replication/upstream.ts';
import { type Driver, type Member, type Server, wordsOf } from '../../src/replication/member.ts';
import type { Replica } from '../../src/replication/standbys.ts';
import { compare } from './comparison.ts';
import { cancelCopy, readCopy, startCopy } from './copy.ts';
import { isUnverified, keepOldData } from './files.ts';
import * as gtid from './gtid.ts';
import { hasBacklog, isSpent, readLink, slaveStatus, startLink, stopLink } from './link.ts';
import { lostFilesHeldBy } from './lost-files.ts';
import { endOfLog } from './own-writes.ts';
import { position, readState } from './position.ts';
import { holdWrites, releaseWrites, resign, setGate, takeOver } from './roles.ts';
import { type MariadbServer, nodeOf } from './server.ts';

/** A switchover begins once its target applies what the primary has within this time. It waits for that until a third of its timeout. */
const catchUpS = 0.25;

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
  if (link === undefined) return own;
  const { status, receives, applies } = link;
  const { marks } = server.instance;
  if (marks.has('draining')) {
    const isApplying = applies && !receives && (await hasBacklog(server));
    return { ...own, upstream: nobody, isLoading: isApplying, isApplying };
  }
  // A relay log that has been left behind is still to be applied.
  if (!receives && !applies) return marks.has('replayed') ? own : { ...own, upstream: nobody };
  const hasOwnWrites = state.some(({ serverId }) => serverId === id);
  const upstream = upstreamNode(server.instance, status['Master_Host'] ?? nobody);
  if (
    hasOwnWrites ||
    marks.has('stray-xa') ||
    isSpent(link) ||
    (await isUnverified(server)) ||
    (await lostFilesHeldBy(server)).has(upstream)
  )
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
  const end = await endOfLog(server);
  const { id, state, required } = await readState(server.local);
  if (!gtid.isPrimaryId(id)) {
    if (!state.some(({ serverId }) => serverId === id)) server.instance.marks.set('clean-log', end);
    return await observeStandby(server, id, state);
  }
  const replicas = await replicasOf(server, id);
  return { ...detached, isPrimary: true, lineage: String(id), offset: gtid.offsetOf(state), replicas, required };
}

/** The target of a switchover applies its backlog while the primary still serves. */
async function awaitTarget(server: MariadbServer): Promise<void> {
  const { call, self } = server.instance;
  const [target] = wordsOf(call.meta['notify_promote_uname']);
  if (target === undefined || target === self || !(await server.processes()).some((row) => nodeOf(row) === target))
    return;
  using peer = await server.openPeer(target);
  for (const end = now() + call.remainingMs() / 3; now() < end;) {
    const written = await server.local.value('@@gtid_binlog_pos');
    const [result] = await Promise.allSettled([peer.value('MASTER_GTID_WAIT(?, ?)', [written, catchUpS])]);
    if (result.status === 'rejected' || result.value === '0') return;
  }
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
  observe: () => awaiting(observe(server)),
  position: (provenance) => awaiting(position(server, provenance)),
  // The binary log is the position.
  checkpoint: () => done(undefined),
  detach: () => awaiting(detach(server)),
  promote: () => awaiting(takeOver(server)),
  pauseWrites: () => awaiting(awaitTarget(server).then(() => holdWrites(server))),
  // Only a promotion makes the server writable again.
  resumeWrites: () => awaiting(releaseWrites(server)),
  setGate: (gate) => awaiting(setGate(server, gate).then(() => true)),
  offsetOf: (node) => awaiting(readState(server.local).then(({ id }) => receivedOn(server, node, id))),
  compare: (primary) => awaiting(compare(server, primary)),
  keep: (kind) => awaiting(keepOldData(server, kind)),
  follow: (primary, rebuild) => awaiting(follow(server, primary, rebuild)),
  explain: (_problem, primary) => awaiting(explain(server, primary)),
});

export const memberOf = (server: MariadbServer): Member => server.instance.member(driverOf(server), server.settings);
