/** Whole clusters satisfy the laws with Corosync as the transport. */
import { planFor, run, shipped } from '@systole/simulator';
import { describe, expect, test } from 'vitest';
import { plan } from './plan.ts';

const views = (lines: readonly string[], node: string): readonly string[] =>
  lines.filter((line) => new RegExp(`^\\s*[\\d.]+s\\s+${node}\\s+view \\d+: `).test(line));

describe('a cluster over Corosync', () => {
  test('keeps its membership when the token is lost and recovered', () => {
    const found = plan([[8, { kind: 'partition', side: [2], forMs: 700 }]], { corosync: true });
    const { violation, transcript } = run(found, shipped);

    expect(violation).toBeUndefined();
    const lines = transcript.lines(0, Infinity);
    const from = lines.findIndex((line) => line.includes('FAULT'));
    const healed = lines.slice(from).findIndex((line) => line.includes('node.leaving')); // the end of the run
    expect(
      views(lines.slice(from, healed < 0 ? undefined : from + healed), 'n1').filter((line) => !line.includes('left')),
    ).toEqual([]);
  });

  test.for([3, 7, 12, 19])('satisfies the laws with seed %i', (seed) => {
    const limits = { faultsMs: 30_000, nodesMax: 5, hasCorosync: true };

    expect(run(planFor(seed, limits), shipped).violation).toBeUndefined();
  });
});
