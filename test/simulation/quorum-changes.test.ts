/** Votes, the tie-breaking rule and the quorum device change while nodes crash and the network splits. */
import { quorumChangePlan, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';

const count = Number(process.env['QUORUM_SEEDS'] ?? 12);

test.for(Array.from({ length: count }, (_, index) => index + 1))('quorum changes keep every law in seed %i', (seed) => {
  const { violation, transcript } = run(quorumChangePlan(seed), shipped);
  expect(violation, transcript.lines((violation?.at ?? Infinity) - 8000).join('\n')).toBeUndefined();
});
