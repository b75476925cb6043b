/** The components of the simulated world behave correctly and deterministically. */
import { describe, expect, test } from 'vitest';
import { EventQueue } from '../src/determinism/event-queue.ts';
import { Agents } from '../src/world/services/agents.ts';
import { Disk } from '../src/world/machines/disk.ts';
import { draw, Fingerprint } from '../src/determinism/random-choices.ts';
import { fastSeal } from '../src/world/network/fast-seal.ts';
import { calm, type Datagram, Network } from '../src/world/network/network.ts';
import { Services } from '../src/world/services/services.ts';

function runAll(events: EventQueue, until = 100_000): void {
  while (events.step(until));
}

describe('the event queue', () => {
  test('runs events by time, and in insertion order at equal times', () => {
    const events = new EventQueue();
    const told: string[] = [];
    for (const [at, name] of [
      [5, 'c'],
      [1, 'a'],
      [5, 'd'],
      [3, 'b'],
    ] as const)
      events.at(at, () => void told.push(`${name}${events.now}`));
    runAll(events);

    expect(told).toEqual(['a1', 'b3', 'c5', 'd5']);
  });

  test('runs an event scheduled in the past now', () => {
    const events = new EventQueue();
    const told: number[] = [];
    events.at(10, () => events.at(2, () => void told.push(events.now)));
    runAll(events);

    expect(told).toEqual([10]);
  });

  test('keeps the order of a thousand random times', () => {
    const events = new EventQueue();
    const told: number[] = [];
    for (let index = 0; index < 1000; index += 1)
      events.at(draw(1, 'at', index) % 500, () => void told.push(events.now));
    runAll(events);

    expect(told).toHaveLength(1000);
    expect(told).toEqual(told.toSorted((a, b) => a - b));
  });
});

describe('random choices', () => {
  test('depend only on the seed and their name', () => {
    expect(draw(7, 'loss', 1, 2)).toBe(draw(7, 'loss', 1, 2));
    expect(
      new Set([draw(7, 'loss', 1, 2), draw(7, 'loss', 2, 1), draw(8, 'loss', 1, 2), draw(7, 'delay', 1, 2)]).size,
    ).toBe(4);
  });

  test('are evenly distributed', () => {
    const counts = Array.from({ length: 10 }, () => 0);
    for (let index = 0; index < 10_000; index += 1) {
      const bucket = draw(3, 'x', index) % 10;
      counts[bucket] = (counts[bucket] ?? 0) + 1;
    }

    expect(Math.min(...counts)).toBeGreaterThan(850);
    expect(Math.max(...counts)).toBeLessThan(1150);
  });

  test('a fingerprint depends on both order and content', () => {
    const print = (...texts: readonly string[]): string => {
      const fingerprint = new Fingerprint();
      for (const text of texts) fingerprint.add(text);
      return fingerprint.toString();
    };

    expect(print('a', 'b')).toBe(print('ab'));
    expect(print('a', 'b')).not.toBe(print('b', 'a'));
  });
});

describe('the network', () => {
  const nodes = [1, 2, 3];
  const start = () => {
    const events = new EventQueue();
    const arrived: (Datagram & { readonly to: number; readonly at: number })[] = [];
    const network = new Network(
      1,
      events,
      nodes,
      (to, datagram) => void arrived.push({ ...datagram, to, at: events.now }),
    );
    return { events, network, arrived };
  };
  const bytes = Uint8Array.from({ length: 100 }, (_, index) => index);

  test('multicast reaches all other nodes, and unicast one', () => {
    const { events, network, arrived } = start();
    network.multicast(1, 0, bytes);
    network.unicast(2, 0, 3, bytes);
    runAll(events);

    expect(arrived.map(({ from, to }) => `${from}→${to}`).toSorted()).toEqual(['1→2', '1→3', '2→3']);
  });

  test('a cut is one-way and temporary, and can affect a single link', () => {
    const { events, network, arrived } = start();
    network.cut([1], [2], 1000, 0);
    network.unicast(1, 0, 2, bytes);
    network.unicast(1, 1, 2, bytes);
    network.unicast(2, 0, 1, bytes);
    events.at(1000, () => network.unicast(1, 0, 2, bytes));
    runAll(events);

    expect(arrived.map(({ from, link, at }) => [from, link, at >= 1000])).toEqual(
      expect.arrayContaining([
        [1, 1, false],
        [2, 0, false],
        [1, 0, true],
      ]),
    );
    expect(arrived).toHaveLength(3);
  });

  test('a clog holds all datagrams and releases them in a different order', () => {
    const { events, network, arrived } = start();
    network.clog([1], [2], 500);
    for (let index = 0; index < 20; index += 1) network.unicast(1, 0, 2, Uint8Array.of(index));
    runAll(events);
    const order = arrived.map((datagram) => datagram.bytes[0] ?? -1);

    expect(arrived.every(({ at }) => at === 500)).toBe(true);
    expect(order).not.toEqual(order.toSorted((a, b) => a - b));
    expect(order.toSorted((a, b) => a - b)).toEqual(Array.from({ length: 20 }, (_, index) => index));
  });

  test('drops the configured share of datagrams', () => {
    const { events, network, arrived } = start();
    network.weather({ ...calm, loss: 0.2 });
    for (let index = 0; index < 2000; index += 1) network.unicast(1, 0, 2, bytes);
    runAll(events);

    expect(arrived.length / 2000).toBeGreaterThan(0.75);
    expect(arrived.length / 2000).toBeLessThan(0.85);
  });

  test('a corrupted datagram fails authentication', () => {
    const { events, network, arrived } = start();
    const cipher = fastSeal.cipher({ id: 1, key: new Uint8Array(32), primary: true }, 'x', 1, [1, 2]);
    const datagram = new Uint8Array(100);
    cipher.seal(datagram, 100 - 48, 9);
    network.unicast(1, 0, 2, datagram);
    network.weather({ ...calm, corruption: 1 });
    network.unicast(1, 0, 3, datagram);
    runAll(events);
    const opened = (to: number) =>
      arrived.filter((each) => each.to === to).map((each) => cipher.open(each.bytes, 9) !== undefined);

    expect(opened(2)).toEqual([true]);
    expect(opened(3)).toEqual([false]);
    expect(cipher.open(datagram, 10)).toBeUndefined();
  });
});

describe('a disk', () => {
  test('keeps flushed writes and a prefix of the pending ones', () => {
    for (let seed = 0; seed < 30; seed += 1) {
      const events = new EventQueue();
      const disk = new Disk(seed, 1, events);
      const done: string[] = [];
      disk.replace('a', 'first', () => void done.push('first'));
      runAll(events, 10);
      disk.flushMs = 100;
      disk.replace('a', 'second', () => void done.push('second'));
      disk.replace('b', 'third', () => void done.push('third'));
      disk.abandon();
      runAll(events);

      expect(done).toEqual(['first']);
      expect(['first', 'second']).toContain(disk.read('a'));
      if (disk.read('b') !== undefined) expect(disk.read('a')).toBe('second');
    }
  });

  test('rejects writes when full, and keeps its content', () => {
    const events = new EventQueue();
    const disk = new Disk(1, 1, events);
    const answers: boolean[] = [];
    disk.replace('a', 'old', ({ ok }) => void answers.push(ok));
    runAll(events, 10);
    disk.isFull = true;
    disk.replace('a', 'new', ({ ok }) => void answers.push(ok));
    runAll(events);

    expect(answers).toEqual([true, false]);
    expect(disk.read('a')).toBe('old');
  });

  test('completes pending writes when it becomes fast again', () => {
    const events = new EventQueue();
    const disk = new Disk(1, 1, events);
    const done: number[] = [];
    disk.flushMs = 5000;
    disk.replace('a', 1, () => void done.push(events.now));
    disk.replace('a', 2, () => void done.push(events.now));
    events.at(10, () => (disk.flushMs = 1));
    runAll(events);

    expect(done).toEqual([11, 12]);
    expect(disk.read('a')).toBe(2);
  });
});

const definition = (instance: string, address = '0') => ({ instance, agent: 'sim:service', parameters: { address } });
const [web, db] = [definition('web'), definition('db')];

describe('agents', () => {
  const start = () => {
    const told: string[] = [];
    const services = new Services(
      ({ machine, instance, before, after }) => void told.push(`${instance} on ${machine}: ${before} → ${after}`),
    );
    return { told, services, agents: new Agents(1, services) };
  };

  test('a service counts as running from the beginning of its start to the end of its stop', () => {
    const { told, agents } = start();
    agents.begin(1, web, 'start').end();
    agents.begin(1, web, 'stop').end();

    expect(told).toEqual([
      'web on 1: stopped → starting',
      'web on 1: starting → started',
      'web on 1: started → stopping',
      'web on 1: stopping → stopped',
    ]);
  });

  test('nothing in the world prevents a service from starting on two machines', () => {
    const { services, agents } = start();
    agents.begin(1, web, 'start').end();
    agents.begin(2, web, 'start').end();

    expect(services.where('web').map(({ machine }) => machine)).toEqual([1, 2]);
  });

  test('a different address is a different service, which a stop with the first address does not affect', () => {
    const { services, agents } = start();
    agents.begin(1, web, 'start').end();

    expect(agents.begin(1, definition('web', '1'), 'stop').end().code).toBe(0);
    expect(agents.begin(1, definition('web', '1'), 'monitor').end().code).toBe(7);
    expect(services.running(1)).toMatchObject([{ ...web, state: 'started' }]);
  });

  test.for([
    ['sim:service', 0],
    ['sim:mount', 6],
  ] as const)('a stop without an address changes nothing: %s exits with %i', ([agent, code]) => {
    const { services, agents } = start();
    agents.begin(1, { ...web, agent }, 'start').end();

    expect(agents.begin(1, { ...web, agent, parameters: {} }, 'stop').end().code).toBe(code);
    expect(services.running(1)).toHaveLength(1);
  });

  test('a reload changes the reloadable parameters', () => {
    const { services, agents } = start();
    agents.begin(1, web, 'start').end();
    agents.begin(1, { ...web, parameters: { address: '0', value: '3', level: '4' } }, 'reload-agent').end();

    expect(services.running(1)[0]?.parameters).toEqual({ address: '0', level: '4' });
  });

  test('a failed stop leaves the service running and reports an error', () => {
    const { services, agents } = start();
    agents.begin(1, web, 'start').end();
    agents.add({ kind: 'fails', resource: 'web', operation: 'stop' });

    expect(agents.begin(1, web, 'stop').end().code).toBe(1);
    expect(services.on(1, web)).toBeDefined();
  });

  test('monitors report the true state unless a fault makes them lie', () => {
    const { agents } = start();
    const look = (): number => agents.begin(1, db, 'monitor').end().code;
    expect(look()).toBe(7);
    agents.begin(1, db, 'start').end();
    expect(look()).toBe(0);
    agents.begin(1, db, 'promote').end();
    expect(look()).toBe(8);
    const lie = { kind: 'lies', resource: 'db' } as const;
    agents.add(lie);
    expect(look()).toBe(9);
    agents.remove(lie);
    expect(look()).toBe(8);
  });

  test('a hanging agent never exits by itself', () => {
    const { agents } = start();
    agents.add({ kind: 'hangs', resource: 'web', operation: 'start', machine: 2 });

    expect(agents.begin(2, web, 'start').durationMs).toBeUndefined();
    expect(agents.begin(1, web, 'start').durationMs).toBeGreaterThan(0);
  });
});
