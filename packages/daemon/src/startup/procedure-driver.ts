/** Executes this node's steps of the driven procedures (`driven/advance.ts` in `procedures`). */
import {
  diff,
  mustWaitFor,
  type Procedure,
  procedureOfRun,
  proceduresIn,
  turnRequestOf,
  withQuorum,
} from '@systole/cib';
import type { Logger } from '@systole/linux/system/log';
import type { TaskRunner } from '@systole/machine/task-runner';
import { isDriven, isForced, progressOf } from '@systole/procedures/driven-record';
import type { Situation } from '@systole/procedures/driven-steps';
import { Driver, isRefusal, stepOrigin } from '@systole/procedures/driven/driver';
import { verifiedKinds } from '@systole/services/execution/verified-kinds';
import { nodeAddresses } from '@systole/status/membership';
import type { PeriodicCheck } from '../host/runtime/periodic-check.ts';
import type { Backend } from '../http/request/backend.ts';
import { fulfil } from './procedure-requests.ts';

const tickMs = 100;
/** The steps that wait are evaluated together. One may take a twentieth of the daemon's time, and several a tenth. */
const timeShare = { one: 20, several: 10 };
const retryMs = 10_000;

interface DrivenRun {
  readonly driver: Driver;
  isWaiting: boolean;
  /** After an error. */
  retryAt: number;
}

/** The ban of a failed procedure is still lifted if its node is lost. */
const needsDriver = (procedure: Procedure): boolean =>
  isDriven(procedure) && (procedure.failure === undefined || procedure.data?.['ban'] !== undefined);

export function procedureDriver(
  backend: Backend,
  tasks: Pick<TaskRunner, 'execute'>,
  log: Pick<Logger, 'warn'>,
): PeriodicCheck {
  const { node, wall, timeZone, request, record } = backend;
  const runs = new Map<string, DrivenRun>();
  /** The procedures with a move in progress, by run id. A task may outlast a procedure that was abandoned. */
  const busy = new Map<string, Procedure>();
  /** When the steps that wait are evaluated again. */
  let restUntil = 0;
  const mayStart = (procedure: Procedure): boolean =>
    busy
      .values()
      .every((other) => !mustWaitFor(other, turnRequestOf(procedure)) || !mustWaitFor(procedure, turnRequestOf(other)));
  const addressOf = (name: string): string | undefined =>
    nodeAddresses(backend).find((one) => one.name === name)?.address;

  async function step(runId: string, own: DrivenRun, situation: Situation): Promise<void> {
    const { driver } = own;
    const { cib } = situation;
    const next = driver.next(situation, runId);
    own.isWaiting = next === undefined;
    const procedure = procedureOfRun(cib.status, runId);
    if (next === undefined || procedure === undefined) return;
    const { key } = next;
    if ('task' in next) {
      const report = await tasks.execute(next.task).then(
        (output) => ({ key, output }),
        (error: unknown) => ({ key, problem: (error as Error).message }),
      );
      return driver.report(report);
    }
    if ('request' in next) return driver.report({ key, reply: await fulfil(backend, next.request) });
    const after = procedureOfRun(next.cib.status, runId);
    const answer = await request({
      type: 'change',
      change: diff(cib, next.cib),
      user: procedure.user,
      command: `${procedure.command}: ${procedure.step}`.slice(0, 4000),
      origin: stepOrigin(procedure, verifiedKinds) ?? { type: 'other' },
      ...(isForced(procedure) && { override: 'force' }),
    });
    if (answer.ok && after !== undefined) recordResult(after);
    if (!answer.ok && isRefusal(answer.code, answer.details)) driver.report({ key, problem: answer.message });
  }

  /** The command may no longer be there to report it. */
  function recordResult(procedure: Procedure): void {
    const { rollback, hasEnded, hasStopped, warnings = [] } = progressOf(procedure) ?? {};
    if (hasEnded !== true) return;
    const command = `"${procedure.command}"`;
    if (rollback !== undefined && hasStopped === true)
      record('warn', 'procedure.stopped', `${command} has failed: ${rollback.cause}`, {});
    else if (rollback !== undefined)
      record('warn', 'procedure.rolledBack', `${command} was rolled back: ${rollback.cause}`, {});
    for (const text of warnings) record('warn', 'procedure.warning', `${command}: ${text}`, {});
  }

  const run = (): void => {
    const { quorum, isAgreed } = node.controller.state;
    const procedures = proceduresIn(node.cib.status).filter(needsDriver);
    for (const runId of runs.keys()) if (!procedures.some((one) => one.runId === runId)) runs.delete(runId);
    if (quorum !== 'held' || !isAgreed) return;
    const begin = performance.now();
    const isRested = begin >= restUntil;
    const remaining = node.isClusterIdle ? [] : node.remainingActions;
    const situation = { cib: withQuorum(node.cib, true), present: { now: wall(), timeZone }, remaining, addressOf };
    for (const procedure of procedures) {
      const own = runs.getOrInsertComputed(procedure.runId, () => ({
        driver: new Driver(node.self, verifiedKinds),
        isWaiting: false,
        retryAt: 0,
      }));
      const isDue = begin >= own.retryAt && (isRested || !own.isWaiting);
      if (busy.has(procedure.runId) || !isDue || !mayStart(procedure)) continue;
      busy.set(procedure.runId, procedure);
      step(procedure.runId, own, situation)
        .catch((error: unknown) => {
          own.retryAt = performance.now() + retryMs;
          log.warn({ event: 'procedure.error', err: error }, 'could not advance the procedure');
        })
        .finally(() => busy.delete(procedure.runId));
    }
    const end = performance.now();
    if (isRested) restUntil = end + (procedures.length > 1 ? timeShare.several : timeShare.one) * (end - begin);
  };
  return { intervalMs: tickMs, isNeeded: () => proceduresIn(node.cib.status).some(needsDriver), run };
}
