/** Applications are running, but fail their health checks. `web0` starts on n2. */
import type { Cib } from '@systole/cib';
import { failingChecksPlan, type Fault, type FaultPlan, run, shipped, type Subject } from '@systole/simulator';
import { expect, test } from 'vitest';
import { plan } from './plan.ts';

test.for([1])('failing health checks keep every law in seed %i', (seed) => {
  const { violation, transcript } = run(failingChecksPlan(seed), shipped);
  expect(violation, transcript.lines((violation?.at ?? Infinity) - 8000).join('\n')).toBeUndefined();
});

const fails = (forS: number, where: { readonly machine?: number; readonly kind?: 'hangs' } = {}): Fault => ({
  kind: 'agent',
  fault: { kind: 'fails', resource: 'web0', operation: 'health-check', ...where },
  forMs: forS * 1000,
});

function scenario(
  warmUpS: number,
  untilS: number,
  faults: Parameters<typeof plan>[0],
  kind: 'primitive' | 'clone' = 'primitive',
): FaultPlan {
  const web = { id: 'web0', kind, members: [], stickiness: 100, migrationThreshold: 0, prefers: 2 };
  const resources = [{ ...web, warmUpMs: warmUpS * 1000, timeoutMs: 100_000 }];
  return { ...plan(faults, { selfHealing: true, loadMs: 20_000, resources }), faultsMs: untilS * 1000 };
}

/** The starts after the first fault: their nodes, and their times in seconds since that fault. */
function startsIn(faults: FaultPlan): { readonly nodes: string; readonly times: readonly number[] } {
  const { violation, transcript } = run(faults, shipped);
  expect(violation, transcript.lines((violation?.at ?? Infinity) - 8000).join('\n')).toBeUndefined();
  const since = faults.entries[0]?.at ?? 0;
  const starts = transcript
    .lines(since, Number.MAX_SAFE_INTEGER)
    .map((line) => /^\s*([\d.]+)s\s+([nr]\d)\s.*stopped → starting/u.exec(line))
    .filter((match) => match !== null);
  return {
    nodes: starts.map(([, , node]) => node).join(' '),
    times: starts.map(([, at]) => Number(at) - since / 1000),
  };
}

test('a quick service that returns errors on one node is restarted once, and then moves', () => {
  const { nodes, times } = startsIn(scenario(0, 60, [[10, fails(50, { machine: 2 })]]));
  expect(nodes).toBe('n2 n1');
  expect(times[1]).toBeLessThan(11);
});

test('a service with a long warm-up is not restarted for a short failure, but is for a long one', () => {
  expect(startsIn(scenario(60, 100, [[80, fails(6)]])).nodes).toBe('');
  const { nodes, times } = startsIn(scenario(20, 100, [[40, fails(35)]]));
  expect(nodes).toBe('n2');
  expect(times[0]).toBeGreaterThan(20);
});

test('when the check fails everywhere, each node is tried once and the last copy keeps running', () => {
  expect(startsIn(scenario(1, 620, [[10, fails(600)]])).nodes).toBe('n2 n1 n3');
});

test('with a remote node as the fourth machine, the fourth start waits five minutes', () => {
  const three = scenario(1, 360, [[20, fails(340)]]);
  const resources = three.settings.resources.map((one) => ({ ...one, prefers: 31 }));
  const { nodes, times } = startsIn({ ...three, settings: { ...three.settings, remotes: 1, resources } });
  expect(nodes).toMatch(/^r1(?: n\d){3}$/u);
  expect(times[2]).toBeLessThan(40);
  expect(times[3]).toBeGreaterThan(300);
});

test('of a clone whose check fails everywhere, only one instance is restarted', () => {
  const down: Fault = {
    kind: 'agent',
    fault: { kind: 'fails', resource: 'web0-p', operation: 'health-check' },
    forMs: 600_000,
  };
  const { times } = startsIn(scenario(1, 620, [[10, down]], 'clone'));
  expect(times).toHaveLength(1);
});

test('a node that failed before the service last worked is tried again', () => {
  const faults = [
    [10, fails(20, { machine: 2 })],
    [40, fails(200, { machine: 1 })],
    [40, fails(200, { machine: 3 })],
  ] as const;
  expect(startsIn(scenario(0, 240, faults)).nodes).toBe('n2 n1 n1 n3 n2');
});

test('recovery resumes when a node returns', () => {
  const faults = [
    [10, fails(400, { machine: 2 })],
    [10, fails(400, { machine: 3 })],
    [10, { kind: 'leave', node: 1, forMs: 200_000 }],
  ] as const;
  const { nodes, times } = startsIn(scenario(0, 300, faults));
  expect(nodes).toBe('n2 n3 n1');
  expect(times[2]).toBeGreaterThan(200);
});

test('a shutdown ends the wait for the check', () => {
  const { nodes, times } = startsIn(scenario(60, 100, [[15, { kind: 'leave', node: 2, forMs: 80_000 }]]));
  expect(nodes).toBe('n1');
  expect(times[0]).toBeLessThan(3);
});

test('S72 catches an engine that never leaves an unhealthy copy running', () => {
  const restarting: Subject = {
    ...shipped,
    schedule: (cib: Cib, at) =>
      JSON.parse(JSON.stringify(shipped.schedule(cib, at)).replaceAll('health:keeps', 'other:')) as ReturnType<
        Subject['schedule']
      >,
  };
  expect(run(scenario(0, 620, [[10, fails(600)]]), restarting).violation?.law).toBe('S72');
});
