/** Runs the procedures of `@systole/procedures` against the daemon. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type CibVersion, compareVersions } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { executeOn, type Host as AsyncHost } from '@systole/procedures/execute';
import type { ClusterSettings, ProcedureHost, Steps } from '@systole/procedures/host';
import { isOnlyRetrying } from '@systole/procedures/retries';
import { Run } from '@systole/procedures/run';
import { warnOfDeparture } from '@systole/procedures/take-out';
import type { CommandHost } from '@systole/services/execution/host';
import type { Planning } from '@systole/services/planning/planner';
import type { Context } from './context.ts';
import { interruptible } from './interrupt.ts';
import { runIdentity } from './turn.ts';

export { executeOn };
export type Host<Of = ProcedureHost> = AsyncHost<Of>;

export const clusterSettings = (context: Context): Promise<ClusterSettings> => context.client.getNetwork();

/** The default timeout of procedures that wait for a machine to boot. */
export const bootTimeoutMs = 900_000;

export const startRun = ({ options }: Context, defaultTimeoutMs?: number): Run =>
  new Run({ ...runIdentity(), timeoutMs: options.waitMs ?? defaultTimeoutMs, isForced: options.isForced });

function versionOf(text: string): CibVersion {
  const [adminEpoch = 0, epoch = 0, updates = 0] = text.split('.').map(Number);
  return { adminEpoch, epoch, updates };
}

export function hostOf(
  context: Context,
  act: Host['act'] = () => undefined,
): Host & Host<Pick<CommandHost, 'request'>> {
  const { client, terminal } = context;
  /** The result of this command's last change, until the status reflects it. */
  let written: CibVersion | undefined;
  return {
    observe: async () => {
      const [cib, status, settings] = [await client.cib(), await client.status(), await clusterSettings(context)];
      // The status of a large cluster may lag behind the CIB.
      const shown = versionOf(status.cibVersion);
      const isCurrent = shown.epoch >= cib.version.epoch && compareVersions(shown, written ?? shown) >= 0;
      if (isCurrent) written = undefined;
      const { state, remaining } = status.transition;
      const isIdle =
        isCurrent &&
        (state === 'idle' || (compareVersions(shown, cib.version) === 0 && isOnlyRetrying(cib, remaining)));
      const isKnown = isCurrent && compareVersions(shown, cib.version) >= 0;
      const left = state === 'idle' ? [] : remaining;
      return {
        cib,
        status,
        settings,
        isIdle,
        remaining: isKnown ? left : undefined,
        now: performance.now(),
        wall: Date.now(),
      };
    },
    request: (route, input) => client.request(route, input),
    assess: async (node) => {
      const { losses, summary } = await client.getResilience({ wait: true });
      return losses.find(({ kind, name }) => kind === 'node' && name === node) ?? summary;
    },
    change: async (change, command) => {
      const { text } = await client.change(change, { command });
      written = versionOf(text);
      return text;
    },
    begin: async ({ input, ...claim }, author) => {
      await client.startProcedure({ ...claim, ...author, input: input as Readonly<Record<string, unknown>> });
    },
    control: async (runId, action) => void (await client.controlProcedure({ runId, action })),
    changeSettings: async (change, isDryRun) =>
      void (await client.changeNetwork({ change, ...(isDryRun ? { isDryRun } : {}) })),
    // A node that shuts down sets this attribute itself. The DC then tells it to leave.
    shutDown: async (node) =>
      void (await client.setAttributes({ node, values: { shutdown: String(Math.floor(Date.now() / 1000)) } })),
    act,
    sleep: (ms) => interruptible(sleep(ms), 'interrupted'),
    progress: (step) => (terminal.isTerminal && !context.isJson ? terminal.error(`${step}\n`) : undefined),
    remark: (text) => context.remark(text),
  };
}

export const execute = <Result>(
  context: Context,
  steps: Steps<Result> | Planning<Result>,
  act?: Host['act'],
): Promise<Result> => executeOn(hostOf(context, act), steps);

/** Warns if the other nodes would lose quorum without this one, and returns whether it has. */
export async function warnOfQuorumLoss(context: Context, node: string, how: 'stop' | 'fence'): Promise<boolean> {
  try {
    return await execute(context, warnOfDeparture(startRun(context), node, how));
  } catch (error) {
    if (!(error instanceof SystoleError) || 'obstacle' in error.details) throw error;
    context.remark(`warning: cannot check whether the cluster keeps quorum without ${node}: ${error.message}`);
    return true;
  }
}

/**
 * Returns whether to take the node down. Call it immediately before the request, because another command may be taking
 * a node down too. For the same reason, the check is repeated after a prompt, which can stay open for any time.
 */
export async function confirmDeparture(
  context: Context,
  node: string,
  how: 'stop' | 'fence',
  { question, isAlwaysAsked }: { readonly question: string; readonly isAlwaysAsked: boolean },
): Promise<boolean> {
  const hasWarned = await warnOfQuorumLoss(context, node, how);
  if (!context.terminal.isInteractive || !(hasWarned || isAlwaysAsked)) return true;
  if (!(await context.confirm(question))) return false;
  return hasWarned || !(await warnOfQuorumLoss(context, node, how)) || (await context.confirm(question));
}
