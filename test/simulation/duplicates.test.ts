/** Resources with `allow-duplicates` in a cluster with or without fencing. Law S40 requires one copy in every partition. */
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

test('with fencing, allowing duplicates by default does not get a booting node fenced', () => {
  const settings = { ...base, nodes: 3, fencing: true, duplicatesByDefault: true };
  const coldStart = [
    { at: 3000, fault: { kind: 'powerAll', forMs: 100 } },
    { at: 3001, fault: power(3, 11_000) },
  ] as const;
  const { violation, transcript } = run({ seed: 1, settings, faultsMs: 25_000, entries: coldStart }, shipped);
  expect(violation).toBeUndefined();
  expect(transcript.lines().filter((line) => line.includes('fencing.requested'))).toEqual([]);
});

test('the law is violated if the policy engine waits for quorum', () => {
  const schedule: typeof shipped.schedule = (cib, at) =>
    shipped.schedule(JSON.parse(JSON.stringify(cib).replaceAll('"allow-duplicates"', '"ignored"')) as typeof cib, at);
  const { violation } = run({ seed: 1, settings: base, faultsMs: 62_000, entries }, { ...shipped, schedule });
  expect(violation?.law).toBe('S40');
});
