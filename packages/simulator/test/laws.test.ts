/** Laws on a handful of events: what breaks them, and what does not. */
import { emptyCib } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { attributeSets } from '../src/configuration/cluster-configuration.ts';
import type { WorldEvent } from '../src/reporting/world-event.ts';
import type { Law, TrueWorld } from '../src/laws/law.ts';
import { bounds } from '../src/laws/s11-bounds.ts';
import { exclusive } from '../src/laws/s1-exclusive.ts';
import { asStarted } from '../src/laws/s15-as-started.ts';
import { oneQuorum } from '../src/laws/s2-quorum-to-start.ts';
import { obeysPolicy } from '../src/laws/s9-policy.ts';
import { planFor } from '../src/plan/plan-from-seed.ts';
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
  now = 0;
  readonly settings = settings;
  full = 0;
  /** Machines that stand still and whose arbiter's vote has run out. */
  asleep: readonly number[] = [];
  isPowered = (): boolean => true;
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

function tell(law: Law, world: FakeWorld, ...events: readonly WorldEvent[]): string | undefined {
  return events.map((event) => law.see(event, world)).find((text) => text !== undefined);
}

test('S1 is broken by a second service of a resource, though it is on the same machine', () => {
  const [law, world] = [exclusive(settings), new FakeWorld()];
  const first = service('started');
  expect(tell(law, world, first, { ...first, identity: 'web0 at another address' } as WorldEvent)).toMatch(
    /web0 runs on n1 \(web0\) and n1 \(web0 at another address\) at once/,
  );
});

test('S15 is broken by an operation that does not mean what runs, and not by a start', () => {
  const [law, world] = [asStarted(), new FakeWorld()];
  const asked = (operation: string, address: string): WorldEvent => ({
    type: 'operation',
    machine: 1,
    daemon: 1,
    operation,
    ...web,
    parameters: { address },
  });
  expect(tell(law, world, asked('monitor', '1'))).toBeUndefined();
  world.here = [{ ...web, state: 'started', isFailed: false }];
  expect(tell(law, world, asked('start', '1'), asked('stop', '0'))).toBeUndefined();
  expect(tell(law, world, asked('stop', '1'))).toMatch(/n1 begins stop of web0 .*address 1.* but what runs there is/);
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
  /** n2 has had the arbiter's vote for ten seconds when n1 gets it. */
  const moved = (world: FakeWorld): Law => {
    const law = oneQuorum({ ...settings, quorum: 'arbiter' });
    tell(law, world, ...alone(2));
    world.now = 10_000;
    tell(law, world, ...alone(1));
    world.now = 12_000;
    return law;
  };

  test('is broken by a start where another is awake and believes in its vote', () => {
    const world = new FakeWorld();
    expect(tell(moved(world), world, start(1))).toMatch(/n1 begins start of web0 .* of n2 is alone quorate/);
  });

  test('holds while the other sleeps and its vote has run out', () => {
    const world = new FakeWorld();
    world.asleep = [2];
    expect(tell(moved(world), world, start(1))).toBeUndefined();
  });

  test('is broken by a sleeper that wakes and starts something on its old vote', () => {
    const world = new FakeWorld();
    world.asleep = [2];
    const law = moved(world);
    tell(law, world, start(1));
    world.asleep = [];
    expect(tell(law, world, start(2))).toMatch(/n2 begins start of web0 .* of n1 is alone quorate/);
  });

  test('counts from the word of the node, which may come long after the activation of its view', () => {
    const world = new FakeWorld();
    const law = oneQuorum({ ...settings, quorum: 'arbiter' });
    tell(law, world, ...alone(2).slice(0, 3));
    world.now = 3000;
    tell(law, world, ...alone(2).slice(3), ...alone(1));
    world.now = 3300;
    expect(tell(law, world, start(1))).toBeUndefined();
    world.now = 3500;
    expect(tell(law, world, start(1))).toMatch(/is alone quorate/);
  });
});

describe('S9', () => {
  /** A node that runs a service and has lost quorum in an active view. */
  const lost = (law: Law, world: FakeWorld): string | undefined =>
    tell(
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
    const [law, world] = [obeysPolicy(settings), new FakeWorld()];
    lost(law, world);
    tell(law, world, stopFails('db'));
    world.now = 15_000;
    expect(tell(law, world, { type: 'quiet' })).toMatch(/still there: web0/);
  });

  test('is excused during maintenance, and applies again afterwards', () => {
    const [law, world] = [obeysPolicy(settings), new FakeWorld()];
    lost(law, world);
    tell(law, world, options({ 'maintenance-mode': 'true' }));
    world.now = 15_000;
    expect(tell(law, world, { type: 'quiet' }, options({}))).toBeUndefined();
    world.now = 30_000;
    expect(tell(law, world, { type: 'quiet' })).toMatch(/without quorum for 15 s .* still there: web0/);
  });

  test('holds a node whose CIB has no policy yet to the default', () => {
    const [law, world] = [obeysPolicy({ ...settings, noQuorumPolicy: 'suicide' }), new FakeWorld()];
    tell(law, world, options({}));
    lost(law, world);
    world.now = 300;
    expect(tell(law, world, { type: 'quiet' })).toBeUndefined();
    world.now = 15_000;
    expect(tell(law, world, { type: 'quiet' })).toMatch(/still there: web0/);
  });

  test('is broken by a service that outlasts its time without quorum', () => {
    const [law, world] = [obeysPolicy(settings), new FakeWorld()];
    expect(lost(law, world)).toBeUndefined();
    world.now = 5000;
    expect(tell(law, world, { type: 'quiet' })).toBeUndefined();
    world.now = 15_000;
    expect(tell(law, world, { type: 'quiet' })).toMatch(/n1 has been without quorum .* still there: web0/);
  });

  test('holds where the service stops, where a stop has failed, and while a fault explains the delay', () => {
    const pause: WorldEvent = { type: 'fault', fault: { kind: 'pause', node: 1, forMs: 20_000 } };
    for (const excuse of [service('stopped'), stopFails('web0'), pause]) {
      const [law, world] = [obeysPolicy(settings), new FakeWorld()];
      lost(law, world);
      tell(law, world, excuse);
      world.now = 15_000;
      expect(tell(law, world, { type: 'quiet' })).toBeUndefined();
    }
  });

  test('asks a node that had quorum to reset itself at once, if the policy says so', () => {
    const [law, world] = [obeysPolicy({ ...settings, noQuorumPolicy: 'suicide' }), new FakeWorld()];
    lost(law, world);
    world.now = 300;
    expect(tell(law, world, { type: 'quiet' })).toMatch(/has not reset itself/);
  });

  test('asks a watchdog to fire, whatever else goes wrong', () => {
    const [law, world] = [obeysPolicy({ ...settings, watchdog: true }), new FakeWorld()];
    lost(law, world);
    tell(law, world, { type: 'fault', fault: { kind: 'pause', node: 1, forMs: 20_000 } });
    world.now = 7000;
    expect(tell(law, world, { type: 'quiet' })).toMatch(/its watchdog has not reset it/);
  });
});

describe('S11', () => {
  test('is broken by a queue above its bound', () => {
    const [law, world] = [bounds(), new FakeWorld()];
    world.full = 10;
    expect(tell(law, world, { type: 'daemonStarted', machine: 1, daemon: 1 }, { type: 'quiet' })).toBeUndefined();
    world.full = 11;
    world.now = 1000;
    expect(tell(law, world, { type: 'quiet' })).toBe('inbox of n1: 11, and 10 is the most');
  });
});
