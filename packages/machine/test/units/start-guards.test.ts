import { expect, test } from 'vitest';
import { lockChanges } from '../../src/units/start-guards.ts';

test.for([
  // The presence, whether the driver has begun a start, and the changes for an unlocked and a locked unit.
  ['stopped', false, 'lock', 'keep'],
  ['stopped', true, 'keep', 'keep'],
  ['running', false, 'keep', 'unlock'],
  ['unknown', false, 'keep', 'keep'],
  ['unknown', true, 'keep', 'keep'],
  ['unguarded', false, 'keep', 'unlock'],
] as const)('the lock of a unit that is %s (start begun: %s)', ([presence, isStarted, ...expected]) => {
  const guarded = new Map(presence === 'unguarded' ? [] : [['shop.service', presence]]);
  const changes = [[], ['shop.service']].map((locked) => {
    const { lock, unlock } = lockChanges(guarded, locked, () => isStarted);
    return [...lock.map(() => 'lock'), ...unlock.map(() => 'unlock')].join() || 'keep';
  });
  expect(changes).toEqual(expected);
});
