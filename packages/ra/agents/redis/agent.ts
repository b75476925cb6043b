/** `ocf:systole:redis`: a Redis or Valkey server in a promotable clone. The replication core decides; this agent runs the server. */
import { exitCode } from '@systole/kernel';
import { hasMountReturned } from '../../drivers/replication/data-mount.ts';
import { abortable, Instance, now } from '../../drivers/replication/instance.ts';
import * as replication from '../../src/replication/actions.ts';
import { wordsOf } from '../../src/replication/member.ts';
import type { AgentAnswer, ResidentAgent } from '../../src/resident.ts';
import { type Connect, connect } from './connection.ts';
import { memberOf } from './driver.ts';
import { verifyGate } from './gate.ts';
import { applySettings, monitor } from './monitor.ts';
import { isInfo, RedisServer } from './server.ts';
import { readSettings } from './settings.ts';
import { finish, launch, listenPollMs, start, validate } from './start.ts';
import { stop } from './stop.ts';

/** How long a demotion waits for a server that it had to restart. */
const listenWaitMs = 3000;
/** The commands of a handover, each of which may take `response_timeout`. */
const handoverCommands = 4;

const ok: AgentAnswer = { code: exitCode.ok };

async function promote(server: RedisServer): Promise<AgentAnswer> {
  const { instance } = server;
  if (instance.pid === undefined) return { code: exitCode.notRunning, reason: 'Redis is not running' };
  const info = await server.read();
  if (!isInfo(info)) return { code: exitCode.generic, reason: await server.describe(info) };
  await verifyGate(server);
  await instance.perform(replication.promote(memberOf(server), info));
  await applySettings(server, info);
  return ok;
}

async function demoteRunning(server: RedisServer): Promise<AgentAnswer> {
  const { instance, settings } = server;
  const member = memberOf(server);
  const observed = await instance.perform(member.driver.observe());
  await instance.perform(replication.demote(member, observed, handoverCommands * settings.responseMs));
  return ok;
}

/** A server that takes no commands, as at `maxclients`, can only be demoted by a restart. */
async function demote(server: RedisServer): Promise<AgentAnswer> {
  const { instance } = server;
  if (instance.pid === undefined) return await stop(server);
  if (await instance.attempt('demote Redis without a restart', demoteRunning(server))) return ok;
  const stopped = await stop(server);
  if (stopped.code !== exitCode.ok || wordsOf(instance.call.meta['notify_stop_uname']).includes(instance.self))
    return stopped;
  await launch(server);
  // The promotion of another server waits for this, so any answer is enough. The next monitor reports a server that has not started.
  const end = now() + listenWaitMs;
  while (instance.pid !== undefined && (await server.send(['PING'])).type === 'silent' && now() < end)
    await instance.sleep(listenPollMs);
  return stopped;
}

async function notify(server: RedisServer): Promise<AgentAnswer> {
  const { instance } = server;
  if (instance.pid !== undefined)
    await instance.attempt('update the replication state', instance.perform(replication.notify(memberOf(server))));
  return ok;
}

async function restart(server: RedisServer): Promise<AgentAnswer> {
  const stopped = await stop(server);
  return stopped.code === exitCode.ok ? await start(server) : stopped;
}

async function check(server: RedisServer): Promise<AgentAnswer> {
  const { instance } = server;
  if (instance.pid === undefined || !hasMountReturned(instance.marks)) return await monitor(server);
  instance.call.log(`restarting Redis, because ${instance.marks.get('unmounted')} has been mounted`);
  if (!(await instance.kill())) return { code: exitCode.generic, reason: 'Redis is still running after SIGKILL' };
  await launch(server);
  return await finish(server);
}

const actions = new Map(
  Object.entries({
    start,
    stop,
    restart,
    status: check,
    monitor: check,
    promote,
    demote,
    notify,
    'reload-agent': validate,
    'validate-all': validate,
  }),
);

export const redisAgent = (connectTo: Connect): ResidentAgent =>
  abortable(async (call) => {
    const action = actions.get(call.args[0] ?? '');
    if (action === undefined) {
      call.log(`usage: redis ${[...actions.keys(), 'meta-data'].join('|')}`);
      return { code: exitCode.unimplemented };
    }
    const settings = await readSettings(call.parameters);
    using server = new RedisServer(await Instance.of(call, 'redis', settings.user), settings, connectTo);
    return await action(server);
  });

export const agent: ResidentAgent = redisAgent(connect);
