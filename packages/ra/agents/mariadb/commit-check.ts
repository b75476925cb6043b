/** Proves that a primary works: an ordinary account connects and commits, through the binary log and the standbys' confirmation. */
import { messageOf, now } from '../../drivers/replication/instance.ts';
import { accounts, checkStatements, checkTable } from './accounts.ts';
import { waitsForStandbys } from './clients.ts';
import type { MariadbServer } from './server.ts';
import { codeOf, isLoginDenied, NoResponse } from './session.ts';

/** A monitor waits no longer for the commit. The next one sees whether it has succeeded. */
const commitWaitMs = 1000;
/** A server whose write is late is only slow if it writes anything else within this time. */
const progressMs = 1000;

const withoutLockWaits = 'SET STATEMENT lock_wait_timeout = 0, innodb_lock_wait_timeout = 0 FOR';
const increment = (id: number): string =>
  `${withoutLockWaits} UPDATE ${checkTable.name} SET checks = checks + 1 WHERE id = ${id}`;

const isDenied = (error: unknown): boolean =>
  isLoginDenied(error) || ['ER_TABLEACCESS_DENIED_ERROR', 'ER_DBACCESS_DENIED_ERROR'].includes(String(codeOf(error)));

/** Why no commit has succeeded yet, and whether that may be temporary. */
interface Obstacle {
  readonly text: string;
  readonly isTemporary: boolean;
}

const waiting: Obstacle = { text: 'a commit has not returned', isTemporary: true };

function obstacleOf(server: MariadbServer, error: unknown): Obstacle {
  if (error instanceof NoResponse) return waiting;
  if (codeOf(error) === 'ER_LOCK_WAIT_TIMEOUT')
    return { text: 'a lock blocks all writes; look for FLUSH TABLES WITH READ LOCK or a backup', isTemporary: true };
  if (codeOf(error) === 'ER_CON_COUNT_ERROR') return { text: server.describe(error), isTemporary: false };
  return {
    text: `MariaDB refuses the writes of ordinary accounts: ${messageOf(error)}`,
    isTemporary: !isDenied(error) && codeOf(error) !== 'ER_OPTION_PREVENTS_STATEMENT',
  };
}

/** A dump that is being restored drops the table and fills it again, so it is repaired only when that has lasted. */
async function commit(server: MariadbServer, mayRepair: boolean): Promise<void> {
  using session = server.openOrdinary();
  const update = async (): Promise<void> => {
    if (mayRepair) for (const statement of checkTable.statements) await session.query(statement, [], commitWaitMs);
    await session.query(increment(1), [], commitWaitMs);
  };
  await update().catch(async (error: unknown) => {
    if (!isDenied(error)) throw error;
    for (const statement of checkStatements(server.secret)) await server.change(statement);
    await update();
  });
}

/** Undefined if the row is missing or locked. A commit is visible only after its confirmation. */
async function countOf({ local }: MariadbServer): Promise<string | undefined> {
  const [result] = await Promise.allSettled([
    local.row(`${withoutLockWaits} SELECT checks FROM ${checkTable.name} WHERE id = 1`),
  ]);
  return (result.status === 'fulfilled' ? result.value['checks'] : undefined) ?? undefined;
}

/** A commit that waits is left alone, because killing it could confirm those of other clients. */
async function tryCommit(server: MariadbServer, mayRepair: boolean): Promise<Obstacle | undefined> {
  const sessions = await server.processes();
  if (sessions.some(({ user, command }) => user === accounts.check && command === 'Query')) return waiting;
  // It would block the backup that a new standby needs.
  if (!sessions.some(({ command }) => command === 'Binlog Dump') && (await waitsForStandbys(server)))
    return { text: 'commits wait for a standby, and none is connected', isTemporary: true };
  const [result] = await Promise.allSettled([commit(server, mayRepair)]);
  return result.status === 'fulfilled' ? undefined : obstacleOf(server, result.reason);
}

export interface CommitVerdict {
  readonly hasCommitted: boolean;
  /** The commit also began during this check, so every earlier transaction is on disk, and was confirmed. */
  readonly isPrompt?: boolean;
  /** Why clients cannot write, once that is certain. */
  readonly problem?: string;
}

export async function checkCommit(server: MariadbServer): Promise<CommitVerdict> {
  const {
    instance: { marks },
    settings,
  } = server;
  const overdueMs = (): number => now() - Number(marks.get('uncommitted') ?? now());
  const before = marks.get('checks') ?? (await countOf(server));
  const obstacle = await tryCommit(server, before === '' && overdueMs() > settings.responseMs);
  const count = await countOf(server);
  marks.set('checks', count ?? '');
  const hasCommitted = count !== undefined && count !== before;
  if (hasCommitted) marks.delete('uncommitted');
  else if (!marks.has('uncommitted')) marks.set('uncommitted', String(now()));
  if (hasCommitted && obstacle === undefined) return { hasCommitted, isPrompt: true };
  if (obstacle?.isTemporary === false) return { hasCommitted, problem: obstacle.text };
  if (overdueMs() <= settings.responseMs) return { hasCommitted };
  return {
    hasCommitted,
    problem: `no commit has succeeded for over ${settings.responseMs / 1000} s: ${(obstacle ?? waiting).text}`,
  };
}

async function isWriting({ instance, local }: MariadbServer): Promise<boolean> {
  const read = async (): Promise<string> =>
    JSON.stringify(
      await local.query(`SHOW GLOBAL STATUS WHERE variable_name IN ('Innodb_lsn_flushed', 'Innodb_data_written')`),
    );
  const before = await read();
  await instance.sleep(progressMs);
  return before !== (await read());
}

/** Tells a failed disk, which a failover would fix, from other obstacles. It commits a row that is not replicated. */
export async function diskFailure(server: MariadbServer): Promise<string | undefined> {
  const [result] = await Promise.allSettled([server.local.query(increment(2))]);
  if (result.status === 'fulfilled') return undefined;
  const error: unknown = result.reason;
  if (codeOf(error) === 'ER_LOCK_WAIT_TIMEOUT' || codeOf(error) === 'ER_NO_SUCH_TABLE') return undefined;
  if (!(error instanceof NoResponse)) return `MariaDB refuses writes: ${messageOf(error)}`;
  const { settings, layout } = server;
  return (await isWriting(server))
    ? undefined
    : `MariaDB cannot commit within ${settings.responseMs / 1000} s; check the disk of ${layout.directory}`;
}
