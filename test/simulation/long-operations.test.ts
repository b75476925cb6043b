/** Recovery while an unrelated operation takes long. Times are virtual, so the comparisons are exact. */
import { type Fault, type FaultPlan, run, shipped } from '@systole/simulator';
import { describe, expect, test } from 'vitest';
import { plan } from './plan.ts';

type Resource = FaultPlan['settings']['resources'][number];
type Entry = readonly [at: number, fault: Fault];
type Operation = 'start' | 'stop' | 'promote' | 'migrate_to';

const failureAt = 12;
/** The node that becomes the first DC with this seed. */
const dc = 3;
const dbNode = 2;
const common = { members: [], stickiness: 0, migrationThreshold: 0 } as const;

/** `app` depends on `db`, and `web` is independent. Without `ms`, the operation of `db` is quick. */
function longRun(
  operation: Operation,
  ms: number | undefined,
  faults: readonly Entry[],
  webOn: number,
): readonly string[] {
  const isPromotable = operation === 'promote';
  const db: Resource = {
    ...common,
    id: 'db',
    kind: isPromotable ? 'promotable' : 'primitive',
    prefers: dbNode,
    timeoutMs: 900_000,
    migrates: operation === 'migrate_to',
  };
  const app: Resource = { ...common, id: 'app', kind: 'primitive', with: 'db' };
  const web: Resource = { ...common, id: 'web', kind: 'primitive', stickiness: 100, prefers: webOn };
  const resource = isPromotable ? 'db-p' : 'db';
  const command =
    operation === 'migrate_to'
      ? ({ type: 'move', resource: 'db', node: 4 } as const)
      : ({ type: 'parameter', resource: 'db', value: 1 } as const);
  const slow: readonly Entry[] =
    ms === undefined ? [] : [[5, { kind: 'agent', fault: { kind: 'long', resource, operation, ms }, forMs: 5000 }]];
  const settings = {
    nodes: 5,
    resources: isPromotable ? [db, web] : [db, app, web],
    loadMs: 0,
    hints: 'prompt',
  } as const;
  const planned = plan([...slow, [6, { kind: 'operator', command }], ...faults], settings);
  const { violation, transcript } = run({ ...planned, faultsMs: 14_000 + (ms ?? 0) }, shipped);
  expect(violation).toBeUndefined();
  return transcript.lines(0, Number.POSITIVE_INFINITY);
}

/** The time of the first line that matches after `since`, in milliseconds. */
function timeOf(lines: readonly string[], what: RegExp, since = 0): number {
  const times = lines.filter((line) => what.test(line)).map((line) => 1000 * Number.parseFloat(line));
  return times.find((at) => at >= since) ?? Number.NaN;
}

function outageOf(lines: readonly string[]): number {
  const failedAt = timeOf(lines, /FAULT (power|leave|serviceDies)/);
  return timeOf(lines, /web: starting → started/, failedAt) - failedAt;
}

const powerOff = (node: number): readonly Entry[] => [[failureAt, { kind: 'power', node, forMs: 5000 }]];
const longMs = 15_000;

describe.each(['start', 'stop', 'promote', 'migrate_to'] as const)('during a long %s', (operation) => {
  test('an independent service fails over as fast as in an idle cluster, also when the DC is lost', () => {
    const lines = longRun(operation, longMs, powerOff(dc), dc);
    expect(lines.filter((line) => line.includes(`dc.elected: n${dc} is the DC`)).length).toBeGreaterThan(0);
    const idle = outageOf(longRun(operation, undefined, powerOff(dc), dc));
    expect(outageOf(lines)).toBeLessThanOrEqual(1.5 * idle);
  });
});

describe('during a long start', () => {
  test('its dependent starts only afterwards, although the DC has changed', () => {
    const lines = longRun('start', longMs, powerOff(dc), dc);
    const failedAt = timeOf(lines, /FAULT power/);
    const readyAt = timeOf(lines, /db: starting → started/, failedAt);
    expect(timeOf(lines, /agent start of app/, failedAt) - readyAt).toBeGreaterThan(0);
    expect(timeOf(lines, /agent start of app/, failedAt) - readyAt).toBeLessThan(200);
    expect(timeOf(lines, /cluster\.settled/, failedAt)).toBeGreaterThan(readyAt);
    expect(timeOf(lines, /agent start of db/, failedAt)).toBeNaN();
  });

  test('a renamed resource is not started a second time', () => {
    const rename = { kind: 'operator', command: { type: 'rename', resource: 'db' } } as const;
    const lines = longRun('start', longMs, [[failureAt, rename]], dc);
    const stoppedAt = timeOf(lines, /db: stopping → stopped/, timeOf(lines, /FAULT operator.*rename/));
    expect(timeOf(lines, /agent start of db-renamed/)).toBeGreaterThanOrEqual(stoppedAt);
  });

  test('another node shuts down gracefully without waiting for it', () => {
    const lines = longRun('start', longMs, [[failureAt, { kind: 'leave', node: 5, forMs: 5000 }]], 5);
    const askedAt = timeOf(lines, /FAULT leave/);
    expect(timeOf(lines, /n5 +daemon exited/, askedAt) - askedAt).toBeLessThan(2000);
  });

  test('the loss of its own node is recovered after fencing, without waiting for its timeout', () => {
    const lines = longRun('start', longMs, powerOff(dbNode), dc);
    const failedAt = timeOf(lines, /FAULT power/);
    expect(timeOf(lines, /app: starting → started/, failedAt) - failedAt).toBeLessThan(3000);
  });
});
