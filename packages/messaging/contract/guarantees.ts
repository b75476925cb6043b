/**
 * What the layers above rely on, whatever engine carries their messages: each guarantee is a state that a cluster is put
 * in, and what must then be so. The laws of the harness (`test/harness/laws.ts`) look on in each of them.
 */
import type { NodeId } from '@systole/kernel';
import type { Cluster, ClusterOptions, Machine } from '../test/harness/cluster.ts';
import { LawBroken } from '../test/harness/laws.ts';
import { membersAt } from '../test/harness/settled.ts';

/** An engine, and what carries its datagrams. */
export interface Subject {
  readonly open: (options: ClusterOptions) => Cluster;
  /** Within so long the others are in a view without a node that is gone, and with one that has come. */
  readonly changeMs: number;
}

export interface Guarantee {
  readonly rule: string;
  /** @throws LawBroken where the engine does not give it. */
  readonly check: (subject: Subject) => void;
}

function must(condition: boolean, text: string): asserts condition {
  if (!condition) throw new LawBroken(text);
}

function settled(subject: Subject, options: ClusterOptions): Cluster {
  const cluster = subject.open(options).startAll();
  settles(subject, cluster, 'nodes that have started');
  cluster.run(500);
  return cluster;
}

function settles({ changeMs }: Subject, cluster: Cluster, who: string): void {
  must(cluster.runUntil(() => cluster.isSettled(), 2 * changeMs) !== undefined, `${who} come to no common view`);
}

/** Each node submits, one after the other, a little apart. */
function talk(cluster: Cluster, rounds: number): void {
  const services = ['agreed', 'safe', 'durable'] as const;
  for (let round = 0; round < rounds; round++) {
    for (const { id } of cluster.up) cluster.submit(id, services[round % services.length]);
    cluster.run(2);
  }
}

const heard = ({ deliveries }: Machine, view?: number): readonly string[] =>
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

/** How each node has gone, as each other one is told: `left` in order, or `lost`, whatever the engine says more. */
function departures(cluster: Cluster): Map<NodeId, string[]> {
  const told = new Map<NodeId, string[]>();
  cluster.watch = ({ id }, effect) => {
    if (effect.type !== 'view') return;
    told.set(id, [
      ...(told.get(id) ?? []),
      ...effect.departed.map(({ node, cause }) => `${node} ${cause === 'left' ? 'left' : 'lost'}`),
    ]);
  };
  return told;
}

/** Every one of these nodes was told exactly this. */
function allTold(told: ReadonlyMap<NodeId, readonly string[]>, nodes: readonly NodeId[], expected: string): void {
  for (const node of nodes) {
    const text = (told.get(node) ?? []).join(', ');
    must(text === expected, `${node} is told "${text}" and not "${expected}"`);
  }
}

export const guarantees: readonly Guarantee[] = [
  {
    rule: 'nodes that hear each other are one view, with the members in one order, and it is active at all',
    check: (subject) => {
      const cluster = settled(subject, { nodes: 5 });
      sameEverywhere(cluster.up, 'views', ({ view }) => view);
      must(membersAt(cluster, 1).length === 5, 'the view has not all five nodes');
      cluster.finish();
    },
  },
  {
    rule: 'messages of all members come to all, once, in one order',
    check: (subject) => {
      const cluster = settled(subject, { nodes: 3 });
      talk(cluster, 60);
      cluster.run(subject.changeMs / 4);
      sameEverywhere(cluster.up, 'messages', (machine) => heard(machine));
      must(heard(cluster.machine(1)).length === 180, `${heard(cluster.machine(1)).length} of 180 messages came`);
      cluster.finish();
    },
  },
  {
    rule: 'a message of a megabyte comes whole',
    check: (subject) => {
      const cluster = settled(subject, { nodes: 3 });
      let whole = 0;
      cluster.watch = (_machine, effect) => {
        if (effect.type === 'deliver' && effect.body.length === 1_000_000 && effect.body.at(-1) === 46) whole += 1;
      };
      cluster.submit(2, 'agreed', 1_000_000);
      must(cluster.runUntil(() => whole === 3, 20_000) !== undefined, `it came whole to ${whole} of 3 nodes`);
      cluster.finish();
    },
  },
  {
    rule: 'who goes from one view to the next together has delivered the same in it, whenever a sender dies',
    check: (subject) => {
      for (let after = 0; after < 12; after++) {
        const cluster = settled(subject, { nodes: 4, seed: after + 1 });
        const view = cluster.machine(1).view?.tag.number;
        talk(cluster, 4);
        for (let each = 0; each < 10; each++) cluster.submit(3, 'agreed', 400 * each);
        cluster.run(after % 4);
        cluster.crash(3);
        settles(subject, cluster, 'survivors');
        sameEverywhere(cluster.up, 'messages of the view', (machine) => heard(machine, view));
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
        'the node that is cut off stays in the view',
      );
      must(
        cluster.runUntil(() => cluster.machine(3).rejected.length > 0, 2 * subject.changeMs) !== undefined,
        'the node that is cut off is not told that its messages are lost',
      );
      must(cluster.machine(3).handles.size === 0, 'the fate of messages is not told, and their view is over');
      cluster.heal();
      settles(subject, cluster, 'nodes that hear each other again');
      cluster.finish();
    },
  },
  {
    rule: 'a safe message is delivered when all members have it, not before',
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
      must(early.length === 0, `${early.length} safe messages were delivered that node 3 never had`);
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
      must(heard(cluster.machine(1)).length === 1, 'two disks of three are a quorum, and the message waits');
      cluster.machine(3).diskWorks = false;
      cluster.submit(1, 'durable');
      cluster.run(subject.changeMs / 4);
      const confirmed = cluster.machine(1).deliveries.filter(({ isUnconfirmed }) => isUnconfirmed !== true);
      must(confirmed.length === 1, 'one disk of three is no quorum, and the message was called durable');
      cluster.finish();
    },
  },
  {
    rule: 'who leaves in order is told from who is lost, and all are told the same',
    check: (subject) => {
      const cluster = settled(subject, { nodes: 5 });
      const told = departures(cluster);
      cluster.input(cluster.machine(4), { type: 'leave', reason: 'test' });
      must(
        cluster.runUntil(() => cluster.machine(4).hasLeft, subject.changeMs) !== undefined,
        'a node that is told to leave does not',
      );
      settles(subject, cluster, 'those who stay');
      allTold(told, [1, 2, 3, 5], '4 left');
      told.clear();
      cluster.crash(5);
      settles(subject, cluster, 'survivors');
      allTold(told, [1, 2, 3], '5 lost');
      cluster.finish();
    },
  },
  {
    rule: 'a node that starts again is another member: the one that was there has not left in order',
    check: (subject) => {
      const cluster = settled(subject, { nodes: 3 });
      const told = departures(cluster);
      cluster.crash(2);
      cluster.run(5);
      cluster.start(2);
      must(
        cluster.runUntil(() => (told.get(1) ?? []).length > 0 && cluster.isSettled(), 3 * subject.changeMs) !==
          undefined,
        'the others do not notice that it has started again, or do not take it back',
      );
      must((told.get(1) ?? []).join(', ') === '2 lost', `1 is told "${told.get(1)?.join(', ')}"`);
      cluster.finish();
    },
  },
  {
    rule: 'only the larger part has quorum, and the smaller one knows that it has none',
    check: (subject) => {
      const cluster = settled(subject, { nodes: 5 });
      cluster.partition([1, 2], [3, 4, 5]);
      cluster.run(2 * subject.changeMs);
      const states = cluster.up.map(({ quorum }) => quorum).join(' ');
      must(states === 'lost lost held held held', `quorum is ${states}`);
      const since = cluster.machine(3).quorums.findLast(({ state }) => state === 'held');
      must(since?.exclusiveAfterMs !== undefined, 'the larger part does not know from when on it is alone');
      cluster.run(since.exclusiveAfterMs); // the laws compare what the others believe then
      cluster.finish();
    },
  },
  {
    rule: 'parts that hear each other again are one view, and have heard nothing that was said in the other',
    check: (subject) => {
      const cluster = settled(subject, { nodes: 4 });
      cluster.partition([1], [2, 3, 4]);
      cluster.run(2 * subject.changeMs);
      const before = heard(cluster.machine(1)).length;
      for (let each = 0; each < 20; each++) cluster.submit(2);
      cluster.run(50);
      must(heard(cluster.machine(3)).length >= 20, 'the larger part hears nothing of its own members');
      cluster.heal();
      settles(subject, cluster, 'parts that hear each other again');
      must(heard(cluster.machine(1)).length === before, 'a message crossed over into another view');
      cluster.finish();
    },
  },
  {
    rule: 'a node that stood still does not believe in its quorum when it goes on',
    check: (subject) => {
      const cluster = settled(subject, { nodes: 3 });
      const node = cluster.machine(2);
      const view = node.view?.tag.number;
      cluster.pause(2, 4 * subject.changeMs);
      cluster.run(3 * subject.changeMs);
      must(membersAt(cluster, 1).length === 2, 'a node that stands still stays in the view');
      let isAsked = false;
      cluster.watch = (machine, effect) => {
        if (machine !== node || isAsked) return;
        if (effect.type === 'deliver') throw new LawBroken('it delivers before it has asked the others');
        if (effect.type !== 'quorum') return;
        isAsked = true;
        must(effect.state.state !== 'held', `it holds quorum in view ${view} at once`);
      };
      settles(subject, cluster, 'all, with the one that stood still');
      must(isAsked, 'it says nothing of its quorum');
      cluster.finish();
    },
  },
];

function settlesWithout(subject: Subject, cluster: Cluster, node: NodeId): void {
  const isWithout = (): boolean =>
    cluster.up.every(
      ({ id, view, active }) => id === node || (active && view?.members.length === cluster.up.length - 1),
    );
  must(cluster.runUntil(isWithout, 2 * subject.changeMs) !== undefined, `the others come to no view without ${node}`);
}
