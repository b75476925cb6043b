/** Services on a remote node keep running through connection and member failures, and never run twice. */
import { type Fault, planFor, run, shipped } from '@systole/simulator';
import { describe, expect, test } from 'vitest';
import { plan } from './plan.ts';

const onRemote = {
  id: 'web0',
  kind: 'primitive',
  members: [],
  stickiness: 1,
  migrationThreshold: 0,
  prefers: 31,
} as const;
const remotely = (...faults: readonly (readonly [at: number, fault: Fault])[]) =>
  plan(faults, { remotes: 1, resources: [onRemote] });

const all = [1, 2, 3];

describe('a service on a remote node', () => {
  test.for<readonly [string, number, Fault]>([
    ['the connected member loses power', 1, { kind: 'power', node: 1, forMs: 5000 }],
    ['that member’s daemon is killed', 1, { kind: 'crash', node: 1, forMs: 300 }],
    ['that member can no longer reach it', 1, { kind: 'remoteCut', remote: 31, members: [1], forMs: 15_000 }],
    ['no member can reach it for a while', 1, { kind: 'remoteCut', remote: 31, members: all, forMs: 4000 }],
    ['its executor dies', 1, { kind: 'remoteCrash', remote: 31, forMs: 2000 }],
    [
      'its machine loses power: the service is recovered elsewhere and moves back',
      3,
      { kind: 'remotePower', remote: 31, forMs: 8000 },
    ],
  ])('%s', ([, starts, fault]) => {
    const { violation, transcript, placement } = run(remotely([5, fault], [25, { kind: 'replay' }]), shipped);

    expect(violation).toBeUndefined();
    expect(transcript.lines(0, 60_000).filter((line) => line.includes('agent start of web0'))).toHaveLength(starts);
    expect(placement).toContain('r1 web0 started');
  });

  test('is undisturbed on all 12 nodes when the member that is connected to a third of them dies', () => {
    const clone = { id: 'clone0', kind: 'clone', members: [], stickiness: 1, migrationThreshold: 0 } as const;
    const dies = { kind: 'power', node: 1, forMs: 8000 } as const;
    const { violation, transcript } = run(plan([[8, dies]], { remotes: 12, resources: [clone] }), shipped);

    expect(violation).toBeUndefined();
    const on = (line: string): boolean => /^ *[\d.]+s +r\d+ +agent (?:start|stop) of clone0/.test(line);
    expect(transcript.lines(0, 9000).filter(on)).toHaveLength(12);
    expect(transcript.lines(9000, 24_000).filter(on)).toEqual([]);
  });

  /**
   * Generated plans that check these rules:
   *
   * - Services on remote nodes stop in a cluster shutdown, even if quorum is lost first.
   * - A departing last member without connections does not fence the remote nodes.
   * - A monitor result that arrives after its connection has closed is ignored.
   * - A wall clock step does not make a finished migration look new.
   * - Merged partitions and returning members do not rely on stale connection state.
   * - A renamed service is still probed.
   * - Silence confirms a reset only for a machine with a watchdog.
   * - The cluster recovers if a connection cannot be moved, or cannot be made after a cluster restart.
   */
  test.for([45, 97, 490, 622, 710, 1004, 1013, 1316, 1602, 5005, 5023])('satisfies the laws with seed %i', (seed) => {
    const limits = { faultsMs: 30_000, nodesMax: 5, hasRemotes: true };

    expect(run(planFor(seed, limits), shipped).violation).toBeUndefined();
  });
});
