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

describe('a guest whose machine is renamed', () => {
  type Entry = readonly [at: number, fault: Fault];
  const command = (at: number, type: 'rename' | 'delete' | 'removeGuest'): Entry => [
    at,
    { kind: 'operator', command: { type, resource: 'machine0' } },
  ];
  const move = (at: number, resource: string, node: number): Entry => [
    at,
    { kind: 'operator', command: { type: 'move', resource, node } },
  ];
  const slowStop = (at: number, resource: string): Entry => [
    at,
    { kind: 'agent', fault: { kind: 'long', ms: 3000, resource, operation: 'stop' }, forMs: 30_000 },
  ];
  const unmanage = (at: number, isOn: boolean): Entry => [
    at,
    { kind: 'operator', command: { type: 'managed', resource: 'machine0', isOn } },
  ];
  /** The machine restarts, and is renamed while the cluster waits for the guest to boot. */
  const whileConnecting: readonly Entry[] = [
    [10, { kind: 'operator', command: { type: 'parameter', resource: 'machine0', name: 'address', value: 21 } }],
    [11, { kind: 'remoteCut', remote: 36, members: [1, 2, 3], forMs: 5000 }],
    command(14, 'rename'),
  ];
  const slow = [slowStop(19, 'machine0'), slowStop(19, 'machine0-renamed')];
  const resources = [
    { ...primitive, id: 'machine0', guest: 36, prefers: 1, timeoutMs: 30_000 },
    { ...primitive, id: 'web0', prefers: 36, stickiness: 0 },
  ];

  test.for<readonly [string, string, readonly Entry[]]>([
    ['while its service moves away', 'n2', [...slow, command(20, 'rename'), move(20, 'web0', 2)]],
    ['twice in quick succession', 'g1', [...slow, command(20, 'rename'), command(24, 'rename')]],
    ['while it connects, and again', 'n2', [...whileConnecting, ...slow, command(30, 'rename'), move(30, 'web0', 2)]],
    ['while it connects, and then deleted', 'n', [...whileConnecting, ...slow, command(30, 'delete')]],
    [
      'while it connects, and then deleted on a remote node',
      'n',
      [...whileConnecting, ...slow, command(30, 'removeGuest'), move(30, 'machine0', 31), command(40, 'delete')],
    ],
    [
      'while it connects, and then cannot be stopped',
      'n',
      [...whileConnecting, unmanage(29, false), command(30, 'removeGuest'), unmanage(45, true)],
    ],
    ['while its host fails', 'g1', [command(20, 'rename'), [20, { kind: 'partition', side: [1], forMs: 5000 }]]],
  ])('%s never runs the service twice', ([, host, faults]) => {
    const { violation, placement } = run(
      plan([...faults, [60, { kind: 'replay' }]], { resources, remotes: 1 }),
      shipped,
    );

    expect(violation).toBeUndefined();
    expect(placement).toContainEqual(expect.stringMatching(`^${host}\\d? web0 started`));
  });
});
