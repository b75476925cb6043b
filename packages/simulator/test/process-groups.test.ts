/** The simulated rings keep Corosync's guarantees, and misbehave where Corosync guarantees nothing. */
import type { ProcessGroupEvent } from '@systole/messaging';
import { beforeEach, describe, expect, test } from 'vitest';
import { EventQueue } from '../src/determinism/event-queue.ts';
import { draw } from '../src/determinism/random-choices.ts';
import { ProcessGroups } from '../src/world/network/process-groups.ts';

const machines = [1, 2, 3, 4];
const timing = { tokenMs: 1000, consensusMs: 1200 };

let events: EventQueue;
let groups: ProcessGroups;
let heard: Map<number, ProcessGroupEvent[]>;
let cut: Set<string>;
let asleep: Set<number>;

const member = (machine: number) => ({ machine, process: 100 + machine });

function open(seed: number): void {
  events = new EventQueue();
  cut = new Set();
  asleep = new Set();
  let draws = 0;
  const world = {
    now: () => events.now,
    after: (ms: number, run: () => void) => events.after(ms, run),
    isOpen: (from: number, to: number) => !cut.has(`${from}>${to}`),
    isAwake: (machine: number) => !asleep.has(machine),
    chance: (below: number) => draw(seed, (draws += 1)) % below,
  };
  groups = new ProcessGroups(machines, world, timing);
  heard = new Map(machines.map((machine) => [machine, []]));
  for (const machine of machines) groups.join(member(machine), (event) => heard.get(machine)?.push(event));
  run(1000);
}

function run(ms: number): void {
  const end = events.now + ms;
  while (events.now < end && events.step(end));
}

function separate(side: readonly number[]): void {
  for (const a of side)
    for (const b of machines) if (!side.includes(b)) for (const path of [`${a}>${b}`, `${b}>${a}`]) cut.add(path);
}

const say = (machine: number, word: number): void => groups.multicast(member(machine), new Uint8Array([word]));
const words = (machine: number): readonly number[] =>
  (heard.get(machine) ?? []).flatMap((event) => (event.type === 'message' ? [event.bytes[0] as number] : []));
const present = (machine: number): readonly number[] =>
  ((heard.get(machine) ?? []).findLast((event) => event.type === 'members')?.members ?? [])
    .map((one) => one.machine)
    .toSorted((a, b) => a - b);

beforeEach(() => open(1));

describe('a process group', () => {
  test('contains all connected processes and delivers messages in one order', () => {
    for (let word = 0; word < 40; word++) {
      say(1 + (word % 4), word);
      run(word % 3);
    }
    run(50);

    for (const machine of machines) {
      expect(present(machine)).toEqual(machines);
      expect(words(machine)).toHaveLength(40);
      expect(words(machine)).toEqual(words(1));
    }
  });

  test('continues unchanged if the token is recovered in time', () => {
    separate([4]);
    run(500);
    say(1, 7);
    run(300);
    expect(words(2)).toEqual([]);
    cut.clear();
    run(100);

    expect(words(4)).toEqual([7]);
    expect(heard.get(4)?.filter(({ type }) => type === 'members')).toHaveLength(
      heard.get(1)?.filter(({ type }) => type === 'members').length ?? 0,
    );
    expect(present(4)).toEqual(machines);
  });

  test('splits at a cut after the token and consensus timeouts, and merges later', () => {
    separate([1, 2]);
    run(2100);
    expect(present(1)).toEqual(machines);
    run(300);
    expect([1, 2, 3, 4].map(present)).toEqual([
      [1, 2],
      [1, 2],
      [3, 4],
      [3, 4],
    ]);
    say(1, 5);
    run(50);
    cut.clear();
    run(300);

    expect([1, 2, 3, 4].map(present)).toEqual(machines.map(() => machines));
    expect([1, 2, 3, 4].map(words)).toEqual([[5], [5], [], []]);
  });

  test('delivers the same last messages to members that stay together, but not always to the others', () => {
    const differed = Array.from({ length: 30 }, (_, seed) => {
      open(seed);
      for (let word = 0; word < 12; word++) say(1 + (word % 4), word);
      run(1);
      separate([1, 2]);
      run(3000);
      expect(words(2)).toEqual(words(1));
      expect(words(4)).toEqual(words(3));
      return words(1).join() !== words(3).join();
    });

    expect(differed).toContain(true);
  });

  test('removes an exited process immediately, and a paused machine after the same timeout as for a cut', () => {
    groups.ended(member(2));
    run(10);
    expect(present(1)).toEqual([1, 3, 4]);
    asleep.add(3);
    run(2300);
    expect(present(1)).toEqual([1, 4]);
    asleep.clear();
    run(2500);
    expect(present(3)).toEqual([1, 3, 4]);
  });
});
