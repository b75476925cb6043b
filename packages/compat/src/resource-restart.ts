/** `crm_resource --wait` and `--restart`: until the cluster has nothing left to do. */
import { unconditionalValues } from '@systole/cib';
import { durationArgument } from './call/old-arguments.ts';
import { type CommandContext, type CommandOutput, exitCodes, failure, success } from './call/command-context.ts';
import { lineOf, nodesOf, put } from './resource-settings.ts';

/** As long as Pacemaker's program waits where nothing else is said. */
const waitMs = 3_600_000;

/** A number of seconds, or a duration with its unit; undefined: neither. */
export function readTimeout(written: string | undefined): number | undefined {
  if (written === undefined) return waitMs;
  const read = durationArgument(written);
  return read.ok && read.value > 0 ? read.value : undefined;
}

export async function waitUntilIdle(context: CommandContext, timeoutMs: number): Promise<CommandOutput> {
  if (await context.untilIdle(timeoutMs)) return success();
  return failure(exitCodes.timeout, `the cluster still has work after ${timeoutMs / 1000} s: systole status`);
}

/** Stopped by its target role and started by what that was before; if the stop takes too long, that is put back all the same. */
export async function restart(context: CommandContext, resource: string, timeoutMs: number): Promise<CommandOutput> {
  const { configuration } = context.cib;
  const [own] = lineOf(configuration.resources, resource);
  if (own === undefined) return failure(exitCodes.noSuch, `there is no resource ${resource}`);
  if (nodesOf(context, resource).length === 0) {
    return failure(exitCodes.error, `${resource} does not run, so there is nothing to restart`);
  }
  const role = unconditionalValues(own.meta).get('target-role') ?? null;
  const target = { resource, kind: 'meta', name: 'target-role' } as const;

  const stopped = await put(context, { ...target, value: 'Stopped' });
  if (stopped.code !== exitCodes.ok) return stopped;
  const isIdle = await context.untilIdle(timeoutMs);
  const left = nodesOf(context, resource).map(({ node }) => node);
  const started = await put(context, { ...target, value: role });
  if (started.code !== exitCodes.ok) return started;
  if (!isIdle) return failure(exitCodes.timeout, `${resource} was not stopped within ${timeoutMs / 1000} s`);
  if (left.length > 0) {
    return failure(exitCodes.error, `${resource} still runs on ${left.join(', ')}: systole explain ${resource}`);
  }
  return waitUntilIdle(context, timeoutMs);
}
