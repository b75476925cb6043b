/** Searches every recovery from a restored snapshot, a lost record, a forced promotion and an unmounted disk, and samples long histories. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parseRecord } from '../../packages/ra/contract/record-text.ts';
import type { Receipts } from '../../packages/ra/src/replication/member.ts';
import { redisModel } from '../../packages/simulator/src/world/databases/redis-model.ts';
import { synchronousModel } from '../../packages/simulator/src/world/databases/synchronous-model.ts';
import type { Disaster } from './replication-disasters.ts';
import { anyMove, search } from './replication-search.ts';
import { Game, type Move, type World } from './replication-world.ts';

const withoutReceipts = (): Receipts => ({
  read: () => undefined,
  *write() {
    yield* [];
  },
});

/** For example `crash 0, monitor 1 2, write`. Every move must be possible. */
const after = (game: Game, script: string, from = game.formed(3)): World =>
  script.split(', ').reduce((world, line) => {
    const [type, ...nodes] = line.split(' ');
    const moves = nodes.length === 0 ? [{ type }] : nodes.map((node) => ({ type, node: Number(node) }));
    return moves.reduce((state, move) => game.play(state, move as Move) ?? expect.unreachable(line), world);
  }, from);

const recovery = { writes: 0, promotions: 1, faults: 0 };
const membersOf = ({ record }: World) => parseRecord(record).members.toSorted();
const settle = 'monitor 1 2, catchUp 2, monitor 1 2, catchUp 2, monitor 1 2, catchUp 2, monitor 1 2';
const failover = `crash 0, monitor 1 2, promote 1, ${settle}, write, catchUp 2, lag`;

describe.for([
  ['Redis', redisModel, false],
  ['a synchronous database', synchronousModel, false],
  ['a strict one', synchronousModel, true],
] as const)('%s', ([, model, isStrict]) => {
  const game = new Game(model, isStrict);

  test('keeps the writes of a term that an overridden quorum has lost, and recovers by itself', () => {
    const world = after(game, `${failover}, override 0`);
    expect(search(game, recovery, world)).toBeGreaterThan(100);
    const healed = game.healed(world);
    expect([membersOf(healed), healed.discarded]).toEqual([['n0', 'n1', 'n2'], undefined]);
  });

  test('would lose them without receipts', () => {
    const forgetful = new Game(model, isStrict, withoutReceipts);
    expect(() => search(forgetful, recovery, after(forgetful, `${failover}, override 0`))).toThrow(
      'a guaranteed write',
    );
  });

  test('keeps the writes that a forced promotion has discarded', () => {
    const world = after(game, `${failover}, crash 1 2, start 0, force 0, promote 0`);
    expect(world.discarded).toHaveLength(1);
    expect(search(game, recovery, world)).toBeGreaterThan(10);
    expect(membersOf(game.healed(world))).toHaveLength(3);
  });

  test.for([0, 2])('works without the disk of n%i, and writes nothing below its mount point', (node) => {
    const lost = after(game, `write, catchUp 1 2, lag, crash ${node}, unmount ${node}`);
    const healed = game.healed(after(game, 'lag', game.healed(lost)));
    expect(membersOf(healed)).toEqual(['n0', 'n1', 'n2'].toSpliced(node, 1));
    expect(membersOf(game.healed(after(game, `mount ${node}`, healed)))).toHaveLength(3);
  });

  const faults: readonly (readonly Disaster[])[] = [
    ['override'],
    ['force'],
    ['unmount', 'mount'],
    ...(model.guarantee === 'synchronous' ? [['snapshot'] as const] : []),
  ];
  test.for(faults.map((types) => ({ types })))(
    'obeys the laws in long histories with $types',
    { timeout: 600_000 },
    async ({ types }) => {
      const formed = game.formed(3);
      const disaster = fc.record({ type: fc.constantFrom('crash', ...types, ...types), node: fc.nat(2) });
      const step = fc.oneof(
        { weight: 30, arbitrary: anyMove(2) },
        { weight: 5, arbitrary: disaster },
        { weight: 1, arbitrary: fc.constant('heal' as const) },
      );
      const property = fc.property(fc.array(step, { maxLength: 100, size: 'max' }), (steps) => {
        const play = (world: World, one: Move | 'heal') =>
          one === 'heal' ? game.healed(world) : (game.play(world, one) ?? world);
        expect(() => game.healed(steps.reduce(play, formed))).not.toThrow();
      });
      await fc.assert(property, { numRuns: Number(process.env['REPLICATION_RUNS'] ?? 100) });
    },
  );
});

describe.for([false, true])('a synchronous database (strict: %s) whose disks were all restored', (isStrict) => {
  const restored = 'write, catchUp 1 2, monitor 0, crash 0 1 2, snapshot 0 1 2';

  test('promotes no server', () => {
    const game = new Game(synchronousModel, isStrict);
    expect(search(game, recovery, after(game, restored))).toBeGreaterThan(5);
    expect(game.healed(after(game, restored)).promoted).toBeUndefined();
  });

  test('would lose a write without receipts', () => {
    const game = new Game(synchronousModel, isStrict, withoutReceipts);
    expect(() => search(game, recovery, after(game, restored))).toThrow('without a guaranteed write');
  });
});
