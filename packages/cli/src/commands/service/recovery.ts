/** `systole service promote` and `rejoin`: the two decisions about a copy of the data that the agents leave to an operator. */
import { attributesOn, copyRecordOf, currentCopies, parseReplication, replicationAttribute } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import {
  endOfData,
  isStopped,
  planPromotion,
  planRejoin,
  type RecordedDatabase,
  recordedDatabases,
  type Recovery,
  type RecoveryPlan,
  refusePromotion,
} from '@systole/services/planning/database-recovery';
import { primaryOf } from '@systole/services/definition/database-servers';
import { serviceNamed } from '@systole/services/parts';
import { liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { until, type Wait } from '../../shell/until.ts';

const timeoutMs = 180_000;
const pollMs = 300;
/** A server notices within this time that it has no primary, and a report may be left over from before the command. */
const reportMs = 20_000;
/** Retries of other services can keep the cluster busy indefinitely. */
const settleMs = 15_000;

/** The advice of an agent names its primitive, unless a `service` command has marked the clone. */
async function databaseNamed(context: Context, name: string): Promise<RecordedDatabase | undefined> {
  const { configuration } = await liveCib(context);
  return recordedDatabases(configuration).find((one) => one.name === name || one.resource === name);
}

async function observe(context: Context, database: RecordedDatabase, node: string): Promise<Recovery> {
  const [cib, report] = await Promise.all([liveCib(context), context.client.status()]);
  return { cib, report, database, node };
}

/** A log has no progress line, so it gets the reason for the wait once. */
function waitFor(context: Context, what: string): Wait {
  if (!context.terminal.isTerminal) context.remark(`waiting for ${what}`);
  return { what, timeoutMs, pollMs, terminal: context.terminal };
}

/** Asks for confirmation, and records the decision unless the record has changed meanwhile. Returns its consequences if it has done so. */
async function decide(
  context: Context,
  seen: Recovery,
  plan: (recovery: Recovery) => RecoveryPlan,
): Promise<string | undefined> {
  const { database, node } = seen;
  const { record, consequences } = plan(seen);
  if (context.options.isDryRun) {
    context.answer({ service: database.name, changed: true, loss: consequences }, consequences);
    return undefined;
  }
  if (context.options.isForced) context.remark(consequences);
  else if (!(await context.confirm(`${consequences}\nContinue?`))) return undefined;
  // The operator may have taken a long time.
  plan(await observe(context, database, node));
  const replace = { expected: copyRecordOf(seen.cib, database.resource), record };
  if ((await context.client.accessCopies({ resource: database.resource, replace })).hasConflict === true)
    throw new SystoleError(
      'conflict',
      `the copies of ${database.name} have changed, so nothing was done; see: systole status`,
    );
  return consequences;
}

async function promoteDatabase(context: Context, database: RecordedDatabase, node: string): Promise<void> {
  const { name: service, resource } = database;
  let seen = await observe(context, database, node);
  if (primaryOf(seen.report, resource) === node)
    return context.answer(
      { service, changed: false },
      `${node} is already the primary of ${service}; nothing to change`,
    );
  await until({ what: `the position of ${node}`, timeoutMs: reportMs, pollMs }, async () => {
    seen = await observe(context, database, node);
    refusePromotion(seen);
    return isStopped(database) || endOfData(seen, node) !== undefined;
  });
  const loss = await decide(context, seen, planPromotion);
  if (loss === undefined) return;
  if (isStopped(database))
    return context.answer(
      { service, changed: true, loss },
      `${service} is stopped, and will start with ${node} as its primary.`,
    );
  const settledBy = performance.now() + settleMs;
  const primary = await until(waitFor(context, `${node} to be promoted`), async () => {
    const now = await observe(context, database, node);
    const isSettled = now.report.transition.state === 'idle' || performance.now() > settledBy;
    const [recorded] = currentCopies(copyRecordOf(now.cib, resource));
    return isSettled && recorded !== undefined && recorded === primaryOf(now.report, database.resource) && recorded;
  });
  if (primary === undefined)
    throw new SystoleError(
      'timedOut',
      `${node} has not been promoted after ${timeoutMs / 1000} s; see: systole status`,
    );
  context.answer({ service, changed: true, done: true, primary, loss }, `${primary} is the primary of ${service}.`);
}

export async function promote(context: Context, name: string, node: string): Promise<void> {
  const database = await databaseNamed(context, name);
  if (database !== undefined) return await promoteDatabase(context, database, node);
  await (await import('./volume-repair.ts')).promote(context, name, node);
}

/** A long copy is not an error. Returns a sentence that describes the state of the node. */
async function awaitStandby(context: Context, database: RecordedDatabase, node: string): Promise<string> {
  let replication: ReturnType<typeof parseReplication>;
  let workedAt = performance.now();
  const text = await until(waitFor(context, `${node} to copy the data`), async () => {
    const now = await observe(context, database, node);
    const { copies, requests } = copyRecordOf(now.cib, database.resource);
    replication = parseReplication(attributesOn(now.cib, node).get(replicationAttribute(database.resource)));
    if (replication?.state !== 'broken') workedAt = performance.now();
    else if (performance.now() - workedAt > reportMs)
      throw new SystoleError('failed', `replication to ${node} is broken: ${replication.cause}`);
    if (Object.hasOwn(requests, node)) return false;
    if (replication?.state === 'asynchronous')
      return `${node} is an asynchronous standby of ${primaryOf(now.report, database.resource)}.`;
    const role = database.protocol === 'assignment' ? 'the synchronous standby' : 'a standby';
    return (
      copies[node] === 'current' &&
      replication?.state === 'in-sync' &&
      `${node} is ${role} of ${primaryOf(now.report, database.resource)}, and is in sync.`
    );
  });
  if (text !== undefined) return text;
  if (replication === undefined)
    throw new SystoleError('timedOut', `the server has not started on ${node}; see: systole status`);
  return `${node} is not in sync yet. The copy continues in the background; for its progress, see: systole status`;
}

export async function rejoin(context: Context, name: string, node: string): Promise<void> {
  const database = await databaseNamed(context, name);
  if (database === undefined) {
    const { volume } = serviceNamed((await liveCib(context)).configuration, name);
    const advice = volume === undefined ? '' : '; its volume resynchronizes by itself';
    throw refused(`${name} is not a replicated PostgreSQL, MariaDB or Redis database${advice}`);
  }
  if ((await decide(context, await observe(context, database, node), planRejoin)) === undefined) return;
  // A server that could not start with its old data is tried again immediately.
  await context.client.cleanUp({ resource: database.name, node });
  const text = await awaitStandby(context, database, node);
  context.answer({ service: database.name, changed: true, done: true, text }, text);
}
