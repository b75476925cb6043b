/** Runs a `service` command from the shell. The daemon plans it, and this file supplies the terminal. */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { maskArguments } from '@systole/cib';
import { unspecific } from '@systole/diagnostics/outcome/wanted-state';
import { SystoleError } from '@systole/kernel';
import { defaultTimeoutMs } from '@systole/procedures/run';
import { commandLineOf } from '@systole/services/definition/equivalents';
import { type CommandResult, executeCommand, requestPlans } from '@systole/services/execution/execute';
import type { CommandHost } from '@systole/services/execution/host';
import type { ServiceCommand } from '@systole/services/planning/command';
import type { Planned } from '@systole/services/planning/plan';
import { callingJob } from '../../host/calling-job.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { onInterrupt } from '../../shell/interrupt.ts';
import { executeOn, type Host, hostOf, startRun } from '../../shell/procedure.ts';
import { waitForResult } from '../../shell/wait.ts';

/** The command line for the status and the history. */
export const commandLine = (verb: string, args: readonly string[]): string =>
  commandLineOf(maskArguments(['service', verb, ...args]));

/** Prints a step to standard error, also without a terminal, because these commands take a while. */
export const announce = (context: Context, text: string): void =>
  context.isJson ? undefined : context.terminal.error(`${text}\n`);

function commandHostOf(context: Context): Host & Host<CommandHost> {
  const base = hostOf(context);
  let stopListening: (() => void) | undefined;
  let interrupts = 0;
  return {
    ...base,
    request: (route, input) =>
      context.client.request(route, input).catch(async (error: unknown) => {
        // Only for feature set 16, which does not have this route.
        if (route !== 'planServices' || !(error instanceof SystoleError) || error.code !== 'notFound') throw error;
        const { commands } = input as { readonly commands: readonly ServiceCommand[] };
        return await (await import('./local-planner.ts')).planLocally(context, commands);
      }),
    sleep: async (ms) => {
      if (stopListening === undefined) return await base.sleep(ms);
      await sleep(ms);
      if (interrupts === 0) return;
      interrupts = 0;
      throw new SystoleError('timedOut', 'interrupted', { details: { isInterrupted: true } });
    },
    deferInterrupts: (isOn) => {
      stopListening?.();
      stopListening = isOn ? onInterrupt(() => (interrupts += 1)) : undefined;
    },
    announce: (text) => announce(context, text),
    waiting: (reason) => announce(context, `${reason} …`),
    started: () => undefined,
    choose: (question, words) => context.terminal.ask(question, words),
    needFulfilled: (touched, before) => {
      const { waitMs = defaultTimeoutMs, isForced } = context.options;
      const change = { before, after: before.cib, forecast: { touched, stops: [] }, command: '', isForced };
      return waitForResult(context, waitMs, { wanted: unspecific, change });
    },
  };
}

/** Adds what the global options and the terminal say. */
const withShellOptions = ({ options, terminal }: Context, command: ServiceCommand): ServiceCommand => ({
  isDryRun: options.isDryRun,
  isForced: options.isForced,
  mayAsk: terminal.isInteractive,
  // Only `--data` can still be relative, because it may name a Compose volume.
  ...('definition' in command && command.definition.data !== undefined && { directory: process.cwd() }),
  ...command,
});

/** The dry runs of these commands. It prints nothing. */
export const planServices = (context: Context, commands: readonly ServiceCommand[]): Promise<readonly Planned[]> =>
  executeOn(
    commandHostOf(context),
    requestPlans(commands.map((one) => withShellOptions(context, { ...one, isDryRun: true }))),
  );

/** Prints the progress, but not the answer. @returns undefined if the operator has declined. */
export async function executeService(context: Context, command: ServiceCommand): Promise<CommandResult | undefined> {
  const steps = executeCommand(withShellOptions(context, command), {
    newRun: () => startRun(context),
    callerIn: callingJob,
  });
  try {
    return await executeOn(commandHostOf(context), steps);
  } catch (error) {
    throw error instanceof SystoleError && error.details['isUsage'] === true ? new UsageError(error.message) : error;
  }
}

export async function runService(context: Context, command: ServiceCommand): Promise<void> {
  const result = await executeService(context, command);
  if (result !== undefined) context.answer(result.facts, result.text);
}
