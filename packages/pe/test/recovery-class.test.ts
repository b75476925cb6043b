/** What stateless resources wait for, beside a database that waits for fencing and quorum. */
import { postponesActions, statelessName } from '@systole/cib';
import { applyTransition, inject, observedRows } from '@systole/pe';
import { describe, expect, test } from 'vitest';
import { schedule } from './support/checked.ts';
import { execute, next, running } from './support/running.ts';
import { Scenario } from './support/scenario.ts';

const standby = `
primitive app ocf:heartbeat:Dummy op monitor interval=2s
clone web app meta hot-standby=true allow-duplicates=true
primitive ip ocf:systole:vip params ip=10.0.0.100 meta allow-duplicates=true op monitor interval=10s
colocation ip-with-web 1000: ip web
location home ip 50: n1
`;
const database = (node: string): string => `primitive db ocf:heartbeat:Dummy\nlocation db-home db 50: ${node}\n`;

const withoutFencing = (script: string): Scenario =>
  new Scenario({ schedule, applyTransition, inject }, ['n1', 'n2'], script).settle();

/** The changes of the next plan, without instance numbers. */
const changes = (cluster: Scenario): readonly string[] =>
  next(cluster)
    .changes.map((words) => words.replace(/:\d+/, ''))
    .toSorted();

const actionOf = (cluster: Scenario, pattern: RegExp): string =>
  next(cluster).changes.find((words) => pattern.test(words)) ?? expect.unreachable(`no action matches ${pattern}`);

describe('a mandatory order after a database', () => {
  const ordered = (node: string, more = ''): Scenario =>
    running(`${standby}${database(node)}order db-first Mandatory: db web\n${more}`);

  test('does not delay the address', () => {
    const cluster = ordered('n3').inject({ nodesFailed: ['n1'] });
    expect(changes(cluster)).toEqual(['reboot n1', 'start ip n2']);
    expect(next(cluster).isBefore('reboot n1', 'start ip n2')).toBe(false);
  });

  test('keeps the instances, and what follows them, serving until the node of the database is fenced', () => {
    const proxy = 'primitive proxy ocf:heartbeat:Dummy meta allow-duplicates=true\nlocation p proxy inf: n3\n';
    const cluster = ordered('n1', `${proxy}order o Mandatory: web proxy`).inject({ nodesFailed: ['n1'] });
    const { isBefore } = next(cluster);
    expect(isBefore('reboot n1', actionOf(cluster, /^start ip/))).toBe(false);
    expect(isBefore('reboot n1', actionOf(cluster, /^stop app.* n2/))).toBe(true);
    expect(isBefore('reboot n1', 'stop proxy n3')).toBe(true);
    expect(isBefore(actionOf(cluster, /^start db/), actionOf(cluster, /^start app.* n2/))).toBe(true);
  });

  test('keeps them serving while the database waits for quorum, but does not start one', () => {
    const cluster = ordered('n1').inject({ nodesFailed: ['n1', 'n2'], hasQuorum: false });
    expect(changes(cluster)).toEqual(['start ip n3']);
    expect(changes(cluster.inject({ results: ['app_monitor_2000@n3=7'] }))).not.toContain('start app n3');
  });

  test('stops them before the database, whether the operator or the loss of quorum stops it', () => {
    const stopped = ordered('n3').configure('location off db rule -inf: defined #uname');
    const isolated = ordered('n3').inject({ nodesFailed: ['n1', 'n2'], hasQuorum: false });
    for (const cluster of [stopped, isolated])
      expect(next(cluster).isBefore(actionOf(cluster, /^stop app.* n3/), 'stop db n3')).toBe(true);
  });

  test('stops nothing on a pair that cannot start the database, and the address leaves a crashed instance', () => {
    const cluster = withoutFencing(standby + database('n1')).configure('order db-first Mandatory: db web');
    expect(changes(cluster)).toEqual([]);
    expect(changes(cluster.inject({ results: ['app_monitor_2000@n1=7'] }))).toContain('migrate_from ip n2');
  });

  test('to an interleaved clone stops nothing on such a pair either', () => {
    const cluster = withoutFencing(`${standby}primitive db ocf:heartbeat:Dummy\nclone dbs db`);
    expect(changes(cluster.configure('order db-first Mandatory: dbs web'))).toEqual([]);
  });

  test('does not stop an address for a move that it could not complete', () => {
    const cluster = withoutFencing(standby + database('n1')).configure('order db-first Mandatory: db ip');
    expect(changes(cluster.configure('location better ip 500: n2'))).toEqual([]);
  });
});

describe.for(['db ip', 'ip db'])('the optional order %s', (pair) => {
  const script = `${standby}${database('n1')}order o Optional: ${pair}`;
  const starts = pair.split(' ').map((id) => `start ${id} n1`) as [string, string];
  const stopped = (): Scenario =>
    running(`${script}\nproperty stop-all-resources=true`).configure('property stop-all-resources=false');

  test('orders the starts', () => {
    expect(next(stopped()).isBefore(...starts)).toBe(true);
  });

  test('does not apply while the DC postpones actions', () => {
    const cluster = stopped().editNode('n1', () => ({ other: { [postponesActions]: 'true' } }));
    expect(next(cluster).isBefore(...starts)).toBe(false);
  });

  test('does not make the address wait for fencing', () => {
    const cluster = running(script).inject({ nodesFailed: ['n1'] });
    expect(next(cluster).isBefore('reboot n1', actionOf(cluster, /^start ip/))).toBe(false);
  });
});

test('a node check keeps running on the last node, and so does the address that needs it', () => {
  const cluster = running(
    `${standby}primitive ready ocf:systole:check\nclone checks ready\norder o Mandatory: checks ip`,
  );
  expect(changes(cluster.inject({ nodesFailed: ['n2', 'n3'], hasQuorum: false }))).toEqual([]);
});

test.for(['', 'rsc_ticket t site: ip'])('the status does not count the copy on a lost node, with %j', (tie) => {
  const cluster = running(standby)
    .inject({ ticketsGranted: ['site'] })
    .configure(tie)
    .inject({ nodesFailed: ['n1'] });
  const { clusterState } = execute(cluster, 'start ip n2').decide();
  expect(observedRows(clusterState).find(({ id }) => id === 'ip')?.nodes).toEqual(['n2']);
});

describe('a removed resource, on a pair without fencing', () => {
  /** A probe has found `ip` running. */
  const adopted = (script: string, other: Readonly<Record<string, string>>): Scenario =>
    withoutFencing(script).editRecords('n1', 'ip', () => ({ operation: 'monitor', other }));

  test('stops if it was recorded as stateless', () => {
    const fresh = withoutFencing('').configure(standby);
    expect(next(fresh).find('start ip n1').meta[statelessName]).toBe('true');
    const cluster = adopted(standby, { [statelessName]: 'true' }).replace(database('n1'));
    expect(changes(cluster).filter((words) => words.startsWith('stop'))).toEqual(['stop ip n1']);
  });

  test('keeps running, with an error, if the cluster has only found it', () => {
    const cluster = adopted(standby, {}).replace('');
    expect(changes(cluster)).not.toContain('stop ip n1');
    expect(next(cluster).messages).toEqual([expect.stringContaining('no fence device')]);
  });

  test('stops if an earlier release has started it as the only address', () => {
    const cluster = withoutFencing('primitive ip ocf:systole:vip params ip=10.0.0.100 meta allow-duplicates=true');
    expect(changes(cluster.replace(''))).toContain('stop ip n1');
    expect(next(cluster.settle()).messages).toEqual([]);
  });

  test('stops if an earlier release has started it, and leaves no error', () => {
    const cluster = withoutFencing(standby).replace('primitive other ocf:heartbeat:Dummy meta allow-duplicates=true');
    expect(changes(cluster)).toEqual(expect.arrayContaining(['stop app n1', 'stop app n2', 'stop ip n1']));
    expect([...next(cluster).messages, ...next(cluster.settle()).messages]).toEqual([]);
  });
});

test.for([true, false])('notify scripts follow their address without a fence device, with quorum: %s', (hasQuorum) => {
  const cluster = withoutFencing(`
primitive ip ocf:systole:vip params ip=10.0.0.100 meta allow-duplicates=true
location home ip 50: n1
primitive scripts ocf:systole:notify op monitor interval=10s role=Promoted op monitor interval=11s role=Unpromoted
clone roles scripts meta promotable=true requires=nothing allow-duplicates=true interleave=true
location eligible roles rule role=Promoted 1: defined #uname
colocation with-ip inf: roles:Promoted ip
order after-ip Optional: ip:start roles:promote symmetrical=false
node n1 attributes master-scripts=1
node n2 attributes master-scripts=1
`).inject({ nodesFailed: ['n1'], hasQuorum });
  expect(changes(cluster).filter((one) => !/^(?:cancel|notify)/.test(one))).toEqual([
    'promote scripts n2',
    'start ip n2',
  ]);
  expect(changes(cluster.settle())).toEqual([]);
});
