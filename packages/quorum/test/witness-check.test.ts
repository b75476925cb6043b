import { describe, expect, test } from 'vitest';
import { SLOT_BYTES } from '../src/witness/slot.ts';
import { baseOf, viewOf, WitnessWorld } from './witness-world.ts';

const two = baseOf([1, 2]);
/** Longer than the interval between checks, with their retries. */
const checkedMs = 60_000;

function together(kind: 'disk' | 'http', checking: readonly number[] = [1, 2]): WitnessWorld {
  const world = new WitnessWorld(kind, [1, 2]);
  for (const node of checking) world.view(node, { ...viewOf(5, [1, 2], two), storedOn: [1, 2] });
  world.run(checkedMs);
  return world;
}

const problems = (world: WitnessWorld) => [1, 2].map((node) => world.problemOf(node));

describe.for(['disk', 'http'] as const)('the periodic check of a witness on %s', (kind) => {
  test('finds on every node that writes fail although reads succeed, and that they work again', () => {
    const world = together(kind);
    expect(problems(world)).toEqual([undefined, undefined]);
    world.defect = 'readOnly';
    world.run(checkedMs);
    expect(problems(world)).toEqual(['read-only', 'read-only']);
    world.defect = undefined;
    world.run(10_000);
    expect(problems(world)).toEqual([undefined, undefined]);
  });

  test('takes no lease, whenever a node fails', () => {
    for (let afterMs = 0; afterMs < 35_000; afterMs += 499) {
      const world = together(kind);
      world.latencyMs = 60;
      world.run(afterMs);
      world.crash(1);
      world.view(2, viewOf(6, [2], two));
      world.run(2000);
      expect(world.grants[0], `after ${afterMs} ms`).toMatchObject({ node: 2, exclusiveAfterMs: 0 });
    }
  });

  test('keeps the record of which nodes have the newest state', () => {
    const world = new WitnessWorld(kind, [1, 2]);
    world.view(1, { ...viewOf(5, [1], two), acknowledgesAlone: true });
    world.run(2000);
    for (const node of [1, 2]) world.view(node, { ...viewOf(6, [1, 2], two), storedOn: [1] });
    world.run(checkedMs);
    world.crash(1);
    world.view(2, viewOf(7, [2], two));
    world.run(5000);
    expect(world.verdicts.at(-1)).toMatchObject({ node: 2, vote: 'deny', newestOn: [1] });
  });
});

describe('an HTTP server that ignores conditions', () => {
  test('is reported by every node until it is repaired', () => {
    const world = together('http');
    world.defect = 'unconditional';
    world.run(checkedMs);
    for (let second = 0; second < 60; second++) {
      world.run(1000);
      expect(problems(world)).toEqual([expect.stringContaining('ignores If-'), expect.stringContaining('ignores If-')]);
    }
    world.defect = undefined;
    world.run(checkedMs);
    expect(problems(world)).toEqual([undefined, undefined]);
  });

  test('gives its vote to neither side of a split, even before a check has noticed', () => {
    const world = together('http');
    world.defect = 'unconditional';
    world.latencyMs = 1500;
    for (const node of [1, 2]) world.view(node, viewOf(5 + node, [node], two));
    world.run(checkedMs);
    expect(world.grants).toEqual([]);
    expect(world.verdicts.at(-1)?.reason).toContain('ignores If-');
  });
});

describe('a disk on which a member never writes', () => {
  test('is reported as not shared', () => {
    const world = together('disk', [1]);
    expect(world.slots[1]).toEqual(new Uint8Array(SLOT_BYTES));
    expect(world.problemOf(1)).toContain('nothing that 2 writes appears on this disk');
  });
});
