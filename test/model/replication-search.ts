/** Visits every state that three database servers can reach within a budget, and draws the moves of longer histories. */
import * as fc from 'fast-check';
import { type Game, keyOf, type Move, type World } from './replication-world.ts';

const actions = ['start', 'monitor', 'promote', 'demote'] as const;
const events = ['replicate', 'crash', 'powerCut', 'restore'] as const;

/** Monitors, starts and replication are not limited. */
export interface Budget {
  readonly writes: number;
  readonly promotions: number;
  /** Crashes, restored disks, demotions, long lags and mishaps. */
  readonly faults: number;
}

const isFault = (move: Move): boolean => ['crash', 'powerCut', 'restore', 'demote', 'lag'].includes(move.type);

function* movesFrom(game: Game, world: World, left: Budget): Generator<readonly [Move, Budget]> {
  const plain: readonly Move[] = [
    { type: 'write' },
    { type: 'lag' },
    ...[0, 1, 2].flatMap((node) => [...actions, ...events].map((type) => ({ type, node }))),
  ];
  for (const move of plain) {
    const after = {
      writes: left.writes - Number(move.type === 'write'),
      promotions: left.promotions - Number(move.type === 'promote' && world.promoted === undefined),
      faults: left.faults - Number(isFault(move)),
    };
    if (Object.values(after).some((one) => one < 0)) continue;
    yield [move, after];
    if (after.faults === 0 || move.type === 'lag') continue;
    // The caller has just played the move.
    for (const [index, change] of [...game.changes].entries())
      for (const kind of change === 'record' ? ['killed', 'refused', 'unconfirmed'] : ['killed'])
        yield [{ ...move, mishap: { at: index + 1, kind } } as Move, { ...after, faults: after.faults - 1 }];
  }
}

/** Returns the number of states. */
export function search(game: Game, budget: Budget, from: World = game.formed(3)): number {
  const seen = new Set<string>();
  const open = [{ world: from, left: budget, path: [] as readonly Move[] }];
  for (let next = open.pop(); next !== undefined; next = open.pop())
    for (const [move, left] of movesFrom(game, next.world, next.left)) {
      let world: World | undefined;
      try {
        world = game.play(next.world, move);
      } catch (error) {
        throw new Error(`${(error as Error).message} after ${JSON.stringify([...next.path, move])}`, { cause: error });
      }
      const key = world && `${Object.values(left).join()} ${keyOf(world)}`;
      if (world === undefined || key === undefined || seen.has(key)) continue;
      seen.add(key);
      open.push({ world, left, path: [...next.path, move] });
    }
  return seen.size;
}

export function anyMove(lastNode: number): fc.Arbitrary<Move> {
  const node = fc.nat(lastNode);
  const mishap = fc.record({
    at: fc.integer({ min: 1, max: 6 }),
    kind: fc.constantFrom('killed', 'refused', 'unconfirmed'),
  });
  return fc.oneof(
    {
      weight: 8,
      arbitrary: fc.record({
        type: fc.constantFrom('start', 'monitor', 'monitor', 'promote', 'replicate', 'replicate'),
        node,
      }),
    },
    { weight: 2, arbitrary: fc.record({ type: fc.constantFrom('write', 'write', 'write', 'lag') }) },
    { weight: 1, arbitrary: fc.record({ type: fc.constantFrom('crash', 'powerCut', 'demote'), node }) },
    { weight: 1, arbitrary: fc.record({ type: fc.constantFrom(...actions), node, mishap }) },
  );
}
