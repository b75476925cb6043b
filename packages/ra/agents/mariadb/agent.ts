/** `ocf:systole:mariadb`: a MariaDB server in a promotable clone. The replication core decides; this agent runs the server. */
import { exitCode } from '@systole/kernel';
import { abortable, Instance } from '../../drivers/replication/instance.ts';
import * as replication from '../../src/replication/actions.ts';
import { wordsOf } from '../../src/replication/member.ts';
import type { AgentAnswer, ResidentAgent } from '../../src/resident.ts';
import { isAwaitingStandby } from './clients.ts';
import { memberOf, observe } from './driver.ts';
import { monitor } from './monitor.ts';
import { acceptWrites } from './roles.ts';
import { MariadbServer } from './server.ts';
import { readSettings } from './settings.ts';
import { launch, start, validate } from './start.ts';
import { stop } from './stop.ts';

const ok: AgentAnswer = { code: exitCode.ok };

async function promote(server: MariadbServer): Promise<AgentAnswer> {
  const { instance } = server;
  if (instance.pid === undefined) return { code: exitCode.notRunning, reason: 'MariaDB is not running' };
  const observed = await observe(server);
  await instance.perform(replication.promote(memberOf(server), observed));
  // An earlier promotion may have been interrupted.
  if (observed.isPrimary) await acceptWrites(server);
  return ok;
}

const isStopping = ({ instance }: MariadbServer): boolean =>
  wordsOf(instance.call.meta['notify_stop_uname']).includes(instance.self);

/** Returns false if the server is to be killed instead. Its next start then removes the unconfirmed commits, which saves a full copy. */
async function demoteRunning(server: MariadbServer): Promise<boolean> {
  const { instance } = server;
  const observed = await observe(server);
  if (isStopping(server) && observed.replicas.length === 0 && (await server.processes()).some(isAwaitingStandby)) {
    instance.marks.set('hung', '');
    return false;
  }
  await instance.perform(replication.demote(memberOf(server), observed, 0));
  return true;
}

/** A server that takes no commands can only be demoted by a restart. */
async function demote(server: MariadbServer): Promise<AgentAnswer> {
  const { instance } = server;
  if (instance.pid === undefined) return await stop(server);
  if (
    !instance.marks.has('hung') &&
    (await instance.attempt('demote MariaDB without a restart', demoteRunning(server)))
  )
    return ok;
  await stop(server);
  if (!isStopping(server)) await instance.attempt('start MariaDB again', launch(server));
  return ok;
}

async function notify(server: MariadbServer): Promise<AgentAnswer> {
  const { instance } = server;
  if (instance.pid !== undefined && !instance.marks.has('hung'))
    await instance.attempt('update the replication state', instance.perform(replication.notify(memberOf(server))));
  return ok;
}

const actions = new Map(
  Object.entries({ start, stop, monitor, promote, demote, notify, 'reload-agent': validate, 'validate-all': validate }),
);

export const agent: ResidentAgent = abortable(async (call) => {
  const action = actions.get(call.args[0] ?? '');
  if (action === undefined) {
    call.log(`usage: mariadb ${[...actions.keys(), 'meta-data'].join('|')}`);
    return { code: exitCode.unimplemented };
  }
  const settings = readSettings(call.parameters);
  using server = new MariadbServer(await Instance.of(call, 'mariadb', settings.user), settings);
  return await action(server);
});
