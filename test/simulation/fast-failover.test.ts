/** A service with `--fast-failover` in simulated clusters. All laws apply, and the times are virtual. */
import {
  type ClusterSettings,
  fastFailoverPlan,
  fastFailoverSettings,
  type Fault,
  run,
  shipped,
} from '@systole/simulator';
import { expect, test } from 'vitest';
import { lostRecords } from './mutants.ts';

const faultAt = 20_000;
const trio = fastFailoverSettings(3);
const withGrace = { ...trio, graceMs: 5000 };

const planOf = (settings: ClusterSettings, fault: Fault, earlier?: Fault) => ({
  seed: 1,
  settings,
  faultsMs: faultAt + 15_000,
  entries: [...(earlier ? [{ at: faultAt - 7000, fault: earlier }] : []), { at: faultAt, fault }],
});

/** Returns a function that gives the transcript of the first milliseconds after the fault. */
function after(...plan: Parameters<typeof planOf>) {
  const { violation, transcript, virtualMs } = run(planOf(...plan), shipped);
  expect(violation).toBeUndefined();
  // The plan's times count from the formation of the cluster.
  const at =
    1000 * Number.parseFloat(transcript.lines(faultAt, virtualMs).find((line) => line.includes('FAULT')) ?? '');
  expect(at).toBeGreaterThan(faultAt);
  return (ms: number) => transcript.lines(at, at + ms).join('\n');
}

const powerCut = (node: number): Fault => ({ kind: 'power', node, forMs: 14_000 });
const cutOff: Fault = { kind: 'partition', side: [1], forMs: 14_000 };
const promotion = /n2 .*wiki-volume: started → promoting/;
const start = /n2 .*wiki-server: starting → started/;

test.for(Object.entries({ trio, withGrace }))('the promotion begins within 2 s of a power cut (%s)', ([, settings]) => {
  const within = after(settings, powerCut(1));
  expect(within(2000)).toMatch(promotion);
  expect(within(4500)).toMatch(start);
  expect(within(14_000)).toMatch(/n1 (?:is|was|has been) fenced/);
});

test.for<readonly [string, ClusterSettings, Fault]>([
  ['is cut off', withGrace, cutOff],
  ['is cut off, except for replication', { ...withGrace, replicationNetwork: true }, cutOff],
  ['has lost its daemon', trio, { kind: 'crash', node: 1, forMs: 14_000 }],
])('a node that %s drops the address and kills the service before the promotion', ([, settings, fault]) => {
  const text = after(settings, fault)(4500);
  expect(text).toMatch(/wiki-ip: .*lease has expired[^]*wiki-server: .*lease has expired[^]*started → promoting/);
  expect(text).toMatch(start);
});

test.for(['pause', 'crash'] as const)('a node that returns from a %s after the takeover resets itself', (kind) => {
  const text = after({ ...withGrace, watchdog: false }, { kind, node: 1, forMs: 3000 })(14_000);
  expect(text).toMatch(/resets itself.*wiki has failed over/);
  expect(text).not.toMatch(/n2 .*wiki-server: started → stop/);
});

test('a node with the only current copy has no lease, so a pause interrupts nothing', () => {
  const fault: Fault = { kind: 'pause', node: 1, forMs: 3000 };
  const text = after({ ...withGrace, watchdog: false }, fault, { kind: 'volumeLink', forMs: 22_000 })(14_000);
  expect(text).not.toMatch(/resets itself|promoting|wiki-server: started →/);
});

test('there is no lease while the third node is down, so a pause of the standby interrupts nothing', () => {
  const fault: Fault = { kind: 'pause', node: 2, forMs: 2000 };
  const text = after({ ...withGrace, watchdog: false }, fault, { kind: 'power', node: 3, forMs: 22_000 })(10_000);
  expect(text).not.toMatch(/wiki-server: started →/);
});

test('there is no lease while the arbiter is down, so a pause of the standby does not kill the service', () => {
  const settings = { ...fastFailoverSettings(2), graceMs: 5000, watchdog: false };
  const text = after(settings, { kind: 'pause', node: 2, forMs: 4000 }, { kind: 'arbiterDown', forMs: 22_000 })(10_000);
  expect(text).not.toMatch(/lease has expired/);
});

test('a node that returns before the takeover restarts the service, without a reset', () => {
  const text = after(withGrace, { kind: 'pause', node: 1, forMs: 900 })(14_000);
  expect(text).not.toMatch(/resets itself|promoting/);
  expect(text).toMatch(/n1 .*wiki-server: starting → started/);
});

test('a pause that is shorter than the delay interrupts nothing', () => {
  const within = after({ ...withGrace, fastFailoverMs: 3000 }, { kind: 'pause', node: 1, forMs: 2000 });
  expect(within(14_000)).not.toMatch(/wiki-server: started →/);
});

test.for<readonly [string, ClusterSettings]>([
  ['a third node', trio],
  ['an arbiter', fastFailoverSettings(2)],
  ['a witness disk', { ...fastFailoverSettings(2), witness: 'disk' }],
  ['an HTTP witness', { ...fastFailoverSettings(2), witness: 'http' }],
])('with %s, the loss and return of the standby do not interrupt the service', ([, settings]) => {
  expect(after(settings, powerCut(2))(30_000)).not.toMatch(/wiki-server: started →/);
});

test.for([
  [1, 2],
  [1, 3],
  [2, 3],
])('a broken path between the active n%i and n%i does not interrupt the service', ([active = 0, other = 0]) => {
  // After its reboot, n1 is the standby, and has the last rank in the membership.
  const earlier: Fault | undefined = active === 1 ? undefined : { kind: 'power', node: 1, forMs: 1000 };
  const cut: Fault = { kind: 'cut', from: [active], to: [other], forMs: 14_000 };
  const plan = { ...planOf(trio, cut), faultsMs: 75_000 };
  const entries = [...(earlier ? [{ at: faultAt, fault: earlier }] : []), { at: 60_000, fault: cut }];
  const { violation, transcript } = run({ ...plan, entries }, shipped);
  expect(violation).toBeUndefined();
  expect(transcript.lines(0, 60_000).findLast((line) => line.includes('wiki-server: starting'))).toContain(
    `n${active} `,
  );
  expect(transcript.lines(60_000, 75_000).join('\n')).not.toMatch(/wiki-server: started →/);
});

test('in two-node mode, there is no lease', () => {
  const pair = {
    ...fastFailoverSettings(2),
    quorum: 'twoNode',
    watchdog: false,
    fenceDelay: 'first',
    graceMs: 5000,
  } as const;
  expect(after(pair, cutOff)(14_000)).not.toMatch(/lease/);
});

test('the laws notice if the old primary can write without the record', () => {
  const plan = planOf({ ...withGrace, replicationNetwork: true, watchdog: false }, cutOff);
  expect(run(plan, lostRecords).violation?.law).toBe('S89');
});

test.for([1, 2])('seed %i breaks no law', (seed) => {
  expect(run(fastFailoverPlan(seed), shipped).violation).toBeUndefined();
});
