/** `fencing-grace`: behavior during a pause in the situations that law S26 does not cover. */
import { defaultGraceMs } from '@systole/cib';
import { type ClusterSettings, type Fault, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';
import { plan } from './plan.ts';

const service = (id: string, prefers: number, kind: 'primitive' | 'promotable' = 'primitive') =>
  ({ id, kind, members: [], stickiness: 100, migrationThreshold: 0, prefers }) as const;
const resources = [service('web', 1), service('mail', 2), service('db', 1, 'promotable')];
const pause = (node: number, forMs: number): Fault => ({ kind: 'pause', node, forMs });

/** Faults begin after 4 s. Times in the result are seconds since the first fault. */
function simulate(faults: readonly (readonly [number, Fault])[], settings: Partial<ClusterSettings> = {}, forS = 12) {
  const planned = plan(
    faults.map(([at, fault]) => [at + 4, fault]),
    { resources, graceMs: 10_000, noQuorumPolicy: 'stop', loadMs: 0, ...settings },
  );
  const { violation, transcript } = run({ ...planned, faultsMs: 1000 * (forS + 4) }, shipped);
  expect(violation).toBeUndefined();
  const all = transcript.lines(0, 1000 * (forS + 8));
  const begin = Number.parseFloat(all.find((line) => line.includes('FAULT')) ?? '');
  const lines = all
    .map((text) => ({ text, at: Number.parseFloat(text) - begin }))
    .filter(({ at }) => at >= 0 && at < forS);
  return {
    first: (pattern: RegExp): number => lines.find(({ text }) => pattern.test(text))?.at ?? Infinity,
    harm: lines
      .filter(({ text }) => /power off|agent (stop|start|demote|promote) of/.test(text))
      .map(({ text }) => text),
  };
}

test.for([1, 3])('a 30 s pause of node %i restarts nothing, and a power cut afterwards is not waited for', (node) => {
  const faults = [
    [0, pause(node, 30_000)],
    [33, { kind: 'power', node, forMs: 4000 }],
  ] as const;
  const { first } = simulate(faults, { graceMs: 35_000 }, 36);
  expect(first(/power off|agent stop of/)).toBeCloseTo(33);
  expect(first(/fencing\.requested/)).toBeLessThan(33.5);
});

test.for([
  { nodes: 2, quorum: 'twoNode' },
  { nodes: 2, quorum: 'arbiter' },
  { nodes: 2, quorum: 'majority' },
  { noQuorumPolicy: 'suicide' },
  { noQuorumPolicy: 'demote' },
] as const)('neither side of a short split brain stops anything: %o', (settings) => {
  expect(simulate([[0, { kind: 'partition', side: [1], forMs: 7000 }]], settings).harm).toEqual([]);
});

test.for([pause(1, 7000), { kind: 'arbiterDown', forMs: 6000 }] as const)(
  'the last node keeps its services while the lease of the arbiter is interrupted: %o',
  (fault) => {
    const faults = [
      [0, { kind: 'leave', node: 2, forMs: 60_000 }],
      [3, fault],
    ] as const;
    const settings = {
      nodes: 2,
      quorum: 'arbiter',
      noQuorumPolicy: 'suicide',
      resources: [service('web', 1)],
    } as const;
    const { first, harm } = simulate(faults, settings, 16);
    expect(first(/n1 +quorum\.lost/)).toBeLessThan(11);
    expect(harm).toEqual([]);
  },
);

test('frequent pauses do not trigger flap damping', () => {
  const faults = Array.from({ length: 8 }, (_, index) => [4 * index, pause(1, 3000)] as const);
  expect(simulate(faults, {}, 34).harm).toEqual([]);
});

test('a node that does not return is fenced when the time is up, also by a new DC', () => {
  const faults = [
    [0, pause(1, 20_000)],
    [4, pause(3, 2500)],
  ] as const;
  const requested = simulate(faults, { nodes: 5 }).first(/fencing\.requested/);
  expect(requested).toBeGreaterThan(10);
  expect(requested).toBeLessThan(10.5);
});

test('a power cut during the wait ends it, and skips the fencing delay', () => {
  const faults = [
    [0, pause(1, 20_000)],
    [3, { kind: 'power', node: 1, forMs: 8000 }],
  ] as const;
  const { first } = simulate(faults, { nodes: 2, quorum: 'twoNode', fenceDelay: 'first' });
  expect(first(/n2 +agent start of web/)).toBeLessThan(5.5);
});

test('a service that fails on another node is restarted during the wait', () => {
  const faults = [
    [0, pause(1, 9000)],
    [1, { kind: 'serviceDies', resource: 'mail' }],
  ] as const;
  const { first, harm } = simulate(faults);
  expect(first(/n2 +agent start of mail/)).toBeLessThan(7);
  expect(harm.filter((line) => !line.includes('mail'))).toEqual([]);
});

test('a failed stop on another node is fenced during the wait', () => {
  const faults = [
    [0, pause(1, 9000)],
    [1, { kind: 'agent', fault: { kind: 'fails', resource: 'mail', operation: 'stop' }, forMs: 3000 }],
    [2, { kind: 'operator', command: { type: 'stop', resource: 'mail' } }],
  ] as const;
  const { first } = simulate(faults, { nodes: 5 });
  expect(first(/n2 +power off: fenced/)).toBeLessThan(4.5);
  expect(first(/n1 +power off/)).toBe(Infinity);
});

test('an operator can fence the node during the wait', () => {
  const faults = [
    [0, pause(1, 9000)],
    [2, { kind: 'operator', command: { type: 'fence', node: 1, action: 'reboot', via: 2 } }],
  ] as const;
  expect(simulate(faults).first(/agent start of web/)).toBeLessThan(4);
});

test('a healthy service is not stopped for a move to the absent node', () => {
  const faults = [
    [0, pause(1, 8000)],
    [2, { kind: 'operator', command: { type: 'move', resource: 'mail', node: 1 } }],
  ] as const;
  const { first } = simulate(faults);
  expect(first(/agent stop of mail/)).toBeGreaterThan(8);
  expect(first(/n1 +agent start of mail/)).toBeLessThan(10);
});

const slowStop: Fault = {
  kind: 'agent',
  fault: { kind: 'long', resource: 'mail', operation: 'stop', ms: 3000 },
  forMs: 5000,
};
const moveMail = (node: number): Fault => ({ kind: 'operator', command: { type: 'move', resource: 'mail', node } });

// Every node takes its turn, so that the lost node is the DC in one case.
test.for([1, 2, 3].flatMap((lost) => [0, 2].map((lostAt) => ({ lost, lostAt }))))(
  'an interrupted move completes if node $lost is lost at $lostAt s, before or during the stop',
  ({ lost, lostAt }) => {
    const [source, target] = [(lost % 3) + 1, ((lost + 1) % 3) + 1];
    const faults = [
      [0, slowStop],
      [lostAt, { kind: 'partition', side: [lost], forMs: 9000 }],
      [1, moveMail(target)],
      [3, { kind: 'operator', command: { type: 'standby', node: source } }],
    ] as const;
    const { first } = simulate(faults, { resources: [service('mail', source)] });
    expect(first(/agent start of mail/)).toBeLessThan(4.5);
  },
);

test.for([1, 2, 3, 4, 5])('a second node is recovered during the grace period of node %i', (lost) => {
  const host = (lost % 5) + 1;
  const faults = [
    [0, pause(lost, 9000)],
    [2, { kind: 'power', node: host, forMs: 9000 }],
  ] as const;
  const { first } = simulate(faults, { nodes: 5, resources: [service('mail', host)] });
  expect(first(/agent start of mail/)).toBeLessThan(4.5);
});

test('a failed service that prefers the absent node is recovered on another one', () => {
  const faults = [
    [0, { kind: 'partition', side: [1], forMs: 9500 }],
    [1, { kind: 'operator', command: { type: 'move', resource: 'mail', node: 1 } }],
    [1, { kind: 'serviceDies', resource: 'mail' }],
  ] as const;
  const { first } = simulate(faults, { resources: [service('mail', 2)] });
  expect(first(/n[23] +agent start of mail/)).toBeLessThan(7);
});

test('a restarted daemon ends the wait as soon as it has joined', () => {
  const { first } = simulate([[0, { kind: 'crash', node: 1, forMs: 2000 }]]);
  expect(first(/grace\.returned/)).toBeLessThan(3);
  expect(first(/fencing\.requested/)).toBe(Infinity);
});

test('watchdog fencing takes no longer with a grace period', () => {
  const cut = [[0, { kind: 'power', node: 1, forMs: 12_000 }]] as const;
  expect(simulate(cut, { watchdog: true, graceMs: 35_000 }).first(/agent start of web/)).toBeLessThan(8.6);
});

test.for([
  { nodes: 3 },
  { nodes: 3, multicast: true },
  { nodes: 2, quorum: 'twoNode' },
  { nodes: 2, quorum: 'arbiter' },
] as const)('by default, a network outage of just under 3 s stops nothing: %o', (settings) => {
  const outage = [1, 2].map((node) => [0, { kind: 'partition', side: [node], forMs: 2999 }] as const);
  expect(simulate(outage, { ...settings, graceMs: defaultGraceMs }).harm).toEqual([]);
});

test.for([{ nodes: 3 }, { nodes: 2, quorum: 'twoNode' }, { noQuorumPolicy: 'suicide' }] as const)(
  'a node that is heard again in time may finish a slow merge: %o',
  (settings) => {
    const outage = (node: number): Fault => ({ kind: 'interfaceDown', node, forMs: 2999, resolveMs: 1000 });
    const faults = [
      [0, outage(1)],
      [6, outage(2)],
    ] as const;
    expect(simulate(faults, { ...settings, multicast: true, graceMs: defaultGraceMs }).harm).toEqual([]);
  },
);

const isolated = (forMs: number): Fault => ({ kind: 'partition', side: [1], forMs });
const deaf = [0, { kind: 'cut', from: [2, 3], to: [1], forMs: 12_000 }] as const;

test.for([
  { link: 'one-way from the start', faults: [deaf], endsAfterS: 3.25 },
  { link: 'one-way from the last moment', faults: [deaf, [0, isolated(3200)]], endsAfterS: 4.8 },
  {
    link: 'flapping',
    faults: [deaf, ...[0, 1, 2, 3, 4, 5, 6].map((at) => [at, isolated(900)] as const)],
    endsAfterS: 3.25,
  },
] as const)('a link that is $link does not postpone the recovery further', ({ faults, endsAfterS }) => {
  const { first } = simulate(faults, { graceMs: defaultGraceMs });
  const waitedS = first(/n2 +grace\.ended/) - first(/n2 +grace\.started/);
  expect(waitedS).toBeGreaterThan(endsAfterS - 0.1);
  expect(waitedS).toBeLessThan(endsAfterS + 0.5);
  expect(first(/n[23] +agent start of web/)).toBeLessThan(10);
});

test('by default, a power cut is not waited for', () => {
  const { first } = simulate([[0, { kind: 'power', node: 1, forMs: 8000 }]], { graceMs: defaultGraceMs });
  expect(first(/fencing\.requested/)).toBeLessThan(0.6);
  expect(first(/agent start of web/)).toBeLessThan(0.7);
});
