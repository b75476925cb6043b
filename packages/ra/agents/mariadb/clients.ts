/**
 * Disconnects clients without confirming a commit. One session waits for the standby on behalf of a whole commit group. If it is killed,
 * MariaDB reports success to the others, so no session is killed while a commit could be waiting and any client could receive an answer.
 */
import { isClient, type MariadbServer } from './server.ts';
import { codeOf, type Row, type Session } from './session.ts';

/** Running statements get this long to finish before their clients are disconnected. */
const graceMs = 200;
const pollMs = 20;
/** How long killed statements may take to roll back. A demotion then restarts the server. */
const rollbackMs = 20_000;

export const waitsForStandbys = async ({ local }: MariadbServer): Promise<boolean> =>
  (await local.value('@@rpl_semi_sync_master_enabled')) === '1';

export const isAwaitingStandby = (row: Row): boolean => row['state']?.includes('semi-sync ACK') === true;

/** At `max_connections`, idle sessions end with their sockets. No later client can join the group of a commit that already waits. */
async function openSecond(server: MariadbServer): Promise<{ readonly session: Session; readonly id: string }> {
  for (const session = server.openLocal(); ; await server.instance.sleep(pollMs)) {
    const [id] = await Promise.allSettled([session.value('CONNECTION_ID()')]);
    if (id.status === 'fulfilled') return { session, id: id.value };
    if (codeOf(id.reason) !== 'ER_CON_COUNT_ERROR') throw id.reason;
    const rows = await server.processes();
    await server.cutClients(rows);
    await server.kill(rows.filter(isAwaitingStandby));
  }
}

/**
 * Returns a session with the global read lock. Until it is closed, no commit is in progress, not even an administrator's. If the lock is
 * not granted quickly, all clients lose their sockets before the first one is killed, and the queued lock keeps new ones from writing.
 */
export async function blockCommits(
  server: MariadbServer,
  isVictim: (row: Row) => boolean = isClient,
): Promise<Session> {
  const { session, id } = await openSecond(server);
  using cleanup = new DisposableStack();
  cleanup.use(session);
  const locking = session.query('FLUSH TABLES WITH READ LOCK', [], rollbackMs);
  const settled = Promise.allSettled([locking]).then(() => true);
  for (let ms = graceMs; !(await Promise.race([settled, server.instance.sleep(ms)])); ms = pollMs) {
    const listing = await server.processes();
    if (!listing.some((row) => row['id'] === id && row['state'] === 'Waiting for backup lock')) continue;
    // This list has every session that was admitted before the lock.
    const rows = await server.processes();
    const victims = rows.filter((row) => isVictim(row) && row['command'] !== 'Killed');
    if (victims.length === 0) continue;
    await server.cutClients(rows);
    await server.kill(victims);
  }
  await locking;
  cleanup.move();
  return session;
}

export async function disconnectClients(server: MariadbServer): Promise<void> {
  if (!(await server.processes()).some(isClient)) return;
  using _lock =
    server.commitLock === undefined && (await waitsForStandbys(server)) ? await blockCommits(server) : undefined;
  await server.kill((await server.processes()).filter(isClient));
}
