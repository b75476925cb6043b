/** The monitor of `ocf:systole:mariadb`. */
import { exitCode } from '@systole/kernel';
import { hasMountReturned } from '../../drivers/replication/data-mount.ts';
import { fullDisk, now } from '../../drivers/replication/instance.ts';
import { reportLags } from '../../drivers/replication/lags.ts';
import { hasLostLog, renewLineage } from '../../src/replication/actions.ts';
import { scores, type Server, type Steps, type View } from '../../src/replication/member.ts';
import { tendPrimary, tendUnreadablePrimary } from '../../src/replication/primary.ts';
import { tendStandby } from '../../src/replication/standby.ts';
import { noteCommitted } from '../../src/replication/stored-receipt.ts';
import type { AgentAnswer } from '../../src/resident.ts';
import { accounts } from './accounts.ts';
import { isAwaitingStandby, waitsForStandbys } from './clients.ts';
import { checkCommit, diskFailure } from './commit-check.ts';
import { countAttempt } from './copy-limit.ts';
import { gtidsOfCopy, readCopy, retryCopy, startSender } from './copy.ts';
import { memberOf, observe } from './driver.ts';
import { enforcePrimarySettings, enforceStandbySettings } from './durability.ts';
import { copyEventStatus } from './events.ts';
import { accept, discarded, keptName, reportKept } from './files.ts';
import { inspect } from './inspection.ts';
import { retryLink, slaveStatus } from './link.ts';
import { lostFilesHeldBy } from './lost-files.ts';
import { comparePrepared } from './prepared-xa.ts';
import { updatePasswords } from './remote-accounts.ts';
import { acceptWrites, holdWrites, releaseWrites } from './roles.ts';
import { isClient, type MariadbServer, nodeOf } from './server.ts';
import { NoResponse } from './session.ts';
import { advanceStart, awaitStart, hasOtherServer, launch } from './start.ts';
import { terminate, withdrawState } from './stop.ts';

/** How long a server has to shut down before its data is replaced. */
const shutdownMs = 10_000;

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

const isWritable = async ({ local }: MariadbServer): Promise<boolean> =>
  ['0', 'OFF'].includes(await local.value('@@read_only'));

/**
 * Commits that wait indefinitely would use up all connections, and block the backup that a new standby needs. After `max_lag`, the
 * server therefore refuses writes instead. Returns whether it does.
 */
async function refuseUnprotected(server: MariadbServer, { replicas }: Server): Promise<boolean> {
  const { instance, settings } = server;
  const { marks } = instance;
  if (replicas.length > 0 || !(await waitsForStandbys(server))) {
    if (marks.has('unprotected')) await acceptWrites(server);
    return false;
  }
  if (!marks.has('unprotected')) marks.set('unprotected', String(now()));
  if (now() - Number(marks.get('unprotected')) < settings.maxLagMs) return false;
  // Administrators can still write.
  if (!(await isWritable(server)) && !(await server.processes()).some(isAwaitingStandby)) return true;
  await holdWrites(server, (row) => isClient(row) && row['user'] !== accounts.backup);
  await releaseWrites(server);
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

/** After `RESET MASTER`, the standbys cannot continue, and would confirm nothing. */
async function withUsableLog(server: MariadbServer, observed: Server): Promise<Server> {
  const { instance } = server;
  if (!hasLostLog(memberOf(server), observed)) return observed;
  instance.call.log('the binary log has been reset, so the standbys need new copies');
  await instance.perform(renewLineage(memberOf(server)));
  return await observe(server);
}

async function monitorPrimary(server: MariadbServer, found: Server): Promise<AgentAnswer> {
  const { instance, settings } = server;
  if (!instance.marks.has('promoted'))
    return { code: exitCode.failedPromoted, reason: 'this standby was promoted outside the cluster' };
  const observed = await withUsableLog(server, found);
  const surveyedAt = now();
  if (await update(server, (view) => tendPrimary(memberOf(server), observed, view)))
    await reportLags(instance, memberOf(server), surveyedAt);
  await instance.attempt('listen for full copies', startSender(server));
  await instance.attempt('check the settings', enforcePrimarySettings(server));
  const isRefusing = await instance.attempt('check for a standby', refuseUnprotected(server, observed));
  const { hasCommitted, isPrompt, problem } = await checkCommit(server);
  if (isPrompt === true) await instance.perform(noteCommitted(memberOf(server), observed));
  const failure = hasCommitted ? undefined : await diskFailure(server);
  if (failure !== undefined) return await cannotWrite(server, failure);
  if (isRefusing === true) {
    const until = settings.isStrict ? 'connects (strict mode)' : 'reconnects, or its node has been fenced';
    return degraded(server, `unavailable: MariaDB refuses writes until a standby ${until}`);
  }
  if (problem !== undefined) return degraded(server, `unavailable: ${problem}`);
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
  const [suffix, cause] = [instance.marks.get('keep'), instance.marks.get('repair')];
  const target = suffix === undefined ? discarded : keptName() + suffix;
  if (cause !== undefined) await countAttempt(server, { kind: 'repair', cause });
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
    if (await isWritable(server))
      await server.change('SET STATEMENT lock_wait_timeout = 1 FOR SET GLOBAL read_only = ON');
    if (!tended.upstream || tended.isCopying || !instance.marks.has('following')) return;
    await enforceStandbySettings(server);
    // The next monitor sets up the link again.
    const host = (await slaveStatus(server.local))?.['Master_Host'];
    if (host !== (await instance.cluster.addressOf(tended.upstream))) instance.marks.delete('following');
    else if (tended.link === 'down') await retryLink(server);
    else for (const check of [comparePrepared, copyEventStatus]) await check(server, tended.upstream);
  };
  await instance.attempt('maintain the standby', maintain());
  return ok;
}

export async function monitor(server: MariadbServer): Promise<AgentAnswer> {
  const { instance } = server;
  const { marks, cluster } = instance;
  if (!marks.has('pid')) return { code: exitCode.notRunning };
  if (instance.pid === undefined && !marks.has('rewinding')) return await exited(server);
  if (hasMountReturned(marks)) {
    instance.call.log(`restarting MariaDB, because ${marks.get('unmounted')} has been mounted`);
    await launch(server);
    return await awaitStart(server);
  }
  const full = await fullDisk(server.layout.directory);
  const verdict = full === undefined ? undefined : await cannotWrite(server, full);
  if (verdict !== undefined && marks.has('hung')) return verdict;
  try {
    await advanceStart(server);
    const observed = await observe(server);
    marks.delete('hung');
    if (cluster.isAvailable) await instance.attempt('report the kept data', reportKept(server));
    if (!marks.has('starting')) await instance.attempt('change the replication password', updatePasswords(server));
    if (!marks.has('starting')) await inspect(server, observed.isPrimary);
    const answer = await (observed.isPrimary ? monitorPrimary : monitorStandby)(server, observed);
    return verdict ?? answer;
  } catch (error) {
    instance.call.signal.throwIfAborted();
    if (!marks.has('pid')) throw error;
    return verdict ?? (await unreadable(server, error));
  }
}
