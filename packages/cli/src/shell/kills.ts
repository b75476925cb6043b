/** Fails a command that has completed, but has killed a program on the way. */
import type { ForcedStop } from '@systole/api';
import { forcedStopOf, killedHeadline, killedPrograms } from '@systole/diagnostics/outcome/killed-programs';
import { type Snapshot, withUnmet } from '@systole/diagnostics/outcome/verdict';
import { SystoleError } from '@systole/kernel';
import type { Context } from './context.ts';
import { ignoreRequestError } from './failure.ts';

/** Describes each program that is killed while `action` stops the daemon. That may exit right after a kill, so this reads its events. */
export async function killsDuring(
  context: Context,
  before: Snapshot,
  action: () => Promise<void>,
): Promise<readonly string[]> {
  const forcedStops: ForcedStop[] = [];
  const stream = new AbortController();
  const listen = async (): Promise<void> => {
    for await (const row of context.client.eventStream(stream.signal))
      if (row.event === 'resource.killed') forcedStops.push(forcedStopOf(row));
  };
  // The stream breaks when the daemon exits.
  const listening = listen().catch(ignoreRequestError);
  try {
    await action();
  } finally {
    stream.abort();
    await listening;
  }
  return killedPrograms(before, { forcedStops }, () => true);
}

/** @throws SystoleError `failed` with `result`, which is what the command would have printed, unless `killed` is empty. */
export function needNoKills(killed: readonly string[], result: string): void {
  if (killed.length === 0) return;
  throw new SystoleError('failed', `${withUnmet(killedHeadline, killed)}\n${result}`, { details: { unmet: killed } });
}
