/** A quick sample of simulated clusters. `npm run sim` runs more. */
import { fastFailoverSettings, mixedLimits, planFor, quickLimits, run, shipped, volumePlan } from '@systole/simulator';
import { expect, test } from 'vitest';

test('a cluster with a random combination of features keeps every law', () => {
  expect(run(planFor(1, mixedLimits(1, quickLimits)), shipped).violation).toBeUndefined();
});

test.for([2, 3])('a replicated volume loses no write with seed %i', (seed) => {
  expect(run(volumePlan(seed), shipped).violation).toBeUndefined();
});

test.for([{}, { graceMs: 5000 }])('a leased service fails over before its node is fenced (%o)', (grace) => {
  const settings = { ...fastFailoverSettings(3), ...grace, replicationNetwork: true };
  const entries = [{ at: 20_000, fault: { kind: 'partition', side: [1], forMs: 5000 } }] as const;
  const { violation, transcript } = run({ seed: 1, settings, faultsMs: 25_000, entries }, shipped);
  expect(violation).toBeUndefined();
  expect(transcript.lines(20_000, 25_000).join('\n')).toMatch(/n2 .*wiki-server: stopped → starting/);
});
