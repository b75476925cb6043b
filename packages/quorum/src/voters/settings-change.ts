/**
 * Decides whether a running node may switch from one set of quorum settings to another.
 *
 * Votes are part of the voter set, and change by consensus. The rule that breaks a tie and the identity of the device
 * are local settings, so an interrupted change leaves some nodes with the old value and some with the new one. Two
 * different rules, or two different devices, could each give quorum to one half. A plain majority is compatible with
 * any one of them. Every node therefore passes through it, and no node switches before all have accepted the step.
 */
import type { QuorumMemory } from '@systole/kernel';
import { nodeVotes } from './voter-set.ts';
import { deviceVotesFor, quorumOptions, type QuorumOptions, type QuorumSettings } from './options.ts';

export interface SettingsChange {
  readonly before: Omit<QuorumSettings, 'voters'>;
  readonly after: QuorumSettings;
  readonly memory: Pick<QuorumMemory, 'base' | 'pending'>;
  /**
   * Whether a device's vote may still count. Only the proposer of the change sets this: on another node, the vote may be
   * that of the new device, from an interrupted attempt.
   */
  readonly hasDeviceVote: boolean;
}

/** Returns the reason why the change is unsafe or invalid, if it is. */
export function settingsChangeProblem(change: SettingsChange): string | undefined {
  const checked = quorumOptions(change.after);
  if (!checked.ok) return checked.error.join('; ');
  if (change.memory.pending !== undefined) return 'an earlier change of the votes is still in progress; try again';
  const options = checked.value;
  return tieRuleProblem(change, options) ?? deviceProblem(change, options);
}

/** The rule that gives quorum to a partition without a majority, if there is one. */
function tieRule({ twoNode = false, autoTieBreaker = false }: SettingsChange['before']): string | undefined {
  if (twoNode !== false) return 'two_node';
  return autoTieBreaker === false ? undefined : `auto_tie_breaker ${String(autoTieBreaker)}`;
}

function tieRuleProblem({ before, after, memory }: SettingsChange, options: QuorumOptions): string | undefined {
  const [old, next] = [tieRule(before), tieRule(after)];
  if (old !== undefined && next !== undefined && old !== next)
    return `two different tie-breaking rules could cause a split brain; first run: systole quorum set ${old.split(' ')[0]} off`;
  // With unequal votes, one node is a majority while the other has quorum through two-node mode.
  const voters = [...(options.twoNode ? options.voters : []), ...(old === next ? [] : memory.base.voters)];
  if ([old, next].includes('two_node') && voters.some(({ votes }) => votes > 1))
    return 'two_node cannot be combined with more than one vote per node, or changed while a node has more';
  return undefined;
}

function deviceProblem(change: SettingsChange, options: QuorumOptions): string | undefined {
  const { before, after, memory, hasDeviceVote } = change;
  const identity = ({ device }: SettingsChange['before']): string | undefined =>
    device && JSON.stringify([device.kind, device.location, device.algorithm ?? 'ffsplit']);
  const [old, next] = [identity(before), identity(after)];
  if (old === next) return undefined;
  if (next === undefined)
    return nodeVotes(memory.base) > memory.base.deviceVotes
      ? undefined
      : 'the nodes would lose quorum without the device; first give a node more votes: systole quorum votes NODE=2';
  if (old !== undefined)
    return 'two different quorum devices could cause a split brain; first run: systole quorum device remove';
  if (hasDeviceVote)
    return 'the vote of the previous quorum device still counts; first run: systole quorum device remove';
  return nodeVotes(memory.base) > deviceVotesFor(memory.base.voters, options)
    ? undefined
    : 'the nodes would have no quorum without the device; add a node first';
}
