/** Each event is alerted exactly once, even if nodes that know of it die, pause or are partitioned. */
import { planFor, run, shipped } from '@systole/simulator';
import { describe, expect, test } from 'vitest';
import { plan } from './plan.ts';

const senders = (lines: readonly string[]): readonly string[] =>
  lines.filter((line) => line.includes('alert sent for')).map((line) => line.trim().split(/\s+/)[1] ?? '');

describe('alerts', () => {
  /**
   * The highest-ranking node sends alerts. Each node is lost while the alert about the previous one is still pending.
   */
  const dying = plan(
    [
      [8, { kind: 'power', node: 1, forMs: 4000 }],
      [10, { kind: 'crash', node: 2, forMs: 500 }],
      [16, { kind: 'leave', node: 3, forMs: 3000 }],
    ],
    { alerts: true },
  );

  test('are all sent, by several nodes in turn, when the nodes are lost one after another', () => {
    const { violation, transcript } = run(dying, shipped);

    expect(violation).toBeUndefined();
    expect(new Set(senders(transcript.lines(0, 60_000))).size).toBeGreaterThan(1);
  });

  test('include the fencing of a node by the only survivor', () => {
    const pair = plan([[4, { kind: 'power', node: 2, forMs: 20_000 }]], { alerts: true, nodes: 2, quorum: 'twoNode' });
    const { violation, transcript } = run({ ...pair, faultsMs: 20_000 }, shipped);

    expect(violation).toBeUndefined();
    expect(senders(transcript.lines().filter((line) => line.includes('.ok')))).toEqual(['n1']);
  });

  /**
   * The plans cover two partitions of equal rank, a returning node with a pending alert, and two nodes that had lost
   * each other.
   */
  test.for([3, 201, 295])('are sent exactly once with seed %i', (seed) => {
    const limits = { faultsMs: 30_000, nodesMax: 5, hasAlerts: true };

    expect(run(planFor(seed, limits), shipped).violation).toBeUndefined();
  });
});
