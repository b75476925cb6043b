/** An operator's typos are rejected, or affect only the resources that they name (law S27). */
import { planFor, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';

test('mistakes are rejected or contained', () => {
  const lines = [1, 2, 3].flatMap((seed) => {
    const { violation, transcript } = run(planFor(seed, { faultsMs: 30_000, nodesMax: 3, hasMistakes: true }), shipped);
    expect(violation, `seed ${seed}`).toBeUndefined();
    return transcript.lines(0, Infinity);
  });
  expect(lines.join('\n')).toMatch(/the mistake is refused/);
  expect(lines.join('\n')).toMatch(/the mistake is accepted/);
});
