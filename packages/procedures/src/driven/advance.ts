/** The daemons' part of a driven procedure. Each daemon that has quorum asks what to do next, one thing at a time. */
import { type Cib, type Procedure, withProcedure } from '@systole/cib';
import { inputOf, type Progress, progressOf, withProgress } from '../driven-record.ts';
import { failProcedure, withData } from '../record.ts';
import { stateOf } from '../services.ts';
import type { Task } from '../task.ts';
import { stepsOf } from './kinds.ts';
import type { Action, Situation, Step } from './steps.ts';

/** How a task has ended, or why the cluster has refused an edit. It counts only for the action that has this `key`. */
export interface Report {
  readonly key: string;
  readonly problem?: string;
}

export type Next = { readonly key: string } & ({ readonly task: Task } | { readonly cib: Cib });

const defaultTimeoutMs = 60_000;
/** A step that waits fails before it would be reported as stalled. */
const marginMs = 30_000;
/** How long the result is kept for the command. */
const endedMs = 10_000;

export function advance(situation: Situation, self: string, report: Report | undefined): Next | undefined {
  const { cib, present } = situation;
  const { procedure } = cib.status;
  const progress = procedure && progressOf(procedure);
  const steps = procedure && progress && stepsOf(procedure.kind, inputOf(procedure));
  if (procedure === undefined || progress === undefined || steps === undefined) return undefined;
  const { runId, node, deadline = Infinity, failure, data } = procedure;
  const { position, rollback, isCancelled, hasEnded } = progress;
  // The deadline changes when an operator retries a failed action.
  const key = [runId, position, rollback?.undone, deadline].join(' ');
  if (hasEnded === true) {
    const isInCharge = node === self || stateOf(cib, present).nodeByName.get(node)?.isOnline !== true;
    return isInCharge && present.now > deadline * 1000 ? { key, cib: withProcedure(cib, undefined) } : undefined;
  }
  const action = actionAt(steps, progress);
  if (action === undefined || failure !== undefined || (action.node ?? node) !== self) return undefined;

  const moveTo = (next: Progress, base = cib): Next => ({
    key,
    cib: withProcedure(base, entered(procedure, steps, next, present.now)),
  });
  const rollBack = (cause: string): Next => moveTo({ position, rollback: { cause, undone: 0 } });
  const fail = (problem: string): Next =>
    rollback === undefined && data?.['remains'] === undefined
      ? rollBack(problem)
      : { key, cib: failProcedure(cib, procedure, problem) };
  const succeed = (base = cib): Next =>
    moveTo(
      rollback === undefined
        ? { position: position + 1 }
        : { position, rollback: { ...rollback, undone: rollback.undone + 1 } },
      base,
    );

  if (isCancelled === true && rollback === undefined && data?.['remains'] === undefined)
    return rollBack('the procedure was cancelled');
  if (procedure.step === 'starting') return moveTo(progress);
  const result = report?.key === key ? report : undefined;
  if (result?.problem !== undefined) return fail(result.problem);
  if ('task' in action) return result === undefined ? { key, task: action.task } : succeed();
  if ('edit' in action) {
    try {
      return succeed(action.edit(cib));
    } catch (error) {
      return fail((error as Error).message);
    }
  }
  const verdict = action.until(situation, procedure);
  if (verdict !== false) return verdict === true ? succeed() : fail(verdict);
  // A rollback waits for as long as it takes, because its next action relies on this one.
  const isOverdue = rollback === undefined && present.now > deadline * 1000 - marginMs;
  return isOverdue ? fail(`timed out while ${action.text}`) : undefined;
}

function actionAt(steps: readonly Step[], { position, rollback }: Progress): Action | undefined {
  if (rollback === undefined) return steps[position];
  // An edit that was not committed has changed nothing.
  const begun = steps.filter((step, index) => index < position || (index === position && 'task' in step));
  return begun.toReversed().flatMap(({ undo = [] }) => undo)[rollback.undone];
}

function entered(procedure: Procedure, steps: readonly Step[], progress: Progress, now: number): Procedure {
  const action = actionAt(steps, progress);
  const after = (ms: number): number => Math.ceil((now + ms) / 1000);
  const isForward = progress.rollback === undefined;
  if (action === undefined) {
    const ended = { ...procedure, step: isForward ? 'finished' : 'rolled back', deadline: after(endedMs) };
    return withProgress(withData(ended, { remains: undefined }), { ...progress, hasEnded: true });
  }
  const step = isForward ? action.text : `rolling back: ${action.text}`;
  const remains = (isForward ? steps[progress.position]?.remains : undefined) ?? procedure.data?.['remains'];
  const deadline = after((action.timeoutMs ?? defaultTimeoutMs) + marginMs);
  return withProgress(withData({ ...procedure, step, deadline }, { remains }), progress);
}
