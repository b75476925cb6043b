/** Predicts whether the members keep quorum once the votes follow new settings. */
import type { NodeId, QuorumMemory } from '@systole/kernel';
import { desiredVoterSet } from '../voters/change.ts';
import { quorumOptions, type QuorumSettings } from '../voters/options.ts';
import { tally } from './decide.ts';

export interface PlannedVotes {
  readonly settings: QuorumSettings;
  readonly members: readonly NodeId[];
  readonly memory: Pick<QuorumMemory, 'base' | 'lastQuorateMembers'>;
  /** Whether the device votes for these members now. */
  readonly deviceGranted: boolean;
}

/** Returns the reason why the settings are invalid or would cost quorum, if there is one. */
export function plannedVotesProblem({ settings, members, memory, deviceGranted }: PlannedVotes): string | undefined {
  const checked = quorumOptions(settings);
  if (!checked.ok) return checked.error.join('; ');
  const options = checked.value;
  const voterSet =
    desiredVoterSet({ base: memory.base, options, members, left: [], windowPassed: false }) ?? memory.base;
  const count = (hasVote: boolean): ReturnType<typeof tally> =>
    tally({ members, base: voterSet, options, deviceGranted: hasVote, tieFrom: memory.lastQuorateMembers });
  const { enough, got, total, needed } = count(deviceGranted);
  // A tie-breaking rule applies immediately, and the votes follow later.
  const meanwhile = tally({ members, base: memory.base, options, deviceGranted, tieFrom: memory.lastQuorateMembers });
  if (enough && meanwhile.enough) return undefined;
  if (enough)
    return 'the cluster would lose quorum before the new votes apply; try again once the membership has settled';
  const advice = count(true).enough
    ? `the ${options.device?.kind === 'arbiter' ? 'arbiter' : 'witness'} is not voting; repair it, or remove it first: systole quorum device remove`
    : 'the other nodes are offline or shutting down';
  return `the cluster would lose quorum (${got} of ${total} votes, ${needed} needed), because ${advice}`;
}
