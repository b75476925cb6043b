/** Has the daemons run the procedure of a `service` command, and reports its progress. */
import { setTimeout as sleep } from 'node:timers/promises';
import { maskArguments } from '@systole/cib';
import { defined, sh, SystoleError } from '@systole/kernel';
import { begin, watchOrCancel } from '@systole/procedures/driven-command';
import type { DrivenClaim, Progress } from '@systole/procedures/driven-record';
import type { Step } from '@systole/procedures/driven-steps';
import { kinds } from '@systole/services/steps/kinds';
import type { ServiceMemory } from '@systole/services/steps/memory';
import { ServiceTurn } from '@systole/services/steps/turn';
import { callingJob } from '../../host/calling-job.ts';
import type { Context } from '../../shell/context.ts';
import { onInterrupt } from '../../shell/interrupt.ts';
import { executeOn, hostOf, startRun } from '../../shell/procedure.ts';
import { announce, withFailureLogs } from './report.ts';

interface Watcher {
  /** Receives the announced steps, and those of a rollback. Without it, all steps are shown on a terminal. */
  readonly progress?: (step: string, isRollback: boolean) => void;
  /** Called between two observations. */
  readonly poll?: () => Promise<void>;
}

/** The history accepts 4096 characters, including the step. */
const commandLengthMax = 3000;

/** The command line for the status and the history. */
export const commandLine = (verb: string, args: readonly string[]): string =>
  maskArguments(['service', verb, ...args])
    .map((word) => sh`${word}`)
    .join(' ')
    .slice(0, commandLengthMax);

/** Every procedure but a removal requires `write cib`, as a survey does. @throws SystoleError `permission` */
async function needPermissionToWait({ client }: Context, kind: string, name: string): Promise<void> {
  if (kind === 'service-remove') return;
  const { quorate, procedure } = await client.status();
  if (quorate && procedure !== undefined) await client.surveyService({ name });
}

/** Runs `attempt` when no other procedure is in the way, and again if one was faster. Its checks are then current. */
export async function inTurn<Result>(
  context: Context,
  kind: string,
  service: string,
  attempt: () => Promise<Result>,
): Promise<Result> {
  if (context.options.isDryRun) return await attempt();
  await needPermissionToWait(context, kind, service);
  const progress = (text: string): void => {
    announce(context, `${text} …`);
    context.onWait?.(text);
  };
  const host = { ...hostOf(context), progress };
  const turn = new ServiceTurn(kind, service);
  for (;;) {
    const holder = await executeOn(host, turn.wait(startRun(context)));
    try {
      return await attempt();
    } catch (error) {
      if (holder !== undefined || !turn.noteRefusal(error)) throw error;
    }
  }
}

/** Returns the final progress. Ctrl-C rolls the procedure back. */
export async function runService(
  context: Context,
  claim: DrivenClaim,
  { progress, poll }: Watcher = {},
): Promise<Progress<ServiceMemory>> {
  let [interrupts, handled] = [0, 0];
  const stopListening = onInterrupt(() => (interrupts += 1));
  const base = hostOf(context);
  const steps = kinds.stepsOf(claim.kind, claim.input, claim.node) ?? [];
  const host = {
    ...base,
    progress: (text: string, at?: Progress) => {
      if (progress === undefined) return base.progress(text);
      if (at?.rollback !== undefined) progress(text, true);
      else if (at === undefined || isAnnounced(steps, text, at)) progress(text, false);
    },
    sleep: async (ms: number): Promise<void> => {
      await Promise.all([sleep(ms), poll?.()]);
      if (handled === interrupts) return;
      handled = interrupts;
      throw new SystoleError('timedOut', 'interrupted', { details: { isInterrupted: true } });
    },
  };
  const run = startRun(context);
  const execute = async (): Promise<Progress> => {
    const caller = callingJob(await context.client.cib());
    await executeOn(host, begin(run, { ...claim, ...defined({ caller }) }));
    return await executeOn(host, watchOrCancel(run, run.options.runId));
  };
  const result = await withFailureLogs(context, await execute().finally(stopListening));
  const { rollback, isCancelled } = result;
  const isInterrupted = rollback !== undefined && isCancelled === true && interrupts > 0 && rollback.node === undefined;
  return isInterrupted ? { ...result, rollback: { ...rollback, cause: 'interrupted', code: 'failed' } } : result;
}

/** Consecutive steps share their text, and only its first appearance is reported. A later round has described itself. */
const isAnnounced = (steps: readonly Step[], text: string, { round = 0, awaited }: Progress): boolean =>
  round > 0 || awaited !== undefined || steps.some((step) => step.isAnnounced === true && step.text === text);

/** Prints the steps even without a terminal, so that the log of a pipeline shows them. A rollback is announced once. */
export function announcing(context: Context): NonNullable<Watcher['progress']> {
  let last = '';
  return (step, isRollback) => {
    const text = isRollback ? 'Rolling back …' : `${step.charAt(0).toUpperCase()}${step.slice(1)} …`;
    if (text !== last) announce(context, (last = text));
  };
}
