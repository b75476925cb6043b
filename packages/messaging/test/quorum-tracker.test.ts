/** Messaging's part of quorum: the lease, persistence, voter set changes and the device's grant. */
import { describe, expect, test } from 'vitest';
import type { NodeId, QuorumDecision, QuorumMemory, QuorumPolicy } from '@systole/kernel';
import { majorityPolicy } from './harness/majority-policy.ts';
import { PuppetTheatre } from './harness/puppets.ts';
import { changesSince, membersAt, settledCluster } from './harness/settled.ts';

/** Proposes one change of the voter set, as soon as a view of three holds quorum. */
function growingPolicy(nodes: readonly NodeId[]): QuorumPolicy {
  const majority = majorityPolicy(nodes);
  const next = (memory: QuorumMemory): QuorumMemory['base'] => ({ ...memory.base, revision: memory.base.revision + 1 });
  return {
    ...majority,
    decide: (input): QuorumDecision => {
      const decision = majority.decide(input);
      const base =
        input.memory.base.revision > decision.memory.base.revision ? input.memory.base : decision.memory.base;
      return { ...decision, memory: { ...decision.memory, base } };
    },
    proposeChange: ({ memory, view }) =>
      memory.base.revision === 0 && memory.pending === undefined && view.members.length === 3
        ? Uint8Array.of(1)
        : undefined,
    changeReceived: (_body, memory, view) => ({
      ...memory,
      pending: { base: next(memory), viewNumber: view.tag.number },
    }),
    changeDelivered: (_body, memory) => {
      const { pending: _settled, ...kept } = memory;
      return { ...kept, base: next(memory) };
    },
  };
}

describe('the voter set', () => {
  test('changes through an ordered durable entry, reaches every disk, and quorum is held throughout', () => {
    const cluster = settledCluster({ nodes: 3, policy: growingPolicy });
    const since = cluster.now;
    cluster.run(2500);
    for (const machine of cluster.machines.values()) {
      expect(machine.saved?.quorum.base.revision).toBe(1);
      expect(machine.saved?.quorum.pending).toBeUndefined();
      expect(machine.quorum).toBe('held');
    }
    expect(changesSince(cluster, since)).toBe(0);
    cluster.crash(3);
    cluster.run(1000);
    for (const id of [1, 2]) expect(cluster.machine(id).quorum).toBe('held');
    cluster.finish();
  });

  test('is not reported as durable before it is saved', () => {
    const theatre = new PuppetTheatre([1, 2, 3]);
    const view = theatre.join(2, [2, 1, 3]);
    const entry = (local: number, kind: 'application' | 'baseChange') =>
      ({ rank: 0, local, service: 'durable', kind, first: true, last: true, bytes: Uint8Array.of(1) }) as const;
    const entries = [entry(1, 'baseChange')];
    theatre.heldSaves = [];
    theatre.send(2, { type: 'ordered', view, first: 1, stable: 0, durable: 0, entries });
    const marks = (): number[] =>
      theatre.take().flatMap((frame) => (frame.type === 'heartbeat' ? [frame.ownDurable] : []));
    theatre.run(200);
    expect(new Set(marks())).toEqual(new Set([0]));
    theatre.releaseSaves();
    theatre.run(100);
    expect(marks().at(-1)).toBe(1);
  });
});

describe('the lease', () => {
  test("of a partitioned minority expires before the majority's quorum becomes exclusive", () => {
    const cluster = settledCluster({ nodes: 5 });
    cluster.partition([1, 2], [3, 4, 5]);
    const cutAt = cluster.now;
    cluster.run(3000);
    const firstOf = (id: number, state: string): number =>
      cluster.machine(id).quorums.find((entry) => entry.at > cutAt && entry.state === state)?.at ?? Infinity;
    const uncertain = Math.max(firstOf(1, 'uncertain'), firstOf(2, 'uncertain'));
    const exclusive = Math.min(...[3, 4, 5].map((id) => firstOf(id, 'held'))) + 757;
    expect(uncertain).toBeLessThan(exclusive);
    expect(cluster.machine(1).quorum).toBe('lost');
  });

  test('is confirmed one round after activation, without waiting for the next heartbeats', () => {
    const cluster = settledCluster({ nodes: 3, delayMs: [1, 0], saveMs: 0 });
    cluster.crash(3);
    cluster.runUntil(() => cluster.machine(1).active && membersAt(cluster, 1).length === 2, 2000);
    expect(cluster.runUntil(() => cluster.isSettled(), 2000)).toBeLessThanOrEqual(8);
  });
});

describe('the device', () => {
  const policy = (nodes: readonly NodeId[]): QuorumPolicy => {
    const majority = majorityPolicy(nodes);
    return {
      ...majority,
      enough: (members, memory, deviceGranted) =>
        members.length + (deviceGranted ? 1 : 0) > (nodes.length + 1) / 2 && memory !== undefined,
      decide: (input) => {
        const decision = majority.decide(input);
        const ok = input.view.members.length + (input.deviceGranted ? 1 : 0) > (nodes.length + 1) / 2;
        const memory = { ...decision.memory, lineage: ok ? input.view.tag.number : input.memory.lineage };
        return { ...decision, ok, memory };
      },
    };
  };

  test('counts while its grant is valid, for every member that learns of it', () => {
    const cluster = settledCluster({ nodes: 4, policy });
    cluster.partition([1, 2], [3, 4]);
    cluster.run(1500);
    for (const id of [1, 2, 3, 4]) expect(cluster.machine(id).quorum).not.toBe('held');
    const view = cluster.machine(1).view?.tag ?? { number: 0, hash: 0 };
    const grant = (): void => {
      cluster.input(cluster.machine(1), {
        type: 'deviceVerdict',
        view,
        vote: 'grant',
        leaseUntil: (cluster.now + 1000) as never,
        exclusiveAfterMs: 2000,
      });
    };
    grant();
    cluster.run(300);
    expect(cluster.machine(1).quorum).toBe('held');
    expect(cluster.machine(2).quorum).toBe('held');
    cluster.run(800);
    expect(cluster.machine(1).quorum).toBe('lost');
    expect(cluster.machine(2).quorum).toBe('lost');
  });

  const answer = (cluster: ReturnType<typeof settledCluster>, id: NodeId, vote: 'grant' | 'deny'): void => {
    cluster.input(cluster.machine(id), {
      type: 'deviceVerdict',
      view: cluster.machine(id).view?.tag ?? { number: 0, hash: 0 },
      vote,
      leaseUntil: (cluster.now + (vote === 'grant' ? 1000 : 0)) as never,
      exclusiveAfterMs: 2000,
    });
  };

  test('has a pending grant in a new view, until the lease of the previous view expires', () => {
    const cluster = settledCluster({ nodes: 4, policy });
    const status = () => cluster.machine(1).engine?.status(cluster.now as never);
    cluster.input(cluster.machine(1), {
      type: 'deviceVerdict',
      view: cluster.machine(1).view?.tag ?? { number: 0, hash: 0 },
      vote: 'grant',
      leaseUntil: (cluster.now + 3000) as never,
      exclusiveAfterMs: 0,
    });
    expect(status()).not.toHaveProperty('isGrantPending');
    cluster.crash(4);
    cluster.runUntil(() => cluster.machine(1).active && membersAt(cluster, 1).length === 3, 2000);
    expect(status()).toMatchObject({ deviceLeaseMs: 0, isGrantPending: true });
    cluster.run(3000);
    expect(status()).not.toHaveProperty('isGrantPending');
  });

  test('makes the members form a view above a higher number that it has voted for', () => {
    const cluster = settledCluster({ nodes: 4, policy });
    cluster.partition([1, 2], [3, 4]);
    cluster.run(1500);
    const view = cluster.machine(2).view?.tag ?? { number: 0, hash: 0 };
    const waits = { vote: 'wait', leaseUntil: cluster.now as never, exclusiveAfterMs: 0, mustExceed: 40 } as const;
    cluster.input(cluster.machine(2), { type: 'deviceVerdict', view, ...waits });
    cluster.run(1000);
    for (const id of [1, 2]) {
      expect(cluster.machine(id).view?.tag.number).toBe(41);
      expect(cluster.machine(id).view?.members).toHaveLength(2);
    }
  });

  test("does not make a view exclusive through a forwarded grant before other views' leases may have expired", () => {
    const cluster = settledCluster({
      nodes: 4,
      policy: (nodes) => {
        const given = policy(nodes);
        return { ...given, decide: (input) => ({ ...given.decide(input), exclusive: true }) };
      },
    });
    cluster.partition([1, 2], [3, 4]);
    cluster.run(1500);
    answer(cluster, 1, 'grant');
    cluster.run(300);
    const held = (id: NodeId): number | undefined => cluster.machine(id).quorums.at(-1)?.exclusiveAfterMs;
    expect(held(1)).toBe(2000); // directly from the device
    expect(held(2)).toBeGreaterThan(900); // the lease is one second
  });

  test('is awaited for two seconds in a new view, before quorum is lost', () => {
    const cluster = settledCluster({ nodes: 4, policy });
    cluster.partition([1, 2], [3, 4]);
    cluster.run(1500);
    expect(cluster.machine(1).quorum).toBe('uncertain');
    answer(cluster, 1, 'grant');
    cluster.run(300);
    expect(cluster.machine(1).quorum).toBe('held');
    expect(cluster.machine(3).quorum).toBe('uncertain');
    cluster.run(1500);
    expect(cluster.machine(3).quorum).toBe('lost');
  });

  test('may refuse and then grant within that time, while it still has reports of the previous view', () => {
    const cluster = settledCluster({ nodes: 4, policy });
    cluster.partition([1, 2], [3, 4]);
    cluster.run(1500);
    answer(cluster, 3, 'deny');
    cluster.run(5);
    expect(cluster.machine(3).quorum).toBe('uncertain');
    answer(cluster, 3, 'grant');
    cluster.run(300);
    expect(cluster.machine(3).quorum).toBe('held');
    answer(cluster, 3, 'deny');
    cluster.run(1200);
    expect(cluster.machine(3).quorum).toBe('lost');
  });
});

describe('disks', () => {
  test('of a new view are written in parallel', () => {
    const saveMs = 100;
    for (let seed = 1; seed <= 12; seed++) {
      const cluster = settledCluster({ nodes: 3, seed, saveMs });
      cluster.crash(3);
      cluster.run(2000);
      const left = [1, 2].map((id) => cluster.machine(id));
      const begun = Math.min(...left.map(({ activations }) => activations.at(-1)?.at ?? Infinity));
      const held = Math.max(...left.map(({ quorums }) => quorums.findLast(({ state }) => state === 'held')?.at ?? 0));
      expect(held - begun, `seed ${seed}`).toBeGreaterThan(0);
      expect(held - begun, `seed ${seed}`).toBeLessThan(saveMs + 15);
    }
  });
});

describe('a member that has promised to another view', () => {
  test.for([
    ['sets the promised flag', { promised: true }],
    ['is in a later view', { view: { number: 200, hash: 7 }, members: [2, 3] }],
  ] as const)('and %s stops confirming the lease, so quorum becomes uncertain before the lease expires', ([, word]) => {
    const theatre = new PuppetTheatre([1, 2, 3]);
    theatre.join(2, [2, 1, 3]);
    expect(theatre.engine.status(theatre.now as never).quorum.state).toBe('held');
    for (const node of [2, 3]) theatre.send(node, theatre.heartbeatOf(node, word));
    expect(theatre.engine.status(theatre.now as never).quorum.state).toBe('uncertain');
  });
});
