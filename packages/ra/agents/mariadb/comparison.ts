/** Decides whether a standby can follow a primary with the data that it has, or needs a new copy. */
import { messageOf } from '../../drivers/replication/instance.ts';
import type { Comparison } from '../../src/replication/member.ts';
import type { Relation } from '../../src/replication/rejoin.ts';
import { attemptsBefore, limitReached } from './copy-limit.ts';
import * as gtid from './gtid.ts';
import { weakTablesAttribute } from './inspection.ts';
import { errorOf, hasOtherData, lacksLog, type Link, readLink, stopApplying, stopReceiving } from './link.ts';
import { hasFilesLostBy, lostFilesHeldBy } from './lost-files.ts';
import { forgetHarmlessWrites } from './own-writes.ts';
import { contentsOf, provenState, readState, type State } from './position.ts';
import { hasStrayTransaction } from './prepared-xa.ts';
import { keepRewoundLogs } from './rewind.ts';
import type { MariadbServer } from './server.ts';
import type { Session } from './session.ts';

/** The status shows only the start of a longer cause, and the operator needs the rest. */
const errorLengthMax = 150;

interface Finding {
  readonly relation: Relation;
  /** For a copy that may not help: a constant for the cause, and its description. */
  readonly cause?: { readonly key: string; readonly text: string };
  /** It has nothing that the primary lacks, unless its data differed from its log before the last copy. */
  readonly isMismatch?: boolean;
}

async function examine(
  server: MariadbServer,
  primary: string,
  link: Link | undefined,
  log: State,
  peer: Session,
): Promise<Finding> {
  const { instance } = server;
  const received = await provenState(server);
  if (!gtid.hasLineage(received))
    return { relation: (await contentsOf(server)) === gtid.contents.nothing ? 'expired' : 'diverged' };
  if (!gtid.isContained(received, log.state))
    return { relation: 'diverged', cause: { key: 'writes', text: 'something keeps writing to this standby' } };
  if (link !== undefined && hasOtherData(link)) {
    const text = (link.status['Last_SQL_Error'] ?? '').replace(/; handler error.*/su, '').slice(0, errorLengthMax);
    return { relation: 'diverged', isMismatch: true, cause: { key: `error ${errorOf(link, 'SQL')}`, text } };
  }
  const lost = (await lostFilesHeldBy(server)).get(primary);
  if (lost !== undefined) {
    instance.call.log(`this server has lost the file ${lost}, so it needs a new copy`);
    return { relation: 'diverged', cause: { key: `lost ${lost}`, text: `the file ${lost} keeps disappearing` } };
  }
  if (await hasStrayTransaction(server, peer)) {
    instance.call.log(
      'an XA transaction is still prepared here, but has ended on the primary, so this server needs a new copy',
    );
    const cause = { key: 'xa', text: 'an XA transaction stays prepared on this standby' };
    return { relation: 'expired', ...(instance.marks.has('stray-xa') && { cause }) };
  }
  if (instance.marks.has('unfinished'))
    instance.call.log('this server crashed during a statement that recovery cannot complete, so it needs a new copy');
  if (instance.marks.has('unfinished') || instance.marks.has('inconsistent')) return { relation: 'expired' };
  // Only an attempt shows whether the primary still has the log. It cannot list its logs while commits wait.
  const isRefused = link !== undefined && lacksLog(link) && Number(link.status['Master_Server_Id']) === log.id;
  if (!isRefused) return { relation: 'contained' };
  const text = `${primary} deletes its binary logs before this standby has read them`;
  return { relation: 'expired', cause: { key: 'expired', text } };
}

/** The data that an earlier copy has brought need not be kept. The primary's tables are part of the cause, so fixing them lifts the limit. */
async function withinLimit(
  server: MariadbServer,
  primary: string,
  log: State,
  finding: Finding,
): Promise<Omit<Comparison, 'offset'>> {
  const { marks, cluster } = server.instance;
  const { relation, cause, isMismatch = false } = finding;
  marks.delete('repair');
  if (cause === undefined) return { relation };
  const tables = (await cluster.values(weakTablesAttribute(server))).get(primary) ?? '';
  const attempt = { kind: 'repair', cause: `${log.id} ${cause.key} ${tables}`.trim() } as const;
  const limit = await limitReached(server, attempt);
  if (limit !== undefined) return { relation: 'unknown', cause: `${cause.text}; ${limit}` };
  marks.set('repair', attempt.cause);
  return { relation: isMismatch && (await attemptsBefore(server, attempt)) > 0 ? 'expired' : relation };
}

/** Replication keeps running unless the primary responds. Its log is read again afterwards, so that it covers what was received. */
export async function compare(server: MariadbServer, primary: string): Promise<Comparison> {
  using peer = await server.openPeer(primary);
  const [first] = await Promise.allSettled([readState(peer)]);
  if (first.status === 'rejected') {
    const cause = `cannot connect to ${primary}, port ${server.layout.port}: ${messageOf(first.reason)}`;
    return { relation: 'unknown', offset: 0, cause };
  }
  if (!gtid.isPrimaryId(first.value.id)) return { relation: 'unknown', offset: 0 };
  server.instance.marks.set('verified', String(await peer.isVerified()));
  const link = await readLink(server);
  await stopReceiving(server);
  await stopApplying(server);
  const own = await readState(server.local);
  await forgetHarmlessWrites(server, own.id, own.state);
  const log = await readState(peer);
  const verdict = await withinLimit(server, primary, log, await examine(server, primary, link, log, peer));
  const mayBeSoleCopy = verdict.relation !== 'contained' && (await hasFilesLostBy(server, primary));
  const relation = mayBeSoleCopy && verdict.relation === 'expired' ? 'diverged' : verdict.relation;
  await keepRewoundLogs(server, relation === 'diverged' ? [] : gtid.forkOf(await provenState(server), log.state));
  server.instance.marks.set('primary-gtids', gtid.formatGtids(log.state));
  return { ...verdict, relation, mayBeSoleCopy, offset: gtid.offsetOf(log.state) };
}
