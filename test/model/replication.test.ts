/** Searches all short histories of three database servers, and samples long ones of up to five. `REPLICATION_FAULTS=N` searches deeper. */
import process from 'node:process';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parseRecord } from '../../packages/ra/contract/record-text.ts';
import { redisModel } from '../../packages/simulator/src/world/databases/redis-model.ts';
import type { ServerModel } from '../../packages/simulator/src/world/databases/server-model.ts';
import { synchronousModel } from '../../packages/simulator/src/world/databases/synchronous-model.ts';
import { anyMove, search } from './replication-search.ts';
import { Game, type Move, type World } from './replication-world.ts';

const faults = Number(process.env['REPLICATION_FAULTS'] ?? 1);

describe.for([
  ['Redis', redisModel, false],
  ['a synchronous database', synchronousModel, false],
  ['a strict one', synchronousModel, true],
] as const)('%s', ([, model, isStrict]) => {
  test('loses no guaranteed write in any short history of three servers', { timeout: 1_200_000 }, () => {
    const states = search(new Game(model, isStrict), { writes: 1, promotions: 1, faults });
    expect(states).toBeGreaterThan(1000);
  });

  test('loses none in long histories, and then gets all servers in sync by itself', async () => {
    const property = fc.property(
      fc.integer({ min: 2, max: 5 }),
      fc.array(anyMove(4), { maxLength: 150, size: 'max' }),
      (count, moves) => {
        const game = new Game(model, isStrict);
        let world = game.formed(count);
        for (const move of moves)
          world = game.play(world, 'node' in move ? { ...move, node: move.node % count } : move) ?? world;
        const healed = game.healed(world);
        expect(healed.promoted).toBeDefined();
        expect(parseRecord(healed.record).members).toHaveLength(count);
      },
    );
    await fc.assert(property, { numRuns: 100 });
  });

  test('survives the loss of its primary whenever a standby says that it can be promoted', async () => {
    const game = new Game(model, isStrict);
    const formed = game.formed(3);
    const play = (world: World, moves: readonly Move[]): World =>
      moves.reduce(
        (state, move) => game.play(state, 'node' in move ? { ...move, node: move.node % 3 } : move) ?? state,
        world,
      );
    const each = (type: 'monitor' | 'promote'): readonly Move[] => [0, 1, 2].map((one) => ({ type, node: one }));
    const property = fc.property(fc.array(anyMove(4), { maxLength: 40, size: 'max' }), (moves) => {
      const before = play(formed, [...moves, ...each('monitor'), ...each('monitor')]);
      const primary = before.sites.findIndex(({ announcement }) => announcement === 'primary');
      if (primary !== before.promoted || game.promotable(before).length === 0) return;
      const after = play(before, [{ type: 'crash', node: primary }, ...each('monitor'), ...each('promote')]);
      expect(after.sites.filter(({ announcement }) => announcement === 'primary')).toHaveLength(1);
    });
    await fc.assert(property, { numRuns: 300 });
  });
});

test('a synchronous database loses no write if disks are restored, while one copy of it remains', async () => {
  const restore = fc.record({ type: fc.constantFrom('crash', 'restore', 'restore'), node: fc.nat(4) });
  const moves = fc.array(fc.oneof({ weight: 4, arbitrary: anyMove(4) }, { weight: 1, arbitrary: restore }), {
    maxLength: 150,
    size: 'max',
  });
  const game = new Game(synchronousModel, true);
  const formed = game.formed(3);
  const property = fc.property(moves, (all) => {
    const world = all.reduce(
      (state, move) => game.play(state, 'node' in move ? { ...move, node: move.node % 3 } : move) ?? state,
      formed,
    );
    expect(() => game.healed(world)).not.toThrow();
  });
  await fc.assert(property, { numRuns: 100 });
});

test('the search finds the loss if a server acknowledges writes without waiting', () => {
  const hasty: ServerModel = { ...synchronousModel, acknowledge: redisModel.acknowledge };
  expect(() => search(new Game(hasty), { writes: 1, promotions: 1, faults: 1 })).toThrow('without a guaranteed write');
});
