import { emptyCib } from '@systole/cib';
import type { Transition, TransitionAction } from '@systole/pe';
import { describe, expect, test } from 'vitest';
import { holdBack } from '../src/dc/hold-back.ts';
import type { InFlight } from '../src/dc/in-flight.ts';
import { action, Bus, transition } from './bus.ts';

const three = ['alpha', 'beta', 'gamma'];
const fence = (node: string): TransitionAction => ({
  kind: 'fence',
  operation: 'reboot',
  key: `stonith-${node}`,
  node,
  parameters: {},
  meta: {},
});
const shutdown = (node: string): TransitionAction => ({ ...fence(node), kind: 'cluster', operation: 'do_shutdown' });
const words = ({ operation, resource, node }: Pick<TransitionAction, 'operation' | 'resource' | 'node'>): string =>
  [operation, resource, node].filter((word) => word !== undefined).join(' ');

describe('a plan around operations in flight', () => {
  const running = (operation: string, more: Partial<InFlight> = {}): InFlight => ({
    id: '1',
    operation,
    resource: 'db',
    node: 'a',
    ...more,
  });
  const kept = (planned: Transition, one: InFlight): readonly string[] =>
    holdBack(planned, [one], emptyCib).transition.actions.map(words);

  test('leaves out the actions of the same resource and their successors; the rest keeps its order', () => {
    const actions = [
      action('b', 'start', 'db'),
      action('a', 'stop'),
      action('b', 'start'),
      action('b', 'start', 'app'),
    ];
    const { transition: rest, held } = holdBack(
      transition(actions, [
        [0, 3],
        [1, 2],
      ]),
      [running('stop')],
      emptyCib,
    );
    expect(rest.actions.map(words)).toEqual(['stop web a', 'start web b']);
    expect(rest.orderings).toEqual([[0, 1]]);
    expect(held.map((one) => `${words(one.action)} < ${words(one.blocker)}`)).toEqual([
      'start db b < stop db a',
      'start app b < stop db a',
    ]);
  });

  test('keeps probes of the resource on other nodes, except during a migration', () => {
    const probes = transition([action('a', 'monitor', 'db'), action('c', 'monitor', 'db')]);
    expect(kept(probes, running('start'))).toEqual(['monitor db c']);
    expect(kept(probes, running('migrate_to'))).toEqual([]);
  });

  test('starts nothing while a resource that has been removed is probed', () => {
    const probe = running('monitor', { isProbe: true });
    expect(kept(transition([action('b', 'start')]), probe)).toEqual([]);
    expect(kept(transition([action('a', 'monitor', 'db'), action('b', 'start')]), probe)).toEqual(['start web b']);
  });

  test('fences the node of the operation, and shuts down only nodes that it does not involve', () => {
    const planned = transition([fence('a'), shutdown('a'), shutdown('b'), shutdown('c')]);
    expect(kept(planned, running('migrate_to', { source: 'a', target: 'b' }))).toEqual(['reboot a', 'do_shutdown c']);
  });

  test('sends no commands to a node that is being fenced, and fences other nodes', () => {
    const planned = transition([fence('a'), fence('b'), action('a', 'start')]);
    expect(kept(planned, { id: '1', operation: 'reboot', node: 'a' })).toEqual(['reboot b']);
  });

  test('leaves out dependents, and does not stop a resource whose start must wait', () => {
    const planned = transition(
      [action('a', 'stop', 'app'), action('b', 'start', 'app'), action('b', 'start')],
      [[0, 1]],
    );
    const operations = [{ resource: 'db', node: 'a', timeoutMs: 1000, actions: [1] }];
    expect(kept({ ...planned, pending: operations }, running('promote'))).toEqual(['start web b']);
  });
});

function cluster(): Bus {
  const bus = new Bus();
  for (const name of three) bus.add(name);
  bus.view(three);
  return bus;
}

/** Makes a configuration change that results in the given plan. */
function change(bus: Bus, planned: Transition, option = `option-${bus.cib('beta').version.epoch}`, value = 'x'): void {
  bus.plan = () => planned;
  bus.setOption('beta', option, option, value);
  bus.run();
}

const executed = (bus: Bus, node: string): readonly string[] => bus.effects(node, 'execute').map(words);

function finish(bus: Bus, node: string, resource: string, exitCode = 0): void {
  const { operationId = '', operation = '' } =
    bus.effects(node, 'execute').findLast((one) => one.resource === resource) ?? {};
  bus.give(node, {
    type: 'operationEnded',
    operationId,
    resource,
    agent: { class: 'ocf', provider: 'systole', type: 'dummy' },
    record: { id: `${resource}_last_0`, operation, intervalMs: 0, callId: 1, exitCode, status: 0 },
    alsoChanged: [],
    removed: [],
    hasSucceeded: exitCode === 0,
    expectedExitCode: 0,
  });
  bus.run();
}

/** Expires the newest timer with a matching id, and returns its delay. */
function expire(bus: Bus, node: string, id: RegExp): number {
  const timer = bus.effects(node, 'startTimer').findLast((one) => id.test(one.id));
  if (timer === undefined) throw new Error(`no timer ${String(id)}`);
  bus.now += timer.delayMs;
  bus.give(node, { type: 'timerExpired', id: timer.id });
  bus.run();
  return timer.delayMs;
}

const isSettled = (bus: Bus): boolean => bus.node('gamma').controller.state.isSettled;
const moveDb = transition([action('gamma', 'stop', 'db'), action('beta', 'start', 'db')], [[0, 1]]);

describe.each([
  ['that it has started', three, 'alpha'],
  ['that it has inherited', ['beta', 'gamma'], 'beta'],
] as const)('a DC with a long stop in flight %s', (_, members, dc) => {
  function busy(): Bus {
    const bus = cluster();
    change(bus, moveDb);
    bus.plan = () => transition([...moveDb.actions, action('beta', 'start')], moveDb.orderings);
    bus.view(members);
    bus.plan = () => moveDb;
    finish(bus, 'beta', 'web');
    return bus;
  }

  test('executes independent actions, continues when the result arrives, and is not idle before that', () => {
    const bus = busy();
    expect([executed(bus, 'gamma'), executed(bus, 'beta')]).toEqual([['stop db'], ['start web']]);
    expect(isSettled(bus)).toBe(false);
    bus.plan = () => transition([action('beta', 'start', 'db')]);
    finish(bus, 'gamma', 'db');
    expect(isSettled(bus)).toBe(false);
    finish(bus, 'beta', 'db');
    expect(executed(bus, 'beta')).toEqual(['start web', 'start db']);
    expect(isSettled(bus)).toBe(true);
  });

  test('reports the waiting actions to all members', () => {
    const bus = busy();
    expire(bus, dc, /^crm\.progress$/);
    expect(bus.node('gamma').controller.state.waitingActions.actions).toEqual([
      {
        operation: 'start',
        resource: 'db',
        node: 'beta',
        waitsFor: { operation: 'stop', resource: 'db', node: 'gamma' },
      },
    ]);
    bus.plan = () => transition([]);
    finish(bus, 'gamma', 'db');
    expect(bus.node('gamma').controller.state.waitingActions.actions).toEqual([]);
  });

  test('aborts the current transition when it fails', () => {
    const bus = busy();
    change(bus, transition([action('beta', 'start', 'a'), action('beta', 'start', 'b')], [[0, 1]]));
    bus.plan = () => transition([fence('gamma')]);
    finish(bus, 'gamma', 'db', 1);
    finish(bus, 'beta', 'a');
    expect(bus.effects(dc, 'fence')).toHaveLength(1);
    expect(executed(bus, 'beta')).toEqual(['start web', 'start a']);
  });

  test('resends the command if no result arrives within its timeout plus cluster-delay', () => {
    const bus = busy();
    const { operationId = '' } = bus.effects('gamma', 'execute')[0] ?? {};
    expire(bus, dc, dc === 'alpha' ? new RegExp(`^te\\.${operationId}$`) : /^te\.inherited\./);
    expect(executed(bus, 'gamma')).toEqual(['stop db', 'stop db']);
    expect(executed(bus, 'beta')).toEqual(['start web']);
  });

  test('plans again when its node refuses it', () => {
    const bus = busy();
    const { operationId } = bus.effects('gamma', 'execute')[0] ?? {};
    bus.say('gamma', { type: 'refused', operationId, resource: 'db', reason: 'no quorum' });
    bus.run();
    expect(executed(bus, 'gamma')).toEqual(['stop db', 'stop db']);
  });
});

test('deferred work does not wait for a long operation in the current transition', () => {
  const bus = cluster();
  const long = transition([action('gamma', 'start', 'db')]);
  change(bus, long);
  change(bus, long); // the same plan: the transition continues
  bus.plan = () => transition([action('beta', 'start')]);
  expire(bus, 'alpha', /^crm\.progress$/);
  expect(executed(bus, 'beta')).toEqual([]);
  expire(bus, 'alpha', /^crm\.progress$/);
  expect(executed(bus, 'beta')).toEqual(['start web']);
});

describe('an aborted transition with notifications', () => {
  const notify = (node: string): TransitionAction => ({ ...action(node, 'notify', 'db'), priority: 1_000_000 });
  const promote = { ...action('beta', 'promote', 'db'), meta: { notify: 'true' } };
  const promotion = transition(
    [promote, notify('beta'), notify('gamma')],
    [
      [0, 1],
      [0, 2],
    ],
  );

  test('sends them to the remaining nodes before any other action on the clone', () => {
    const bus = cluster();
    change(bus, promotion);
    bus.plan = () => transition([action('alpha', 'stop', 'db')]);
    bus.view(['alpha', 'beta']);
    finish(bus, 'beta', 'db');
    expect([executed(bus, 'alpha'), executed(bus, 'beta')]).toEqual([[], ['promote db', 'notify db']]);
    expect(bus.node('alpha').controller.transitions.running.map(words)).toEqual(['notify db beta']);
    finish(bus, 'beta', 'db');
    expect(executed(bus, 'alpha')).toEqual(['stop db']);
  });

  test('keeps its DC from leaving, but no other node', () => {
    const bus = cluster();
    change(bus, promotion);
    change(bus, transition(['alpha', 'gamma'].map((node) => ({ ...shutdown(node), meta: { op_no_wait: 'true' } }))));
    expect(three.filter((node) => bus.effects(node, 'leave').length > 0)).toEqual(['gamma']);
  });
});

describe('transition-delay', () => {
  function delaying(): Bus {
    const bus = cluster();
    change(bus, transition([]), 'transition-delay', '10s');
    expect(isSettled(bus)).toBe(true);
    change(bus, transition([action('beta', 'start')]));
    return bus;
  }

  test('postpones actions, handles the events of that time together, and is not extended by them', () => {
    const bus = delaying();
    expire(bus, 'alpha', /^crm\.progress$/);
    expect(bus.node('gamma').controller.state.waitingActions.actions).toMatchObject([{ cause: 'transition-delay' }]);
    change(bus, transition([action('gamma', 'start')]));
    expect([...executed(bus, 'beta'), ...executed(bus, 'gamma')]).toEqual([]);
    expect(isSettled(bus)).toBe(false);
    expect(expire(bus, 'alpha', /^crm\.recheck$/)).toBe(9000);
    expect([executed(bus, 'beta'), executed(bus, 'gamma')]).toEqual([[], ['start web']]);
  });

  test('never delays fencing', () => {
    const bus = delaying();
    bus.plan = () => transition([fence('gamma')]);
    bus.view(['alpha', 'beta']);
    expect(bus.effects('alpha', 'fence')).toHaveLength(1);
  });

  test('does not delay stops after the loss of quorum', () => {
    const bus = delaying();
    bus.plan = () => transition([action('alpha', 'stop')]);
    bus.view(['alpha'], { quorum: 'lost' });
    expect(executed(bus, 'alpha')).toEqual(['stop web']);
  });
});
