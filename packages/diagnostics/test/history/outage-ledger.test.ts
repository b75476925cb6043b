import type { EventRow } from '@systole/api';
import { type Availability, outageCount, verdictOn } from '@systole/api/availability';
import type { ServiceState } from '@systole/pe/services';
import { expect, test } from 'vitest';
import { measure, measureServices } from '../../src/history/availability.ts';
import { OutageLedger } from '../../src/history/outage-ledger.ts';
import { eventFilter } from '../../src/history/topics.ts';

type Step = readonly [
  seconds: number,
  state: ServiceState | 'no quorum' | 'deleted' | 'rolled back',
  event?: string,
  fields?: object,
];

const row = (at: number, event: string, fields = {}): EventRow => ({
  number: 1,
  at,
  level: 'info',
  subsystem: 'crm',
  event,
  text: event,
  fields,
});

function ledger(...steps: readonly Step[]): OutageLedger {
  const result = new OutageLedger();
  for (const [seconds, state, event, fields] of steps) {
    const at = seconds * 1000;
    if (state === 'no quorum') result.suspend(at);
    else if (state === 'deleted') result.observe(at, new Map(), []);
    else if (state === 'rolled back') result.observe(at, new Map(), [], { rolledBackSince: 10_000 });
    else
      result.observe(
        at,
        new Map([['web', { name: 'web', state, servers: ['n1'] }]]),
        event === undefined ? [] : [row(at, event, fields)],
      );
  }
  return result;
}

const measured = (seconds: number, ...ledgers: readonly OutageLedger[]) =>
  measure({
    records: ledgers.map(({ record }) => record),
    events: [],
    resources: [{ id: 'web' }],
    now: seconds * 1000,
  })[0] as Availability;

test("an outage lasts from a lost node's last heartbeat until there is a primary again", () => {
  const one = ledger(
    [0, 'up'],
    [52, 'unknown', 'node.lost', { node: 'n1', silentMs: 2000 }],
    [53, 'no-primary'],
    [60, 'up'],
  );
  expect(measured(100, one)).toMatchObject({ percent: 90, outages: [{ from: 50_000, cause: 'node.lost' }] });
});

test('a service that is added again after a rollback has had no outage', () => {
  const one = ledger([10, 'down'], [11, 'up'], [20, 'unwanted'], [21, 'rolled back'], [90, 'down'], [91, 'up']);
  expect(measured(100, one)).toMatchObject({ percent: 100, since: 91_000, outages: [] });
});

test.for(['deleted', 'rolled back'] as const)(
  'a service that no procedure has created is down while it is %s',
  (state) => {
    const one = ledger([0, 'up'], [90, state], [95, 'up']);
    expect(measured(100, one)).toMatchObject({ percent: 95, outages: [{ cause: 'web was deleted' }] });
  },
);

test('a crash loop is one outage, from its first crash to the start that lasted', () => {
  const start = { resource: 'web', operation: 'start' };
  const one = ledger(
    [0, 'up'],
    [50, 'down'],
    [51, 'up'],
    [54, 'down'],
    [55, 'up'],
    [58, 'crash-loop'],
    [59, 'down'],
    [70, 'crash-loop', 'operation.done', start],
    [83, 'up'],
  );
  expect(measured(100, one).outages).toMatchObject([{ from: 50_000, to: 70_000 }]);
});

test('the node that kept quorum decides, whether the other saw more or less', () => {
  const isolated = ledger([0, 'up'], [50, 'unknown'], [55, 'no quorum'], [70, 'up']);
  expect(measured(100, isolated, ledger([1, 'up']))).toMatchObject({ percent: 100, measuredMs: 100_000 });
  const paused = ledger([0, 'up'], [65, 'no quorum'], [70, 'up']);
  expect(measured(100, paused, ledger([1, 'up'], [50, 'unknown'], [60, 'up'])).percent).toBe(90);
});

test('a first start that members see at different times is no outage', () => {
  const early = ledger([0, 'down'], [10, 'up'], [50, 'no quorum']);
  expect(measured(100, early, ledger([1, 'down'], [11, 'up'])).outages).toEqual([]);
});

test('a service that has never run is at 0% only if it is meant to run', () => {
  expect(measured(100, ledger([0, 'down']))).toMatchObject({ percent: 0, measuredMs: 0 });
  expect(measured(100, ledger([0, 'down'], [1, 'unwanted']))).toMatchObject({ percent: 100, measuredMs: 0 });
  expect(measured(100, ledger([0, 'up'], [50, 'unwanted'])).percent).toBe(50);
});

test('time without a cluster is downtime if the service had to be started afterwards', () => {
  const one = ledger([0, 'up'], [50, 'no quorum'], [70, 'down'], [75, 'up']);
  expect(measured(100, one).outages).toMatchObject([{ from: 50_000, to: 75_000 }]);
});

test('a target is never met by missing data', () => {
  const withGap = measured(100, ledger([0, 'up'], [50, 'no quorum'], [70, 'up']));
  expect([99, 80].map((target) => verdictOn(withGap, target))).toEqual(['unknown', 'met']);
  expect(verdictOn(measured(100, ledger([0, 'up'], [50, 'no quorum'])), 99)).toBe('unknown');
  expect(verdictOn(measured(100, ledger([0, 'down'])), 1)).toBe('unknown');
  expect(verdictOn(measured(100, ledger([50, 'up'])), 99, 0)).toBe('partial');
});

test('outages from before the record come from the events', () => {
  const done = (at: number, operation: string) =>
    row(at, 'operation.done', { resource: 'web', node: 'n1', operation, exitCode: 0 });
  const events = [done(0, 'start'), done(10_000, 'stop'), done(20_000, 'start'), done(60_000, 'stop')];
  const records = [ledger([50, 'up']).record];
  expect(measure({ records, events, resources: [{ id: 'web' }], now: 100_000 })).toMatchObject([{ percent: 90 }]);
});

test('hourly outages for 500 days leave a small record with exact totals for 430', () => {
  const hours = 500 * 24;
  const one = ledger(
    [0, 'up'],
    ...Array.from({ length: hours }, (_, hour): Step[] => [
      [hour * 3600 + 1, 'down'],
      [hour * 3600 + 37, 'up'],
    ]).flat(),
  );
  one.compact(hours * 3_600_000);
  const { percent, outages } = measured(hours * 3600, one);
  expect([percent, outageCount(outages)]).toEqual([99, 430 * 24]);
  expect(JSON.stringify(one.record).length).toBeLessThan(60_000);
});

test('a query for failovers leaves out the events between them', () => {
  const failover = ['resource.failed', 'operation.done', 'cluster.settled'];
  const events = ['cluster.settled', ...failover, 'cluster.settled', 'operation.done'].map((event) => row(1, event));
  expect(events.filter(eventFilter('failovers', 0)).map(({ event }) => event)).toEqual(failover);
});

test.each<[string, readonly Step[], number | undefined]>([
  [
    'a move',
    [
      [0, 'up'],
      [10, 'changing'],
      [20, 'down'],
      [30, 'changing'],
    ],
    10,
  ],
  [
    'a finished move',
    [
      [0, 'up'],
      [10, 'changing'],
      [20, 'up'],
    ],
    undefined,
  ],
  [
    'a first start',
    [
      [0, 'down'],
      [10, 'changing'],
    ],
    undefined,
  ],
  [
    'a start after a planned stop',
    [
      [0, 'up'],
      [10, 'unwanted'],
      [20, 'changing'],
    ],
    undefined,
  ],
  [
    'a start after quorum has returned',
    [
      [0, 'up'],
      [10, 'no quorum'],
      [20, 'changing'],
    ],
    10,
  ],
  [
    'a move after quorum has returned',
    [
      [0, 'up'],
      [10, 'no quorum'],
      [20, 'up'],
      [30, 'changing'],
    ],
    30,
  ],
])('the beginning of an interruption: %s', (_name, steps, seconds) => {
  expect(ledger(...steps).interruptions.get('web')).toBe(seconds === undefined ? undefined : seconds * 1000);
});

test.each([
  ['up', 10],
  ['down', 5],
] as const)('an interruption continues through a reboot, if the service was last seen %s', (state, seconds) => {
  const rebooted = new OutageLedger(ledger([0, 'up'], [5, state], [10, 'no quorum']).record);
  expect(rebooted.interruptions.get('web')).toBe(seconds * 1000);
  rebooted.observe(90_000, new Map([['web', { name: 'web', state: 'changing', servers: [] }]]), []);
  expect(rebooted.interruptions.get('web')).toBe(seconds * 1000);
});

test('the wait for a service that was stopped on request begins when it is meant to run, and ends when it is up', () => {
  const started = [
    [0, 'unwanted'],
    [10, 'down'],
    [20, 'changing'],
  ] as const;
  expect(ledger(...started).waits.get('web')).toBe(10_000);
  expect(ledger(...started, [30, 'up']).waits.size).toBe(0);
});

const wholes = [
  { name: 'www', parts: ['web', 'ip'], needs: ['db'] },
  { name: 'db', parts: ['db'], needs: [] },
];

function observeAll(
  one: OutageLedger,
  seconds: number,
  states: Readonly<Record<string, ServiceState>>,
  ...events: readonly EventRow[]
): void {
  const primitives = Object.entries(states).map(
    ([name, state]) => [name, { name, state, servers: [name === 'db' ? 'n1' : 'n2'] }] as const,
  );
  const services = wholes.filter(({ parts }) => parts.some((id) => id in states));
  one.observe(seconds * 1000, new Map(primitives), events, { services });
}

const wwwIn = (one: OutageLedger, seconds: number) =>
  measureServices([{ name: 'www', resources: [], parts: [], isDown: false }], {
    records: [one.record],
    events: [],
    now: seconds * 1000,
  })[0];

test('a service that is stopped because it needs another has the cause of that one', () => {
  const one = new OutageLedger();
  observeAll(one, 0, { web: 'up', db: 'up' });
  observeAll(one, 10, { web: 'up', db: 'unknown' }, row(10_000, 'node.lost', { node: 'n1' }));
  observeAll(one, 15, { web: 'changing', db: 'down' });
  expect(wwwIn(one, 20)?.outages).toMatchObject([{ from: 15_000, cause: 'www needs db: node.lost' }]);
});

test('a part that is added to a running service, disabled or deleted causes no outage', () => {
  const one = new OutageLedger();
  for (const [seconds, ip] of ([undefined, 'down', 'changing', 'up', 'unwanted', 'down', undefined] as const).entries())
    observeAll(one, seconds, { web: 'up', ...(ip && { ip }) });
  expect(wwwIn(one, 20)).toMatchObject({ percent: 100, outages: [] });
});

test('a name that is used again after a long time has a gap, and not an outage', () => {
  const one = new OutageLedger();
  observeAll(one, 0, { web: 'up' });
  observeAll(one, 10, {});
  observeAll(one, 1_000_000, { web: 'up' });
  expect(wwwIn(one, 1_000_010)).toMatchObject({ percent: 100, measuredMs: 20_000 });
});

test('the record of an earlier release gets the outages of its services from their parts', () => {
  const one = new OutageLedger(ledger([0, 'up'], [10, 'down'], [20, 'up'], [30, 'no quorum']).record);
  observeAll(one, 30, { web: 'up' });
  observeAll(one, 40, { ip: 'up' });
  expect(wwwIn(one, 100)).toMatchObject({ percent: 90, outages: [{ from: 10_000, to: 20_000 }] });
});
