/** A two-node split brain with the settings that `verify` recommends: one node survives, and it is the intended one. */
import { type ClusterSettings, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';
import { plan } from './plan.ts';

const web = (id: string, prefers: number) =>
  ({ id, kind: 'primitive', members: [], stickiness: 1, migrationThreshold: 0, prefers }) as const;

function powerOffs(settings: Partial<ClusterSettings>, seed: number): readonly string[] {
  const split = plan([[4, { kind: 'partition', side: [1], forMs: 15_000 }]], {
    nodes: 2,
    quorum: 'twoNode',
    noQuorumPolicy: 'stop',
    ...settings,
  });
  const { violation, transcript } = run({ ...split, seed }, shipped);
  expect(violation).toBeUndefined();
  return transcript.lines(0, 60_000).flatMap((line) => /(n\d) +power off: fenced/.exec(line)?.[1] ?? []);
}

test.for([1, 2])('a fencing delay for one node makes it survive, seed %i', (seed) => {
  expect(powerOffs({ fenceDelay: 'first' }, seed)).toEqual(['n2']);
});

test.for([1, 2])('priority-fencing-delay protects the important service on either node, seed %i', (seed) => {
  for (const important of [1, 2]) {
    const resources = [web('important', important), web('other', 3 - important)];
    expect(powerOffs({ fenceDelay: 'priority', resources }, seed)).toEqual([important === 1 ? 'n2' : 'n1']);
  }
});
