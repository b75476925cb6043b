/** Asks the daemon what the cluster would survive, now or after a planned operation. */
import type { Resilience, ResiliencePreviewRequest } from '@systole/api';
import { allPrimitives, type Cib, type Configuration, diff } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import type { Context } from './context.ts';

const warningsMax = 3;

/**
 * The analysis is advisory, and must not make a command fail: the daemon may be of an earlier release, or the user may
 * read only part of the configuration. If the daemon is unavailable, the command's own request reports that.
 */
async function ifOffered<T>(answer: Promise<T>): Promise<T | undefined> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof SystoleError) return undefined;
    throw error;
  }
}

/** Does not wait for the analysis of a large cluster. */
export const knownResilience = (context: Context): Promise<Resilience | undefined> =>
  ifOffered(context.client.resilience({ wait: false }));

/** Whether a change touches quorum policy, fencing or where resources may run. */
function affectsResilience(before: Configuration, after: Configuration): boolean {
  const relevant = ({ nodes, constraints, options, fencingLevels, resources }: Configuration): string =>
    JSON.stringify([
      nodes,
      constraints,
      options,
      fencingLevels,
      allPrimitives(resources).filter(({ agent, utilization }) => agent?.class === 'stonith' || utilization.length > 0),
    ]);
  return relevant(before) !== relevant(after);
}

/** Prints a warning for each loss that the operation makes fatal, unless this command has printed it already. */
export async function warnOfLowerResilience(context: Context, planned: ResiliencePreviewRequest): Promise<void> {
  const { lowered = [] } = (await ifOffered(context.client.previewResilience(planned))) ?? {};
  for (const { name, problems } of lowered.slice(0, warningsMax)) {
    const text = `warning: after this, the cluster would not survive the loss of ${name}: ${problems[0]?.text ?? ''}`;
    if (!context.remarks.includes(text)) context.remark(text);
  }
}

/** The same for a change of the live configuration. */
export async function warnOfRiskyChange(context: Context, before: Cib, after: Cib): Promise<void> {
  if (context.copy === undefined && affectsResilience(before.configuration, after.configuration))
    await warnOfLowerResilience(context, { change: diff(before, after) });
}
