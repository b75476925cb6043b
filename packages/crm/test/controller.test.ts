import { describe, expect, test } from 'vitest';
import { type Cib, connectionsFact, diff, emptyCib, factOf, reportedWatchdogMs } from '@systole/cib';
import { isJoined, nodeState, transientAttributes } from '../src/index.ts';
import { applyDepartures, applyMessage } from '../src/replication/apply-message.ts';
import { action, Bus, type Effect, transition } from './bus.ts';

const three = ['alpha', 'beta', 'gamma'];

function cluster(names: readonly string[] = three): Bus {
  const bus = new Bus();
  for (const name of names) bus.add(name);
  bus.view(names);
  return bus;
}

/** The sets that `setOption` has added. */
const addedOptions = ({ configuration }: Cib) => configuration.options.filter(({ id }) => id?.startsWith('set-'));

describe('a remote node', () => {
  test('is planned as unreachable if no member may connect to it', () => {
    const bus = cluster();
    bus.setOption('alpha', 'r1', 'systole-remote-nodes', 'false');
    bus.run();
    const [asked] = bus.effects('alpha', 'schedule').slice(-1);
    expect(asked === undefined ? undefined : factOf(asked.cib.configuration, connectionsFact)).toBe('none');
    expect(factOf(bus.cib('alpha').configuration, connectionsFact)).toBeUndefined();
  });

  test('gets no operations through a member that would run them locally', () => {
    const bus = cluster();
    bus.plan = () => transition([{ ...action('r1', 'monitor'), via: 'beta' }]);
    bus.setOption('alpha', 'r1', 'cluster-name', 'x');
    bus.run();
    expect(three.flatMap((name) => bus.effects(name, 'execute'))).toEqual([]);
    expect(bus.reports('alpha', 'operation.refused')[0]?.text).toBe(
      'skipped monitor of web on r1: the node is not connected and cannot be reached',
    );
  });
});

describe('a view', () => {
  test('has the highest-ranked member as its DC on all members', () => {
    const bus = cluster();

    expect(three.map((name) => bus.node(name).controller.state.dc)).toEqual(['alpha', 'alpha', 'alpha']);
    expect(bus.node('alpha').controller.state.state).toBe('dc.idle');
    expect(bus.node('beta').controller.state.state).toBe('following');
  });

  test('ends with the same CIB on all members, listing each of them', () => {
    const bus = cluster();

    expect(bus.digests(three).size).toBe(1);
    for (const { name, incarnation } of bus.members(three))
      expect(isJoined(bus.cib('gamma'), name, incarnation)).toBe(true);
  });

  test('needs no messages before planning if all members come from the same view', () => {
    const bus = cluster();
    const before = bus.effects('beta', 'send').length;
    bus.view(['beta', 'gamma']);

    expect(bus.node('beta').controller.state.dc).toBe('beta');
    const sent = bus.effects('beta', 'send').slice(before);
    expect(sent.map(({ message }) => message.type)).toEqual(['settled']);
  });

  test('does not separate its members if it ends before one of them has activated it', () => {
    const bus = cluster(['alpha', 'beta', 'gamma', 'delta']);
    bus.view(['beta', 'gamma', 'delta'], { missedBy: ['delta'] });
    bus.view(['beta', 'gamma', 'delta']);

    for (const name of ['beta', 'gamma', 'delta'])
      expect(bus.node(name).controller.state).toMatchObject({ dc: 'beta', isAgreed: true });
    expect(bus.digests(['beta', 'gamma', 'delta']).size).toBe(1);
  });

  test('still treats members from different views as separate if it ends before activation', () => {
    const bus = cluster();
    bus.view(['alpha']);
    bus.view(three, { missedBy: three });
    bus.view(three);

    expect(bus.effects('beta', 'send').some(({ message }) => message.type === 'hello')).toBe(true);
    expect(bus.digests(three).size).toBe(1);
  });

  /** Removes gamma from the configuration while it is a member, through a change submitted on `name`. */
  const removeGamma = (bus: Bus, name: string): void => {
    const cib = bus.cib(name);
    const nodes = cib.configuration.nodes.filter((node) => node.name !== 'gamma');
    const change = diff(cib, { ...cib, configuration: { ...cib.configuration, nodes } });
    bus.give(name, { type: 'request', requestId: 'remove', request: { type: 'change', change, user: 'test' } });
  };

  test('re-registers a member that was removed from the configuration', () => {
    const bus = cluster();
    removeGamma(bus, 'beta');
    bus.run();

    expect(bus.cib('beta').configuration.nodes.map(({ name }) => name)).toEqual(['alpha', 'beta', 'gamma']);
  });

  test('is not planned without a removed member, even if the removal happens while the policy engine is running', () => {
    const bus = cluster();
    const asked: number[] = [];
    bus.plan = (cib) => {
      asked.push(cib.configuration.nodes.length);
      return transition([]);
    };
    bus.setOption('alpha', 'r1', 'cluster-name', 'x'); // starts the policy engine
    removeGamma(bus, 'alpha'); // ordered before the policy engine responds
    bus.run();

    expect(asked).not.toContain(2);
    expect(bus.cib('beta').configuration.nodes).toHaveLength(3);
  });

  test.for([
    ['ignore', 0],
    ['stop', 1],
  ] as const)(
    'without quorum and with no-quorum-policy=%s is planned %i times without the removed member',
    ([policy, plans]) => {
      const bus = cluster();
      bus.setOption('alpha', 'r1', 'no-quorum-policy', policy);
      bus.run();
      removeGamma(bus, 'alpha');
      bus.deliverOne(); // gamma is removed; quorum is lost before it is registered again
      for (const name of three) bus.give(name, { type: 'quorum', state: 'lost', reason: 'as the test says' });
      const asked: number[] = [];
      bus.plan = (cib) => {
        asked.push(cib.configuration.nodes.length);
        return transition([]);
      };
      bus.view(three, { quorum: 'lost' });

      expect(bus.cib('alpha').configuration.nodes).toHaveLength(2);
      expect(asked.length).toBe(plans);
    },
  );

  test('adopts the CIB with the highest lineage, regardless of versions', () => {
    const bus = cluster();
    bus.view(['alpha', 'beta']);
    bus.setOption('alpha', 'r1', 'cluster-name', 'new');
    bus.run();
    const stale = new Bus();
    stale.add('gamma');
    stale.view(['gamma'], { quorum: 'lost' });
    for (let count = 0; count < 20; count++) {
      const values = { note: String(count) };
      stale.give('gamma', {
        type: 'request',
        requestId: `q${count}`,
        request: { type: 'setAttributes', node: 'gamma', values },
      });
      stale.run();
    }
    bus.add('gamma', { state: { ...stale.node('gamma').controller.replica.state, records: [] }, lineage: 1 });
    bus.view(three);

    expect(bus.digests(three).size).toBe(1);
    expect(bus.cib('gamma').configuration.options[0]?.pairs[0]?.value).toBe('new');
  });
});

test('replicates a private attribute without replanning', () => {
  const bus = cluster();
  const decisions = (): number => three.flatMap((name) => bus.effects(name, 'schedule')).length;
  const set = (requestId: string, more: { readonly isPrivate?: true }): void => {
    const request = { type: 'setAttributes', node: 'gamma', values: { [requestId]: '1' }, ...more } as const;
    bus.give('gamma', { type: 'request', requestId, request });
    bus.run();
  };
  const before = decisions();
  set('lsn', { isPrivate: true });
  expect(decisions()).toBe(before);
  expect(transientAttributes(nodeState(bus.cib('alpha'), 'gamma')).get('lsn')).toBe('1');
  set('master-db', {});
  expect(decisions()).toBeGreaterThan(before);
});

describe('a departing member', () => {
  test('has reported its watchdog timeout', () => {
    const join = { type: 'join', incarnation: 3, history: [], attributes: {}, watchdogMs: 0 } as const;
    const told = (): number | undefined => {
      const applied = applyMessage(emptyCib, 'gamma', join);
      const lost = applied.ok
        ? applyDepartures(applied.value.cib, [{ name: 'gamma', incarnation: 3, cause: 'lost' }])
        : undefined;
      const state = lost && nodeState(lost.cib, 'gamma');
      return state && reportedWatchdogMs(state);
    };
    expect(told()).toBe(0);
  });

  test('is unclean after a crash, keeps its history and loses its transient attributes', () => {
    const bus = cluster();
    bus.give('gamma', {
      type: 'request',
      requestId: 'r',
      request: { type: 'setAttributes', node: 'gamma', values: { shutdown: '1' } },
    });
    bus.run();
    bus.view(['alpha', 'beta']);

    const state = nodeState(bus.cib('alpha'), 'gamma');
    expect(state).toMatchObject({ inCluster: 'false', expected: 'member', join: 'down' });
    expect(transientAttributes(state).size).toBe(0);
    expect(bus.digests(['alpha', 'beta']).size).toBe(1);
  });

  test('is clean after a graceful shutdown', () => {
    const bus = cluster();
    bus.view(['alpha', 'beta'], { cause: 'left' });

    expect(nodeState(bus.cib('beta'), 'gamma')).toMatchObject({ inCluster: 'false', expected: 'down', history: [] });
  });

  test('counts as a member after a restart only once it has reported its resources', () => {
    const bus = cluster();
    bus.view(['alpha', 'beta']);
    bus.add('gamma');
    bus.view(three);
    const [, , gamma] = bus.members(three);

    expect(isJoined(bus.cib('alpha'), 'gamma', gamma?.incarnation ?? 0)).toBe(true);
    expect(bus.digests(three).size).toBe(1);
  });
});

/** Completes a fencing request on alpha successfully. */
function fencingEnds(bus: Bus, asked: Effect<'fence'> | undefined): void {
  const { requestId = '', target = '', action: done = 'reboot', incarnation } = asked ?? {};
  const run = incarnation === undefined ? {} : { incarnation };
  bus.give('alpha', {
    type: 'fenceEnded',
    requestId,
    target,
    action: done,
    ...run,
    outcome: 'ok',
    devices: ['ipmi'],
    reason: 'ok',
  });
  bus.run();
}

/** Writes an attribute, as an agent on beta would. */
function writeAttribute(bus: Bus, name: string): void {
  const request = { type: 'setAttributes', node: 'beta', values: { [name]: '1' } } as const;
  bus.give('beta', { type: 'request', requestId: name, request });
  bus.run();
}

describe('the DC', () => {
  test('sends an action to its node and continues when the result is delivered', () => {
    const bus = cluster();
    let plans = 0;
    bus.plan = () =>
      plans++ === 0 ? transition([action('beta', 'start'), action('gamma', 'start', 'db')], [[0, 1]]) : transition([]);
    bus.setOption('alpha', 'r1', 'cluster-name', 'x');
    bus.run();

    const [execute] = bus.effects('beta', 'execute');
    expect(execute).toMatchObject({
      resource: 'web',
      operation: 'start',
      agent: { class: 'ocf', provider: 'systole', type: 'dummy' },
    });
    expect(bus.effects('gamma', 'execute')).toEqual([]);
    expect(nodeState(bus.cib('gamma'), 'beta')?.history[0]?.operations[0]).toMatchObject({
      operation: 'start',
      status: -1,
    });

    finish(bus, 'beta', 'web', 'start', 0, execute?.operationId ?? '');
    expect(bus.effects('gamma', 'execute')).toHaveLength(1);
    expect(nodeState(bus.cib('alpha'), 'beta')?.history[0]?.operations.map(({ id }) => id)).toEqual(['web_last_0']);
  });

  test.each(['cancelled', 'forgotten'])('stops waiting for an operation that was %s, and replans', (type) => {
    const bus = cluster();
    let plans = 0;
    const monitor = { ...action('beta', 'monitor'), intervalMs: 10_000 };
    bus.plan = () => transition(plans++ === 0 ? [monitor] : []);
    bus.setOption('alpha', 'r1', 'cluster-name', 'x');
    bus.run();
    expect(bus.node('alpha').controller.state.state).toBe('dc.executing');

    const [execute] = bus.effects('beta', 'execute');
    bus.say('beta', { type, operationId: execute?.operationId, resource: 'web', removed: [] });
    bus.run();
    expect(bus.node('alpha').controller.state.state).toBe('dc.idle');
    expect(plans).toBe(2);
  });

  test('executes a transition with more actions than the maximum argument count', () => {
    const bus = cluster();
    const others = Array.from({ length: 150_000 }, (_, index) => action('gamma', 'start', `r${index}`));
    const orderings = others.map((_, index) => [0, index + 1] as const);
    bus.plan = () => transition([action('beta', 'start'), ...others], orderings);
    bus.setOption('alpha', 'r1', 'cluster-name', 'x');
    bus.run();
    expect(bus.effects('beta', 'execute')).toHaveLength(1);
  });

  test('continues after an attribute change that does not affect the plan, and replans afterwards', () => {
    const bus = cluster();
    const isDone = (cib: Cib): boolean => (nodeState(cib, 'gamma')?.history.length ?? 0) > 0;
    const steps = transition([action('beta', 'start'), action('gamma', 'start', 'db')], [[0, 1]]);
    bus.plan = (cib) => (isDone(cib) ? transition([]) : steps);
    bus.setOption('alpha', 'r1', 'cluster-name', 'x');
    bus.run();
    writeAttribute(bus, 'master-db');
    writeAttribute(bus, 'master-log-position');
    expect(bus.wasAborted('alpha')).toBe(false);

    finish(bus, 'beta', 'web', 'start', 0, bus.effects('beta', 'execute')[0]?.operationId ?? '');
    const asked = bus.effects('alpha', 'schedule').length;
    finish(bus, 'gamma', 'db', 'start', 0, bus.effects('gamma', 'execute')[0]?.operationId ?? '');
    expect(bus.node('alpha').controller.transitions.records.at(-1)?.outcome).toBe('complete');
    expect(bus.effects('alpha', 'schedule')).toHaveLength(asked + 1);
    expect(bus.node('alpha').controller.state.state).toBe('dc.idle');
  });

  test('starts no more actions after an attribute change that affects the plan', () => {
    const bus = cluster();
    const isMarked = (cib: Cib): boolean => transientAttributes(nodeState(cib, 'beta')).has('master-db');
    const then = (cib: Cib): string => (isMarked(cib) ? 'beta' : 'gamma');
    bus.plan = (cib) => transition([action('beta', 'start'), action(then(cib), 'start', 'db')], [[0, 1]]);
    bus.setOption('alpha', 'r1', 'cluster-name', 'x');
    bus.run();
    writeAttribute(bus, 'master-db');
    expect(bus.wasAborted('alpha')).toBe(true);
    finish(bus, 'beta', 'web', 'start', 0, bus.effects('beta', 'execute')[0]?.operationId ?? '');
    expect(bus.effects('gamma', 'execute')).toEqual([]);
  });

  test('starts no more actions after a required ticket is revoked', () => {
    const bus = cluster();
    const isGranted = (cib: Cib): boolean => cib.status.tickets.some((ticket) => ticket.isGranted);
    const setTicket = (isGranted: boolean): void => {
      const before = bus.cib('alpha');
      const change = diff(before, { ...before, status: { ...before.status, tickets: [{ id: 'T', isGranted }] } });
      bus.give('alpha', {
        type: 'request',
        requestId: `${isGranted}`,
        request: { type: 'change', change, user: 'test' },
      });
      bus.run();
    };
    const steps = transition([action('beta', 'start'), action('gamma', 'start', 'db')], [[0, 1]]);
    bus.plan = (cib) => (isGranted(cib) ? steps : transition([]));
    setTicket(true);
    setTicket(false);
    expect(bus.cib('alpha').status.tickets).toMatchObject([{ isGranted: false }]);
    expect(bus.wasAborted('alpha')).toBe(true);
  });

  test('starts no more actions if the policy engine fails after an attribute change', () => {
    const bus = cluster();
    bus.plan = () => transition([action('beta', 'start')]);
    bus.setOption('alpha', 'r1', 'cluster-name', 'x');
    bus.run();
    bus.planFailure = 'no memory';
    writeAttribute(bus, 'master-db');
    expect(bus.wasAborted('alpha')).toBe(true);
  });

  test('replans when an action fails, and all members count the failure', () => {
    const bus = cluster();
    let plans = 0;
    bus.plan = () => (plans++ === 0 ? transition([action('beta', 'start')]) : transition([]));
    bus.setOption('alpha', 'r1', 'cluster-name', 'x');
    bus.run();
    finish(bus, 'beta', 'web', 'start', 1, bus.effects('beta', 'execute')[0]?.operationId ?? '');

    expect(plans).toBeGreaterThan(1);
    expect(transientAttributes(nodeState(bus.cib('gamma'), 'beta')).get('fail-count-web#start_0')).toBe('INFINITY');
    expect(bus.digests(three).size).toBe(1);
  });

  test('replans after clearing failures, which may have blocked a start', () => {
    const bus = cluster();
    bus.plan = (cib) => transition(nodeState(cib, 'beta')?.history.length === 0 ? [action('beta', 'start')] : []);
    bus.setOption('alpha', 'r1', 'cluster-name', 'x');
    bus.run();
    finish(bus, 'beta', 'web', 'start', 1, bus.effects('beta', 'execute')[0]?.operationId ?? '');

    const hasFailed = (cib: Cib): boolean => transientAttributes(nodeState(cib, 'beta')).has('fail-count-web#start_0');
    const clearing = { ...action('beta', 'clear_failcount'), kind: 'cluster' } as const;
    bus.plan = (cib) => transition([hasFailed(cib) ? clearing : action('beta', 'start')]);
    bus.setOption('alpha', 'r2', 'corrected', 'yes');
    bus.run();
    expect(bus.effects('beta', 'execute')).toHaveLength(2);
    expect(bus.node('alpha').controller.transitions.records.at(-1)?.cause).toBe('cleared failures');
  });

  test('pauses before each transition after three consecutive failures', () => {
    const bus = cluster();
    bus.plan = () => transition([action('beta', 'monitor')]);
    bus.setOption('alpha', 'r1', 'cluster-name', 'x');
    bus.run();
    const failLast = (): void => {
      const { operationId } = bus.effects('beta', 'execute').at(-1) ?? { operationId: '' };
      finish(bus, 'beta', 'web', 'monitor', 1, operationId);
    };
    for (let failure = 1; failure <= 2; failure++) failLast();
    expect(bus.effects('beta', 'execute')).toHaveLength(3);

    for (let failure = 3; failure <= 5; failure++) {
      failLast();
      expect(bus.effects('beta', 'execute')).toHaveLength(failure);
      expect(bus.effects('alpha', 'startTimer').at(-1)).toEqual(
        expect.objectContaining({ id: 'crm.readiness', delayMs: 1000 }),
      );
      bus.now += 1000;
      bus.give('alpha', { type: 'timerExpired', id: 'crm.readiness' });
      bus.run();
    }
    expect(bus.effects('beta', 'execute')).toHaveLength(6);

    failLast(); // starts a pause, which a new view ends
    bus.view(['alpha', 'beta']);
    expect(bus.effects('beta', 'execute')).toHaveLength(7);
  });

  test('does not wait for a departed member', () => {
    const bus = cluster();
    let plans = 0;
    bus.plan = () => (plans++ === 0 ? transition([action('gamma', 'start')]) : transition([]));
    bus.setOption('alpha', 'r1', 'cluster-name', 'x');
    bus.run();
    expect(bus.node('alpha').controller.state.state).toBe('dc.executing');
    bus.view(['alpha', 'beta']);

    expect(bus.node('alpha').controller.state.state).toBe('dc.idle');
  });

  test('does not wait for a member that returned from another view, where it delivered its results', () => {
    const bus = cluster();
    let plans = 0;
    bus.plan = () => (plans++ === 0 ? transition([action('gamma', 'start')]) : transition([]));
    bus.setOption('alpha', 'r1', 'cluster-name', 'x');
    bus.run();
    bus.view(['gamma'], { quorum: 'lost' });
    finish(bus, 'gamma', 'web', 'start', 0, bus.effects('gamma', 'execute')[0]?.operationId ?? '');
    bus.view(three);

    expect(bus.node('alpha').controller.state.state).toBe('dc.idle');
  });

  test('requests fencing, and all members mark the node clean when the result is delivered', () => {
    const bus = cluster();
    const fence = { ...action('gamma', 'reboot'), kind: 'fence', key: 'stonith-gamma-reboot' } as const;
    let plans = 0;
    bus.plan = (cib) =>
      nodeState(cib, 'gamma')?.expected === 'member' && nodeState(cib, 'gamma')?.inCluster === 'false' && plans++ === 0
        ? transition([fence])
        : transition([]);
    bus.view(['alpha', 'beta']);
    const [asked] = bus.effects('alpha', 'fence');
    expect(asked).toMatchObject({ target: 'gamma', action: 'reboot' });
    fencingEnds(bus, asked);

    expect(nodeState(bus.cib('beta'), 'gamma')).toMatchObject({ expected: 'down', inCluster: 'false', history: [] });
    expect(bus.node('alpha').controller.state.isSettled).toBe(true);
  });

  test('records that a node was unfenced, and clears that when it is fenced, even if its daemon survives', () => {
    const bus = cluster();
    const meta = { digests_all: 'disks:fence_scsi:abc,', digests_secure: 'disks:fence_scsi:def,' };
    const unfence = { ...action('gamma', 'on'), kind: 'fence', key: 'stonith-gamma-on', meta } as const;
    const noted = (): readonly string[] => [...transientAttributes(nodeState(bus.cib('beta'), 'gamma')).keys()];
    bus.plan = () => (noted().includes('#node-unfenced') ? transition([]) : transition([unfence]));
    bus.setOption('alpha', 'r1', 'cluster-name', 'x');
    bus.run();
    const ended = { type: 'fenceEnded', target: 'gamma', outcome: 'ok', devices: ['disks'], reason: 'ok' } as const;
    const requestId = bus.effects('alpha', 'fence')[0]?.requestId ?? '';
    bus.give('alpha', { ...ended, requestId, action: 'on' });
    bus.run();
    expect(noted()).toEqual(['#digests-all', '#digests-secure', '#node-unfenced']);
    expect(bus.node('alpha').controller.state.isSettled).toBe(true);

    bus.plan = () => transition([]);
    bus.view(['alpha', 'beta']);
    bus.give('alpha', { ...ended, requestId: 'by-hand', action: 'off' });
    bus.run();
    bus.view(three);
    expect(nodeState(bus.cib('beta'), 'gamma')?.inCluster).toBe('true');
    expect(noted()).toEqual([]);
  });

  test('ignores a late fencing result for a node that has since rejoined', () => {
    const bus = cluster();
    const fence = { ...action('gamma', 'reboot'), kind: 'fence', key: 'stonith-gamma-reboot' } as const;
    bus.plan = (cib) => (nodeState(cib, 'gamma')?.inCluster === 'false' ? transition([fence]) : transition([]));
    bus.view(['alpha', 'beta']);
    const [asked] = bus.effects('alpha', 'fence');
    bus.add('gamma');
    bus.view(['alpha', 'beta', 'gamma']);
    fencingEnds(bus, asked);

    expect(nodeState(bus.cib('beta'), 'gamma')).toMatchObject({ expected: 'member', inCluster: 'true' });
  });

  test('never requests fencing without quorum', () => {
    const bus = cluster();
    bus.plan = () => transition([{ ...action('gamma', 'reboot'), kind: 'fence', key: 'stonith-gamma-reboot' }]);
    bus.view(['alpha'], { quorum: 'lost' });

    expect(bus.effects('alpha', 'fence')).toEqual([]);
    expect(bus.reports('alpha', 'fencing.refused')).not.toEqual([]);
  });

  test('starts nothing without quorum if other nodes rely on watchdog fencing', () => {
    const bus = cluster();
    bus.setOption('alpha', 'r1', 'fencing-watchdog-timeout', '10s');
    bus.run();
    bus.plan = () => transition([action('alpha', 'stop'), action('alpha', 'start')]);
    bus.view(['alpha'], { quorum: 'lost' });

    expect(bus.effects('alpha', 'execute').map(({ operation }) => operation)).toEqual(['stop']);
    expect(bus.reports('alpha', 'operation.refused')).toHaveLength(1);
  });

  test('discards its transition when it steps down', () => {
    const bus = cluster();
    bus.plan = () => transition([action('beta', 'start')]);
    bus.setOption('alpha', 'r1', 'cluster-name', 'x');
    bus.run();
    bus.plan = () => transition([]);
    bus.view(['beta', 'alpha', 'gamma']);

    expect(bus.node('alpha').controller.transitions.progress).toBeUndefined();
    expect(bus.node('alpha').controller.transitions.running).toEqual([]);
    expect(bus.node('beta').controller.state.state).toBe('dc.waiting');
  });
});

describe('a node without quorum', () => {
  test('resets itself under no-quorum-policy=fence, if it ever had quorum', () => {
    const bus = cluster();
    bus.setOption('alpha', 'r1', 'no-quorum-policy', 'fence');
    bus.run();
    bus.view(['gamma'], { quorum: 'lost' });

    expect(bus.effects('gamma', 'resetSelf')).toHaveLength(1);
    expect(bus.effects('alpha', 'resetSelf')).toHaveLength(0);
    const never = new Bus();
    never.add('gamma', { state: { ...bus.node('gamma').controller.replica.state, records: [] }, lineage: 1 });
    never.view(['gamma'], { quorum: 'lost' });
    expect(never.effects('gamma', 'resetSelf')).toHaveLength(0);
  });

  test('refuses start commands and reports the refusal', () => {
    const bus = cluster();
    let plans = 0;
    bus.plan = () => (plans++ === 0 ? transition([action('beta', 'start')]) : transition([]));
    bus.give('beta', { type: 'quorum', state: 'uncertain', reason: 'a pause' });
    bus.setOption('alpha', 'r1', 'cluster-name', 'x');
    bus.run();

    expect(bus.effects('beta', 'execute')).toEqual([]);
    expect(bus.reports('alpha', 'operation.refused')).toHaveLength(1);
    expect(nodeState(bus.cib('gamma'), 'beta')?.history[0]?.operations).toEqual([]);
  });

  test('executes stop commands', () => {
    const bus = cluster();
    let plans = 0;
    bus.plan = () => (plans++ === 0 ? transition([action('beta', 'stop')]) : transition([]));
    bus.view(three, { quorum: 'lost' });

    expect(bus.effects('beta', 'execute')).toHaveLength(1);
  });

  test('rejects configuration changes', () => {
    const bus = cluster();
    bus.view(['alpha'], { quorum: 'lost' });
    bus.setOption('alpha', 'r1', 'cluster-name', 'x');
    bus.run();

    expect(bus.answer('alpha', 'r1')).toMatchObject({ ok: false, code: 'noQuorum' });
    expect(addedOptions(bus.cib('alpha'))).toEqual([]);
  });
});

describe('a change', () => {
  test('is acknowledged on delivery, when every replica has it', () => {
    const bus = cluster();
    bus.setOption('beta', 'r1', 'cluster-name', 'x');
    expect(bus.answer('beta', 'r1')).toBeUndefined();
    bus.run();

    expect(bus.answer('beta', 'r1')).toMatchObject({ ok: true });
    expect(bus.digests(three).size).toBe(1);
    expect(addedOptions(bus.cib('gamma'))).toHaveLength(1);
  });

  test('is a conflict if the state has changed, and modifies no replica', () => {
    const bus = cluster();
    bus.setOption('alpha', 'r1', 'cluster-name', 'x');
    bus.setOption('beta', 'r2', 'cluster-name', 'y');
    bus.run();

    expect(bus.answer('alpha', 'r1')).toMatchObject({ ok: true });
    expect(bus.answer('beta', 'r2')).toMatchObject({ ok: false, code: 'conflict' });
    expect(bus.digests(three).size).toBe(1);
  });

  test('is applied in the next view if its view ends before it is ordered', () => {
    const bus = cluster();
    bus.setOption('beta', 'r1', 'cluster-name', 'x');
    bus.view(['beta', 'gamma']);

    expect(bus.answer('beta', 'r1')).toMatchObject({ ok: true });
    expect(addedOptions(bus.cib('gamma'))).toHaveLength(1);
  });

  test('without edits is acknowledged once all earlier messages are ordered', () => {
    const bus = cluster();
    bus.setOption('beta', 'r1', 'cluster-name', 'x');
    const change = { base: bus.cib('beta').version, edits: [] };
    bus.give('beta', { type: 'request', requestId: 'r2', request: { type: 'change', change, user: 'root' } });
    expect(bus.answer('beta', 'r2')).toBeUndefined();
    bus.run();

    expect(bus.answer('beta', 'r2')).toMatchObject({ ok: true });
    expect(addedOptions(bus.cib('beta'))).toHaveLength(1);
  });
});

describe('idle', () => {
  test('means that the policy engine has seen every change', () => {
    const bus = cluster();
    expect(three.every((name) => bus.node(name).controller.state.isSettled)).toBe(true);
    bus.plan = () => transition([action('beta', 'start')]);
    bus.setOption('alpha', 'r1', 'cluster-name', 'x');
    bus.run();

    expect(three.some((name) => bus.node(name).controller.state.isSettled)).toBe(false);
  });

  test('is not reported when the policy engine fails', () => {
    const bus = cluster();
    const settledBefore = bus.reports('beta', 'cluster.settled').length;
    bus.planFailure = 'out of memory';
    bus.setOption('alpha', 'r1', 'cluster-name', 'x');
    bus.run();

    expect(bus.reports('alpha', 'schedule.failed')).not.toEqual([]);
    expect(bus.reports('beta', 'cluster.settled')).toHaveLength(settledBefore);
    expect(three.some((name) => bus.node(name).controller.state.isSettled)).toBe(false);
  });
});

describe('a node that is shutting down', () => {
  test('notifies the DC, and leaves when the DC reports that its resources are stopped', () => {
    const bus = cluster();
    const shutDown = {
      ...action('beta', 'do_shutdown'),
      kind: 'cluster',
      key: 'do_shutdown-beta',
      meta: { op_no_wait: 'true' },
    } as const;
    let plans = 0;
    bus.plan = (cib) =>
      transientAttributes(nodeState(cib, 'beta')).has('shutdown') && plans++ === 0
        ? transition([shutDown])
        : transition([]);
    bus.give('beta', { type: 'shutDown', reason: 'SIGTERM' });
    bus.run();

    expect(bus.effects('beta', 'leave')).toMatchObject([{ isClean: true }]);
  });

  test('leaves once the policy engine recovers, without any other change', () => {
    const bus = cluster();
    const shutDown = { ...action('beta', 'do_shutdown'), kind: 'cluster', key: 'do_shutdown-beta' } as const;
    bus.plan = () => transition([shutDown]);
    bus.planFailure = 'out of memory';
    bus.give('beta', { type: 'shutDown', reason: 'SIGTERM' });
    bus.run();
    expect(bus.effects('beta', 'leave')).toEqual([]);
    expect(bus.effects('alpha', 'startTimer').at(-1)).toMatchObject({ id: 'crm.recheck', delayMs: 10_000 });

    bus.planFailure = undefined;
    bus.give('alpha', { type: 'timerExpired', id: 'crm.recheck' });
    bus.run();
    expect(bus.effects('beta', 'leave')).toMatchObject([{ isClean: true }]);
  });
});

describe('the policy engine input', () => {
  test('is saved for each transition under its schedule id, but not for an empty plan', () => {
    const bus = cluster();
    expect(bus.effects('alpha', 'keepInput')).toEqual([]);

    bus.plan = () => transition([action('alpha', 'start')]);
    bus.setOption('alpha', 'r1', 'cluster-name', 'x');
    bus.run();

    const [kept] = bus.effects('alpha', 'keepInput');
    const question = bus.effects('alpha', 'schedule').find(({ scheduleId }) => scheduleId === kept?.scheduleId);
    expect(question?.cib.configuration.options[0]?.pairs[0]?.value).toBe('x');
    const [started] = bus.reports('alpha', 'transition.started');
    expect(kept).toMatchObject({ transitionId: started?.fields['transition'], number: 1 });
    expect(bus.effects('beta', 'keepInput')).toEqual([]);
  });
});

describe('the input of a failed policy engine run', () => {
  test('is saved once, not on every retry', () => {
    const bus = cluster();
    const attempt = (value: string): void => {
      bus.setOption('alpha', `r${value}`, `option-${value}`, value);
      bus.run();
    };
    bus.planFailure = 'a mistake';
    attempt('x');
    attempt('y');
    const [failed] = bus.reports('alpha', 'schedule.failed');
    expect(bus.reports('alpha', 'schedule.failed').length).toBeGreaterThan(1);
    expect(bus.effects('alpha', 'keepInput')).toMatchObject([
      { number: 0, transitionId: failed?.fields['transition'] },
    ]);
    bus.planFailure = undefined;
    attempt('z');
    bus.planFailure = 'another';
    attempt('w');
    expect(bus.effects('alpha', 'keepInput')).toHaveLength(2);
  });
});

describe('invalid messages', () => {
  test.for([{ type: 'perform' }, { type: 'nonsense' }, 'text', null, { type: 'state', replica: {} }])(
    '%j is rejected and changes nothing',
    (message) => {
      const bus = cluster();
      const before = bus.digests(three);
      bus.give('beta', {
        type: 'delivered',
        from: 'alpha',
        position: { view: 1, sequence: 99 },
        isTransitional: false,
        message,
      });

      expect(bus.reports('beta', 'message.refused')).toHaveLength(1);
      expect(bus.digests(three)).toEqual(before);
    },
  );
});

function finish(
  bus: Bus,
  node: string,
  resource: string,
  operation: string,
  exitCode: number,
  operationId: string,
): void {
  const record = {
    id: `${resource}_last_0`,
    key: `${resource}_${operation}_0`,
    operation,
    intervalMs: 0,
    callId: 1,
    exitCode,
    status: 0,
    lastChange: 1_700_000_000,
  };
  bus.give(node, {
    type: 'operationEnded',
    operationId,
    resource,
    agent: { class: 'ocf', provider: 'systole', type: 'dummy' },
    record,
    alsoChanged: [],
    removed: [],
    hasSucceeded: exitCode === 0,
    expectedExitCode: 0,
  });
  bus.run();
}

test('manual fencing uses fencing-timeout, unless the request has a timeout', () => {
  const bus = cluster();
  bus.setOption('alpha', 'r1', 'stonith-timeout', '900s');
  bus.run();
  const request = { type: 'fence', target: 'gamma', action: 'reboot', user: 'root' } as const;
  bus.give('beta', { type: 'request', requestId: 'r2', request });
  expect(bus.effects('beta', 'fence')).toMatchObject([{ timeoutMs: 900_000 }]);
  bus.give('beta', { type: 'request', requestId: 'r3', request: { ...request, timeoutMs: 5000 } });
  expect(bus.effects('beta', 'fence').at(-1)).toMatchObject({ timeoutMs: 5000 });
});
