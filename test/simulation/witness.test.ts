/** Two nodes and a witness that both can reach: a shared disk or an HTTP object. */
import { type Fault, run, shipped } from '@systole/simulator';
import { describe, expect, test } from 'vitest';
import { mutants } from './mutants.ts';
import { plan } from './plan.ts';

const web = (id: string, prefers: number) =>
  ({ id, kind: 'primitive', members: [], stickiness: 1, migrationThreshold: 0, prefers }) as const;

test.for(['disk', 'http', undefined] as const)(
  'a node that has run alone does not leave until its partner could get the vote; witness: %s',
  (witness) => {
    const faults = plan(
      [
        [2, { kind: 'leave', node: 2, forMs: 3000 }],
        [4.5, { kind: 'diskSlow', node: 2, flushMs: 300, forMs: 8000 }],
        [6.2, { kind: 'leave', node: 1, forMs: 20_000 }],
        [20, { kind: 'replay' }],
      ],
      { nodes: 2, quorum: 'arbiter', ...(witness && { witness }), noQuorumPolicy: 'stop', resources: [web('web1', 1)] },
    );
    const { violation, transcript } = run(faults, shipped);

    expect(violation).toBeUndefined();
    expect(transcript.lines(7300, 20_000).some((line) => /n2 .*quorum held: 2 of 3/.test(line))).toBe(true);
    expect(transcript.lines(7300, 20_000).filter((line) => /n2 .*quorum lost/.test(line))).toEqual([]);
  },
);

describe.for(['disk', 'http'] as const)('a witness: %s', (witness) => {
  const two = { nodes: 2, quorum: 'arbiter', witness, resources: [web('web1', 1), web('web2', 2)] } as const;
  /** The longest that an initial lease, taken when one node was alone, can block another. */
  const later = witness === 'disk' ? 8 : 20;
  const hung = (from: readonly number[], forMs: number): Fault => ({
    kind: 'witness',
    fault: { kind: 'hangs', from },
    forMs,
  });

  test.for([1, 2])('lets the survivor keep its services when node %i dies', (node) => {
    const { violation, transcript } = run(
      plan([[later, { kind: 'power', node, forMs: 3000 }]], { ...two, noQuorumPolicy: 'stop' }),
      shipped,
    );

    const untilQuiet = transcript.lines(0, (later + 5) * 1000);
    expect(violation).toBeUndefined();
    expect(untilQuiet.some((line) => line.includes(`web${3 - node}: started →`))).toBe(false);
  });

  test.for([1, 2])('lets the survivor keep quorum if requests fail briefly when node %i dies', (node) => {
    // The later failures overlap the claim of the node without the tie-breaker's head start.
    for (const failsAfter of [0, 0.5, 1]) {
      const faults = plan(
        [
          [later, { kind: 'power', node, forMs: 20_000 }],
          [
            later + failsAfter,
            { kind: 'witness', fault: { kind: 'fails' }, forMs: witness === 'http' && failsAfter === 1 ? 2000 : 600 },
          ],
          [later + 8, { kind: 'replay' }],
        ],
        { ...two, noQuorumPolicy: 'stop' },
      );
      const { violation, transcript } = run(faults, shipped);

      expect(violation).toBeUndefined();
      expect(transcript.lines(later * 1000, (later + 8) * 1000).filter((line) => line.includes('quorum lost'))).toEqual(
        [],
      );
    }
  });

  test.for(['leave', 'power'] as const)('lets n2 keep quorum after a %s of n1, which has just run alone', (kind) => {
    const faults = plan(
      [
        [2, { kind: 'leave', node: 2, forMs: 3000 }],
        [9, { kind, node: 1, forMs: 20_000 }],
        [20, { kind: 'replay' }],
      ],
      { ...two, noQuorumPolicy: 'stop' },
    );
    const { violation, transcript } = run(faults, shipped);

    expect(violation).toBeUndefined();
    expect(transcript.lines(9000, 20_000).filter((line) => /n2 .*quorum lost/.test(line))).toEqual([]);
    expect(transcript.lines(9000, 20_000).some((line) => /n2 .*quorum held/.test(line))).toBe(true);
  });

  /** n1 acknowledges changes alone and then loses power; n2 returns first. */
  const comesBackAlone = plan(
    [
      [2, { kind: 'power', node: 2, forMs: 34_000 }],
      [30, { kind: 'power', node: 1, forMs: 40_000 }],
      [75, { kind: 'replay' }],
    ],
    { ...two, noQuorumPolicy: 'stop' },
  );

  test('denies its vote to a node without the changes that the other acknowledged alone', () => {
    const { violation, transcript } = run(comesBackAlone, shipped);

    expect(violation).toBeUndefined();
    expect(transcript.lines(25_000, 30_000).some((line) => line.includes('acknowledged'))).toBe(true);
    const quorate = transcript.lines(32_000, 85_000).find((line) => line.includes('quorum held'));
    expect(Number.parseFloat(quorate ?? '')).toBeGreaterThan(71);
  });

  /** The nodes are partitioned; the tie breaker is n2. */
  const holderHangs = plan(
    [
      [1, { kind: 'partition', side: [1], forMs: 60_000 }],
      [6, hung([2], 34_000)],
      [45, { kind: 'replay' }],
    ],
    // No background changes: one that n2 acknowledged alone would deny the vote to n1.
    { ...two, fencing: false, noQuorumPolicy: 'stop', loadMs: 0 },
  );

  test('moves its vote when the path of the holder hangs, and late requests do not take it back', () => {
    const { violation, transcript } = run(holderHangs, shipped);

    expect(violation).toBeUndefined();
    expect(transcript.lines(7000, 41_000).some((line) => /n1 .*quorum held/.test(line))).toBe(true);
  });

  test('violates a law if its vote is trusted beyond the lease', () => {
    expect(run(holderHangs, mutants["the arbiter's vote is trusted beyond its lease"]).violation?.law).toBe('S47');
  });
});
