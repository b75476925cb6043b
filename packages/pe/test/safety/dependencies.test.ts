/** Dependencies hold for every kind of resource, and a node that cannot be fenced affects only what it must. */
import { describe, expect, test } from 'vitest';
import { basics, next, running } from '../support/running.ts';

const pair = 'primitive db ocf:test:db\nprimitive web ocf:test:web';

describe('while a lost node cannot be fenced', () => {
  const losing = (node: string, script: string) =>
    next(running(script).inject({ nodesFailed: [node], hasQuorum: false }));

  test('a resource stops although its dependent is on that node', () => {
    expect(losing('n2', `${pair}\norder stack Mandatory: db web`).changes).toEqual(['stop db n1']);
  });

  test('a clone is not notified that the instance there has stopped', () => {
    const script = 'property no-quorum-policy=freeze\nprimitive db ocf:test:db\nclone all db meta notify=true';
    expect(losing('n3', script).actions).toEqual([]);
  });
});

describe('a promoted instance', () => {
  const after = (action: string) =>
    running(
      `${pair}\nclone all db meta promotable=true clone-max=1\nlocation here web 5: n3\norder stack Mandatory: web:start all:${action}`,
    )
      .setAttribute('n1', 'master-db', '10')
      .settle();

  test('that restarts with its prerequisite is promoted again in the same transition', () => {
    const { isBefore } = next(after('start').configure('location moved web inf: n2'));
    expect(isBefore('start db:0 n1', 'promote db:0 n1')).toBe(true);
  });

  test('is demoted before a prerequisite of its role stops', () => {
    const { isBefore } = next(after('promote').configure('location moved web inf: n2'));
    expect([isBefore('demote db:0 n1', 'stop web n3'), isBefore('start web n2', 'promote db:0 n1')]).toEqual([
      true,
      true,
    ]);
  });
});

test('a group does not migrate live while its prerequisite is stopped for a move', () => {
  const cluster = running(
    `${pair}\ngroup shop web meta allow-migrate=true\norder stack Mandatory: db shop\ncolocation near inf: shop db`,
  );
  expect(next(cluster.configure('location moved db inf: n2')).changes).toEqual([
    'start db n2',
    'start web n2',
    'stop db n1',
    'stop web n1',
  ]);
});

test('a bundle waits for the service inside the bundle that it is ordered after', () => {
  const bundles = 'bundle back podman image=test primitive db\nbundle front podman image=test primitive web';
  const { isBefore } = next(running('').configure(`${pair}\n${bundles}\norder stack Optional: back front`));
  expect(isBefore('start db:0 back-0', 'start web:0 front-0')).toBe(true);
});

test('a resource keeps running beside a blocked one with which it is colocated', () => {
  const cluster = running(`${pair} op monitor interval=10s on-fail=block\ncolocation near inf: db web`);
  expect(next(cluster.inject({ results: ['web_monitor_10000@n1=1'] })).changes).toEqual([]);
});

test('a resource keeps running while a cloned group is below its clone-min', () => {
  const cluster = running(`${pair}\ngroup back db\nclone all back meta clone-min=3\norder stack Mandatory: all web`);
  expect(next(cluster.setAttribute('n3', 'standby', 'on')).changes).toEqual(['stop db:2 n3']);
});

test('the migration of a connection is not resumed from a node that is being fenced', () => {
  const cluster = running('primitive r1 ocf:pacemaker:remote').configure('location moved r1 inf: n2');
  cluster.complete(next(cluster).find('migrate_to r1 n1')).inject({ nodesFailed: ['n1'] });
  expect(next(cluster).changes).toEqual(['reboot n1', 'start r1 n2', 'stop r1 n2']);
});

test('a resource leaves a site before one that excludes it starts on any node there', () => {
  const cluster = running('primitive web ocf:test:web')
    .setAttribute('n1', 'site', 'east')
    .setAttribute('n2', 'site', 'east')
    .setAttribute('n3', 'site', 'west')
    .configure('primitive db ocf:test:db\nlocation here db inf: n2\ncolocation apart -inf: web db node-attribute=site');
  expect(next(cluster).isBefore('stop web n1', 'start db n2')).toBe(true);
});

test.for([
  ['db n1', 'web n2'],
  ['web n2', 'db n1'],
] as const)('in a cycle, an optional ordering gives way to the mandatory start of %s before %s', ([first, then]) => {
  const ids = [first, then].map((text) => text.split(' ')[0]);
  const cluster = running('').configure(
    `${pair}\norder must Mandatory: ${ids.join(' ')}\norder may Optional: ${ids.toReversed().join(' ')}`,
  );
  expect(next(cluster).isBefore(`start ${first}`, `start ${then}`)).toBe(true);
});

test('a removed clone stops only after its lost instance has been fenced', () => {
  const cluster = running('primitive db ocf:test:db\nclone all db')
    .replace(basics)
    .inject({ nodesFailed: ['n3'] });
  expect(next(cluster).isBefore('reboot n3', 'stop db n1')).toBe(true);
});

test('a remote node is fenced if its connection is lost with a ticket', () => {
  const cluster = running(
    'primitive r1 ocf:pacemaker:remote\nrsc_ticket held site: r1 loss-policy=fence\nprimitive db ocf:test:db\nlocation inside db inf: r1',
  )
    .inject({ ticketsGranted: ['site'] })
    .settle();
  expect(next(cluster.inject({ ticketsRevoked: ['site'] })).changes).toContain('reboot r1');
});
