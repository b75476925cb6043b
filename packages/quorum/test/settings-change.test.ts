import type { QuorumMemory, Voter } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import { decide, initialVoterSet, quorumOptions, quorumPolicy, type QuorumSettings } from '../src/index.ts';
import { settingsChangeProblem } from '../src/voters/settings-change.ts';

type Rules = Omit<QuorumSettings, 'voters'>;

const votersOf = (...votes: readonly number[]): readonly Voter[] =>
  votes.map((count, index) => ({ node: index + 1, votes: count }));
const pair = votersOf(1, 1);
const three = votersOf(1, 1, 1);
const arbiter = (location: string): Rules => ({ device: { kind: 'arbiter', location } });

function problemOf(before: Rules, after: Rules, { voters = pair, deviceVotes = 0, hasDeviceVote = false } = {}) {
  const memory = { base: initialVoterSet(voters, deviceVotes) };
  return settingsChangeProblem({ before, after: { ...after, voters }, memory, hasDeviceVote });
}

describe('a change of the quorum settings', () => {
  test.for<readonly [Rules, Rules]>([
    [{}, { twoNode: 'auto' }],
    [{ twoNode: true }, { twoNode: 'auto', ...arbiter('a') }],
    [{ autoTieBreaker: 'lowest' }, {}],
    [{ autoTieBreaker: [2, 1] }, { autoTieBreaker: [2, 1] }],
    [arbiter('a'), arbiter('a')],
    [arbiter('a'), {}],
  ])('from %j to %j is allowed', ([before, after]) => {
    expect(problemOf(before, after)).toBeUndefined();
  });

  test.for<readonly [Rules, Rules, string]>([
    [{ autoTieBreaker: 'lowest' }, { autoTieBreaker: 'highest' }, 'quorum set auto_tie_breaker off'],
    [{ autoTieBreaker: [1, 2] }, { autoTieBreaker: [2, 1] }, 'quorum set auto_tie_breaker off'],
    [{ twoNode: true }, { autoTieBreaker: 'lowest' }, 'quorum set two_node off'],
    [arbiter('a'), arbiter('b'), 'quorum device remove'],
    [{}, { twoNode: 'auto', autoTieBreaker: 'lowest' }, 'keep one of them'],
  ])('from %j to %j is refused', ([before, after, advice]) => {
    expect(problemOf(before, after)).toContain(advice);
  });

  test('waits until the vote of the previous device no longer counts', () => {
    expect(problemOf({}, arbiter('b'), { deviceVotes: 1, hasDeviceVote: true })).toContain('still counts');
  });

  test('never makes a single node depend on a device, or takes away the device that it depends on', () => {
    const voters = votersOf(1);
    expect(problemOf({}, arbiter('a'), { voters })).toContain('add a node first');
    expect(problemOf(arbiter('a'), {}, { voters, deviceVotes: 1 })).toContain('would lose quorum');
  });

  test('does not mix two-node mode with a node that is a majority by itself', () => {
    const voters = votersOf(2, 1);
    expect(problemOf({}, { twoNode: 'auto' }, { voters })).toContain('more than one vote');
    expect(problemOf({ twoNode: true }, {}, { voters })).toContain('more than one vote');
  });
});

describe('two_node: auto', () => {
  function optionsFor(voters: readonly Voter[]) {
    const checked = quorumOptions({ voters, twoNode: 'auto' });
    if (!checked.ok) throw new Error(checked.error.join());
    return checked.value;
  }
  const memoryOf = (voters: readonly Voter[], waiting: boolean, deviceVotes = 0): QuorumMemory => ({
    base: initialVoterSet(voters, deviceVotes),
    lineage: 1,
    lastQuorateMembers: voters.map(({ node }) => node),
    waiting,
    forced: false,
  });
  const isQuorate = (members: readonly number[], memory: QuorumMemory): boolean =>
    decide({
      members,
      reports: members.map((node) => ({ node, memory })),
      options: optionsFor(three),
      deviceGranted: false,
    }).ok;

  test('gives quorum to one node only while the voter set has two voters and no device', () => {
    expect(isQuorate([1], memoryOf(pair, false))).toBe(true);
    expect(isQuorate([1], memoryOf(three, false))).toBe(false);
    expect(isQuorate([1], memoryOf(pair, false, 1))).toBe(false);
  });

  test('waits for all nodes after a cold start only while it applies', () => {
    expect(isQuorate([1], memoryOf(pair, true))).toBe(false);
    expect(isQuorate([1, 2], memoryOf(three, true))).toBe(true);
  });

  test('ends only in the presence of both voters, or after the absent one was removed', () => {
    const proposes = (members: readonly number[], configured: readonly Voter[]): boolean => {
      const view = { tag: { number: 2 }, members: members.map((node) => ({ node })) };
      const context = {
        view,
        self: 1,
        memory: memoryOf(pair, false),
        reports: members.map((node) => ({ node, memory: memoryOf(pair, false) })),
        activeSince: 0,
        left: [],
      };
      return quorumPolicy(optionsFor(configured)).proposeChange(context, 0) !== undefined;
    };
    expect(proposes([1, 3], three)).toBe(false);
    expect(proposes([1, 2, 3], three)).toBe(true);
    expect(proposes([1], votersOf(1))).toBe(true);
  });
});
