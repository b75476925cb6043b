/** Stops a MariaDB server. Every commit is on disk, so killing the server costs only a crash recovery. */
import { exitCode } from '@systole/kernel';
import { now } from '../../drivers/replication/instance.ts';
import { reportLags } from '../../drivers/replication/lags.ts';
import { withdraw } from '../../src/replication/actions.ts';
import type { AgentAnswer } from '../../src/resident.ts';
import { stopHelper } from './copy.ts';
import { memberOf } from './driver.ts';
import { withdrawLostFiles } from './lost-files.ts';
import type { MariadbServer } from './server.ts';
import { NoResponse } from './session.ts';

export async function withdrawState(server: MariadbServer): Promise<void> {
  const { instance } = server;
  if (!instance.cluster.isAvailable) return;
  await instance.perform(withdraw(memberOf(server)));
  await withdrawLostFiles(server);
  await reportLags(instance, memberOf(server), now());
}

/** A server that is hung, or has not finished starting, would only delay a failover. */
async function canShutDown(server: MariadbServer): Promise<boolean> {
  const { marks } = server.instance;
  if (marks.has('hung') || marks.has('starting')) return false;
  const [ping] = await Promise.allSettled([server.local.value('1')]);
  return ping.status === 'fulfilled' || !(ping.reason instanceof NoResponse);
}

/** Ends the server and its helpers. Returns false if it had to be killed. */
export async function terminate(server: MariadbServer, deadline: number): Promise<boolean> {
  const { instance } = server;
  for (const helper of [server.receiver, server.sender]) await stopHelper(helper);
  const isPatient = instance.pid !== undefined && (await canShutDown(server));
  server[Symbol.dispose]();
  if (isPatient) instance.signal('SIGTERM');
  if (await instance.hasExitedBy(isPatient ? deadline : 0)) return true;
  if (!(await instance.kill())) throw new Error('MariaDB is still running after SIGKILL');
  return false;
}

export async function stop(server: MariadbServer): Promise<AgentAnswer> {
  const { instance } = server;
  if (!(await terminate(server, instance.shutdownDeadline()))) instance.call.log('MariaDB was killed');
  instance.clearRuntime();
  await withdrawState(server);
  return { code: exitCode.ok };
}
