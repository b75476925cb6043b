/** Executes this node's steps of a driven procedure (`driven/advance.ts` in `procedures`). */
import { diff, withQuorum } from '@systole/cib';
import type { Logger } from '@systole/linux/system/log';
import { isDriven, progressOf } from '@systole/procedures/driven-record';
import { advance, type Report } from '@systole/procedures/driven/advance';
import type { PeriodicCheck } from '../host/periodic-check.ts';
import type { TaskRunner } from '../host/tasks/task-runner.ts';
import type { Backend } from '../http/request/backend.ts';

const tickMs = 100;
/** A step that waits evaluates the whole CIB, which may take at most a twentieth of the daemon's time. */
const stepShare = 20;

export function procedureDriver(
  backend: Backend,
  tasks: Pick<TaskRunner, 'execute'>,
  log: Pick<Logger, 'warn'>,
): PeriodicCheck {
  const { node, wall, timeZone, request, record } = backend;
  let isBusy = false;
  let restUntil = 0;
  let report: Report | undefined;

  async function step(): Promise<void> {
    const begin = performance.now();
    const cib = withQuorum(node.cib, true);
    const remaining = node.isClusterIdle ? [] : node.remainingActions;
    const next = advance({ cib, present: { now: wall(), timeZone }, remaining }, node.self, report);
    restUntil = performance.now() + (next === undefined ? stepShare * (performance.now() - begin) : 0);
    const { procedure } = cib.status;
    if (next === undefined || procedure === undefined) return;
    const { key } = next;
    if ('task' in next) {
      report = await tasks.execute(next.task).then(
        () => ({ key }),
        (error: unknown) => ({ key, problem: (error as Error).message }),
      );
      return;
    }
    const after = next.cib.status.procedure;
    const answer = await request({
      type: 'change',
      change: diff(cib, next.cib),
      user: procedure.user,
      command: `${procedure.command}: ${procedure.step}`,
      ...(procedure.data?.['override'] === 'force' && { override: 'force' }),
    });
    const { rollback, hasEnded } = (after && progressOf(after)) ?? {};
    if (answer.ok && hasEnded === true && rollback !== undefined)
      record('warn', 'procedure.rolledBack', `"${procedure.command}" was rolled back: ${rollback.cause}`, {});
    // After any other answer, the next tick tries again.
    if (!answer.ok && (answer.code === 'invalid' || answer.code === 'refused'))
      report = { key, problem: answer.message };
  }

  const run = (): void => {
    const { quorum, isAgreed } = node.controller.state;
    if (quorum !== 'held' || !isAgreed || isBusy || performance.now() < restUntil) return;
    isBusy = true;
    step()
      .catch((error: unknown) => {
        restUntil = performance.now() + 100 * tickMs;
        log.warn({ event: 'procedure.error', err: error }, 'could not advance the procedure');
      })
      .finally(() => (isBusy = false));
  };
  const isNeeded = (): boolean =>
    isDriven(node.cib.status.procedure) && node.cib.status.procedure?.failure === undefined;
  return { intervalMs: tickMs, isNeeded, run };
}
