/** Decides the next move while a database is restarted, or gets new settings: the standbys first, and then one switchover. */
import type { SettingsReport } from '@systole/cib';
import { listed } from '@systole/kernel';

export interface RunningServer {
  readonly node: string;
  /** For a standby: it replicates, and has caught up. */
  readonly isWorking: boolean;
  /** For a standby: it may become the primary. */
  readonly isTarget: boolean;
  readonly isAsked: boolean;
  /** Its answer to the latest request. */
  readonly report: SettingsReport | undefined;
  /** How often this procedure has restarted it. */
  readonly restarts: number;
}

export interface RestartGoal {
  /** Otherwise only the servers whose settings need it. */
  readonly restartsAll: boolean;
  /** No write succeeds without a standby. */
  readonly isStrict: boolean;
  /** The operator accepts an outage. */
  readonly isForced: boolean;
}

export type RestartMove =
  | { readonly type: 'wait' | 'done' }
  /** Gives the node the settings, and asks what they need. */
  | { readonly type: 'ask' | 'restart'; readonly node: string }
  | { readonly type: 'switch'; readonly node: string }
  /** Restarts all servers together, and the primary keeps its role. */
  | { readonly type: 'restartInPlace'; readonly lowered: readonly string[] }
  | { readonly type: 'refuse' | 'fail'; readonly cause: string };

/** A standby that has yet to replay the primary's lower limits needs a second restart. */
const restartsMax = 3;

const acceptOutage = 'To accept the outage, use --force';

const awaited = ({ node, isAsked, report }: RunningServer): RestartMove | undefined => {
  if (report === undefined) return isAsked ? { type: 'wait' } : { type: 'ask', node };
  return report.refusal === undefined ? undefined : { type: 'refuse', cause: `${node}: ${report.refusal}` };
};

const exhausted = ({ node, restarts, report }: RunningServer): RestartMove | undefined =>
  restarts < restartsMax
    ? undefined
    : {
        type: 'fail',
        cause: `${listed([...(report?.pending ?? []), ...(report?.lowered ?? [])])} did not take effect on ${node} after its restart`,
      };

export function nextRestartMove(
  primary: RunningServer,
  standbys: readonly RunningServer[],
  { restartsAll, isStrict, isForced }: RestartGoal,
): RestartMove {
  const isDue = ({ report, restarts }: RunningServer): boolean =>
    (restartsAll && restarts === 0) || (report?.pending.length ?? 0) > 0;
  const stopsWrites = (without: RunningServer): boolean =>
    isStrict && !isForced && without.isWorking && !standbys.some((one) => one !== without && one.isWorking);
  const strictRefusal = ({ node }: RunningServer): RestartMove => ({
    type: 'refuse',
    cause: `in strict mode, a restart would stop all writes, because ${node} is the only working standby. ${acceptOutage}`,
  });
  const restart = (one: RunningServer): RestartMove =>
    exhausted(one) ?? (stopsWrites(one) ? strictRefusal(one) : { type: 'restart', node: one.node });

  for (const one of standbys) {
    const move = awaited(one) ?? (isDue(one) ? restart(one) : undefined);
    if (move !== undefined) return move;
  }
  const move = awaited(primary);
  if (move !== undefined) return move;
  // A standby cannot run with less than its primary, so it would keep the old limit after a switchover.
  const { lowered = [] } = primary.report ?? {};
  if (lowered.length > 0) return exhausted(primary) ?? { type: 'restartInPlace', lowered };
  if (isDue(primary)) {
    const target = standbys.find(({ isTarget }) => isTarget);
    if (target !== undefined)
      return (
        exhausted(primary) ?? (stopsWrites(target) ? strictRefusal(target) : { type: 'switch', node: target.node })
      );
    const cause = `the primary on ${primary.node} must be restarted, and no standby can take over. ${acceptOutage}`;
    return isForced ? (exhausted(primary) ?? { type: 'restartInPlace', lowered }) : { type: 'refuse', cause };
  }
  const late = standbys.find(({ report }) => (report?.lowered.length ?? 0) > 0);
  // The primary's restart has already interrupted the writes.
  return late === undefined ? { type: 'done' } : (exhausted(late) ?? { type: 'restart', node: late.node });
}
