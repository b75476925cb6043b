import {
  changeToCheck,
  healthName,
  nodeFacts,
  pendingOperations,
  type Reachability,
  restartCheckPrefix,
} from '@systole/cib';
import { checkNeededServices } from '@systole/diagnostics/questions/blocked-restart';
import { Draft } from '@systole/language/draft/draft';
import { beyondOperating } from '@systole/language/edits/operating';
import { callsOf, requestRestart, restartResources } from '@systole/language/edits/restart';
import { impairedStandbysIn, laterChanges, reportRolls, resourceRows } from '@systole/pe';
import { describe, expect, test } from 'vitest';
import { basics, running } from './support/running.ts';
import type { Scenario } from './support/scenario.ts';

const server = (id: string): string => `primitive ${id} ocf:heartbeat:Dummy params v=1 id=${id} op monitor interval=2s`;
const around = (member: string): string => `
clone web ${member} meta hot-standby=true allow-duplicates=true interleave=true
primitive ip ocf:systole:vip params ip=10.0.0.100 meta allow-duplicates=true op monitor interval=10s
colocation ip-with-web 1000: ip web
location home ip 50: n1`;
const service = `${server('app')} meta health-check=http://localhost/${around('app')}`;
const group = (...ids: readonly string[]): string =>
  `${ids.map(server).join('\n')}\ngroup servers ${ids.join(' ')}${around('servers')}`;

const backend = (...ids: readonly string[]): string =>
  `${ids.map(server).join('\n')}\ngroup parts ${ids.join(' ')}
clone backend parts meta allow-duplicates=true
order o Mandatory: backend web`;

const later = (cluster: Scenario, seconds: number): Scenario =>
  Object.assign(cluster, { now: cluster.now + seconds * 1000 });
const established = (script = service): Scenario => later(running(script), 600);
const rollOf = (cluster: Scenario) => reportRolls(cluster.decide().clusterState)[0];

/** Executes plans, and waits out each minimum uptime. Returns the stops, starts and moves, with `|` for each wait. */
function run(cluster: Scenario, failures: Readonly<Record<string, number>> = {}): string {
  const done: string[] = [];
  for (let round = 0; round < 30; round += 1) {
    const actions = cluster.nextActions();
    const { transition, recheck } = cluster.decide();
    if (actions.length === 0 && transition.watches === undefined) return done.join(', ');
    if (actions.length === 0) {
      done.push('|');
      cluster.now = (recheck?.at ?? expect.unreachable()) * 1000;
    }
    for (const action of actions) {
      const { operation, resource, node, intervalMs } = action;
      const name = `${operation === 'migrate_from' ? 'move' : operation} ${resource} ${node}`;
      if (resource === 'ip' ? operation === 'migrate_from' : ['start', 'stop'].includes(operation)) done.push(name);
      const exitCode = failures[intervalMs === undefined ? name : ''];
      cluster.complete(action, exitCode);
      if (exitCode !== undefined) break;
    }
  }
  return expect.unreachable(`no end: ${done.join(', ')}`);
}

const restart = (node: string, id = 'app'): string => `stop ${id} ${node}, start ${id} ${node}`;
const wholeRoll = `${restart('n2')}, |, ${restart('n3')}, |, move ip n2, ${restart('n1')}`;
const badStart = { 'start app n2': 1 };

/** The nodes on which a resource stops, with `|` for each wait. */
const stopsOf = (id: string, done: string): string =>
  done
    .split(', ')
    .flatMap((step) => (step === '|' || step.startsWith(`stop ${id} `) ? step.split(' ').slice(-1) : []))
    .join(' ')
    .replaceAll(/(?: \|)+/g, ' |');
const inTurn = 'n2 | n3 | n1';

function stalled(): Scenario {
  const cluster = established().configure('set app.v typo');
  run(cluster, badStart);
  return cluster;
}

describe('a changed definition', () => {
  test('reaches the standbys one by one, and the holder after its address has left', () => {
    const cluster = established().configure('set app.v 2');
    expect(rollOf(cluster)).toMatchObject({ state: 'running', outdated: ['n2', 'n3', 'n1'], updated: [] });
    expect(laterChanges(cluster.decide()).map(({ change, from }) => `${change} ${from}`)).toEqual([
      'restart n3',
      'restart n1',
    ]);
    expect(run(cluster)).toBe(wholeRoll);
    expect(rollOf(cluster)).toBeUndefined();
  });

  test('rolls when the agent changes', () => {
    const cluster = established().replace(basics + service.replace('Dummy', 'Delay'));
    expect(run(cluster)).toBe(wholeRoll);
  });

  test.for([1, 6])('stops at a start that fails with exit code %i, also after a long time', (exitCode) => {
    const cluster = established().configure('set app.v typo');
    expect(run(cluster, { 'start app n2': exitCode })).toBe(`${restart('n2')}, stop app n2`);
    expect(run(later(cluster, 3600))).toBe('');
    expect(rollOf(cluster)).toMatchObject({
      state: 'stalled',
      failed: ['n2'],
      updated: ['n2'],
      outdated: ['n3', 'n1'],
    });
    expect(laterChanges(cluster.decide()).map(({ blocked }) => blocked)).toEqual([true, true]);
  });

  test('stops if the first instance crashes, until it has been stable', () => {
    const cluster = established().configure('set app.v 2').settle();
    expect(run(cluster.inject({ results: ['app_monitor_2000@n2=7'] }))).toBe(restart('n2'));
    expect(run(later(cluster, 60))).toBe('');
    expect(run(later(cluster, 300))).toContain(restart('n1'));
  });

  test('is undone on the failed instance first, and then on the others that have it', () => {
    const cluster = established().configure('set app.v 2');
    run(cluster, { 'start app n3': 1 });
    expect(run(cluster.configure('set app.v 1'))).toBe(`start app n3, |, ${restart('n2')}`);
  });

  test('is replaced by a second edit', () => {
    expect(run(stalled().configure('set app.v 3'))).toBe(wholeRoll.replace('stop app n2, ', ''));
  });

  test('leaves the monitors of the old instances alone', () => {
    const cluster = established().configure('set app.v 2\nset app.health-check http://typo/');
    expect(new Set(cluster.nextActions().map(({ node }) => node))).toEqual(new Set(['n2']));
  });

  test('begins with an instance whose check is failing', () => {
    const cluster = established().editRecords('n3', 'app', ({ intervalMs }) =>
      intervalMs === 0 ? {} : { exitCode: 190, other: { [healthName]: 'failing' } },
    );
    expect(run(cluster.configure('set app.v 2'))).toMatch(/^stop app n3, start app n3, \|, stop app n2/);
  });

  test('does not hold back the recovery of an old instance, or the failover to one', () => {
    const cluster = stalled().inject({ results: ['app_monitor_2000@n1=7'] });
    expect(run(cluster).split(', ')).toEqual(expect.arrayContaining(['move ip n3', 'start app n1']));
  });

  test('waits for an instance that is about to start', () => {
    const cluster = established().configure('node n3 attributes standby=on').settle();
    cluster.configure('set app.v 2\nset n3.standby off');
    expect(run(cluster)).toMatch(/^start app n3, \|, stop app n2/);
  });

  test('waits for a start that is in progress', () => {
    const cluster = established().configure('set app.v 2');
    const [stop, start] = cluster.nextActions();
    cluster.complete(stop ?? expect.unreachable()).begin(start ?? expect.unreachable());
    expect(cluster.nextActions().filter(({ node }) => node !== 'n2')).toEqual([]);
  });

  test('restarts the holder only in a transition after its address has left', () => {
    const cluster = established().configure('set app.v 2').settle();
    later(later(cluster, 60).settle(), 60);
    expect(new Set(cluster.nextActions().map(({ resource }) => resource))).toEqual(new Set(['ip']));
    expect(cluster.decide().transition.needsFollowUp).toBe(true);
  });

  test('waits for the stop of an address whose migration was interrupted', () => {
    const cluster = established().configure('set app.v 2').settle();
    later(later(cluster, 60).settle(), 60);
    for (const action of cluster.nextActions()) if (action.operation.startsWith('migrate_')) cluster.complete(action);
    expect(new Set(cluster.nextActions().map(({ resource }) => resource))).toEqual(new Set(['ip']));
    expect(run(cluster)).toBe(restart('n1'));
  });

  test('reaches an instance that has never been healthy even during a stall', () => {
    const cluster = stalled().editRecords('n3', 'app', () => ({ other: { [healthName]: 'unhealthy' } }));
    expect(cluster.decide().constraints.rolls.size).toBe(1);
    expect(run(cluster)).toContain(restart('n3'));
  });

  test('spares the last instance while another may return', () => {
    const cluster = established().configure('node n2 attributes standby=on\nnode n3 attributes standby=on').settle();
    expect(run(cluster.configure('set app.v 2'))).toBe('');
    expect(rollOf(cluster)?.state).toBe('lastInstance');
    expect(run(cluster.configure('set n2.standby off'))).toBe(`start app n2, |, move ip n2, ${restart('n1')}`);
  });

  test('restarts the only instance that there can be', () => {
    const cluster = established(`${service}\nlocation a web -inf: n2\nlocation b web -inf: n3`);
    expect(run(cluster.configure('set app.v 2'))).toBe(`${restart('n1')}, |`);
  });

  test('skips a node in maintenance', () => {
    const cluster = established().configure('node n2 attributes maintenance=on').settle();
    expect(run(cluster.configure('set app.v 2'))).toBe(`${restart('n3')}, |, move ip n3, ${restart('n1')}`);
  });

  test('pauses without quorum', () => {
    const cluster = established().configure('set app.v 2').inject({ hasQuorum: false });
    expect(run(cluster)).toBe('');
    expect(rollOf(cluster)?.state).toBe('noQuorum');
  });

  test('is undone although a node has never had the software', () => {
    const cluster = established();
    cluster.erase('n3', 'app');
    run(cluster, { 'monitor app n3': 5 });
    const both = `${restart('n2')}, |, move ip n2, ${restart('n1')}`;
    expect(run(later(cluster, 600).configure('set app.v 2'))).toBe(both);
    run(later(cluster, 600).configure('set app.v 1'));
    expect(rollOf(cluster)).toBeUndefined();
  });
});

describe('a prerequisite', () => {
  const shared = (): Scenario => {
    const cluster = established(`${service}\n${backend('x')}
${server('broken')} meta health-check=http://localhost:81/
clone other broken meta hot-standby=true allow-duplicates=true interleave=true
order p Mandatory: backend other`);
    for (const node of ['n1', 'n2', 'n3'])
      cluster.editRecords(node, 'broken', () => ({ other: { [healthName]: 'unhealthy' } }));
    return cluster;
  };

  test('does not involve an unchanged hot standby that shares it', () => {
    expect(run(shared().configure('set app.v 2'))).toBe(wholeRoll);
  });

  test('rolls although one of the hot standbys that share it is unhealthy', () => {
    expect(stopsOf('app', run(shared().configure('set x.v 2')))).toBe(inTurn);
  });

  test.for(['y x', 'x y'])('rolls when its group becomes [%s]', (ids) => {
    const cluster = established(`${service}\n${backend('x')}`);
    const done = run(cluster.replace(`${basics}${service}\n${backend(...ids.split(' '))}`));
    expect(stopsOf('app', done)).toBe(inTurn);
  });

  test('that has changed rolls both clones', () => {
    const cluster = established(
      `${service}\n${server('php')}\nclone backend php meta allow-duplicates=true\norder o Mandatory: backend web`,
    );
    const both = (node: string): string => `stop app ${node}, ${restart(node, 'php')}, start app ${node}`;
    expect(run(cluster.configure('set php.v 2'))).toBe(`${both('n2')}, |, ${both('n3')}, |, move ip n2, ${both('n1')}`);
  });
});

describe('a needed service', () => {
  const needy = `${service}\n${server('db')}\norder web-after-db Mandatory: db web symmetrical=false`;
  const stopped = (script = needy): Scenario =>
    established(script)
      .replace(basics + script.replace(server('db'), `${server('db')} meta target-role=Stopped`))
      .settle();

  test('that is running does not delay a change', () => {
    expect(run(established(needy).configure('set app.v 2'))).toBe(wholeRoll);
  });

  test('that is down pauses a change until it is running again', () => {
    const cluster = stopped().configure('set app.v 2');
    expect(cluster.nextActions()).toEqual([]);
    expect(rollOf(cluster)?.state).toBe('neededServiceDown');
    expect(stopsOf('app', run(cluster.replace(basics + needy).configure('set app.v 2')))).toBe(inTurn);
  });

  test.for(['web', 'app'])('that is down prevents the restart of %s, also of its only instance', (id) => {
    const cluster = stopped(`${needy}\nlocation a web -inf: n2\nlocation b web -inf: n3`);
    const state = cluster.decide().clusterState;
    const resources = resourceRows(state, { isComplete: true });
    const facts = { now: cluster.now, resources, impairedStandbys: impairedStandbysIn(state) };
    expect(() =>
      restartResources(new Draft(cluster.cib.configuration), [id], { ...facts, status: cluster.cib.status }),
    ).toThrow('while db is down');
  });

  test('that is down prevents the restart of any other resource, unless it is forced', () => {
    const script = `${['db', 'a', 'b'].map(server).join('\n')}\ngroup wiki a b\norder o Mandatory: db a symmetrical=false`;
    const state = stopped(script).decide().clusterState;
    expect(() => checkNeededServices(state, ['wiki'], false)).toThrow('start db first, or use --force');
    expect(checkNeededServices(state, ['wiki'], true)).toEqual(['warning: wiki cannot start again while db is down']);
    expect(checkNeededServices(state, ['b'], false)).toEqual([]);
    expect(checkNeededServices(established(script).decide().clusterState, ['wiki'], false)).toEqual([]);
  });

  test('that is stateless delays a start until one of its instances is running', () => {
    const script = `${service}\n${server('shop')}\norder shop-after-web Mandatory: ip shop symmetrical=false`;
    const failing = (...nodes: readonly string[]): string =>
      run(established('').replace(basics + script), Object.fromEntries(nodes.map((node) => [`start app ${node}`, 1])));
    expect(failing('n1', 'n2', 'n3')).not.toContain('start shop');
    expect(failing('n1', 'n2')).toContain('start shop');
    const rejoining = established(script).erase('n3');
    expect(rejoining.decide().constraints.orders).toHaveLength(1);
  });
});

describe('a changed check', () => {
  const monitored = (cluster: Scenario): readonly (string | undefined)[] =>
    cluster.nextActions().map(({ node }) => node);

  test('is tried on one node, and stays there if it does not pass', () => {
    const cluster = established().configure('set app.health-check http://typo/');
    expect(monitored(cluster)).toEqual(['n2']);
    for (const action of cluster.nextActions()) cluster.complete(action);
    cluster.editRecords('n2', 'app', ({ intervalMs }) => (intervalMs === 0 ? {} : { exitCode: 190 }));
    expect(monitored(later(cluster, 600))).toEqual([]);
    expect(rollOf(cluster)).toMatchObject({ state: 'stalled', failed: ['n2'] });
    expect(monitored(cluster.configure('set app.health-check http://localhost/'))).toEqual(['n2']);
  });

  test('gives a start that failed with the previous one another chance', () => {
    expect(run(stalled().configure('set app.health-check http://other/'))).toContain(restart('n1'));
  });
});

describe('a group', () => {
  const changed = (before: readonly string[], after: readonly string[]): Scenario =>
    established(group(...before)).replace(basics + group(...after));
  const turn = (node: string, steps: string): string => steps.replaceAll(/,|$/g, ` ${node}$&`);

  test.for([
    ['a', 'a b', 'stop a, start a, start b'],
    ['a', 'b a', 'stop a, start b, start a'],
    ['a b', 'a', 'stop a, stop b, start a'],
    ['a', 'b', 'stop a, start b'],
  ] as const)('rolls from [%s] to [%s]', ([before, after, steps]) => {
    const done = run(changed(before.split(' '), after.split(' '))).split(', ');
    const expected = ['n2', 'n3', 'n1'].map((node) => turn(node, steps).split(', ').toSorted());
    const turns = done
      .filter((step) => !step.startsWith('move'))
      .join(', ')
      .split(', |, ');
    expect(turns.map((one) => one.split(', ').toSorted())).toEqual(expected);
    expect(done.indexOf('move ip n2')).toBeLessThan(done.findIndex((step) => step.endsWith('n1')));
  });

  test('stops a removed member before the others start again', () => {
    expect(run(changed(['a', 'b'], ['a']))).toMatch(/^stop . n2, stop . n2, start a n2/);
  });

  test.for(['a', 'b'])('is not stalled by a failure of %s that preceded the change', (id) => {
    const cluster = established(group('a', 'b'));
    run(cluster.inject({ results: [`${id}_monitor_2000@n2=7`] }));
    const other = id === 'a' ? 'b' : 'a';
    expect(stopsOf(other, run(later(cluster, 30).configure(`set ${other}.v 2`)))).toBe(inTurn);
  });

  test.for([
    ['monitor', 'a'],
    ['monitor', 'b'],
    ['start', 'a'],
    ['start', 'b'],
  ])('is not reported as changed during the %s of %s on a node that has rejoined', ([operation, resource]) => {
    const cluster = established(group('a', 'b')).erase('n3');
    const actions = cluster.nextActions();
    const index = actions.findIndex((one) => one.operation === operation && one.resource === resource);
    for (const action of actions.slice(0, index)) cluster.complete(action);
    expect(rollOf(cluster.begin(actions[index] ?? expect.unreachable()))).toBeUndefined();
  });

  test('rolls when a member is renamed', () => {
    const cluster = established(group('a')).replace(basics + group('b').replace('id=b', 'id=a'));
    expect(stopsOf('a', run(cluster))).toBe(inTurn);
    expect(cluster.decide().clusterState.instanceById.get('web')?.activeNodes).toHaveLength(3);
  });

  describe('that became a hot standby while it was running', () => {
    /** The starts of a plain clone record no revision. */
    function converted(before: string, after: string): Scenario {
      const cluster = established(before.replace('hot-standby=true', '')).replace(basics + before);
      expect(stopsOf('a', run(cluster))).toBe('');
      return cluster.replace(basics + after);
    }
    const replaced = (): Scenario => converted(group('a'), group('b'));
    const reduced = (): Scenario => converted(group('a', 'b'), group('a'));

    test('rolls when its member is replaced', () => {
      expect(stopsOf('a', run(replaced()))).toBe(inTurn);
    });

    test('rolls when a member is removed', () => {
      const cluster = reduced();
      expect(stopsOf('b', run(cluster))).toBe(inTurn);
      expect(cluster.decide().clusterState.instanceById.has('b')).toBe(false);
    });

    test('keeps a removed member on the other nodes if the first instance fails without it', () => {
      expect(stopsOf('b', run(reduced(), { 'start a n2': 1 }))).toBe('n2');
    });

    test('keeps the last instance if the replacement fails', () => {
      expect(stopsOf('a', run(replaced(), { 'start b n3': 1 }))).toBe('n2 | n3');
    });
  });

  test.for([
    ['b a', 1],
    ['b a', 6],
    ['a b', 1],
  ] as const)('keeps serving as [%s] if the probe of the added member exits with %i', ([ids, code]) => {
    const cluster = changed(['a'], ids.split(' '));
    const broken = { 'monitor b n1': code, 'monitor b n2': code, 'monitor b n3': code, 'start b n2': code };
    expect(run(cluster, broken)).not.toMatch(/n1|n3/);
    expect(rollOf(cluster)).toMatchObject({ state: 'stalled', failed: ['n2'] });
    expect(run(cluster.replace(basics + group('a')))).not.toMatch(/stop a n[13]/);
    expect(cluster.decide().clusterState.instanceById.get('web')?.activeNodes).toHaveLength(3);
  });

  test('keeps serving if an added member is not installed', () => {
    const cluster = changed(['a'], ['b', 'a']);
    const absent = { 'monitor b n1': 5, 'monitor b n2': 5, 'monitor b n3': 5, 'start b n2': 5 };
    expect(run(cluster, absent)).toBe(`stop a n2, start b n2, stop b n2`);
    expect(rollOf(cluster)).toMatchObject({ state: 'stalled', failed: ['n2'] });
    expect(run(cluster.inject({ results: ['a_monitor_2000@n1=7'] }))).toContain('move ip n3');
  });
});

describe('a requested restart', () => {
  function request(cluster: Scenario, id = 'web'): Scenario {
    const { cib, now } = cluster;
    const state = cluster.decide().clusterState;
    const draft = new Draft(cib.configuration);
    const resources = resourceRows(state, { isComplete: true });
    const unavailableNodes = state.nodes.filter((node) => node.isMaintenance || node.isStandby).map(({ name }) => name);
    const facts = { now, resources, unavailableNodes, status: cib.status };
    restartResources(draft, [id], facts);
    expect(beyondOperating(cib.configuration, draft.finish())).toBeUndefined();
    expect(pendingOperations(draft.finish())).toHaveLength(1);
    return cluster.load(draft.finish());
  }

  test('restarts each instance once', () => {
    expect(run(request(established()))).toBe(wholeRoll);
  });

  test('also restarts an instance that was starting at the time of the request', () => {
    const cluster = established();
    const editStart = (fields: object) =>
      cluster.editRecords('n3', 'app', ({ operation }) => (operation === 'start' ? fields : {}));
    editStart({ callId: -1, status: -1, exitCode: 193, transitionKey: '7:9:0:dc' });
    request(cluster);
    editStart({ callId: 2, status: 0, exitCode: 0 });
    expect(run(cluster)).toContain(restart('n3'));
  });

  test('stops at the first failure, and a second one begins with that instance', () => {
    const cluster = request(established());
    expect(run(cluster, badStart)).toBe(`${restart('n2')}, stop app n2`);
    expect(rollOf(cluster)).toMatchObject({ state: 'stalled', isRequested: true });
    expect(run(request(cluster))).toBe(wholeRoll.replace('stop app n2, ', ''));
  });

  test('spares the only instance that a stalled change has left', () => {
    const cluster = established().configure('node n3 attributes standby=on').settle().configure('set app.v typo');
    run(cluster, badStart);
    expect(run(request(cluster), badStart)).toBe('start app n2, stop app n2');
  });

  test('of an interleaved prerequisite rolls both clones', () => {
    const done = run(request(established(`${service}\n${backend('x')}`), 'backend'));
    expect([stopsOf('x', done), stopsOf('app', done)]).toEqual([inTurn, inTurn]);
  });

  test('does not wait for an instance on a node in maintenance', () => {
    const cluster = established()
      .configure('node n2 attributes maintenance=on\nnode n3 attributes standby=on')
      .settle();
    expect(run(request(cluster))).toContain('stop app n1');
  });

  test('of an ordinary clone goes one node at a time, and moves its address first', () => {
    const cluster = request(established(service.replace('hot-standby=true', '')));
    expect(run(cluster)).toBe(wholeRoll);
  });

  test('of an ordinary clone stops at the first failure', () => {
    const cluster = request(established(service.replace('hot-standby=true', '')));
    expect(run(cluster, badStart)).not.toMatch(/n1|n3/);
  });

  describe('of a resource that runs on one node', () => {
    /** It runs on n1, and only its stickiness keeps it from n2. */
    const single = (): Scenario =>
      established('primitive db ocf:test:db meta resource-stickiness=100\nlocation first db 10: n1').configure(
        'location better db 50: n2',
      );
    const stopped = (): Scenario => request(single(), 'db').inject({ results: ['db_stop_0@n1=0'] });

    test('happens once, in place', () => {
      expect(run(request(single(), 'db'))).toBe('stop db n1, start db n1');
    });

    test('stays in place if the transition is interrupted after the stop', () => {
      expect(run(stopped())).toBe('start db n1');
    });

    test('does not block a failover', () => {
      expect(run(stopped().inject({ nodesDown: ['n1'] }))).toBe('start db n2');
      expect(run(stopped(), { 'start db n1': 1 })).toContain('start db n2');
      expect(run(stopped().configure('node n1 attributes standby=on'))).toBe('start db n2');
    });

    test('waits for quorum', () => {
      const frozen = request(single().configure('property no-quorum-policy=freeze'), 'db');
      expect(run(frozen.inject({ hasQuorum: false }))).toBe('');
    });
  });

  test('of a promotable clone stops all instances before it starts any', () => {
    const pair =
      'primitive db ocf:test:db\nclone dbs db meta promotable=true clone-max=2\nnode n1 attributes master-db=10';
    const verbs = run(request(established(pair), 'dbs')).replaceAll(/ db n\d/g, '');
    expect(verbs).toBe('stop, stop, start, start');
  });

  test('of a bundle restarts its containers, and that of its primitive does not', () => {
    const bundle = 'primitive www ocf:test:www\nbundle box docker image=a network control-port=3121 primitive www';
    expect(run(request(established(bundle), 'box'))).toMatch(
      /stop www.*stop box-docker-0 (n\d).*start box-docker-0 \1.*start www/,
    );
    expect(run(request(established(bundle), 'www'))).toBe('stop www box-0, start www box-0');
  });

  test('does not wait for a second instance', () => {
    const cluster = established().configure('node n2 attributes standby=on\nnode n3 attributes standby=on').settle();
    expect(run(request(cluster))).toBe(`${restart('n1')}, |`);
  });
});

describe('a new group member, with the other nodes banned', () => {
  const pair = (): Scenario => established(`${group('a')}\nlocation third web -inf: n3`);
  const addition = `${server('b')}\nmodgroup servers add b`;
  const ban = 'location second web -inf: n2';

  test('does not reach the last instance if it has failed there', () => {
    const cluster = pair().configure(addition);
    run(cluster, { 'start b n2': 1 });
    expect(run(cluster.configure(ban))).not.toContain('n1');
    expect(rollOf(cluster)?.state).toBe('lastInstance');
  });

  test('starts if the bans are older', () => {
    expect(run(pair().configure(ban).settle().configure(addition))).toContain('start b n1');
  });
});

describe('the verdict of the client probes', () => {
  const reachable: Reachability = { state: 'reachable' };
  const unreachable: Reachability = { state: 'unreachable', reason: 'no-answer', cause: 'refused', isAvoided: true };
  function publish(cluster: Scenario, node: string, verdict: Reachability): Scenario {
    const calls = callsOf(cluster.cib.status, ['app']).filter((one) => one.startsWith(`${node}:`));
    const callId = Math.max(...calls.map((one) => Number(one.split(':')[1])));
    return cluster.setAttribute(node, `${nodeFacts.reachability.name}web`, JSON.stringify({ ...verdict, callId }));
  }
  const probed = (): Scenario => ['n1', 'n2', 'n3'].reduce((one, node) => publish(one, node, reachable), established());
  /** The first standby has been up for its minimum uptime, and still has the verdict on its earlier start. */
  const afterFirst = (cluster = probed()): Scenario => later(cluster.configure('set app.v 2').settle(), 10);
  const awaited = (cluster: Scenario) => cluster.decide().transition.watches?.map(({ awaits, node }) => [awaits, node]);
  const nextStop = (cluster: Scenario) => cluster.nextActions().find(({ operation }) => operation === 'stop')?.node;

  test('still protects the last instance after the unreachable one has been banned', () => {
    const cluster = publish(afterFirst(probed().configure('location b web -inf: n3').settle()), 'n2', unreachable);
    expect(run(cluster.configure('location a web -inf: n2'))).toBe('stop app n2');
    expect(rollOf(cluster)?.state).toBe('lastInstance');
    expect(run(cluster.configure('set app.v 3'))).toContain(restart('n1'));
  });

  test('must be about the new start, and no longer pending', () => {
    const cluster = afterFirst();
    expect(awaited(cluster)).toEqual([['client probes', 'n2']]);
    expect(awaited(publish(cluster, 'n2', { state: 'unverified', reason: 'pending' }))).toHaveLength(1);
    expect(nextStop(publish(cluster, 'n2', reachable))).toBe('n3');
  });

  test.for<Reachability>([
    { state: 'unverified', reason: 'never-reached' },
    { state: 'unverified', reason: 'no-observer' },
    { state: 'unreachable', reason: 'no-answer', cause: 'a secondary port' },
  ])('does not hold up a roll if it is %o', (verdict) => {
    expect(nextStop(publish(afterFirst(), 'n2', verdict))).toBe('n3');
  });

  test('is not awaited indefinitely from a silent node', () => {
    expect(run(afterFirst())).toBe(`|, ${restart('n3')}, |, |, move ip n2, ${restart('n1')}, |`);
  });

  test('is awaited for the last instance too', () => {
    const cluster = later(publish(afterFirst(), 'n2', reachable).settle(), 10);
    publish(cluster, 'n3', reachable).settle();
    expect([rollOf(cluster), awaited(cluster)]).toEqual([undefined, [['client probes', 'n1']]]);
    expect(run(publish(cluster, 'n1', unreachable))).toBe('|');
    expect(awaited(publish(cluster, 'n1', reachable))).toBeUndefined();
  });

  test('is awaited for the only instance, unless its restart is forced', () => {
    const cluster = established(`${service}\nlocation a web -inf: n2\nlocation b web -inf: n3`)
      .configure('set app.v 2')
      .settle();
    expect(awaited(cluster)).toEqual([['client probes', 'n1']]);
    // The node's clock is ahead of the DC's.
    expect(awaited(later(cluster, -600))).toBeUndefined();
    expect(awaited(later(cluster, 610))).toBeUndefined();
    expect(awaited(publish(cluster, 'n1', { state: 'unverified', reason: 'pending' }))).toHaveLength(1);
    const draft = new Draft(cluster.cib.configuration);
    requestRestart(draft, ['web'], { calls: [], isForced: true }, cluster);
    expect(awaited(cluster.load(draft.finish()))).toBeUndefined();
  });

  test('stalls a roll at an unreachable instance, which is restarted first by the next change', () => {
    const cluster = publish(later(afterFirst(), 3600).configure('set app.v 3').settle(), 'n2', unreachable);
    expect(run(cluster)).toMatch(/^[|, ]*$/);
    expect(rollOf(cluster)).toMatchObject({ state: 'stalled', stall: { text: 'web is unreachable on n2: refused' } });
    const third = publish(probed(), 'n3', unreachable).configure('set app.v 2');
    expect(rollOf(third)?.outdated).toEqual(['n3', 'n2', 'n1']);
  });

  test('does not stall a forced restart, or one of an instance that is unreachable too', () => {
    const stalls = (): Scenario => publish(afterFirst(), 'n2', unreachable);
    expect(nextStop(publish(stalls(), 'n3', unreachable))).toBe('n3');
    const cluster = stalls();
    const draft = new Draft(cluster.cib.configuration);
    requestRestart(draft, ['web'], { calls: [], isForced: true }, cluster);
    expect(nextStop(cluster.load(draft.finish()))).toBe('n3');
  });

  test('is awaited before the address moves to a preferred node, but not in a failover', () => {
    const moves = (cluster: Scenario) => cluster.nextActions().some(({ resource }) => resource === 'ip');
    const preferred = (): Scenario => afterFirst().configure('location better ip 500: n2');
    expect([moves(preferred()), moves(publish(preferred(), 'n2', reachable))]).toEqual([false, true]);
    const alone = preferred()
      .inject({ nodesDown: ['n1'] })
      .configure('location never ip -inf: n3');
    expect(alone.nextActions()).toContainEqual(expect.objectContaining({ resource: 'ip', node: 'n2' }));
  });
});

test('an instance is stopped only when its standby check has passed since the change', () => {
  const publish = (cluster: Scenario, failure?: string): Scenario =>
    cluster.setAttribute(
      'n2',
      `${restartCheckPrefix}web`,
      JSON.stringify({ ...changeToCheck(cluster.cib.configuration), failure }),
    );
  const cluster = publish(established()).configure('set app.v 2');
  expect(cluster.decide().transition).toMatchObject({
    actions: [],
    watches: [{ awaits: 'standby check', node: 'n2' }],
  });
  expect(run(publish(cluster, 'exit status 1'))).toBe('');
  expect(rollOf(cluster)).toMatchObject({ state: 'stalled', stall: { reason: 'standbyCheck', node: 'n2' } });
  expect(run(publish(cluster))).toBe(wholeRoll);
});
