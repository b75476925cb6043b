/** Asks the daemon what the cluster would survive, now or after a planned operation. */
import type { Resilience, ResiliencePreviewRequest } from '@systole/api';
import { allPrimitives, type Configuration } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import type { Context } from './context.ts';

const warningsMax = 3;

/** Undefined if the daemon is of an earlier release, or the user may read only part of the configuration. */
async function ifOffered<T>(answer: Promise<T>): Promise<T | undefined> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof SystoleError && ['notFound', 'permission', 'conflict'].includes(error.code)) return undefined;
    throw error;
  }
}

/** Does not wait for the analysis of a large cluster. */
export const knownResilience = (context: Context): Promise<Resilience | undefined> =>
  ifOffered(context.client.resilience({ wait: false }));

/** Whether a change touches quorum policy, fencing or where resources may run. */
export function affectsResilience(before: Configuration, after: Configuration): boolean {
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

/** Prints a warning for each loss that the operation makes fatal. Returns whether there was any. */
export async function warnOfLowerResilience(context: Context, planned: ResiliencePreviewRequest): Promise<boolean> {
  const { lowered = [] } = (await ifOffered(context.client.previewResilience(planned))) ?? {};
  for (const { name, problems } of lowered.slice(0, warningsMax))
    context.remark(
      `warning: after this, the cluster would not survive the loss of ${name}: ${problems[0]?.text ?? ''}`,
    );
  return lowered.length > 0;
}
