/** Which configuration wins, and who may act, when nodes return. Law S6 checks every acknowledged change. */
import { run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';
import { plan } from './plan.ts';

test.for([1, 2])('the survivor of a pair keeps its changes after a one-way fault from node %i', (from) => {
  const cut = { kind: 'cut', from: [from], to: [3 - from], forMs: 15_000 } as const;
  const settings = { nodes: 2, quorum: 'twoNode', fenceDelay: 'first', noQuorumPolicy: 'stop' } as const;
  const { violation, transcript } = run({ ...plan([[4, cut]], settings), faultsMs: 20_000 }, shipped);
  expect(violation).toBeUndefined();
  expect(transcript.lines().join('\n')).toMatch(/n2 +power off: fenced/);
});

test.for([{}, { witness: 'disk' }, { witness: 'http' }] as const)(
  'a node with a new disk costs no quorum: %o',
  (device) => {
    const given = plan(
      [
        [3, { kind: 'leave', node: 4, forMs: 100_000 }],
        [6, { kind: 'leave', node: 3, forMs: 14_000 }],
        [15, { kind: 'diskLoss', node: 3, record: 'all', loss: 'gone' }],
      ],
      { nodes: 4, quorum: 'arbiter', ...device, noQuorumPolicy: 'stop' },
    );
    const { violation, transcript } = run({ ...given, faultsMs: 35_000 }, shipped);
    expect(violation).toBeUndefined();
    const text = transcript.lines(14_000, 34_000).join('\n');
    expect(text).toContain('n3 is a member');
    expect(text).not.toMatch(/n[12] .*quorum lost/);
  },
);
