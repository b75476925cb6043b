/** What a server has: its transactions, including those that it has only received, or else its databases. */
import type { Provenance } from '../../src/replication/member.ts';
import type { Position } from '../../src/replication/record.ts';
import { isOperatorsAccount } from './accounts.ts';
import { isUnverified } from './files.ts';
import * as gtid from './gtid.ts';
import { hasBacklog, receivedBy } from './link.ts';
import type { MariadbServer } from './server.ts';
import type { Session } from './session.ts';
import { semiSyncTimeoutMs } from './settings.ts';

export interface State {
  readonly id: number;
  readonly state: readonly gtid.Gtid[];
  /** The number of standbys that a commit waits for. NaN if it would stop waiting. */
  readonly required: number;
}

export async function readState(session: Session): Promise<State> {
  const row =
    await session.row(`SELECT @@global.server_id AS id, @@gtid_binlog_state AS state, @@rpl_semi_sync_master_enabled AS waits,
    @@rpl_semi_sync_master_timeout = ${semiSyncTimeoutMs} AND @@rpl_semi_sync_master_wait_no_slave
      AND @@rpl_semi_sync_master_wait_point = 'AFTER_SYNC' AS indefinitely`);
  const required = row['waits'] === '1' ? (row['indefinitely'] === '1' ? 1 : Number.NaN) : 0;
  return { id: Number(row['id']), state: gtid.parseGtids(row['state'] ?? ''), required };
}

export async function contentsOf({ local }: MariadbServer): Promise<gtid.Contents> {
  const row = await local.row(`SELECT
    EXISTS (SELECT 1 FROM information_schema.schemata WHERE schema_name NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema', 'test'))
      OR EXISTS (SELECT 1 FROM information_schema.tables WHERE table_schema = 'test') AS has_databases,
    EXISTS (SELECT 1 FROM mysql.global_priv WHERE ${isOperatorsAccount}) AS has_accounts`);
  if (row['has_databases'] === '1') return gtid.contents.databases;
  return row['has_accounts'] === '1' ? gtid.contents.accounts : gtid.contents.nothing;
}

/** The transactions that are known to describe the data, and those that the server may have confirmed without applying them. */
export async function provenState(server: MariadbServer): Promise<readonly gtid.Gtid[]> {
  if (await isUnverified(server)) return [];
  return gtid.mergedState((await readState(server.local)).state, receivedBy(server));
}

export async function position(server: MariadbServer, provenance: Provenance): Promise<Position> {
  const { marks } = server.instance;
  const state = await provenState(server);
  const place = gtid.recordedPosition(state, provenance) ?? {
    term: 0,
    offset: gtid.unrecordedOffset(state, await contentsOf(server)),
  };
  const isInDoubt =
    marks.has('inconsistent') || marks.has('stray-xa') || (!marks.has('draining') && (await hasBacklog(server)));
  return { ...place, source: isInDoubt ? 'aof' : provenance.isSynchronized ? 'memory' : 'snapshot' };
}
