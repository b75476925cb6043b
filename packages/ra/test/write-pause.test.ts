/** A health check is repeated only on evidence that a volume's writes are paused. */
import { expect, test } from 'vitest';
import { isWritePaused, type WriteSample } from '../agents/check/write-pause.ts';

const sample = (
  writes: number,
  inFlight: number,
  state = 'Primary/Secondary ds:UpToDate/UpToDate C r-----',
): WriteSample => ({
  states: `version: 8.4.11\n100: cs:Connected ro:${state}\n    ns:0 nr:0\n`,
  counters: new Map([
    ['drbd100', `      15   0   194   100   ${writes}   0   16888   1310   ${inFlight}   1110   1410\n`],
  ]),
});
const withoutDrbd: WriteSample = { states: '', counters: new Map() };

test.for([
  ['requests wait for the peer', sample(94, 2), sample(94, 3), true],
  ['an idle primary is suspended', sample(94, 0), sample(94, 0, 'Primary/Unknown ds:UpToDate/DUnknown C s-----'), true],
  ['a secondary is suspended', sample(94, 0), sample(94, 0, 'Secondary/Unknown ds:Outdated/DUnknown C s-----'), false],
  ['the volume is busy', sample(94, 2), sample(180, 2), false],
  ['the volume is idle', sample(94, 0), sample(94, 0), false],
  ['a write has just begun', sample(94, 0), sample(94, 1), false],
  ['the volume has been stopped', sample(94, 2), withoutDrbd, false],
  ['the node has no volume', withoutDrbd, withoutDrbd, false],
] as const)('%s', ([, before, after, isPaused]) => {
  expect(isWritePaused(before, after)).toBe(isPaused);
});
