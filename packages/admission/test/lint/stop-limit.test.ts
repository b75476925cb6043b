import { type Cib, emptyCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { report } from '../../../diagnostics/test/status-report.ts';
import { configured } from '../../../diagnostics/test/support.ts';
import { slowStops, type StopLimit, stopLimit, stopLimitNote } from '../../src/lint/stop-limit.ts';

const cluster = (more = '') =>
  configured(`node n1\nnode n2\nnode n3
    primitive db Dummy op stop timeout=100s
    primitive ip Dummy
    group shop db ip
    primitive web Dummy op stop timeout=200s meta allow-duplicates=true
    ${more}`);
const guarded = report({ selfFencing: { watchdog: { device: '/dev/watchdog', countdownS: 15 }, disks: [] } });
const virtual: StopLimit = { limitMs: 7500, watchdogMs: 15_000, graceMs: 15_000 };

test.for([
  ['', 11_750],
  ['property fencing-grace=0', 15_000],
  ['property fencing-grace=5s', 10_000],
  ['property fencing-grace=15s', 7500],
] as const)('the limit is the watchdog timeout less the wait for quorum: %j', ([script, limitMs]) => {
  expect(stopLimit(cluster(script), guarded)?.limitMs).toBe(limitMs);
});

test('there is no limit without a watchdog, or in a pair that never loses quorum', () => {
  expect(stopLimit(cluster(), report({}))).toBeUndefined();
  expect(stopLimit(cluster(), { ...guarded, quorum: { ...guarded.quorum, isTwoNode: true } })).toBeUndefined();
});

function stoppedIn(durations: Readonly<Record<string, number>>): Cib {
  const history = Object.entries(durations).map(([id, execMs]) => ({
    id,
    agent: {},
    operations: [{ id: `${id}_last_0`, operation: 'stop', intervalMs: 0, callId: 1, exitCode: 0, status: 0, execMs }],
  }));
  const nodes = [{ id: 'n1', transientAttributes: [], history }];
  return { ...emptyCib, configuration: cluster(), status: { ...emptyCib.status, nodes } };
}

test('only a measured stop of a service with state is a warning, and the advice covers it', () => {
  expect(slowStops(stoppedIn({ db: 7000, web: 60_000 }), virtual)).toEqual([]);
  expect(slowStops(stoppedIn({ db: 19_000, ip: 1000 }), virtual)).toMatchObject([
    {
      text: expect.stringMatching(/^shop last took 20 s to stop, but .* has 7\.5 s/u),
      advice: expect.stringMatching(/fencing-watchdog-timeout=74s, and then watchdog_timeout: 36s/u),
    },
  ]);
});

test('a longer stop timeout gets a note, unless the service is stateless', () => {
  expect(stopLimitNote(cluster(), virtual, () => true)).toMatch(/has 7\.5 s .* stop timeout of shop/u);
  expect(stopLimitNote(cluster(), virtual, (id) => id === 'web')).toBeUndefined();
  expect(stopLimitNote(cluster(), { ...virtual, limitMs: 100_000 }, () => true)).toBeUndefined();
});

test.for([
  [3, 1500],
  [5, 1750],
  [8, 4750],
] as const)(
  'with the default grace period, a watchdog timeout of %i s leaves %i ms to stop',
  ([countdownS, limitMs]) => {
    const watched = report({ selfFencing: { watchdog: { device: '/dev/watchdog', countdownS }, disks: [] } });
    expect(stopLimit(cluster(''), watched)?.limitMs).toBe(limitMs);
  },
);
