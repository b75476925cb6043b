/** A promotable service in a bundle with two replicas: the order of actions on the service and on its containers. */
import { type Fault, run, shipped } from '@systole/simulator';
import { describe, expect, test } from 'vitest';
import { plan } from './plan.ts';

const bundle = {
  id: 'bundle',
  kind: 'promotable',
  members: [],
  stickiness: 100,
  migrationThreshold: 0,
  replicas: 2,
} as const;
const operator = (command: Extract<Fault, { kind: 'operator' }>['command']): Fault => ({ kind: 'operator', command });

/** The state-changing operations on replicas and containers that begin within 30 s of the fault. */
function after(fault: Fault): readonly string[] {
  const { violation, transcript } = run(
    plan(
      [
        [20, fault],
        [60, { kind: 'replay' }],
      ],
      { resources: [bundle], loadMs: 0 },
    ),
    shipped,
  );
  expect(violation).toBeUndefined();
  return transcript.lines(20_000, 50_000).flatMap((line) => {
    const [, machine, operation, resource] = /(\S+) +agent (start|stop|promote|demote) of (\S+)/.exec(line) ?? [];
    if (resource === undefined) return [];
    return [resource === 'bundle-p' ? `${machine} ${operation}` : `${operation} ${resource}`];
  });
}

describe('a service in a bundle', () => {
  test.for<readonly [string, Fault]>([
    ['its host’s daemon', { kind: 'crash', node: 1, forMs: 300 }],
    ['its executor', { kind: 'remoteCrash', remote: 901, forMs: 2000 }],
  ])('keeps running when %s dies', ([, fault]) => {
    expect(after(fault)).toEqual([]);
  });

  test('is recovered with its container, and another instance is promoted', () => {
    expect(after({ kind: 'remotePower', remote: 901, forMs: 0 })).toEqual([
      'stop bundle-podman-0',
      'start bundle-podman-0',
      'bundle-0 start',
      'bundle-1 promote',
    ]);
  });

  test('is stopped before its container when the number of replicas is reduced', () => {
    expect(after(operator({ type: 'replicas', resource: 'bundle', count: 1 }))).toEqual([
      'bundle-1 stop',
      'stop bundle-podman-1',
    ]);
  });

  test('is not promoted while a surplus replica is promoted whose connection was lost with its host daemon', () => {
    const faults = [
      [10, { kind: 'remotePower', remote: 901, forMs: 0 }],
      [25, { kind: 'crash', node: 2, forMs: 300 }],
      [25.01, operator({ type: 'replicas', resource: 'bundle', count: 1 })],
    ] as const;
    const { violation, placement } = run(plan(faults, { resources: [bundle], loadMs: 0 }), shipped);
    expect(violation).toBeUndefined();
    expect(placement).toContain('bundle-0 bundle-p promoted');
  });

  test('is stopped before its container when the bundle is deleted', () => {
    const ofFirst = after(operator({ type: 'delete', resource: 'bundle' })).filter((step) => step.includes('-0'));
    expect(ofFirst.slice(-2)).toEqual(['bundle-0 stop', 'stop bundle-podman-0']);
  });
});
