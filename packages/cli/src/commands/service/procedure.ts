/** Runs the procedure of a `service` command. The daemons drive it if they can, and otherwise the command runs the same steps. */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeProcedure, isServiceProcedure, maskArguments, type Procedure } from '@systole/cib';
import { sh, SystoleError } from '@systole/kernel';
import { watchOrCancel } from '@systole/procedures/driven-command';
import type { DrivenClaim, Progress } from '@systole/procedures/driven-record';
import type { Reply, Request } from '@systole/procedures/driven-requests';
import type { Step } from '@systole/procedures/driven-steps';
import { driveHere } from '@systole/procedures/driven/drive-here';
import { kinds } from '@systole/services/steps/kinds';
import type { ServiceMemory } from '@systole/services/steps/memory';
import { ServiceTurn, storeService } from '@systole/services/steps/turn';
import { present } from '../../host/time-zone.ts';
import type { Context } from '../../shell/context.ts';
import { ignoreRequestError } from '../../shell/failure.ts';
import { interrupt, onInterrupt } from '../../shell/interrupt.ts';
import { executeOn, hostOf, startRun } from '../../shell/procedure.ts';
import { survey } from '../../shell/survey.ts';
import { announce } from './report.ts';

export interface Turn {
  /** The procedure that keeps the turn, if any. */
  readonly holder: Procedure | undefined;
}

interface Watcher {
  /** Receives the announced steps, and those of a rollback. Without it, all steps are shown on a terminal. */
  readonly progress?: (step: string, isRollback: boolean) => void;
  /** Called between two observations. */
  readonly poll?: () => Promise<void>;
  /** Called before the command executes the steps for a user who may not run procedures. It can refuse by throwing. */
  readonly checkPermissions?: () => void;
}

/** The history accepts 4096 characters, including the step. */
const commandLengthMax = 3000;

/** Services can be added and removed during the procedure of a node, which may take hours. */
const mayBypass = (kind: string, other: Procedure): boolean =>
  (kind === 'service-add' || kind === 'service-remove') && !isServiceProcedure(other);

/** The command line for the status and the history. */
export const commandLine = (verb: string, args: readonly string[]): string =>
  maskArguments(['service', verb, ...args])
    .map((word) => sh`${word}`)
    .join(' ')
    .slice(0, commandLengthMax);

/** Runs `attempt` when no other procedure is in the way, and again if one has taken the turn first. Its checks are then current. */
export async function inTurn<Result>(
  context: Context,
  kind: string,
  service: string,
  attempt: (turn: Turn) => Promise<Result>,
): Promise<Result> {
  if (context.options.isDryRun) return await attempt({ holder: undefined });
  const host = { ...hostOf(context), progress: (text: string) => announce(context, `${text} …`) };
  const turn = new ServiceTurn(service);
  for (;;) {
    const holder = await executeOn(
      host,
      turn.wait(startRun(context), (other) => !mayBypass(kind, other)),
    );
    try {
      return await attempt({ holder });
    } catch (error) {
      if (holder !== undefined || !turn.noteRefusal(error)) throw error;
    }
  }
}

/** Returns the final progress. Ctrl-C rolls the procedure back. */
export async function runService(
  context: Context,
  { holder }: Turn,
  claim: DrivenClaim,
  { progress, poll, checkPermissions }: Watcher = {},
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
    request: (request: Request) => fulfil(context, request),
    sleep: async (ms: number): Promise<void> => {
      await Promise.all([sleep(ms), poll?.()]);
      if (handled === interrupts) return;
      handled = interrupts;
      throw new SystoleError('timedOut', 'interrupted', { details: { isInterrupted: true } });
    },
  };
  // No daemon would continue the steps, so a closed terminal or a timeout of the caller is handled like Ctrl-C.
  const onSignal = (): void => void (interrupts === 0 && interrupt());
  const here = async (): Promise<Progress> => {
    process.on('SIGTERM', onSignal).on('SIGHUP', onSignal);
    return await executeOn(host, driveHere(startRun(context), claim, kinds)).finally(() =>
      process.off('SIGTERM', onSignal).off('SIGHUP', onSignal),
    );
  };
  const execute = async (): Promise<Progress> => {
    if (holder !== undefined && mayBypass(claim.kind, holder)) {
      context.remark(
        `note: ${describeProcedure(holder)} is in progress, so the cluster cannot continue this command if it is killed`,
      );
      return await here();
    }
    const run = startRun(context);
    try {
      await executeOn(host, storeService(run, claim));
    } catch (error) {
      // An ACL may allow the removal of a service, but no procedures.
      if (!(error instanceof SystoleError) || error.code !== 'permission' || claim.kind !== 'service-remove')
        throw error;
      checkPermissions?.();
      return await here();
    }
    return await executeOn(host, watchOrCancel(run, run.options.runId));
  };
  const result = await execute().finally(stopListening);
  const { rollback, isCancelled } = result;
  const isInterrupted = rollback !== undefined && isCancelled === true && interrupts > 0 && rollback.node === undefined;
  return isInterrupted ? { ...result, rollback: { ...rollback, cause: 'interrupted', code: 'timedOut' } } : result;
}

/** Consecutive steps share their text, and only its first appearance is reported. A later round has described itself. */
const isAnnounced = (steps: readonly Step[], text: string, { round = 0 }: Progress): boolean =>
  round > 0 || steps.some((step) => step.isAnnounced === true && step.text === text);

async function fulfil(context: Context, request: Request): Promise<Reply> {
  const { client } = context;
  const attempt = async (): Promise<Reply> => {
    switch (request.type) {
      case 'survey':
        return { surveys: (await survey(context, request.survey)).nodes };
      case 'logs':
        return { logs: (await client.getResourceLogs({ resource: request.resource, lines: request.lines })).logs };
      case 'cleanUp':
        for (const target of request.targets) await client.cleanUp(target);
        return { isCleaned: true };
      case 'settle': {
        const { settled } = await import('@systole/diagnostics/decision/stranded-services');
        return { settled: settled(request.cib, present()) };
      }
    }
  };
  return (await attempt().catch(ignoreRequestError)) ?? {};
}

/** Prints the steps even without a terminal, so that the log of a pipeline shows them. A rollback is announced once. */
export function announcing(context: Context): NonNullable<Watcher['progress']> {
  let last = '';
  return (step, isRollback) => {
    const text = isRollback ? 'Rolling back …' : `${step.charAt(0).toUpperCase()}${step.slice(1)} …`;
    if (text !== last) announce(context, (last = text));
  };
}
