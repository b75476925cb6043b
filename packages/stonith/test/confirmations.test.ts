/** What a lost DC has had fenced counts for the next one, as long as the target can have begun nothing. */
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
  originator: 'beta',
  client: 'te',
  startedAt: 0 as Epoch,
  reason: '',
};

test.for([
  ['counts after a change of view', 50, fenced],
  ['is void after a time without quorum, in which others may have had it', 9000, undefined],
] as const)('a proof %s', ([, withoutQuorumMs, expected]) => {
  const confirmations = new Confirmations();
  confirmations.quorumChanged(true, 0);
  confirmations.ended(fenced, false, 1000);
  confirmations.quorumChanged(false, 2000);
  confirmations.quorumChanged(false, 1999 + withoutQuorumMs);
  confirmations.quorumChanged(true, 2000 + withoutQuorumMs);
  expect(confirmations.of('gamma', 2000 + withoutQuorumMs)).toBe(expected);
});
