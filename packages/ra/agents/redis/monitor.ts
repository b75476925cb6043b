/** The monitor of `ocf:systole:redis`. */
import { exitCode } from '@systole/kernel';
import { fullDisk, now } from '../../drivers/replication/instance.ts';
import { reportLags } from '../../drivers/replication/lags.ts';
import { awaiting } from '../../drivers/replication/steps.ts';
import { withdraw } from '../../src/replication/actions.ts';
import { standbysInSync, scores, type Steps, type View } from '../../src/replication/member.ts';
import { tendPrimary, tendUnreadablePrimary } from '../../src/replication/primary.ts';
import { tendStandby } from '../../src/replication/standby.ts';
import type { AgentAnswer } from '../../src/resident.ts';
import { enableAof, repairAof } from './aof.ts';
import type { Reply } from './connection.ts';
import { memberOf } from './driver.ts';
import { reportKept } from './files.ts';
import { verifyGate } from './gate.ts';
import type { Info } from './info.ts';
import { linkProblem, updateLink } from './link.ts';
import { repeatedCopies } from './repeated-copies.ts';
import { isInfo, isUnreadable, type RedisServer } from './server.ts';
import { checkKey } from './settings.ts';

/** A rewrite of the append-only file that has failed is repeated after this time. */
const rewritePauseMs = 60_000;

/** A server keeps running while the cluster is unavailable. */
function update<Result>({ instance }: RedisServer, steps: (view: View) => Steps<Result>): Promise<Result | undefined> {
  const work = instance.cluster.view().then((view) => instance.perform(steps(view)));
  return instance.attempt('update the replication state', work);
}

/** Applies the parameters to the running server. Returns what keeps it from replicating. */
export async function applySettings(server: RedisServer, info: Info): Promise<string | undefined> {
  await server.instance.attempt('enable the append-only file', enableAof(server, info));
  return await linkProblem(server, info);
}

/** Returns what keeps it from replicating. It can still be promoted if it has the newest data. */
export async function tendReplica(server: RedisServer, info: Info): Promise<string | undefined> {
  const { instance } = server;
  const problem = await applySettings(server, info);
  const closedPort =
    problem === undefined ? await instance.attempt('update the replication link', updateLink(server, info)) : undefined;
  const observed = await update(server, function* (view) {
    yield* tendStandby(memberOf(server), info, view);
    return { failingCopies: yield* awaiting(repeatedCopies(server, info, view)) };
  });
  if (problem !== undefined && observed === undefined && instance.cluster.isAvailable)
    await instance.perform(instance.cluster.report(`broken: ${problem}`));
  return problem ?? closedPort ?? observed?.failingCopies;
}

/** A restart would not fix a changed password or a connection leak, and would hit all servers together. */
async function unreadable(server: RedisServer, reply: Reply): Promise<AgentAnswer> {
  const { instance } = server;
  const { marks, cluster } = instance;
  const [isPromoted, cause] = [marks.has('promoted'), await server.describe(reply)];
  if (server.isHung(reply)) {
    marks.set('hung', '');
    return { code: isPromoted ? exitCode.failedPromoted : exitCode.generic, reason: cause };
  }
  if (isPromoted) await update(server, (view) => tendUnreadablePrimary(memberOf(server), view));
  else {
    await instance.perform(cluster.setScore(scores.never));
    await instance.perform(cluster.report(`broken: ${cause}`));
  }
  const reason = marks.has('busy') ? `unavailable: ${cause}` : cause;
  return { code: isPromoted ? exitCode.degradedPromoted : exitCode.degraded, reason };
}

const aofDamage = ({ instance, settings }: RedisServer): string | undefined =>
  instance.marks.has('aof-damaged')
    ? `the append-only file may be damaged after a write error, and has not been rewritten yet; that needs free space in ${settings.directory}, or run BGREWRITEAOF`
    : undefined;

async function refusedWrite(server: RedisServer, reply: Reply): Promise<AgentAnswer> {
  const { instance } = server;
  if (isUnreadable(reply)) return await unreadable(server, reply);
  const unavailable = (cause: string): AgentAnswer => ({
    code: exitCode.degradedPromoted,
    reason: `unavailable: ${cause}`,
  });
  if (reply.text.startsWith('NOREPLICAS'))
    return unavailable('Redis refuses writes until a replica reconnects, or its node has been fenced');
  // A replica would refuse them too, as when maxmemory is reached.
  if (!reply.text.startsWith('MISCONF')) return unavailable(`Redis refuses writes: ${reply.text}`);
  const reason = `Redis refuses writes: ${await server.saveFailure()}`;
  const view = await instance.attempt('look for a replica', instance.cluster.view());
  return view && standbysInSync(instance, view).length > 0
    ? { code: exitCode.failedPromoted, reason }
    : unavailable(reason);
}

async function monitorPrimary(server: RedisServer, info: Info): Promise<AgentAnswer> {
  const { instance, settings } = server;
  if (!instance.marks.has('promoted')) {
    instance.marks.delete('synchronized');
    return { code: exitCode.failedPromoted, reason: 'this replica was promoted outside the cluster' };
  }
  const problem = await applySettings(server, info);
  await verifyGate(server);
  const surveyedAt = now();
  const state = await update(server, (view) => tendPrimary(memberOf(server), info, view));
  if (state !== undefined) await reportLags(instance, memberOf(server), surveyedAt);
  // Redis treats this as a write, although it changes nothing.
  const reply = await server.ask(['SETRANGE', checkKey, '0', '']);
  if (reply.type !== 'answer') return await refusedWrite(server, reply);
  const unguarded = `cannot stop writes in a split brain; allow CONFIG SET in ${settings.config}`;
  const reason = aofDamage(server) ?? problem ?? (state?.isGuarded === false ? unguarded : undefined);
  return reason === undefined ? { code: exitCode.promoted } : { code: exitCode.degradedPromoted, reason };
}

export async function withdrawState(server: RedisServer): Promise<void> {
  const { instance } = server;
  if (!instance.cluster.isAvailable) return;
  await instance.perform(withdraw(memberOf(server)));
  await reportLags(instance, memberOf(server), now());
}

export async function monitor(server: RedisServer): Promise<AgentAnswer> {
  const { instance, settings } = server;
  const { marks, cluster } = instance;
  if (instance.pid === undefined) {
    if (!marks.has('pid')) return { code: exitCode.notRunning };
    await withdrawState(server);
    const reason = await fullDisk(settings.directory);
    return { code: exitCode.notRunning, ...(reason !== undefined && { reason }) };
  }
  const info = await server.read();
  if (!isInfo(info)) return await unreadable(server, info);
  for (const mark of ['hung', 'busy']) marks.delete(mark);
  if (cluster.isAvailable) await instance.attempt('report the kept data', reportKept(server));
  await repairAof(server, info, rewritePauseMs);
  if (info.isPrimary) return await monitorPrimary(server, info);
  marks.delete('promoted');
  const problem = await tendReplica(server, info);
  await reportLags(instance, memberOf(server), now());
  const reason = aofDamage(server) ?? problem;
  return reason === undefined ? { code: exitCode.ok } : { code: exitCode.degraded, reason };
}
