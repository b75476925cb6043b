/** Valid and invalid combinations of quorum settings. */
import { describe, expect, test } from 'vitest';
import { quorumOptions, quorumWarnings, type QuorumSettings } from '../src/index.ts';

const settings = (nodes: number, more: Omit<QuorumSettings, 'voters'> = {}): QuorumSettings => ({
  voters: Array.from({ length: nodes }, (_, index) => ({ node: index + 1, votes: 1 })),
  ...more,
});

const device = { kind: 'arbiter' } as const;

describe('rejected with a reason', () => {
  test.for([
    { given: settings(3, { twoNode: true }), message: 'two_node needs exactly two nodes with votes, and there are 3' },
    { given: settings(2, { twoNode: true, autoTieBreaker: 'lowest' }), message: 'two ways to break the same tie' },
    {
      given: settings(2, { twoNode: true, lastManStanding: true }),
      message: 'last_man_standing has no effect with two_node',
    },
    {
      given: settings(2, { twoNode: true, allowDownscale: true }),
      message: 'two_node and allow_downscale are mutually exclusive',
    },
    { given: settings(2, { twoNode: true, device }), message: 'a quorum device replaces two_node' },
    { given: settings(4, { autoTieBreaker: 'lowest', device }), message: 'already breaks ties' },
    { given: settings(4, { lastManStanding: true, device, dynamicDevice: false }), message: 'requires dynamic_device' },
    { given: settings(4, { dynamicDevice: true }), message: 'no device is configured' },
    { given: settings(4, { expectedVotes: 5 }), message: 'the listed nodes have only 4 votes in total' },
    { given: settings(4, { expectedVotes: 0 }), message: 'expected_votes is 0' },
    { given: settings(4, { autoTieBreaker: [9] }), message: 'names node 9' },
    { given: settings(4, { autoTieBreaker: [] }), message: 'list is empty' },
    { given: settings(4, { device: { kind: 'disk', votes: 0 } }), message: 'the device has 0 votes' },
    { given: { voters: [{ node: 1, votes: 0 }] }, message: 'no node has a vote' },
    { given: { voters: [{ node: 1, votes: 1.5 }] }, message: 'has 1.5 votes' },
    {
      given: {
        voters: [
          { node: 1, votes: 1 },
          { node: 1, votes: 1 },
        ],
      },
      message: 'listed twice',
    },
  ])('$message', ({ given, message }) => {
    const checked = quorumOptions(given);

    expect(checked.ok ? [] : checked.error).toContainEqual(expect.stringContaining(message));
  });
});

describe('accepted', () => {
  test.for([
    settings(2, { twoNode: true }),
    settings(4, { autoTieBreaker: 'lowest', lastManStanding: true, allowDownscale: true, waitForAll: true }),
    settings(4, { device, lastManStanding: true, allowDownscale: true, waitForAll: true }),
  ])('%o', (given) => {
    expect(quorumOptions(given).ok).toBe(true);
  });

  test('two_node and last_man_standing enable wait_for_all by default', () => {
    const on = [quorumOptions(settings(2, { twoNode: true })), quorumOptions(settings(4, { lastManStanding: true }))];
    const off = quorumOptions(settings(2, { twoNode: true, waitForAll: false }));

    expect(on.map((checked) => checked.ok && checked.value.waitForAll)).toEqual([true, true]);
    expect(off.ok && off.value.waitForAll).toBe(false);
    expect(quorumWarnings({ twoNode: true, waitForAll: false })).toEqual([expect.stringContaining('fences the other')]);
  });

  test('the device has one vote with ffsplit, and one less than all nodes together with last_man_standing', () => {
    const ffsplit = quorumOptions(settings(4, { device }));
    const lastMan = quorumOptions(settings(4, { device: { kind: 'arbiter', algorithm: 'lastManStanding' } }));

    expect(ffsplit.ok && ffsplit.value.device?.votes).toBe(1);
    expect(lastMan.ok && lastMan.value.device?.votes).toBe(3);
  });
});
