/** Base changes: when they are proposed, their receipt and delivery, and their encoding. */
import { describe, expect, test } from 'vitest';
import type { QuorumMemory } from '@systole/kernel';
import {
  decodeChange,
  desiredVoterSet,
  encodeChange,
  initialVoterSet,
  quorumOptions,
  type QuorumOptions,
  quorumPolicy,
  type QuorumSettings,
} from '../src/index.ts';

const voters = (...nodes: readonly number[]) => nodes.map((node) => ({ node, votes: 1 }));
const range = (from: number, to: number): readonly number[] =>
  Array.from({ length: to - from + 1 }, (_, index) => from + index);

function optionsOf(nodes: readonly number[], settings: Omit<QuorumSettings, 'voters'> = {}): QuorumOptions {
  const checked = quorumOptions({ voters: voters(...nodes), ...settings });
  if (!checked.ok) throw new Error(checked.error.join('; '));
  return checked.value;
}

const nodesOf = (
  voterSet: { readonly voters: readonly { readonly node: number }[] } | undefined,
): readonly number[] | undefined => voterSet?.voters.map(({ node }) => node);

describe('last_man_standing', () => {
  const shrink = (
    present: readonly number[],
    from: readonly number[],
    settings: Omit<QuorumSettings, 'voters'> = {},
  ): readonly number[] | undefined => {
    const options = optionsOf(range(1, 8), { lastManStanding: true, ...settings });
    const desired = desiredVoterSet({
      base: initialVoterSet(voters(...from)),
      options,
      members: present,
      left: [],
      windowPassed: true,
    });
    return nodesOf(desired);
  };

  test('8 nodes shrink step by step to 2', () => {
    expect(shrink(range(1, 5), range(1, 8))).toEqual([1, 2, 3, 4, 5]);
    expect(shrink([1, 2, 3], range(1, 5))).toEqual([1, 2, 3]);
    expect(shrink([1, 2], [1, 2, 3])).toEqual([1, 2]);
  });

  test('shrinking to one node requires a tie breaker', () => {
    expect(shrink([1], [1, 2])).toBeUndefined();
    expect(shrink([1], [1, 2], { autoTieBreaker: 'lowest' })).toEqual([1]);
  });

  test('the voter set does not shrink within the window', () => {
    const options = optionsOf(range(1, 8), { lastManStanding: true });

    expect(
      desiredVoterSet({
        base: initialVoterSet(options.voters),
        options,
        members: range(1, 5),
        left: [],
        windowPassed: false,
      }),
    ).toBeUndefined();
  });

  test('a returning node gets its vote back', () => {
    expect(shrink([1, 2, 3], [1, 2])).toEqual([1, 2, 3]);
  });
});

describe('allow_downscale', () => {
  const options = optionsOf(range(1, 13), { allowDownscale: true, expectedVotes: 3 });

  test('13 nodes leave one by one, down to the floor of 3', () => {
    let voterSet = initialVoterSet(options.voters);
    for (const leaver of range(4, 13).toReversed()) {
      const members = range(1, leaver - 1);
      voterSet = desiredVoterSet({ base: voterSet, options, members, left: [leaver], windowPassed: false }) ?? voterSet;
      expect(nodesOf(voterSet)).toEqual(members);
    }
    expect(
      desiredVoterSet({ base: voterSet, options, members: [1, 2], left: [3], windowPassed: false }),
    ).toBeUndefined();
  });

  test('a lost node stays in the voter set', () => {
    expect(
      desiredVoterSet({
        base: initialVoterSet(options.voters),
        options,
        members: range(1, 12),
        left: [],
        windowPassed: false,
      }),
    ).toBeUndefined();
  });
});

describe('growth and configuration', () => {
  test('a configured node joins the voter set when it joins a quorate view', () => {
    const options = optionsOf([1, 2, 3, 4]);
    const voterSet = initialVoterSet(optionsOf([1, 2, 3]).voters);

    expect(
      desiredVoterSet({ base: voterSet, options, members: [1, 2, 3], left: [], windowPassed: false }),
    ).toBeUndefined();
    expect(
      nodesOf(desiredVoterSet({ base: voterSet, options, members: [1, 2, 3, 4], left: [], windowPassed: false })),
    ).toEqual([1, 2, 3, 4]);
  });

  test('a node removed from the configuration leaves the voter set', () => {
    const options = optionsOf([1, 2, 3]);

    expect(
      nodesOf(
        desiredVoterSet({
          base: initialVoterSet(voters(1, 2, 3, 4)),
          options,
          members: [1, 2, 3],
          left: [],
          windowPassed: false,
        }),
      ),
    ).toEqual([1, 2, 3]);
  });

  test('the device loses its vote while the number of voters is odd', () => {
    const options = optionsOf([1, 2, 3, 4], { lastManStanding: true, device: { kind: 'arbiter' } });
    const four = initialVoterSet(options.voters, 1);
    const three = desiredVoterSet({ base: four, options, members: [1, 2, 3], left: [], windowPassed: true });

    expect(three?.deviceVotes).toBe(0);
  });
});

describe('a change in progress', () => {
  const policy = quorumPolicy(optionsOf([1, 2, 3, 4], { lastManStanding: true, waitForAll: false }));
  const start = policy.start(undefined);
  const view = (number: number, ...members: readonly number[]) => ({
    tag: { number },
    members: members.map((node) => ({ node })),
  });
  const context = (memory: QuorumMemory, number: number, ...members: readonly number[]) => ({
    view: view(number, ...members),
    self: members[0] ?? 0,
    memory,
    reports: members.map((node) => ({ node, memory })),
    activeSince: 0,
    left: [],
  });
  const long = 1_000_000;

  test('is pending on receipt and becomes the voter set on delivery', () => {
    const body = policy.proposeChange(context(start, 5, 1, 2, 3), long);
    if (body === undefined) throw new Error('nothing proposed');
    const received = policy.changeReceived(body, start, view(5, 1, 2, 3));
    const delivered = policy.changeDelivered(body, received, view(5, 1, 2, 3));

    expect(received).toMatchObject({ base: start.base, pending: { viewNumber: 5, base: { revision: 1 } } });
    expect(nodesOf(delivered.base)).toEqual([1, 2, 3]);
    expect(delivered.pending).toBeUndefined();
    expect(policy.changeReceived(body, delivered, view(5, 1, 2, 3))).toEqual(delivered);
  });

  test('is proposed once per view, and before any other change in the next view', () => {
    const body = policy.proposeChange(context(start, 5, 1, 2, 3), long);
    if (body === undefined) throw new Error('nothing proposed');
    const received = policy.changeReceived(body, start, view(5, 1, 2, 3));

    expect(policy.proposeChange(context(received, 5, 1, 2, 3), long)).toBeUndefined();
    const again = policy.proposeChange(context(received, 6, 2, 3, 4), long);
    expect(again === undefined ? undefined : nodesOf(decodeChange(again)?.next)).toEqual([1, 2, 3]);
  });

  test('makes a member that missed the previous revision adopt that first', () => {
    const later = {
      base: { ...start.base, revision: 1, voters: voters(1, 2, 3) },
      next: { ...start.base, revision: 2, voters: voters(1, 2) },
    };
    const received = policy.changeReceived(encodeChange(later), start, view(9, 1, 2));

    expect(received).toMatchObject({ base: { revision: 1 }, pending: { base: { revision: 2 }, viewNumber: 9 } });
  });

  test('is ignored if its body is invalid', () => {
    for (const body of [new Uint8Array(), Uint8Array.of(1), Uint8Array.of(2, 0, 0), new Uint8Array(64).fill(255)]) {
      expect(decodeChange(body)).toBeUndefined();
      expect(policy.changeReceived(body, start, view(1, 1))).toBe(start);
      expect(policy.changeDelivered(body, start, view(1, 1))).toBe(start);
    }
  });
});
