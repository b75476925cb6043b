/** The monitor of `ocf:systole:mariadb`. */
import { exitCode } from '@systole/kernel';
import { fullDisk, messageOf, now } from '../../drivers/replication/instance.ts';
import { reportLags } from '../../drivers/replication/lags.ts';
import { scores, type Server, type Steps, type View } from '../../src/replication/member.ts';
import { tendPrimary, tendUnreadablePrimary } from '../../src/replication/primary.ts';
import { tendStandby } from '../../src/replication/standby.ts';
import type { AgentAnswer } from '../../src/resident.ts';
import { gtidsOfCopy, readCopy, retryCopy, startSender } from './copy.ts';
import { memberOf, observe } from './driver.ts';
import { copyEventStatus } from './events.ts';
import { accept, discarded, keptName, reportKept } from './files.ts';
import { retryLink } from './link.ts';
import { checkFiles, lostFilesHeldBy } from './lost-files.ts';
import { acceptWrites, makeReadOnly } from './roles.ts';
import { isClient, type MariadbServer, nodeOf } from './server.ts';
import { codeOf, NoResponse } from './session.ts';
import { advanceStart, awaitStart, hasOtherServer, launch } from './start.ts';
import { terminate, withdrawState } from './stop.ts';

/** How long a server has to shut down before its data is replaced. */
const shutdownMs = 10_000;
/** A server whose write is late is only slow if it writes anything else within this time. */
const progressMs = 1000;

/** A server keeps running while the cluster is unavailable. */
function update<Result>(
  { instance }: MariadbServer,
  steps: (view: View) => Steps<Result>,
): Promise<Result | undefined> {
  const work = instance.cluster.view().then((view) => instance.perform(steps(view)));
  return instance.attempt('update the replication state', work);
}

/** The recovery kills the server, because a graceful shutdown would hang too. */
function failed({ instance: { marks } }: MariadbServer, reason: string): AgentAnswer {
  marks.set('hung', '');
  return { code: marks.has('promoted') ? exitCode.failedPromoted : exitCode.generic, reason };
}

const degraded = ({ instance: { marks } }: MariadbServer, reason: string): AgentAnswer => ({
  code: marks.has('promoted') ? exitCode.degradedPromoted : exitCode.degraded,
  reason,
});

/** A restart would not fix the disk, so the server fails only if another one can take over. */
async function cannotWrite(server: MariadbServer, reason: string): Promise<AgentAnswer> {
  const view = await server.instance.attempt('look for another server', server.instance.cluster.view());
  return view && hasOtherServer(server, view) ? failed(server, reason) : degraded(server, `unavailable: ${reason}`);
}

/** A restart would not fix a connection leak, and would hit all servers together. */
async function unreadable(server: MariadbServer, error: unknown): Promise<AgentAnswer> {
  const { instance } = server;
  const { cluster } = instance;
  if (instance.pid === undefined) return await exited(server);
  const cause = server.describe(error);
  if (error instanceof NoResponse) return failed(server, cause);
  if (instance.marks.has('promoted')) await update(server, (view) => tendUnreadablePrimary(memberOf(server), view));
  else {
    await instance.perform(cluster.setScore(scores.never));
    await instance.perform(cluster.report(`broken: ${cause}`));
  }
  return degraded(server, cause);
}

async function exited(server: MariadbServer): Promise<AgentAnswer> {
  await withdrawState(server);
  return { code: exitCode.notRunning, reason: await server.exitCause() };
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

/** Commits a row that is not replicated. A backup's lock is no failure. */
async function writeFailure(server: MariadbServer): Promise<string | undefined> {
  const sql =
    'SET STATEMENT lock_wait_timeout = 0, innodb_lock_wait_timeout = 0 FOR UPDATE mysql.systole_check SET checks = checks + 1';
  const [result] = await Promise.allSettled([server.local.query(sql)]);
  if (result.status === 'fulfilled') return undefined;
  const error: unknown = result.reason;
  if (codeOf(error) === 'ER_LOCK_WAIT_TIMEOUT' || codeOf(error) === 'ER_NO_SUCH_TABLE') return undefined;
  if (!(error instanceof NoResponse)) return `MariaDB refuses writes: ${messageOf(error)}`;
  const { settings, layout } = server;
  return (await isWriting(server))
    ? undefined
    : `MariaDB cannot commit within ${settings.responseMs / 1000} s; check the disk of ${layout.directory}`;
}

/**
 * Commits that wait indefinitely would use up all connections, and block the backup that a new standby needs. After `max_lag`, the
 * server therefore refuses writes instead. Returns whether it does.
 */
async function refuseUnprotected(server: MariadbServer, { replicas }: Server): Promise<boolean> {
  const { instance, local, settings } = server;
  const { marks } = instance;
  if (replicas.length > 0 || (await local.value('@@rpl_semi_sync_master_enabled')) === '0') {
    if (marks.has('unprotected')) await acceptWrites(server);
    return false;
  }
  if (!marks.has('unprotected')) marks.set('unprotected', String(now()));
  if (now() - Number(marks.get('unprotected')) < settings.maxLagMs) return false;
  await makeReadOnly(server);
  // Administrators can still write.
  if ((await local.row(`SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_master_wait_sessions'`))['Value'] !== '0')
    await server.disconnect((row) => isClient(row) && row['command'] !== 'Sleep' && row['user'] !== 'systole_backup');
  return true;
}

/** MariaDB accepts the confirmation of any replica, and shows only their number. The count lies between two looks at the connections. */
async function hasForeignVoter(server: MariadbServer): Promise<boolean> {
  const senders = async () => (await server.processes()).filter(({ command }) => command === 'Binlog Dump');
  const before = await senders();
  const own = before.filter((row) => nodeOf(row) !== undefined);
  if (own.length === before.length) return false;
  const voters = Number((await server.local.row(`SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_master_clients'`))['Value']);
  return voters > own.length && (await senders()).every(({ id }) => before.some((row) => row['id'] === id));
}

async function monitorPrimary(server: MariadbServer, observed: Server): Promise<AgentAnswer> {
  const { instance, settings } = server;
  if (!instance.marks.has('promoted'))
    return { code: exitCode.failedPromoted, reason: 'this standby was promoted outside the cluster' };
  const surveyedAt = now();
  if (await update(server, (view) => tendPrimary(memberOf(server), observed, view)))
    await reportLags(instance, memberOf(server), surveyedAt);
  await instance.attempt('listen for full copies', startSender(server));
  const failure = await writeFailure(server);
  if (failure !== undefined) return await cannotWrite(server, failure);
  if (await instance.attempt('check for a standby', refuseUnprotected(server, observed))) {
    const until = settings.isStrict ? 'connects (strict mode)' : 'reconnects, or its node has been fenced';
    return degraded(server, `unavailable: MariaDB refuses writes until a standby ${until}`);
  }
  const [held] = (await instance.attempt('compare the lost files', lostFilesHeldBy(server))) ?? [];
  if (held !== undefined) {
    const [node, file] = held;
    return degraded(server, `this server has lost the file ${file}; move the service to ${node}, which still has it`);
  }
  if (!(await instance.attempt('check the other replicas', hasForeignVoter(server))))
    return { code: exitCode.promoted };
  return degraded(
    server,
    'a replica outside the cluster confirms commits, so a failover could lose them; turn off rpl_semi_sync_slave_enabled there',
  );
}

export async function installCopy(server: MariadbServer): Promise<AgentAnswer> {
  const { instance, layout } = server;
  const gtids = await gtidsOfCopy(server);
  const target = instance.marks.has('keep') ? keptName() : discarded;
  await terminate(server, target === discarded ? 0 : now() + shutdownMs);
  await accept(server, target, gtids);
  await launch(server);
  if (target !== discarded)
    instance.call.log(`the primary may lack some of this server's data, which is kept in ${layout.work}/${target}`);
  return await awaitStart(server);
}

async function monitorStandby(server: MariadbServer, observed: Server): Promise<AgentAnswer> {
  const { instance } = server;
  const ok = { code: exitCode.ok };
  instance.marks.delete('promoted');
  const tended = await update(server, (view) => tendStandby(memberOf(server), observed, view));
  if (tended === undefined || tended.isLoading) return ok;
  await reportLags(instance, memberOf(server), now());
  const copy = await readCopy(server);
  if (copy?.state === 'ready') return await installCopy(server);
  if (copy?.state === 'failed') await instance.attempt('copy the data', retryCopy(server, copy.primary));
  const maintain = async (): Promise<void> => {
    if (['0', 'OFF'].includes(await server.local.value('@@read_only'))) await makeReadOnly(server);
    if (tended.link === 'down') await retryLink(server);
    else await copyEventStatus(server, tended.upstream ?? '');
  };
  await instance.attempt('maintain the standby', maintain());
  return ok;
}

export async function monitor(server: MariadbServer): Promise<AgentAnswer> {
  const { instance } = server;
  const { marks, cluster } = instance;
  if (!marks.has('pid')) return { code: exitCode.notRunning };
  if (instance.pid === undefined && !marks.has('rewinding')) return await exited(server);
  const full = await fullDisk(server.layout.directory);
  const verdict = full === undefined ? undefined : await cannotWrite(server, full);
  if (verdict !== undefined && marks.has('hung')) return verdict;
  try {
    await advanceStart(server);
    const observed = await observe(server);
    marks.delete('hung');
    if (cluster.isAvailable) await instance.attempt('report the kept data', reportKept(server));
    if (!marks.has('starting')) await instance.attempt('check the files of the tables', checkFiles(server));
    const answer = await (observed.isPrimary ? monitorPrimary : monitorStandby)(server, observed);
    return verdict ?? answer;
  } catch (error) {
    instance.call.signal.throwIfAborted();
    if (!marks.has('pid')) throw error;
    return verdict ?? (await unreadable(server, error));
  }
}
