/** Machines that are suspended with their watchdog, and graceful shutdowns that cost quorum. */
import { run, shipped, watchdogFaultPlan } from '@systole/simulator';
import { expect, test } from 'vitest';
import { plan } from './plan.ts';

test.for([1, 2, 3, 4, 5, 6])('watchdog faults keep every law in seed %i', (seed) => {
  const { violation, transcript } = run(watchdogFaultPlan(seed), shipped);
  expect(violation, transcript.lines((violation?.at ?? Infinity) - 8000).join('\n')).toBeUndefined();
});

test('a service leaves a node that still sends heartbeats, but receives none', () => {
  const fault = { kind: 'obstacle', node: 2, obstacle: 'dropsIncoming', forMs: 50_000 } as const;
  const planned = plan([[5, fault]], { watchdog: true, noQuorumPolicy: 'stop', loadMs: 0 });
  const { violation, transcript } = run({ ...planned, faultsMs: 56_000 }, shipped);
  expect(violation).toBeUndefined();
  expect(transcript.lines(10_000, 50_000).join('\n')).toMatch(/n[13] .*agent start of web0/);
});
