/** Shared by the commands that change a setting in the configuration files of all nodes. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NetworkChange, NetworkReport } from '@systole/api';
import { SystoleError } from '@systole/kernel';
import type { Context } from '../../shell/context.ts';
import { warnOfLowerResilience } from '../../shell/resilience.ts';

export type ClusterSettings = NetworkReport & Required<Pick<NetworkReport, 'members' | 'quorum'>>;

/** Votes follow their settings within two seconds, but the lease of a removed HTTP witness lasts up to 15 s. */
const settleTimeoutMs = 20_000;
const pollMs = 200;

export async function clusterSettings(context: Context): Promise<ClusterSettings> {
  const { members, quorum, ...network } = await context.client.network();
  if (members === undefined || quorum === undefined)
    throw new SystoleError('refused', 'the running daemon is too old for this command; upgrade and restart it');
  return { ...network, members, quorum };
}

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
  await context.client.changeNetwork(change, isDryRun);
  if (isDryRun) context.answer({ change, isDryRun }, `would ${action}; all members have checked the change`);
  else await noteOfflineNodes(context, change);
  return !isDryRun;
}

async function noteOfflineNodes(context: Context, change: NetworkChange): Promise<void> {
  const { members = [] } = await context.client.network();
  const added = change.type === 'addNode' ? change.name : undefined;
  const offline = members.filter(({ name, isOnline }) => !isOnline && name !== added).map(({ name }) => name);
  if (offline.length > 0)
    context.remark(`note: offline nodes get this change when they return: ${offline.toSorted().join(', ')}`);
}

/** Waits until the members have agreed on the votes that the settings specify. */
export async function untilVotesSettle(context: Context): Promise<void> {
  const end = performance.now() + settleTimeoutMs;
  while (!(await clusterSettings(context)).quorum.isSettled) {
    if (performance.now() > end) {
      throw new SystoleError(
        'timedOut',
        'the change is saved, but the votes have not changed yet; they change once the cluster has quorum under both the old and the new votes (systole quorum status)',
      );
    }
    await sleep(pollMs);
  }
}

/** Formats the steps that the operator still has to take. */
export const remainingSteps = (steps: readonly string[]): string =>
  steps.length === 0 ? '' : `\nNext steps:\n${steps.map((step, index) => `  ${index + 1}. ${step}`).join('\n')}`;

/** Whether these nodes are a pair in which neither could have quorum alone. */
export function lacksTieRule(
  { quorum }: ClusterSettings,
  members: readonly { readonly name: string; readonly votes: number }[],
): boolean {
  const voters = members.filter(({ votes }) => votes > 0);
  const isEvenPair = voters.length === 2 && voters.every(({ votes }) => votes === 1);
  return isEvenPair && quorum.tieRule === undefined && quorum.device === undefined;
}
