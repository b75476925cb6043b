/** Stops a Redis server. It is killed only if its data is on disk, on another server, or out of reach. */
import { exitCode } from '@systole/kernel';
import { now } from '../../drivers/replication/instance.ts';
import { standbysInSync, type View, wordsOf } from '../../src/replication/member.ts';
import type { AgentAnswer } from '../../src/resident.ts';
import { isAofComplete, repairAof } from './aof.ts';
import { storePosition } from './files.ts';
import type { Info } from './info.ts';
import { withdrawState } from './monitor.ts';
import { isInfo, type RedisServer } from './server.ts';

/** `refused`: the server cannot save, or has not exited in time. */
type Shutdown = 'saved' | 'hung' | 'refused';

const pollMs = 200;
/** How long a server has to exit after it has closed its connections. */
const exitWaitMs = 5000;
/** Redis repeats a failed write to the append-only file every second. */
const writeRetryMs = 2000;

/** The next start loads the append-only file. A rewrite is tried once, and an earlier failure does not count. */
async function awaitAofRepair(server: RedisServer, first: Info, deadline: number): Promise<boolean> {
  const { instance } = server;
  const { marks } = instance;
  const began = now();
  if (first.aof.hasRewriteError && marks.has('aof-damaged')) marks.set('aof-damaged', '');
  for (let info = first; !(await repairAof(server, info, Infinity));) {
    const hasBegun = marks.get('aof-damaged') !== '';
    if (!hasBegun && !info.aof.isRewriting && now() - began >= writeRetryMs) return false;
    await instance.sleep(pollMs);
    const result = await server.read();
    if (!isInfo(result) || now() >= deadline) return false;
    info = result;
    if (hasBegun && !info.aof.isRewriting && info.aof.hasRewriteError) return false;
  }
  return true;
}

async function terminate({ instance }: RedisServer, deadline: number): Promise<boolean> {
  instance.signal('SIGTERM', 'SIGCONT');
  return await instance.hasExitedBy(deadline);
}

async function saveAndExit(server: RedisServer, info: Info, deadline: number): Promise<boolean> {
  const { instance } = server;
  if (!(await awaitAofRepair(server, info, deadline))) return false;
  if (instance.marks.has('synchronized')) await storePosition(server, false);
  const { type, text } = await server.send(['SHUTDOWN'], deadline - now());
  if (type !== 'error') return await instance.hasExitedBy(now() + exitWaitMs);
  // The command may be renamed or forbidden.
  if (!text.includes('Errors trying to SHUTDOWN')) return await terminate(server, deadline);
  instance.call.log(`Redis cannot save its data: ${text}`);
  const after = await server.read();
  return isInfo(after) && isAofComplete(server, after);
}

/** A hung server gets no time, unless it has the only current copy. */
async function shutDown(server: RedisServer, deadline: number): Promise<Shutdown> {
  const { instance } = server;
  const result = await server.readPromptly();
  if (isInfo(result)) return (await saveAndExit(server, result, deadline)) ? 'saved' : 'refused';
  if (!server.isHung(result)) return (await terminate(server, deadline)) ? 'saved' : 'refused';
  const view = await instance.attempt('look for a replica', instance.cluster.view());
  return view?.record.members.join() === instance.self && (await terminate(server, deadline)) ? 'saved' : 'hung';
}

/** Whether another server that is in sync has saved its data, or keeps running. Undefined while that depends on one that is stopping. */
function isHeldElsewhere(
  self: string,
  view: View,
  saved: ReadonlyMap<string, string>,
  stopping: readonly string[],
): boolean | undefined {
  const verdicts = view.record.members
    .filter((node) => node !== self)
    .map((node) => {
      if (saved.has(node)) return saved.get(node) === 'yes';
      if (stopping.includes(node)) return undefined;
      const position = view.announcements.get(node);
      const isInMemory = position === 'primary' || (typeof position === 'object' && position.source === 'memory');
      return isInMemory || standbysInSync({ self }, view).includes(node);
    });
  return verdicts.includes(true) || (verdicts.includes(undefined) ? undefined : false);
}

async function awaitOtherCopy({ instance }: RedisServer, deadline: number): Promise<boolean> {
  const { self, cluster, resource, call } = instance;
  for (; ; await instance.sleep(pollMs)) {
    const [view, saved] = [await cluster.view(), await cluster.values(`${resource}-saved`)];
    const isHeld = isHeldElsewhere(self, view, saved, wordsOf(call.meta['notify_stop_uname']));
    if (isHeld !== undefined || now() >= deadline) return isHeld === true;
  }
}

/** Afterwards, the node attribute NAME-saved is `yes` or `no`. A server that has never replicated has only what is on its disk. */
async function endServer(server: RedisServer): Promise<AgentAnswer> {
  const { instance } = server;
  const { cluster, marks } = instance;
  const deadline = instance.shutdownDeadline();
  const outcome =
    (await instance.attempt('shut Redis down', shutDown(server, deadline))) ??
    ((await terminate(server, deadline)) ? 'saved' : 'refused');
  const isSynchronized = marks.has('synchronized');
  if (cluster.isAvailable)
    await cluster.setValue(`${instance.resource}-saved`, outcome === 'saved' && isSynchronized ? 'yes' : 'no');
  if (outcome === 'saved') return { code: exitCode.ok };
  const mayKill =
    outcome === 'hung' ||
    !isSynchronized ||
    (await instance.attempt('look for a replica', awaitOtherCopy(server, deadline)));
  const { pid } = instance;
  if (mayKill === true || pid === undefined)
    return { code: exitCode.ok, reason: 'Redis did not shut down gracefully, and was killed' };
  return {
    code: exitCode.generic,
    reason: `refused to stop: no other server has this data, and ${await server.saveFailure()}. Fix that, or run "kill -KILL ${pid}" to discard the data [code=stop-refused]`,
  };
}

export async function stop(server: RedisServer): Promise<AgentAnswer> {
  const { instance } = server;
  const answer = instance.pid === undefined ? { code: exitCode.ok } : await endServer(server);
  if (answer.code !== exitCode.ok) return answer;
  if (!(await instance.kill())) return { code: exitCode.generic, reason: 'Redis is still running after SIGKILL' };
  instance.clearRuntime();
  await withdrawState(server);
  return answer;
}
