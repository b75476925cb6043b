/** Each law on a few hand-written events: which sequences violate it and which do not. */
import { emptyCib } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { attributeSets, configurationFor } from '../src/configuration/cluster-configuration.ts';
import { bounds } from '../src/laws/daemon/s11-bounds.ts';
import { oneQuorum } from '../src/laws/membership/s2-quorum-to-start.ts';
import { followsNoQuorumPolicy } from '../src/laws/membership/s9-policy.ts';
import { commandsAreHarmless } from '../src/laws/procedures/s41-careless-commands.ts';
import { exclusive } from '../src/laws/resources/s1-exclusive.ts';
import { asStarted } from '../src/laws/resources/s15-as-started.ts';
import { idleOnlyWhenDone } from '../src/laws/resources/s24-idle.ts';
import type { Law, TrueWorld } from '../src/laws/shared/law.ts';
import { planFor } from '../src/plan/plan-from-seed.ts';
import type { WorldEvent } from '../src/reporting/world-event.ts';
import type { Service } from '../src/world/services/services.ts';

const settings = {
  ...planFor(1).settings,
  nodes: 3,
  fencing: true,
  watchdog: false,
  noQuorumPolicy: 'stop',
  resources: [{ id: 'web0', kind: 'primitive', members: [], stickiness: 0, migrationThreshold: 0 }],
} as const;

class FakeWorld implements TrueWorld {
  readonly clientDestinations = () => [];
  readonly servesClients = () => true;
  readonly serviceRows = () => [];
  readonly hasOnlyCopy = () => false;
  readonly isUnplugged = () => false;
  now = 0;
  readonly settings = settings;
  full = 0;
  isOperatorBusy = false;
  /** Paused machines whose arbiter lease has expired. */
  asleep: readonly number[] = [];
  isPowered = (): boolean => true;
  isStale = (): boolean => false;
  isPaused(): boolean {
    return false;
  }

  nameOf = (machine: number): string => `n${machine}`;
  isOnDisk = (): boolean => true;
  machineOf = (name: string): number => Number(name.slice(1));
  notedView = (): number => 0;
  hasSleptThroughItsVote = (machine: number): boolean => this.asleep.includes(machine);
  readonly remoteMachines: readonly number[] = [];
  canReach = (): boolean => true;
  here: readonly Service[] = [];
  running = () => this.here;
  processes = () => [];
  votersOf(): undefined {
    return undefined;
  }

  queueUsage = () => [{ queue: 'inbox', count: this.full, max: 10 }];
}

const web = { instance: 'web0', agent: 'sim:service', parameters: { address: '0' } } as const;
const view = { number: 4, hash: 1 };
const seen = (effect: object, part = 'messaging') =>
  ({ type: 'seen', machine: 1, daemon: 1, seen: { part, effect } }) as unknown as WorldEvent;
const quorum = (state: 'held' | 'lost'): WorldEvent => seen({ type: 'quorum', state: { state } });
const service = (after: 'started' | 'stopped'): WorldEvent =>
  ({
    type: 'service',
    machine: 1,
    resource: 'web0',
    ...web,
    identity: 'web0',
    before: 'stopped',
    after,
    why: '',
  }) as const;

function feed(law: Law, world: FakeWorld, ...events: readonly WorldEvent[]): string | undefined {
  return events.map((event) => law.see(event, world)).find((text) => text !== undefined);
}

test('S1 is violated by a second service of a resource, even on the same machine', () => {
  const [law, world] = [exclusive(settings), new FakeWorld()];
  const first = service('started');
  expect(feed(law, world, first, { ...first, identity: 'web0 at another address' } as WorldEvent)).toMatch(
    /web0 runs on n1 \(web0\) and n1 \(web0 at another address\) at once/,
  );
});

test('S15 is violated by an operation whose parameters differ from the running service, but not by a start', () => {
  const [law, world] = [asStarted(), new FakeWorld()];
  const asked = (operation: string, address: string): WorldEvent => ({
    type: 'operation',
    machine: 1,
    daemon: 1,
    operation,
    ...web,
    parameters: { address },
  });
  expect(feed(law, world, asked('monitor', '1'))).toBeUndefined();
  world.here = [{ ...web, state: 'started', isFailed: false }];
  expect(feed(law, world, asked('start', '1'), asked('stop', '0'))).toBeUndefined();
  expect(feed(law, world, asked('stop', '1'))).toMatch(
    /n1 begins stop of web0 .*address 1.* but the running service is/,
  );
});

describe('S3 with an arbiter', () => {
  const of = (machine: number, effect: object): WorldEvent =>
    ({ type: 'seen', machine, daemon: machine, seen: { part: 'messaging', effect } }) as unknown as WorldEvent;
  const alone = (machine: number): readonly WorldEvent[] => [
    { type: 'daemonStarted', machine, daemon: machine },
    of(machine, { type: 'view', view: { tag: { number: 3, hash: machine }, members: [] } }),
    of(machine, { type: 'viewActive' }),
    of(machine, { type: 'quorum', state: { state: 'held', exclusiveAfterMs: 400 } }),
  ];
  const start = (machine: number): WorldEvent => ({
    type: 'operation',
    machine,
    daemon: machine,
    operation: 'start',
    ...web,
  });
  /** n2 has held the arbiter's vote for ten seconds when n1 gets it. */
  const moved = (world: FakeWorld): Law => {
    const law = oneQuorum({ ...settings, quorum: 'arbiter' });
    feed(law, world, ...alone(2));
    world.now = 10_000;
    feed(law, world, ...alone(1));
    world.now = 12_000;
    return law;
  };

  test('is violated by a start while another running node believes that it holds the vote', () => {
    const world = new FakeWorld();
    expect(feed(moved(world), world, start(1))).toMatch(/n1 begins start of web0 .* of n2 has exclusive quorum/);
  });

  test('holds while the other node is paused and its lease has expired', () => {
    const world = new FakeWorld();
    world.asleep = [2];
    expect(feed(moved(world), world, start(1))).toBeUndefined();
  });

  test('is violated by a node that resumes and starts a service on its expired lease', () => {
    const world = new FakeWorld();
    world.asleep = [2];
    const law = moved(world);
    feed(law, world, start(1));
    world.asleep = [];
    expect(feed(law, world, start(2))).toMatch(/n2 begins start of web0 .* of n1 has exclusive quorum/);
  });

  test('counts from when the node reports quorum, which can be long after its view is activated', () => {
    const world = new FakeWorld();
    const law = oneQuorum({ ...settings, quorum: 'arbiter' });
    feed(law, world, ...alone(2).slice(0, 3));
    world.now = 3000;
    feed(law, world, ...alone(2).slice(3), ...alone(1));
    world.now = 3300;
    expect(feed(law, world, start(1))).toBeUndefined();
    world.now = 3500;
    expect(feed(law, world, start(1))).toMatch(/has exclusive quorum/);
  });
});

describe('S9', () => {
  /** A node that runs a service and has lost quorum in an active view. */
  const lost = (law: Law, world: FakeWorld): string | undefined =>
    feed(
      law,
      world,
      { type: 'daemonStarted', machine: 1, daemon: 1 },
      service('started'),
      seen({ type: 'view', view: { tag: view, members: [] } }),
      seen({ type: 'viewActive', view }),
      seen({ type: 'integrated', number: view.number, dc: 'n1' }, 'crm'),
      quorum('held'),
      quorum('lost'),
    );

  const stopFails = (resource: string): WorldEvent =>
    seen({ type: 'operationEnded', hasSucceeded: false, resource, record: { operation: 'stop' } }, 'lrm');

  const options = (values: Readonly<Record<string, string>>): WorldEvent => {
    const configuration = { ...emptyCib.configuration, options: attributeSets('options', values) };
    return seen({ type: 'cibChanged', after: { ...emptyCib, configuration } }, 'crm');
  };

  test('is not excused by the failed stop of an unrelated resource', () => {
    const [law, world] = [followsNoQuorumPolicy(settings), new FakeWorld()];
    lost(law, world);
    feed(law, world, stopFails('db'));
    world.now = 15_000;
    expect(feed(law, world, { type: 'quiet' })).toMatch(/still running: web0/);
  });

  test('is excused during maintenance, and applies again afterwards', () => {
    const [law, world] = [followsNoQuorumPolicy(settings), new FakeWorld()];
    lost(law, world);
    feed(law, world, options({ 'maintenance-mode': 'true' }));
    world.now = 15_000;
    expect(feed(law, world, { type: 'quiet' }, options({}))).toBeUndefined();
    world.now = 30_000;
    expect(feed(law, world, { type: 'quiet' })).toMatch(/without quorum for 15 s .* still running: web0/);
  });

  test('applies the default policy to a node whose CIB has none yet', () => {
    const [law, world] = [followsNoQuorumPolicy({ ...settings, noQuorumPolicy: 'suicide' }), new FakeWorld()];
    feed(law, world, options({}));
    lost(law, world);
    world.now = 300;
    expect(feed(law, world, { type: 'quiet' })).toBeUndefined();
    world.now = 15_000;
    expect(feed(law, world, { type: 'quiet' })).toMatch(/still running: web0/);
  });

  test('is violated by a service that runs too long without quorum', () => {
    const [law, world] = [followsNoQuorumPolicy(settings), new FakeWorld()];
    expect(lost(law, world)).toBeUndefined();
    world.now = 5000;
    expect(feed(law, world, { type: 'quiet' })).toBeUndefined();
    world.now = 15_000;
    expect(feed(law, world, { type: 'quiet' })).toMatch(/n1 has been without quorum .* still running: web0/);
  });

  test('holds if the service stops, if its stop has failed, or while a fault explains the delay', () => {
    const pause: WorldEvent = { type: 'fault', fault: { kind: 'pause', node: 1, forMs: 20_000 } };
    for (const excuse of [service('stopped'), stopFails('web0'), pause]) {
      const [law, world] = [followsNoQuorumPolicy(settings), new FakeWorld()];
      lost(law, world);
      feed(law, world, excuse);
      world.now = 15_000;
      expect(feed(law, world, { type: 'quiet' })).toBeUndefined();
    }
  });

  test('requires a node that loses quorum to reset immediately if that is the policy', () => {
    const [law, world] = [followsNoQuorumPolicy({ ...settings, noQuorumPolicy: 'suicide' }), new FakeWorld()];
    lost(law, world);
    world.now = 300;
    expect(feed(law, world, { type: 'quiet' })).toMatch(/has not reset itself/);
  });

  test('requires the watchdog to fire regardless of other faults', () => {
    const [law, world] = [followsNoQuorumPolicy({ ...settings, watchdog: true }), new FakeWorld()];
    lost(law, world);
    feed(law, world, { type: 'fault', fault: { kind: 'pause', node: 1, forMs: 20_000 } });
    world.now = 7000;
    expect(feed(law, world, { type: 'quiet' })).toMatch(/its watchdog has not reset it/);
  });
});

describe('S11', () => {
  test('is violated by a queue that exceeds its bound', () => {
    const [law, world] = [bounds(), new FakeWorld()];
    world.full = 10;
    expect(feed(law, world, { type: 'daemonStarted', machine: 1, daemon: 1 }, { type: 'quiet' })).toBeUndefined();
    world.full = 11;
    world.now = 1000;
    expect(feed(law, world, { type: 'quiet' })).toBe('inbox of n1 has 11 entries; the limit is 10');
  });
});

describe.for<WorldEvent>([
  { type: 'takingDown', target: 'all', runId: 'a' },
  {
    type: 'remarked',
    machine: 2,
    text: 'warning: without n2, the cluster would lose quorum',
    runId: 'a',
    outageWithout: 'n2',
  },
])('S41 after the announcement $type', (announcement) => {
  const departureCostsQuorum = (...between: readonly WorldEvent[]): string | undefined =>
    feed(
      commandsAreHarmless(),
      new FakeWorld(),
      ...[1, 2].map((machine) => ({ type: 'daemonStarted', machine, daemon: machine }) as const),
      quorum('held'),
      { type: 'fault', fault: { kind: 'operator', command: { type: 'standby', node: 3 } } },
      announcement,
      ...between,
      { type: 'daemonEnded', machine: 2, daemon: 2 } as WorldEvent,
      quorum('lost'),
    );

  test('accepts the loss of quorum if the command went ahead', () => {
    expect(departureCostsQuorum({ type: 'withdrawn', runId: 'b' })).toBeUndefined();
  });

  test('does not accept it if the command was refused', () => {
    expect(departureCostsQuorum({ type: 'withdrawn', runId: 'a' })).toBe('n1 has lost quorum');
  });
});

describe('S24 at a recheck that starts fewer actions than were left', () => {
  const report = (event: string, fields: object): WorldEvent => seen({ type: 'report', event, fields }, 'crm');
  const nodes = [{ id: '1', name: 'n1', attributes: [], utilization: [] }];
  const online = { inCluster: 'true', controller: 'online', join: 'member', expected: 'member' };
  const cib = {
    ...emptyCib,
    header: { ...emptyCib.header, hasQuorum: true },
    configuration: configurationFor(settings, { ...emptyCib.configuration, nodes }),
    status: { ...emptyCib.status, nodes: [{ id: '1', name: 'n1', ...online, transientAttributes: [], history: [] }] },
  };
  const recheck = (...before: readonly WorldEvent[]): string | undefined =>
    feed(
      idleOnlyWhenDone(),
      new FakeWorld(),
      ...before,
      report('controller.state', { from: 'dc.idle', on: 'recheck' }),
      seen({ type: 'schedule', cib, at: 0 }, 'crm'),
      report('transition.started', { actions: 1 }),
    );
  const graceStarted = report('grace.started', { node: 'n2' });

  test('is violated outside a grace period', () => {
    expect(recheck()).toMatch(/became idle with work left/);
    expect(recheck(graceStarted, report('grace.ended', { node: 'n2' }))).toMatch(/became idle with work left/);
    expect(recheck(graceStarted, seen({ type: 'cibChanged', after: cib }, 'crm'))).toMatch(/became idle/);
  });

  test('is violated during one too, if no other action has become due', () => {
    expect(recheck(graceStarted)).toMatch(/became idle with work left/);
  });
});
