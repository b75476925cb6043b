/** Changes a server's role, and the gate of a primary. MariaDB cannot name its voters, so each one has an account of its own. */
import { randomInt } from 'node:crypto';
import type { Gate } from '../../src/replication/standbys.ts';
import { accounts } from './accounts.ts';
import { blockCommits, disconnectClients } from './clients.ts';
import { syncEverything } from './durability.ts';
import { isUnverified } from './files.ts';
import { isPrimaryId, primaryIds, standbyDomain, standbyIds } from './gtid.ts';
import { abandonRelayLog } from './link.ts';
import { allowRemoteLogin, readAccounts } from './remote-accounts.ts';
import { keepRewoundLogs } from './rewind.ts';
import { type MariadbServer, nodeOf } from './server.ts';
import type { Row } from './session.ts';
import { semiSyncTimeoutMs, unverified } from './settings.ts';

const killPollMs = 5;

export const newStandbyId = (): number => randomInt(...standbyIds);

const waitForStandbys = `SET GLOBAL rpl_semi_sync_master_timeout = ${semiSyncTimeoutMs}, GLOBAL rpl_semi_sync_master_wait_no_slave = ON,
  GLOBAL rpl_semi_sync_master_wait_point = AFTER_SYNC, GLOBAL rpl_semi_sync_master_enabled = ON`;

const isPrimary = async ({ local }: MariadbServer): Promise<boolean> =>
  isPrimaryId(Number(await local.value('@@global.server_id')));

/** Makes the server read-only. Until `releaseWrites` or the end of the action, administrators cannot write either. */
export async function holdWrites(server: MariadbServer, isVictim?: (row: Row) => boolean): Promise<void> {
  server.commitLock ??= await blockCommits(server, isVictim);
  await server.commitLock.query('SET GLOBAL read_only = ON');
}

export async function releaseWrites(server: MariadbServer): Promise<void> {
  using lock = server.commitLock;
  server.commitLock = undefined;
  await lock?.query('UNLOCK TABLES');
}

/** The account stays, so the standby can connect again. */
async function disconnectReplicas(server: MariadbServer, isUnwanted: (row: Row) => boolean): Promise<number> {
  const senders = (await server.processes()).filter((row) => nodeOf(row) !== undefined && isUnwanted(row));
  await server.kill(senders);
  return senders.length;
}

/**
 * An administrator can write despite `read_only`, so new sessions get read-only transactions. If one overrides that too, its commit
 * waits for a standby, and none is connected.
 */
export async function resign(server: MariadbServer): Promise<void> {
  if (!(await isPrimary(server))) return;
  await holdWrites(server);
  await server.change('SET GLOBAL TRANSACTION READ ONLY');
  await server.change(waitForStandbys);
  await server.change('SET GLOBAL server_id = ?, GLOBAL gtid_domain_id = ?', newStandbyId(), standbyDomain);
  await disconnectClients(server);
  await disconnectReplicas(server, () => true);
  await releaseWrites(server);
  if (server.layout.runsEvents) await server.change('SET GLOBAL event_scheduler = OFF');
}

export async function acceptWrites(server: MariadbServer): Promise<void> {
  await server.change(`SET GLOBAL read_only = OFF${server.layout.runsEvents ? ', GLOBAL event_scheduler = ON' : ''}`);
  server.instance.marks.delete('unprotected');
}

/** What remains of an erased log could be mistaken for the transactions that the standbys have, so it is erased too. */
async function eraseLineage(server: MariadbServer): Promise<void> {
  await holdWrites(server);
  await disconnectClients(server);
  await releaseWrites(server);
  await setGate(server, { admitted: [], required: 1 });
  await server.change('RESET MASTER');
}

/** The first transaction of the lineage cannot wait for a standby. Existing sessions would keep the old server ID. */
export async function takeOver(server: MariadbServer): Promise<void> {
  const id = randomInt(...primaryIds);
  if (await isPrimary(server)) await eraseLineage(server);
  await server.change('SET GLOBAL TRANSACTION READ WRITE');
  await disconnectClients(server);
  await keepRewoundLogs(server);
  await abandonRelayLog(server);
  await syncEverything(server);
  for (const name of ['crashed', 'unfinished', 'stray-xa']) server.instance.marks.delete(name);
  if (await isUnverified(server)) await server.script(`rm ${unverified}; sync .`);
  await server.change(
    'SET GLOBAL rpl_semi_sync_master_enabled = OFF, SESSION server_id = ?, SESSION gtid_domain_id = 0',
    id,
  );
  await server.change('SET STATEMENT sql_log_bin = 1 FOR DROP TABLE IF EXISTS mysql.systole_promotion');
  await server.change(`${waitForStandbys}, GLOBAL server_id = ?, GLOBAL gtid_domain_id = 0`, id);
  await disconnectClients(server);
  await acceptWrites(server);
}

/** A waiting `CREATE USER` locks the accounts, so commits are released before those change. */
export async function setGate(server: MariadbServer, { admitted, required }: Gate): Promise<void> {
  const { instance } = server;
  await server.change(required > 0 ? waitForStandbys : 'SET GLOBAL rpl_semi_sync_master_enabled = OFF');
  const isExcluded = (row: Row): boolean => nodeOf(row) !== undefined && !admitted.includes(nodeOf(row) ?? '');
  const existing = await readAccounts(server);
  for (const { user, host } of [...existing.active, ...existing.stored].filter(isExcluded))
    await server.change('DROP USER IF EXISTS ?@?', user ?? '', host ?? '');
  for (const node of admitted) await allowRemoteLogin(server, 'replica', accounts.replica + node, existing);
  while ((await disconnectReplicas(server, isExcluded)) > 0) await instance.sleep(killPollMs);
}
