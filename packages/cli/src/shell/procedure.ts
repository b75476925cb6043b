/** Runs the procedures of `@systole/language` against the daemon. */
import { setTimeout as sleep } from 'node:timers/promises';
import { SystoleError } from '@systole/kernel';
import type { ClusterSettings, ProcedureHost, Steps } from '@systole/procedures/host';
import { Run } from '@systole/procedures/run';
import type { Context } from './context.ts';
import { interruptible } from './interrupt.ts';
import { runIdentity } from './turn.ts';

type Host = {
  readonly [Name in keyof ProcedureHost]: (
    ...args: Parameters<ProcedureHost[Name]>
  ) => ReturnType<ProcedureHost[Name]> | Promise<ReturnType<ProcedureHost[Name]>>;
};

export async function clusterSettings(context: Context): Promise<ClusterSettings> {
  const { members, quorum, ...network } = await context.client.network();
  if (members === undefined || quorum === undefined)
    throw new SystoleError('refused', 'the running daemon is too old for this command; upgrade and restart it');
  return { ...network, members, quorum };
}

export const startRun = ({ options }: Context): Run =>
  new Run({ ...runIdentity(), timeoutMs: options.waitMs, isForced: options.isForced });

function hostOf(context: Context, restartDaemon: Host['restartDaemon']): Host {
  const { client, terminal } = context;
  return {
    observe: async () => {
      const [cib, status, settings] = [await client.cib(), await client.status(), await clusterSettings(context)];
      // The status of a large cluster may lag behind the CIB.
      const isCurrent = Number(status.cibVersion.split('.')[1]) >= cib.version.epoch;
      const isIdle = isCurrent && status.transition.state === 'idle';
      return { cib, status, settings, isIdle, now: performance.now(), wall: Date.now() };
    },
    assess: async (node) => {
      const { losses, summary } = await client.resilience({ wait: true });
      return losses.find(({ kind, name }) => kind === 'node' && name === node) ?? summary;
    },
    change: async (change, command) => (await client.change(change, { command })).text,
    changeSettings: async (change, isDryRun) => void (await client.changeNetwork(change, isDryRun)),
    // A node that shuts down sets this attribute itself. The DC then tells it to leave.
    shutDown: async (node) =>
      void (await client.setAttributes({ node, values: { shutdown: String(Math.floor(Date.now() / 1000)) } })),
    restartDaemon,
    sleep: (ms) => interruptible(sleep(ms), 'interrupted'),
    progress: (step) => (terminal.isTerminal && !context.isJson ? terminal.error(`${step}\n`) : undefined),
    remark: (text) => context.remark(text),
  };
}

export async function execute<Result>(
  context: Context,
  steps: Steps<Result>,
  restartDaemon: Host['restartDaemon'] = () => undefined,
): Promise<Result> {
  const host = hostOf(context, restartDaemon);
  let next = steps.next();
  while (next.done !== true) {
    const { name, args } = next.value;
    const answer = Promise.try(host[name] as (...given: readonly unknown[]) => unknown, ...args);
    next = await answer.then(
      (result) => steps.next(result),
      (error: unknown) => steps.throw(error),
    );
  }
  return next.value;
}
