/** Stops a MariaDB server. Every commit is in its files, so killing the server costs only a crash recovery. */
import { exitCode } from '@systole/kernel';
import { now } from '../../drivers/replication/instance.ts';
import { reportLags } from '../../drivers/replication/lags.ts';
import { withdraw } from '../../src/replication/actions.ts';
import type { AgentAnswer } from '../../src/resident.ts';
import { blockCommits, disconnectClients, waitsForStandbys } from './clients.ts';
import { stopHelper } from './copy.ts';
import { crashedLog } from './crash.ts';
import { memberOf } from './driver.ts';
import { forgetUnsynced } from './durability.ts';
import { weakTablesAttribute } from './inspection.ts';
import { withdrawLostFiles } from './lost-files.ts';
import type { MariadbServer } from './server.ts';
import { NoResponse } from './session.ts';

export async function withdrawState(server: MariadbServer): Promise<void> {
  const { instance } = server;
  if (!instance.cluster.isAvailable) return;
  await instance.perform(withdraw(memberOf(server)));
  await withdrawLostFiles(server);
  await instance.cluster.setValue(weakTablesAttribute(server), undefined);
  await reportLags(instance, memberOf(server), now());
}

/** A shutdown kills the sessions one by one, so no commit may be waiting. */
async function endCommits(server: MariadbServer): Promise<void> {
  if (!(await waitsForStandbys(server))) return;
  server.commitLock ??= await blockCommits(server);
  await disconnectClients(server);
}

/** A server that is hung, or has not finished starting, would only delay a failover. */
async function canShutDown(server: MariadbServer): Promise<boolean> {
  const { marks } = server.instance;
  if (marks.has('hung') || marks.has('starting')) return false;
  const [result] = await Promise.allSettled([endCommits(server)]);
  return result.status === 'fulfilled' || !(result.reason instanceof NoResponse || marks.has('promoted'));
}

/** Ends the server and its helpers. Returns false if it had to be killed. */
export async function terminate(server: MariadbServer, deadline: number): Promise<boolean> {
  const { instance } = server;
  for (const helper of [server.receiver, server.sender]) await stopHelper(helper);
  const isPatient = deadline > 0 && instance.pid !== undefined && (await canShutDown(server));
  if (isPatient) instance.signal('SIGTERM');
  server[Symbol.dispose]();
  if (await instance.hasExitedBy(isPatient ? deadline : 0)) return true;
  if (!(await instance.kill())) throw new Error('MariaDB is still running after SIGKILL');
  return false;
}

/** A shutdown syncs everything. A server that crashes during it also exits, but leaves its binary log marked as in use. */
async function recordShutdown(server: MariadbServer): Promise<void> {
  if ((await crashedLog(server)) === undefined) await forgetUnsynced(server);
}

export async function stop(server: MariadbServer): Promise<AgentAnswer> {
  const { instance } = server;
  const isConsistent = instance.pid !== undefined && !instance.marks.has('inconsistent');
  if (!(await terminate(server, instance.shutdownDeadline()))) instance.call.log('MariaDB was killed');
  else if (isConsistent) await instance.attempt('record the shutdown', recordShutdown(server));
  instance.clearRuntime();
  await withdrawState(server);
  return { code: exitCode.ok };
}
