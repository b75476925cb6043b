/** Shared by the commands that change a setting in the configuration files of all nodes. */
import type { NetworkChange } from '@systole/api';
import type { Context } from '../../shell/context.ts';
import { execute, startRun } from '../../shell/procedure.ts';
import { warnOfLowerResilience } from '../../shell/resilience.ts';

/**
 * Applies the change on all nodes or, with `--dry-run`, has them check it.
 *
 * @param action What the change does, as the rest of a sentence that starts with "would".
 * @returns false for a dry run, whose result has then been printed.
 */
export async function changeOnAllNodes(context: Context, change: NetworkChange, action: string): Promise<boolean> {
  const { isDryRun } = context.options;
  if (change.type === 'removeLink') await warnOfLowerResilience(context, { removedLink: change.link });
  if (change.type === 'setQuorum' && (change.settings.device ?? null) === null)
    await warnOfLowerResilience(context, { quorum: change.settings });
  await context.client.changeNetwork({ change, ...(isDryRun ? { isDryRun } : {}) });
  if (isDryRun) context.answer({ change, isDryRun }, `would ${action}; all members have checked the change`);
  else await noteOfflineNodes(context, change);
  return !isDryRun;
}

async function noteOfflineNodes(context: Context, change: NetworkChange): Promise<void> {
  const { members } = await context.client.getNetwork();
  const added = change.type === 'addNode' ? change.name : undefined;
  const offline = members.filter(({ name, isOnline }) => !isOnline && name !== added).map(({ name }) => name);
  if (offline.length > 0)
    context.remark(`note: offline nodes get this change when they return: ${offline.toSorted().join(', ')}`);
}

/** Waits until the members have agreed on the votes that the settings specify. */
export const untilVotesSettle = (context: Context): Promise<void> =>
  execute(context, startRun(context).untilVotesSettle());

/** Formats the steps that the operator still has to take. */
export const remainingSteps = (steps: readonly string[]): string =>
  steps.length === 0 ? '' : `\nNext steps:\n${steps.map((step, index) => `  ${index + 1}. ${step}`).join('\n')}`;
