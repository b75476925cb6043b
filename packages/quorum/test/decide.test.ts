/** Votes, ties, wait_for_all and the joint quorum rule, including the examples from votequorum(5). */
import { describe, expect, test } from 'vitest';
import type { VoterSet, QuorumMemory } from '@systole/kernel';
import {
  decide,
  memoryAfterForce,
  memoryAtStart,
  memoryAfterProceed,
  quorumOptions,
  type QuorumOptions,
  quorumPolicy,
  type QuorumSettings,
} from '../src/index.ts';

function optionsOf(votes: readonly number[], settings: Omit<QuorumSettings, 'voters'> = {}): QuorumOptions {
  const checked = quorumOptions({
    voters: votes.map((each, index) => ({ node: index + 1, votes: each })),
    ...settings,
  });
  if (!checked.ok) throw new Error(checked.error.join('; '));
  return checked.value;
}

const ones = (count: number): readonly number[] => Array.from({ length: count }, () => 1);
const range = (from: number, to: number): readonly number[] =>
  Array.from({ length: to - from + 1 }, (_, index) => from + index);

interface Case {
  readonly options: QuorumOptions;
  readonly members: readonly number[];
  readonly change?: (memory: QuorumMemory, node: number) => QuorumMemory;
  readonly deviceGranted?: boolean;
}

function verdict({ options, members, change = (memory) => memory, deviceGranted = false }: Case) {
  const started = { ...memoryAtStart(options, undefined), waiting: options.waitForAll };
  const reports = members.map((node) => ({ node, memory: change(started, node) }));
  return decide({ members, reports, options, deviceGranted });
}

describe('a majority of the votes', () => {
  test.for([
    { nodes: 1, members: [1], ok: true },
    { nodes: 2, members: [1], ok: false },
    { nodes: 3, members: [2, 3], ok: true },
    { nodes: 3, members: [3], ok: false },
    { nodes: 8, members: range(1, 5), ok: true },
    { nodes: 8, members: range(1, 4), ok: false },
  ])('$members of $nodes: $ok', ({ nodes, members, ok }) => {
    expect(verdict({ options: optionsOf(ones(nodes)), members }).ok).toBe(ok);
  });

  test('counts votes, not nodes', () => {
    const options = optionsOf([3, 1, 1]);

    expect(verdict({ options, members: [1] }).ok).toBe(true);
    expect(verdict({ options, members: [2, 3] }).ok).toBe(false);
  });

  test('a node with 0 votes has no effect', () => {
    const options = optionsOf([1, 1, 1, 0]);

    expect(verdict({ options, members: [1, 4] }).ok).toBe(false);
    expect(verdict({ options, members: [1, 2] }).ok).toBe(true);
  });

  test('a node that is not in the voter set has no vote', () => {
    expect(verdict({ options: optionsOf(ones(3)), members: [1, 7, 8, 9] }).ok).toBe(false);
  });

  test('the reason names the votes and the threshold', () => {
    expect(verdict({ options: optionsOf(ones(5)), members: [1, 2] }).reason).toBe('2 of 5 votes, 3 needed');
    expect(verdict({ options: optionsOf(ones(5)), members: [1, 2, 3] }).reason).toBe('3 of 5 votes, 3 needed');
  });
});

describe('two_node', () => {
  const options = optionsOf(ones(2), { twoNode: true });

  test('waits for both nodes after startup', () => {
    const alone = verdict({ options, members: [1] });

    expect(alone.ok).toBe(false);
    expect(alone.waitingFor).toEqual([2]);
    expect(alone.reason).toContain('wait_for_all');
    expect(verdict({ options, members: [1, 2] }).ok).toBe(true);
  });

  test('a node that was quorate continues alone', () => {
    expect(verdict({ options, members: [2], change: memoryAfterProceed }).ok).toBe(true);
  });

  test('a returning node joins the other without waiting', () => {
    const change = (memory: QuorumMemory, node: number): QuorumMemory =>
      node === 1 ? memoryAfterProceed(memory) : memory;

    expect(verdict({ options, members: [1, 2], change }).ok).toBe(true);
  });

  test('guarantees no exclusivity, because the other node may also hold quorum', () => {
    const policy = quorumPolicy(options);
    const memory = memoryAfterProceed(policy.start(undefined));
    const view = { tag: { number: 3 }, members: [{ node: 1 }] };

    expect(
      policy.decide({ view, self: 1, reports: [{ node: 1, memory }], memory, deviceGranted: false }),
    ).toMatchObject({ ok: true, exclusive: false });
  });
});

describe('wait_for_all', () => {
  const options = optionsOf(ones(3), { waitForAll: true });

  test('a majority that has just started waits for all voters', () => {
    expect(verdict({ options, members: [1, 2] }).ok).toBe(false);
    expect(verdict({ options, members: [1, 2, 3] }).ok).toBe(true);
  });

  test('one member that is no longer waiting is enough', () => {
    const change = (memory: QuorumMemory, node: number): QuorumMemory =>
      node === 2 ? memoryAfterProceed(memory) : memory;

    expect(verdict({ options, members: [1, 2], change }).ok).toBe(true);
  });

  test('a quorate view clears the wait in the saved memory of all its members', () => {
    const policy = quorumPolicy(options);
    const memory = policy.start(undefined);
    const members = [1, 2, 3].map((node) => ({ node }));
    const reports = members.map(({ node }) => ({ node, memory }));
    const decision = policy.decide({
      view: { tag: { number: 5 }, members },
      self: 2,
      reports,
      memory,
      deviceGranted: false,
    });

    expect(decision.memory).toMatchObject({ waiting: false, lineage: 5, lastQuorateMembers: [1, 2, 3] });
  });

  test('a restarted process waits again', () => {
    const policy = quorumPolicy(options);

    expect(policy.start({ ...policy.start(undefined), waiting: false }).waiting).toBe(true);
  });
});

describe('auto_tie_breaker', () => {
  test.for([
    { setting: 'lowest', members: [1, 2], ok: true },
    { setting: 'lowest', members: [3, 4], ok: false },
    { setting: 'highest', members: [3, 4], ok: true },
    { setting: [4, 1], members: [1, 2], ok: false },
    { setting: [4, 1], members: [3, 4], ok: true },
    { setting: 'lowest', members: [1], ok: false },
  ] as const)('$setting: $members of 4 is $ok', ({ setting, members, ok }) => {
    expect(verdict({ options: optionsOf(ones(4), { autoTieBreaker: setting }), members }).ok).toBe(ok);
  });

  test('a list selects the first node that was in the last quorate view', () => {
    const options = optionsOf(ones(4), { autoTieBreaker: [1, 2, 3] });
    const change = (memory: QuorumMemory): QuorumMemory => ({ ...memory, lineage: 9, lastQuorateMembers: [2, 3, 4] });

    expect(verdict({ options, members: [2, 4], change }).ok).toBe(true);
    expect(verdict({ options, members: [1, 3], change }).ok).toBe(false);
  });

  test('the smaller half of an odd number of votes is not enough', () => {
    expect(verdict({ options: optionsOf(ones(5), { autoTieBreaker: 'lowest' }), members: [1, 2] }).ok).toBe(false);
  });
});

describe('members with amnesia', () => {
  const forgets =
    (...forgetful: readonly number[]) =>
    (memory: QuorumMemory, node: number): QuorumMemory => ({
      ...memory,
      lineage: 9,
      waiting: false,
      ...(forgetful.includes(node) ? { hasForgotten: true } : {}),
    });
  test.for([
    // nodes, nodes with amnesia, members, quorate
    [3, [1], [1, 2], false],
    [3, [1], [2, 3], true],
    [3, [1], [1, 2, 3], true],
    [3, [1, 2], [1, 2], false],
    [3, [1, 2], [1, 2, 3], true],
    [4, [1], [1, 2, 3], true], // the absent and amnesiac nodes have half of the votes, which is not a quorum
    [5, [1], [1, 2, 3], false],
    [5, [1], [1, 2, 3, 4], true],
    [1, [1], [1], true],
  ] as const)('of %i nodes, %j have amnesia; %j are quorate: %s', ([nodes, forgetful, members, ok]) => {
    const options = optionsOf(ones(nodes));

    expect(verdict({ options, members, change: forgets(...forgetful) }).ok).toBe(ok);
  });

  test('with two_node wait for the other node; a node without amnesia continues alone', () => {
    const options = optionsOf(ones(2), { twoNode: true });

    expect(verdict({ options, members: [1], change: forgets(1) }).ok).toBe(false);
    expect(verdict({ options, members: [1, 2], change: forgets(1) }).ok).toBe(true);
    expect(verdict({ options, members: [2], change: forgets(1) }).ok).toBe(true);
  });

  test('do not include new nodes if this is the first quorate view', () => {
    const policy = quorumPolicy(optionsOf(ones(4)));
    const view = { tag: { number: 5 }, members: [1, 2, 3].map((node) => ({ node })) };
    const reports = view.members.map(({ node }) => ({ node, memory: policy.start(undefined) }));
    const asked = { view, self: 1, reports, deviceGranted: false };
    const first = policy.decide({ ...asked, memory: policy.start(undefined) });

    expect(first).toMatchObject({ ok: true, memory: { lineage: 5 } });
    expect(policy.decide({ ...asked, memory: first.memory }).ok).toBe(true);
  });

  test('are reported, with the nodes to start', () => {
    const options = optionsOf(ones(3), { nameOf: (node) => `n${node}` });
    const { mayKnowMore, reason } = verdict({ options, members: [1, 2], change: forgets(1) });

    expect(mayKnowMore).toEqual([3]);
    expect(reason).toBe(
      '2 of 3 votes would be enough, but n1 has lost acknowledged data, and the newest configuration may exist only on n3: start n3, or run "systole quorum force" to continue without it',
    );
  });

  test('include nodes that join a formerly quorate cluster with no saved state', () => {
    const change = (memory: QuorumMemory, node: number): QuorumMemory => ({ ...memory, lineage: node === 1 ? 0 : 9 });

    expect(verdict({ options: optionsOf(ones(3)), members: [1, 2], change }).ok).toBe(false);
    expect(verdict({ options: optionsOf(ones(3)), members: [1, 2, 3], change }).ok).toBe(true);
  });

  test('count normally once an operator has forced the current members as the voter set', () => {
    const options = optionsOf(ones(3));
    const change = (memory: QuorumMemory, node: number): QuorumMemory =>
      node === 2 ? memoryAfterForce(forgets(1)(memory, node), [1, 2]) : forgets(1)(memory, node);

    expect(verdict({ options, members: [1, 2], change }).ok).toBe(true);
  });
});

describe('while the voter set may be changing', () => {
  const voterSet: VoterSet = {
    generation: 0,
    revision: 0,
    voters: range(1, 8).map((node) => ({ node, votes: 1 })),
    deviceVotes: 0,
  };
  const pending = {
    base: { ...voterSet, revision: 1, voters: range(1, 5).map((node) => ({ node, votes: 1 })) },
    viewNumber: 7,
  };
  const options = optionsOf(ones(8));

  test('a quorum of the old voter set is not enough without one of the pending voter set', () => {
    const change = (memory: QuorumMemory, node: number): QuorumMemory =>
      node === 4 || node === 5 ? { ...memory, pending } : memory;
    const result = verdict({ options, members: range(4, 8), change });

    expect(result.ok).toBe(false);
    expect(result.reason).toContain('the voters may be changing to 1, 2, 3, 4, 5, among which');
  });

  test('members that have adopted the new voter set count by it', () => {
    const change = (memory: QuorumMemory): QuorumMemory => ({ ...memory, base: pending.base });

    expect(verdict({ options, members: [1, 2, 3], change }).ok).toBe(true);
  });

  test('a pending change with an older revision is ignored', () => {
    const change = (memory: QuorumMemory, node: number): QuorumMemory =>
      node === 1 ? { ...memory, base: { ...voterSet, revision: 3 } } : { ...memory, pending };

    expect(verdict({ options, members: range(1, 5), change }).pending).toBeUndefined();
  });
});

describe('force', () => {
  test('makes the members the voter set of a new generation, which supersedes the others', () => {
    const options = optionsOf(ones(3));
    const before = memoryAtStart(options, undefined);
    const forced = memoryAfterForce(before, [3]);

    expect(verdict({ options, members: [3], change: () => forced }).ok).toBe(true);
    expect(verdict({ options, members: [1, 2, 3], change: (_, node) => (node === 3 ? forced : before) }).base).toEqual(
      forced.base,
    );
  });
});

describe('a device', () => {
  const options = optionsOf(ones(2), { device: { kind: 'arbiter' } });

  test('breaks a tie', () => {
    expect(verdict({ options, members: [1], deviceGranted: true }).ok).toBe(true);
    expect(verdict({ options, members: [1], deviceGranted: false }).ok).toBe(false);
    expect(verdict({ options, members: [1, 2], deviceGranted: false }).ok).toBe(true);
  });

  test('with last_man_standing is quorate with one node, and without its vote all nodes are needed', () => {
    const four = optionsOf(ones(4), {
      device: { kind: 'arbiter', algorithm: 'lastManStanding' },
      dynamicDevice: false,
    });

    expect(verdict({ options: four, members: [3], deviceGranted: true }).ok).toBe(true);
    expect(verdict({ options: four, members: [1, 2, 3], deviceGranted: false }).ok).toBe(false);
    expect(verdict({ options: four, members: [1, 2, 3, 4], deviceGranted: false }).ok).toBe(true);
  });
});
