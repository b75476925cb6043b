/** A stateless service runs on every node, beside `web0`, which has state. The address starts on n2. */
import {
  type Fault,
  type FaultPlan,
  hotStandbyPlan,
  hotStandbyResources,
  run,
  shipped,
  sicknesses,
} from '@systole/simulator';
import { describe, expect, test } from 'vitest';
import { plan } from './plan.ts';

test.for([1])('hot standby keeps every law in seed %i', (seed) => {
  const { violation, transcript } = run(hotStandbyPlan(seed), shipped);
  expect(violation, transcript.lines((violation?.at ?? Infinity) - 8000).join('\n')).toBeUndefined();
});

const FAULT_S = 30;

function scenario(faults: readonly Fault[], settings: Partial<FaultPlan['settings']> = {}): FaultPlan {
  const web = { id: 'web0', kind: 'primitive', members: [], stickiness: 100, migrationThreshold: 0 } as const;
  const resources = [web, ...hotStandbyResources(20_000).map((one) => (one.follows ? { ...one, prefers: 2 } : one))];
  const timed = faults.map((fault) => [FAULT_S, fault] as const);
  const common = { selfHealing: true, loadMs: 0, noQuorumPolicy: 'stop', resources } as const;
  return { ...plan(timed, { ...common, ...settings }), faultsMs: 90_000 };
}

/** The seconds from the fault to each start of the address within the next minute, and the lines of that time. */
function outcome(faults: FaultPlan) {
  const { violation, transcript } = run(faults, shipped);
  expect(violation, transcript.lines((violation?.at ?? Infinity) - 8000).join('\n')).toBeUndefined();
  const lines = transcript.lines(FAULT_S * 1000, Number.MAX_SAFE_INTEGER).filter((line) => parseFloat(line) < 90);
  const starts = lines.filter((line) => / address: starting → started/u.test(line));
  return { delays: starts.map((line) => parseFloat(line) - FAULT_S), text: lines.join('\n') };
}

const failing = (forMs: number, where = {}): Fault => ({
  kind: 'agent',
  fault: { kind: 'fails', resource: 'standby-p', operation: 'health-check', ...where },
  forMs,
});

test.for([
  ['a watchdog and a grace period', { watchdog: true, graceMs: 15_000 }],
  ['no fencing', { fencing: false }],
  ['an arbiter', { nodes: 2, quorum: 'arbiter', watchdog: true, graceMs: 15_000 }],
] as const)('with %s, the address leaves a lost node within two seconds', ([, settings]) => {
  const [delay] = outcome(scenario([{ kind: 'power', node: 2, forMs: 50_000 }], settings)).delays;
  expect(delay).toBeLessThan(2);
});

const pair = { nodes: 2, quorum: 'twoNode', fencing: false } as const;

test.for([
  ['deaf', 'the standby of three', 1, {}],
  ['mute', 'the holder of a pair', 2, pair],
  ['filtered', 'the holder of a pair', 2, { ...pair, gateway: true }],
  ['hung', 'the holder of a pair', 2, pair],
  ['flappingCable', 'the standby of a pair', 1, pair],
  ['bootsAlone', 'the standby of a pair', 1, pair],
] as const)('%s: %s costs the clients no more than a failover', ([sickness, , node, settings]) => {
  const resources = hotStandbyResources(0).map((one) => (one.follows ? { ...one, prefers: 2 } : one));
  const faults = sicknesses[sickness](node).map(([ms, fault]) => [25 + ms / 1000, fault] as const);
  const common = { selfHealing: true, loadMs: 0, noQuorumPolicy: 'stop', fencing: false, resources } as const;
  outcome({ ...plan(faults, { ...common, ...settings }), faultsMs: 90_000 });
});

test('half of a pair that has rebooted takes the address back from a peer that receives nothing', () => {
  const resources = hotStandbyResources(0).map((one) => (one.follows ? { ...one, prefers: 2 } : one));
  const faults = [
    [20, { kind: 'obstacle', node: 1, obstacle: 'dropsIncoming', forMs: 50_000 }],
    [30, { kind: 'power', node: 2, forMs: 3000 }],
  ] as const;
  const settings = { selfHealing: true, loadMs: 0, noQuorumPolicy: 'stop', resources, ...pair } as const;
  const { text } = outcome({ ...plan(faults, settings), faultsMs: 71_000 });
  const whileDeaf = text.split('\n').filter((line) => parseFloat(line) < 69);
  expect(whileDeaf.findLast((line) => / address: starting → started/u.test(line))).toMatch(/ n2 /u);
  expect(whileDeaf.findLast((line) => / address: started → /u.test(line))).toMatch(/ n1 /u);
});

test('half of a pair whose check fails leaves the address to the peer that it cannot reach', () => {
  const resources = hotStandbyResources(0).map((one) => (one.follows ? { ...one, prefers: 2 } : one));
  const faults = [
    [20, { kind: 'partition', side: [1], forMs: 40_000 }],
    [FAULT_S, failing(25_000, { machine: 2 })],
  ] as const;
  const settings = { selfHealing: true, loadMs: 0, noQuorumPolicy: 'stop', resources, ...pair } as const;
  const { text } = outcome({ ...plan(faults, settings), faultsMs: 61_000 });
  const starts = text.split('\n').filter((line) => parseFloat(line) < 54 && / address: starting → started/u.test(line));
  expect(starts).toEqual([expect.stringMatching(/ n1 /u)]);
});

/** The peer contests the address and then fails. Afterwards, the holder's check fails. */
function afterPeerFailure(kind: 'pause' | 'power') {
  const resources = hotStandbyResources(0).map((one) => (one.follows ? { ...one, prefers: 2 } : one));
  const faults = [
    [20, { kind: 'partition', side: [1], forMs: 30_000 }],
    [25, { kind, node: 1, forMs: 25_000 }],
    [FAULT_S, failing(18_000, { machine: 2 })],
  ] as const;
  const settings = { selfHealing: true, loadMs: 0, noQuorumPolicy: 'stop', resources, ...pair } as const;
  return outcome({ ...plan(faults, { ...settings, fencing: true, graceMs: 60_000 }), faultsMs: 51_000 });
}

test.for([
  ['frozen', 'pause'],
  ['been fenced', 'power'],
] as const)('it keeps the address if that peer has %s since', ([, kind]) => {
  const { text } = afterPeerFailure(kind);
  const lines = text.split('\n').filter((line) => parseFloat(line) < 50);
  expect(lines).toContainEqual(expect.stringContaining('standby-p on n2 failed'));
  expect(lines).not.toContainEqual(expect.stringMatching(/ n2 .* address: started → /u));
});

test('in a pair whose checks all fail, the survivor takes the address of a dead holder', () => {
  const resources = hotStandbyResources(0).map((one) => (one.follows ? { ...one, prefers: 2 } : one));
  const faults = [
    [FAULT_S - 5, failing(20_000)],
    [FAULT_S, { kind: 'power', node: 2, forMs: 15_000 }],
  ] as const;
  const settings = { selfHealing: true, loadMs: 0, noQuorumPolicy: 'stop', resources, ...pair } as const;
  expect(outcome({ ...plan(faults, settings), faultsMs: 46_000 }).delays[0]).toBeLessThan(3);
});

test('the last node keeps serving without quorum, and its watchdog does not reset it', () => {
  const cuts = [1, 2].map((node): Fault => ({ kind: 'power', node, forMs: 55_000 }));
  const { delays, text } = outcome(scenario(cuts, { watchdog: true }));
  expect(delays).toHaveLength(1);
  expect(text).not.toMatch(/n3 .*address: started → /u);
});

test('the address stays while the check fails on all nodes, and when it passes again', () => {
  expect(outcome(scenario([failing(12_000)])).delays).toEqual([]);
});

test('S73 catches the same colocation with an ordinary clone', () => {
  const resources = hotStandbyResources(20_000).map((one) =>
    one.follows ? { ...one, prefers: 2 } : { ...one, allowsDuplicates: false },
  );
  expect(run(scenario([failing(55_000, { machine: 2 })], { resources }), shipped).violation?.law).toBe('S73');
});

describe.for([
  ['fails', true],
  ['hangs', true],
  ['fails', false],
] as const)('a check that %s on every node, with self-healing=%s', ([kind, selfHealing]) => {
  const everywhere: Fault = {
    kind: 'agent',
    fault: { kind, resource: 'standby-p', operation: 'health-check' },
    forMs: 59_000,
  };

  test('restarts one standby, and leaves the instance with the address alone', () => {
    const { delays, text } = outcome(scenario([everywhere], { selfHealing }));
    const stopped = text.matchAll(/(n\d) +standby-p: started → stopping/gu).map(([, node]) => node);

    expect({ delays, stopped: new Set(stopped) }).toEqual({ delays: [], stopped: new Set(['n1']) });
  });
});
