/** Has the daemons run the procedure of a command, and reports its progress. */
import type { Cib } from '@systole/cib';
import { defined, SystoleError } from '@systole/kernel';
import { begin, watchOrCancel } from '@systole/procedures/driven-command';
import type { DrivenClaim, Progress } from '@systole/procedures/driven-record';
import type { Step } from '@systole/procedures/driven-steps';
import type { Run } from '@systole/procedures/run';
import type { ServiceCommand } from '../planning/command.ts';
import type { ServicePlan } from '../planning/plan.ts';
import { kinds } from '../steps/kinds.ts';
import type { ServiceMemory } from '../steps/memory.ts';
import { type Call, type Execution, forward, host, intercepted } from './host.ts';
import { withFailureLogs } from './logs.ts';
import type { Seen } from './observe.ts';

/** The execution of one plan. */
export interface Session {
  readonly command: ServiceCommand;
  /** The command's first plan, which has the differences of all its parts. */
  readonly plan: ServicePlan;
  readonly run: Run;
  /** The cluster just before the plan was made. */
  readonly before: Seen;
  readonly callerIn: ((cib: Cib) => string | undefined) | undefined;
}

interface Watcher {
  /** The line to print for an announced step, or for one of a rollback. Without this function, only a terminal shows the steps. */
  readonly describe?: ((step: string, isRollback: boolean) => string | undefined) | undefined;
  /** Runs between two observations. */
  readonly poll?: (() => Execution) | undefined;
}

/** Returns the final progress. Ctrl-C rolls the procedure back. */
export function* watch(
  claim: DrivenClaim,
  { run, plan, before, callerIn }: Session,
  { describe, poll }: Watcher,
): Execution<Progress<ServiceMemory>> {
  const steps = kinds.stepsOf(claim.kind, claim.input, claim.node) ?? [];
  const seen = { line: '', isInterrupted: false };
  function* answer(call: Call): Execution<unknown> {
    if (call.name === 'progress' && describe !== undefined) {
      const [text, at] = call.args as [string, Progress?];
      const isRollback = at?.rollback !== undefined;
      const line =
        isRollback || at === undefined || isAnnounced(steps, text, at) ? describe(text, isRollback) : undefined;
      return line === undefined || line === seen.line ? undefined : yield* host('announce', (seen.line = line));
    }
    try {
      if (call.name === 'sleep' && poll !== undefined) yield* poll();
      return yield* forward(call);
    } catch (error) {
      seen.isInterrupted ||= error instanceof SystoleError && error.details['isInterrupted'] === true;
      throw error;
    }
  }
  const { runId } = run.options;
  yield* host('deferInterrupts', true);
  try {
    yield* begin(run, { ...claim, ...defined({ caller: callerIn?.(before.cib) }) });
    yield* host('started', plan, runId);
    const result = yield* withFailureLogs(yield* intercepted(watchOrCancel(run, runId), answer));
    const { rollback, isCancelled } = result;
    return rollback !== undefined && isCancelled === true && seen.isInterrupted && rollback.node === undefined
      ? { ...result, rollback: { ...rollback, cause: 'interrupted', code: 'failed' } }
      : result;
  } finally {
    yield* host('deferInterrupts', false);
  }
}

/** Consecutive steps share their text, and only its first appearance is reported. A later round has described itself. */
const isAnnounced = (steps: readonly Step[], text: string, { round = 0, awaited }: Progress): boolean =>
  round > 0 || awaited !== undefined || steps.some((step) => step.isAnnounced === true && step.text === text);
