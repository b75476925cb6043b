/** Resources with `allow-duplicates` in a cluster without fencing. Law S40 requires one copy in every partition. */
import { type ClusterSettings, type Fault, run, shipped } from '@systole/simulator';
import { describe, expect, test } from 'vitest';

const address = {
  id: 'address',
  kind: 'primitive',
  members: [],
  stickiness: 0,
  migrationThreshold: 1,
  prefers: 1,
} as const;
const base: ClusterSettings = {
  nodes: 2,
  links: 1,
  multicast: true,
  fencing: false,
  noQuorumPolicy: 'stop',
  quorum: 'majority',
  resources: [{ ...address, allowsDuplicates: true, timeoutMs: 60_000 }],
  loadMs: 0,
  isSealed: false,
};

const power = (node: number, forMs: number): Fault => ({ kind: 'power', node, forMs });
const faults: readonly (readonly [number, Fault])[] = [
  [5000, { kind: 'partition', side: [1], forMs: 8000 }],
  [21_000, power(1, 16_000)],
  // The last node loses power too, and boots alone.
  [28_000, power(2, 1000)],
  [50_000, { kind: 'powerAll', forMs: 1000 }],
];
const entries = faults.map(([at, fault]) => ({ at, fault }));

describe.for<Partial<ClusterSettings>>([
  {},
  { quorum: 'twoNode' },
  { nodes: 3 },
  { nodes: 3, noQuorumPolicy: 'freeze' },
  { nodes: 3, noQuorumPolicy: 'demote' },
])('%o', (changes) => {
  test.for([1, 2])('every partition has the address once, seed %i', (seed) => {
    const settings = { ...base, ...changes };
    const { violation, placement, transcript } = run({ seed, settings, faultsMs: 62_000, entries }, shipped);
    expect(violation, transcript.lines().slice(-40).join('\n')).toBeUndefined();
    expect(placement).toEqual(['n1 address started']);
  });
});

test('the law is violated if the policy engine waits for quorum', () => {
  const schedule: typeof shipped.schedule = (cib, at) =>
    shipped.schedule(JSON.parse(JSON.stringify(cib).replaceAll('"allow-duplicates"', '"ignored"')) as typeof cib, at);
  const { violation } = run({ seed: 1, settings: base, faultsMs: 62_000, entries }, { ...shipped, schedule });
  expect(violation?.law).toBe('S40');
});
