/**
 * Services in a guest node survive the loss of connections and daemons, and are recovered with the guest or its host.
 */
import { type Fault, run, shipped } from '@systole/simulator';
import { describe, expect, test } from 'vitest';
import { plan } from './plan.ts';

const primitive = { kind: 'primitive', members: [], stickiness: 100, migrationThreshold: 0 } as const;
const inGuest = (fault: Fault, settings: Parameters<typeof plan>[1] = {}) =>
  plan(
    [
      [20, fault],
      [50, { kind: 'replay' }],
    ],
    {
      resources: [
        { ...primitive, id: 'machine0', guest: 36, prefers: 1, migrates: true },
        { ...primitive, id: 'web0', prefers: 36 },
      ],
      ...settings,
    },
  );

describe('a service in a guest node', () => {
  test.for<readonly [string, { readonly machine: number; readonly service: number }, Fault]>([
    [
      'keeps running when its host’s daemon is killed',
      { machine: 1, service: 1 },
      { kind: 'crash', node: 1, forMs: 300 },
    ],
    [
      'keeps running when its host briefly cannot reach it',
      { machine: 1, service: 1 },
      { kind: 'remoteCut', remote: 36, members: [1], forMs: 7000 },
    ],
    [
      'is recovered with its machine when the host can no longer reach it',
      { machine: 2, service: 2 },
      { kind: 'remoteCut', remote: 36, members: [1, 2, 3], forMs: 20_000 },
    ],
    [
      'keeps running while its machine migrates',
      { machine: 1, service: 1 },
      { kind: 'operator', command: { type: 'move', resource: 'machine0', node: 2 } },
    ],
    [
      'keeps running when its executor dies',
      { machine: 1, service: 1 },
      { kind: 'remoteCrash', remote: 36, forMs: 2000 },
    ],
    [
      'is recovered with its machine when the machine crashes',
      { machine: 2, service: 2 },
      { kind: 'remotePower', remote: 36, forMs: 0 },
    ],
    [
      'is recovered with its machine when the host loses power',
      { machine: 2, service: 2 },
      { kind: 'power', node: 1, forMs: 5000 },
    ],
  ])('%s', ([, starts, fault]) => {
    const { violation, transcript, placement } = run(inGuest(fault), shipped);
    const count = (resource: string): number =>
      transcript.lines(0, 60_000).filter((line) => line.includes(`agent start of ${resource}`)).length;

    expect(violation).toBeUndefined();
    expect({ machine: count('machine0'), service: count('web0') }).toEqual(starts);
    expect(placement).toContain('g1 web0 started');
  });
});
