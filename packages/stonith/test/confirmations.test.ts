/** A DC's own fencing counts for its successor, as long as the target cannot have started anything since. */
import type { Epoch } from '@systole/kernel';
import { expect, test } from 'vitest';
import type { FencingEvent } from '../src/contract/fencing-event.ts';
import { Confirmations } from '../src/contract/confirmations.ts';

const fenced: FencingEvent = {
  id: 'fence_1',
  target: 'gamma',
  action: 'reboot',
  state: 'ok',
  devices: ['power'],
  originator: 'gamma',
  client: 'te',
  startedAt: 0 as Epoch,
  reason: '',
};

test.for([
  ['stays valid after a view change', 50, fenced],
  ['expires after a period without quorum, in which another partition may have had it', 9000, undefined],
] as const)('a confirmation %s', ([, withoutQuorumMs, expected]) => {
  const confirmations = new Confirmations();
  confirmations.quorumChanged(true, 0);
  confirmations.ended(fenced, false, 1000);
  confirmations.quorumChanged(false, 2000);
  confirmations.quorumChanged(false, 1999 + withoutQuorumMs);
  confirmations.quorumChanged(true, 2000 + withoutQuorumMs);
  expect(confirmations.of('gamma', 2000 + withoutQuorumMs)).toBe(expected);
});

test.for([
  ['has failed', { state: 'failed' }, false],
  ['has powered the target on', { action: 'on' }, false],
  ['was requested by another node', { originator: 'alpha' }, false],
  ['has left the target responding', {}, true],
] as const)('a fencing that %s confirms nothing', ([, changes, isAlive]) => {
  const confirmations = new Confirmations();
  confirmations.ended({ ...fenced, ...changes }, isAlive, 0);
  expect(confirmations.of('gamma', 0)).toBeUndefined();
});

test('a confirmation ends after 30 s, or when its target is heard again', () => {
  const confirmations = new Confirmations();
  confirmations.ended(fenced, false, 0);
  confirmations.heardAgain((name) => name === 'alpha');
  expect([29_999, 30_000].map((now) => confirmations.of('Gamma', now))).toEqual([fenced, undefined]);
  confirmations.heardAgain((name) => name === 'gamma');
  expect(confirmations.of('gamma', 0)).toBeUndefined();
});
