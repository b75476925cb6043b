/** Runs the connection lists of three members through moves, power cuts, partitions and lost messages. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  type Connection,
  connectionLimit,
  ConnectionList,
  connectionsMax,
  type Tenure,
  ticklePausesMs,
} from '../../src/addresses/connection-list.ts';
import {
  ConnectionSharing,
  type ConnectionsMessage,
  readConnectionsMessage,
  sharedPerSecondMax,
  ticklesPerSecondMax,
} from '../../src/addresses/connection-sharing.ts';

const members = [0, 1, 2] as const;
const connection = (number: number): Connection => number.toString(16).padStart(24, '0');
const many = (count: number, from = 0): Connection[] => Array.from({ length: count }, (_, n) => connection(from + n));

class Cluster {
  now = 0;
  holder = 0;
  /** The holder's connections. */
  open: readonly Connection[] = [];
  readonly tickles: { readonly by: number; readonly connection: Connection; readonly at: number }[] = [];
  readonly sent: { readonly by: number; readonly message: ConnectionsMessage; readonly at: number }[] = [];
  readonly #nodes = members.map(() => new ConnectionSharing());
  #inFlight: (typeof this.sent)[number][] = [];
  #view = 0;
  #cutOff: number | undefined;
  #count = 0;

  constructor() {
    this.newView();
    this.churn(0, 0);
  }

  get isIdle(): boolean {
    return this.#inFlight.length === 0 && this.#nodes.every(({ wakeAt }) => wakeAt === Infinity);
  }

  churn(opened: number, closed: number, isObserved = true): void {
    this.open = [...this.open.slice(closed), ...many(opened, this.#count)];
    this.#count += opened;
    if (isObserved) this.#nodes[this.holder]?.observe('web', this.open);
  }

  /** Messages in flight are lost. A member that is cut off receives none. */
  newView(cutOff?: number): void {
    [this.#view, this.#cutOff, this.#inFlight] = [this.#view + 1, cutOff, []];
    this.#update();
  }

  /** Returns the connections that are gone. */
  move(to: number, how: 'stop' | 'powerCut'): readonly Connection[] {
    const [from, before] = [this.holder, this.open];
    this.holder = -1;
    if (how === 'powerCut') {
      this.#nodes[from] = new ConnectionSharing();
      this.newView();
    } else {
      this.#update();
      this.#nodes[from]?.observe('web', before);
    }
    const isRestart = to === from && how === 'stop';
    [this.holder, this.open] = [to, isRestart ? before : []];
    this.#update();
    this.churn(0, 0);
    return isRestart ? [] : before;
  }

  run(ms: number): void {
    for (const end = this.now + ms; this.now < end; this.now += 25) {
      for (const { by, message } of this.#inFlight.splice(0))
        for (const [index, node] of this.#nodes.entries())
          if ((index === this.#cutOff) === (by === this.#cutOff)) node.delivered(message, index === by, this.now);
      for (const [by, node] of this.#nodes.entries()) if (node.wakeAt <= this.now) this.#wake(node, by);
    }
  }

  #wake(node: ConnectionSharing, by: number): void {
    for (const one of node.takeTickles(this.now).flatMap(({ connections }) => connections)) {
      if (by !== this.holder || this.open.includes(one)) throw new Error(`${by} tickles the wrong connection ${one}`);
      this.tickles.push({ by, connection: one, at: this.now });
    }
    const message = node.takeMessage(this.now);
    if (message === undefined) return;
    for (const list of [this.#inFlight, this.sent]) list.push({ by, message, at: this.now });
  }

  #update(): void {
    for (const [index, node] of this.#nodes.entries())
      node.update(new Map([['web', index === this.holder ? 'sole' : 'none']]), this.#view, this.now);
  }
}

const member = fc.constantFrom(...members);
const cause = fc.constantFrom('stop', 'powerCut');
const history = fc.array(
  fc.oneof(
    fc.tuple(fc.nat(300), fc.nat(300)).map((counts) => (cluster: Cluster) => cluster.churn(...counts)),
    fc.option(member, { nil: undefined }).map((cutOff) => (cluster: Cluster) => cluster.newView(cutOff)),
    fc.tuple(member, cause).map((move) => (cluster: Cluster) => void cluster.move(...move)),
    fc.nat(4000).map((ms) => (cluster: Cluster) => cluster.run(ms)),
  ),
  { maxLength: 12 },
);

test('after any history, a move tickles every lost connection, and then the cluster is silent', async () => {
  await fc.assert(
    fc.property(history, fc.constantFrom(1, 2), cause, fc.nat(200), (steps, distance, how, late) => {
      const cluster = new Cluster();
      for (const step of steps) step(cluster);
      cluster.newView();
      cluster.run(20_000);
      expect(cluster.isIdle).toBe(true);
      // Only a node that stops the address can still report the connections that have arrived since its last scan.
      if (how === 'stop') cluster.churn(late, 0, false);
      const movedAt = cluster.now;
      const lost = cluster.move((cluster.holder + distance) % members.length, how);
      cluster.run(20_000);
      const tickles = cluster.tickles.filter(({ at }) => at >= movedAt);
      const counts = Map.groupBy(tickles, (one) => one.connection);
      expect(lost.filter((one) => counts.get(one)?.length !== ticklePausesMs.length)).toEqual([]);
      expect(tickles.filter(({ at }) => at < movedAt + ticklePausesMs[0])).toEqual([]);
      expect(cluster.isIdle).toBe(true);

      // The list is empty again, so the node that was the holder has nothing of it to tickle.
      cluster.tickles.length = 0;
      cluster.move((cluster.holder + members.length - distance) % members.length, 'stop');
      cluster.run(10_000);
      expect(cluster.tickles.filter((one) => counts.has(one.connection))).toEqual([]);
    }),
    { numRuns: 60 },
  );
});

test('messages and tickles keep to their rates', () => {
  const cluster = new Cluster();
  cluster.churn(6000, 0);
  cluster.run(12_000);
  cluster.move(1, 'powerCut');
  cluster.run(25_000);
  const perSecond = (items: readonly { readonly at: number }[]): number =>
    Math.max(
      ...Map.groupBy(items, ({ at }) => Math.floor(at / 1000))
        .values()
        .map(({ length }) => length),
    );
  const opened = cluster.sent.flatMap(({ message, at }) => message.flatMap((one) => one.opened.map(() => ({ at }))));
  expect([opened.length, cluster.tickles.length]).toEqual([6000, 18_000]);
  expect(perSecond(opened)).toBeLessThanOrEqual(sharedPerSecondMax);
  expect(perSecond(cluster.tickles)).toBeLessThanOrEqual(ticklesPerSecondMax);
});

test('a list never exceeds its limit, and its holder does not keep sending what does not fit', async () => {
  const some = fc.uniqueArray(fc.nat(30).map(connection), { maxLength: 25 });
  await fc.assert(
    fc.property(some, some, (foreign, own) => {
      const list = new ConnectionList();
      list.limit = 10;
      list.setTenure('sole', 0);
      list.apply({ opened: foreign, closed: [] }, false, 0);
      list.observe(own);
      for (let now = 0; now < 30_000; now += 1000) {
        expect(list.size).toBeLessThanOrEqual(10);
        list.takeTickles(100, now);
        const change = list.nextChange(3);
        if (list.mayHaveChange) list.apply(change, true, now);
      }
      expect([list.size, list.mayHaveChange]).toEqual([Math.min(10, own.length), false]);
    }),
  );
  for (const addresses of [1, 11, 50, 999])
    expect(addresses * connectionLimit(addresses)).toBeLessThanOrEqual(connectionsMax);
});

function holding(tenures: Readonly<Record<string, Tenure>>, view: number | undefined): ConnectionSharing {
  const sharing = new ConnectionSharing();
  sharing.update(new Map(Object.entries(tenures)), view, 0);
  return sharing;
}

test('nothing is tickled or removed while another member has the address too', () => {
  const sharing = holding({ web: 'shared' }, 1);
  sharing.delivered([{ resource: 'web', opened: many(3), closed: [] }], false, 0);
  sharing.observe('web', []);
  expect([sharing.takeTickles(60_000), sharing.takeMessage(60_000)]).toEqual([[], undefined]);
});

test('nothing is sent without a view that supports it, just after a view change, or while a message is in flight', () => {
  const sharing = holding({ web: 'sole' }, undefined);
  sharing.observe('web', many(500));
  expect([sharing.takeMessage(60_000), sharing.wakeAt]).toEqual([undefined, Infinity]);
  sharing.update(new Map([['web', 'sole']]), 2, 60_000);
  expect(sharing.takeMessage(61_000)).toBeUndefined();
  expect(sharing.takeMessage(62_000)).toHaveLength(1);
  expect(sharing.takeMessage(99_000)).toBeUndefined();
});

test("a busy address does not delay another's connections", () => {
  const sharing = holding({ busy: 'sole', quiet: 'sole' }, 1);
  sharing.observe('busy', many(5000));
  sharing.observe('quiet', many(1));
  expect(sharing.takeMessage(2000)).toContainEqual({ resource: 'quiet', opened: many(1), closed: [] });
});

test('a malformed message is refused', () => {
  const change = { resource: 'web', opened: many(1), closed: [] };
  expect(readConnectionsMessage([change])).toEqual([change]);
  for (const message of [null, change, [null], [{ ...change, opened: ['00'] }], [{ ...change, closed: 1 }]])
    expect(readConnectionsMessage(message)).toBeUndefined();
});
