/**
 * The guarantees that higher layers rely on, independent of the transport. Each one puts a cluster into a state and
 * checks the outcome. The invariants in `test/harness/laws.ts` are checked throughout.
 */
import type { NodeId } from '@systole/kernel';
import type { Cluster, ClusterOptions, Machine } from '../test/harness/cluster.ts';
import { LawBroken } from '../test/harness/laws.ts';
import { membersAt } from '../test/harness/settled.ts';

/** An engine and its transport. */
export interface Subject {
  readonly open: (options: ClusterOptions) => Cluster;
  /** The maximum time for a view change after a node fails or joins. */
  readonly changeMs: number;
}

export interface Guarantee {
  readonly rule: string;
  /** @throws LawBroken if the engine violates the guarantee. */
  readonly check: (subject: Subject) => void;
}

function must(condition: boolean, text: string): asserts condition {
  if (!condition) throw new LawBroken(text);
}

function settled(subject: Subject, options: ClusterOptions): Cluster {
  const cluster = subject.open(options).startAll();
  settles(subject, cluster, 'the started nodes');
  cluster.run(500);
  return cluster;
}

function settles({ changeMs }: Subject, cluster: Cluster, who: string): void {
  must(cluster.runUntil(() => cluster.isSettled(), 2 * changeMs) !== undefined, `${who} do not converge on one view`);
}

/** Makes all nodes submit messages, in rounds a few milliseconds apart. */
function submitRounds(cluster: Cluster, rounds: number): void {
  const services = ['agreed', 'safe', 'durable'] as const;
  for (let round = 0; round < rounds; round++) {
    for (const { id } of cluster.up) cluster.submit(id, services[round % services.length]);
    cluster.run(2);
  }
}

const delivered = ({ deliveries }: Machine, view?: number): readonly string[] =>
  deliveries.filter((one) => view === undefined || one.view === view).map(({ text }) => text);

function sameEverywhere<T>(machines: readonly Machine[], what: string, of: (machine: Machine) => T): void {
  const [first, ...others] = machines;
  if (first === undefined) return;
  const expected = JSON.stringify(of(first));
  for (const other of others) {
    const found = JSON.stringify(of(other));
    must(found === expected, `${what} differ: ${first.id} has ${expected}, ${other.id} has ${found}`);
  }
}

/** The departures that each node observes: `left` if graceful, and `lost` for every other cause. */
function departures(cluster: Cluster): Map<NodeId, string[]> {
  const observed = new Map<NodeId, string[]>();
  cluster.watch = ({ id }, effect) => {
    if (effect.type !== 'view') return;
    observed.set(id, [
      ...(observed.get(id) ?? []),
      ...effect.departed.map(({ node, cause }) => `${node} ${cause === 'left' ? 'left' : 'lost'}`),
    ]);
  };
  return observed;
}

/** Checks that each of these nodes observed exactly `expected`. */
function allObserved(
  observed: ReadonlyMap<NodeId, readonly string[]>,
  nodes: readonly NodeId[],
  expected: string,
): void {
  for (const node of nodes) {
    const text = (observed.get(node) ?? []).join(', ');
    must(text === expected, `${node} observed "${text}" instead of "${expected}"`);
  }
}

export const guarantees: readonly Guarantee[] = [
  {
    rule: 'connected nodes form one view, with the same member order, and it is active on all of them',
    check: (subject) => {
      const cluster = settled(subject, { nodes: 5 });
      sameEverywhere(cluster.up, 'views', ({ view }) => view);
      must(membersAt(cluster, 1).length === 5, 'the view does not contain all five nodes');
      cluster.finish();
    },
  },
  {
    rule: 'all members deliver every message exactly once, in the same order',
    check: (subject) => {
      const cluster = settled(subject, { nodes: 3 });
      submitRounds(cluster, 60);
      cluster.run(subject.changeMs / 4);
      sameEverywhere(cluster.up, 'messages', (machine) => delivered(machine));
      must(
        delivered(cluster.machine(1)).length === 180,
        `${delivered(cluster.machine(1)).length} of 180 messages were delivered`,
      );
      cluster.finish();
    },
  },
  {
    rule: 'a one-megabyte message is delivered intact',
    check: (subject) => {
      const cluster = settled(subject, { nodes: 3 });
      let whole = 0;
      cluster.watch = (_machine, effect) => {
        if (effect.type === 'deliver' && effect.body.length === 1_000_000 && effect.body.at(-1) === 46) whole += 1;
      };
      cluster.submit(2, 'agreed', 1_000_000);
      must(cluster.runUntil(() => whole === 3, 20_000) !== undefined, `only ${whole} of 3 nodes delivered it intact`);
      cluster.finish();
    },
  },
  {
    rule: 'members that move together to the next view have delivered the same messages, whenever a sender crashes',
    check: (subject) => {
      for (let after = 0; after < 12; after++) {
        const cluster = settled(subject, { nodes: 4, seed: after + 1 });
        const view = cluster.machine(1).view?.tag.number;
        submitRounds(cluster, 4);
        for (let each = 0; each < 10; each++) cluster.submit(3, 'agreed', 400 * each);
        cluster.run(after % 4);
        cluster.crash(3);
        settles(subject, cluster, 'survivors');
        sameEverywhere(cluster.up, 'messages of the view', (machine) => delivered(machine, view));
        cluster.finish();
      }
    },
  },
  {
    rule: 'every message is accepted and delivered, or rejected before the next view',
    check: (subject) => {
      const cluster = settled(subject, { nodes: 3 });
      cluster.cutBoth(1, 3);
      cluster.cutBoth(2, 3);
      for (let each = 0; each < 20; each++) {
        cluster.submit(3);
        cluster.submit(1);
        cluster.run(5);
      }
      must(
        cluster.runUntil(() => membersAt(cluster, 1).length === 2, 2 * subject.changeMs) !== undefined,
        'the partitioned node stays in the view',
      );
      must(
        cluster.runUntil(() => cluster.machine(3).rejected.length > 0, 2 * subject.changeMs) !== undefined,
        "the partitioned node's messages are not rejected",
      );
      must(cluster.machine(3).handles.size === 0, 'some messages have no outcome although their view has ended');
      cluster.heal();
      settles(subject, cluster, 'the reconnected nodes');
      cluster.finish();
    },
  },
  {
    rule: 'a safe message is delivered only when all members hold it',
    check: (subject) => {
      const cluster = settled(subject, { nodes: 3 });
      cluster.cutBoth(1, 3);
      cluster.cutBoth(2, 3);
      const view = cluster.machine(1).view?.tag.number;
      cluster.submit(1, 'safe');
      cluster.submit(2, 'safe');
      settlesWithout(subject, cluster, 3);
      const early = cluster.up.flatMap(({ deliveries }) =>
        deliveries.filter((one) => one.view === view && !one.transitional),
      );
      must(early.length === 0, `${early.length} safe messages were delivered that node 3 never received`);
      cluster.finish();
    },
  },
  {
    rule: 'a durable message waits for the disks of a quorum',
    check: (subject) => {
      const cluster = settled(subject, { nodes: 3 });
      cluster.machine(2).diskWorks = false;
      cluster.submit(1, 'durable');
      cluster.run(subject.changeMs / 4);
      must(
        delivered(cluster.machine(1)).length === 1,
        'the message is not delivered although two of three disks are a quorum',
      );
      cluster.machine(3).diskWorks = false;
      cluster.submit(1, 'durable');
      cluster.run(subject.changeMs / 4);
      const confirmed = cluster.machine(1).deliveries.filter(({ isUnconfirmed }) => isUnconfirmed !== true);
      must(confirmed.length === 1, 'the message was confirmed as durable with only one of three disks');
      cluster.finish();
    },
  },
  {
    rule: 'a graceful leave is distinguished from a crash, identically on all members',
    check: (subject) => {
      const cluster = settled(subject, { nodes: 5 });
      const observed = departures(cluster);
      cluster.input(cluster.machine(4), { type: 'leave', reason: 'test' });
      must(
        cluster.runUntil(() => cluster.machine(4).hasLeft, subject.changeMs) !== undefined,
        'the node does not leave when requested',
      );
      settles(subject, cluster, 'the remaining nodes');
      allObserved(observed, [1, 2, 3, 5], '4 left');
      observed.clear();
      cluster.crash(5);
      settles(subject, cluster, 'survivors');
      allObserved(observed, [1, 2, 3], '5 lost');
      cluster.finish();
    },
  },
  {
    rule: 'a restarted node is a new member, and its old incarnation counts as lost',
    check: (subject) => {
      const cluster = settled(subject, { nodes: 3 });
      const observed = departures(cluster);
      cluster.crash(2);
      cluster.run(5);
      cluster.start(2);
      must(
        cluster.runUntil(() => (observed.get(1) ?? []).length > 0 && cluster.isSettled(), 3 * subject.changeMs) !==
          undefined,
        'the other nodes do not detect the restart, or do not readmit the node',
      );
      must((observed.get(1) ?? []).join(', ') === '2 lost', `1 observed "${observed.get(1)?.join(', ')}"`);
      cluster.finish();
    },
  },
  {
    rule: 'only the majority partition has quorum, and the minority knows that it has none',
    check: (subject) => {
      const cluster = settled(subject, { nodes: 5 });
      cluster.partition([1, 2], [3, 4, 5]);
      cluster.run(2 * subject.changeMs);
      const states = cluster.up.map(({ quorum }) => quorum).join(' ');
      must(states === 'lost lost held held held', `quorum is ${states}`);
      const since = cluster.machine(3).quorums.findLast(({ state }) => state === 'held');
      must(
        since?.exclusiveAfterMs !== undefined,
        'the majority partition does not know when its quorum becomes exclusive',
      );
      cluster.run(since.exclusiveAfterMs); // the invariants then check the other nodes' quorum state
      cluster.finish();
    },
  },
  {
    rule: "partitions merge into one view when reconnected, and never deliver each other's earlier messages",
    check: (subject) => {
      const cluster = settled(subject, { nodes: 4 });
      cluster.partition([1], [2, 3, 4]);
      cluster.run(2 * subject.changeMs);
      const before = delivered(cluster.machine(1)).length;
      for (let each = 0; each < 20; each++) cluster.submit(2);
      cluster.run(50);
      must(delivered(cluster.machine(3)).length >= 20, 'the majority partition does not deliver its own messages');
      cluster.heal();
      settles(subject, cluster, 'the reconnected partitions');
      must(delivered(cluster.machine(1)).length === before, 'a message crossed over into another view');
      cluster.finish();
    },
  },
  {
    rule: 'a paused node does not assume that it has quorum when it resumes',
    check: (subject) => {
      const cluster = settled(subject, { nodes: 3 });
      const node = cluster.machine(2);
      const view = node.view?.tag.number;
      cluster.pause(2, 4 * subject.changeMs);
      cluster.run(3 * subject.changeMs);
      must(membersAt(cluster, 1).length === 2, 'the paused node stays in the view');
      let isAsked = false;
      cluster.watch = (machine, effect) => {
        if (machine !== node || isAsked) return;
        if (effect.type === 'deliver') throw new LawBroken('the resumed node delivers before rechecking its quorum');
        if (effect.type !== 'quorum') return;
        isAsked = true;
        must(effect.state.state !== 'held', `the resumed node immediately holds quorum in view ${view}`);
      };
      settles(subject, cluster, 'the nodes, including the resumed one,');
      must(isAsked, 'the resumed node does not report its quorum state');
      cluster.finish();
    },
  },
];

function settlesWithout(subject: Subject, cluster: Cluster, node: NodeId): void {
  const isWithout = (): boolean =>
    cluster.up.every(
      ({ id, view, active }) => id === node || (active && view?.members.length === cluster.up.length - 1),
    );
  must(
    cluster.runUntil(isWithout, 2 * subject.changeMs) !== undefined,
    `the other nodes do not form a view without ${node}`,
  );
}
