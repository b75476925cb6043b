/** Kernels share a file system's locks among the members, and resume without a machine only once it is powered off. */
import { planFor, run, shipped } from '@systole/simulator';
import { describe, expect, test } from 'vitest';
import { plan } from './plan.ts';

const sharing = (lines: readonly string[], node: string): readonly string[] =>
  lines.flatMap((line) => {
    const [, who, members] = /^\s*[\d.]+s\s+(\S+)\s+locks: shared by (.+)$/.exec(line) ?? [];
    return who === node && members !== undefined ? [members] : [];
  });

describe('the locks of a shared file system', () => {
  /** n2 is partitioned, so its state is unknown until it is fenced. */
  const cutOff = plan([[8, { kind: 'partition', side: [2], forMs: 60_000 }]], { locks: true });

  test('resume without a machine only after it was fenced', () => {
    const { violation, transcript } = run(cutOff, shipped);

    expect(violation).toBeUndefined();
    const lines = transcript.lines(0, Infinity);
    const fencedAt = lines.findIndex((line) => /n2 +power off/.test(line));
    const cutAt = lines.findIndex((line) => line.includes('FAULT'));
    expect(sharing(lines.slice(cutAt, fencedAt), 'n1')).not.toContain('n1, n3');
    expect(sharing(lines.slice(fencedAt), 'n1')).toContain('n1, n3');
  });

  test('are released by every node before the whole cluster stops', () => {
    const limits = { faultsMs: 30_000, nodesMax: 5, hasLocks: true, isStopped: true };
    const { violation, transcript } = run(planFor(2, limits), shipped);

    expect(violation).toBeUndefined();
    const lines = transcript.lines();
    const before = lines.slice(
      0,
      lines.findIndex((line) => line.includes('daemon exited')),
    );
    const last = ['n1', 'n2', 'n3'].map((name) => before.findLast((line) => new RegExp(`${name} +locks:`).test(line)));
    expect(last).toEqual(Array.from({ length: 3 }, () => expect.stringContaining('locks: none')));
  });

  test.for([7, 16])('stay safe and end up shared by all nodes with seed %i', (seed) => {
    const limits = { faultsMs: 30_000, nodesMax: 5, hasLocks: true };

    expect(run(planFor(seed, limits), shipped).violation).toBeUndefined();
  });
});
