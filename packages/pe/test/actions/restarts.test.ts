/** When an active resource is restarted, only stopped, or left alone. */
import { describe, expect, test } from 'vitest';
import { basics, next, running } from '../support/running.ts';
import type { Scenario } from '../support/scenario.ts';

const db = 'primitive db ocf:test:db params port=1 op monitor interval=10s';
const pair = `${db}\nprimitive web ocf:test:web`;

const recoveryOf = (cluster: Scenario): readonly string[] =>
  next(cluster).changes.filter((change) => !change.startsWith('clear_failcount'));

describe('without quorum, under no-quorum-policy=freeze', () => {
  const script = `property no-quorum-policy=freeze\n${db}`;
  const frozen = () =>
    running(script)
      .erase('n3')
      .inject({ nodesFailed: ['n3'], hasQuorum: false });

  test('a failed resource restarts in place', () => {
    expect(recoveryOf(frozen().inject({ results: ['db_monitor_10000@n1=7'] }))).toEqual(['start db n1', 'stop db n1']);
  });

  test.for([
    ['guest', 'primitive vm ocf:test:vm meta remote-node=x1 op monitor interval=10s', 'vm_monitor_10000@n1=7'],
    [
      'remote',
      'property fence-remote-without-quorum=true\nprimitive x1 ocf:pacemaker:remote op monitor interval=10s',
      'x1_monitor_10000@n1=1',
    ],
  ] as const)('a resource does not leave a failed %s node', ([, node, result]) => {
    const failed = (hasQuorum: boolean) =>
      running(`${node}\n${script}\nlocation inside db 10: x1`)
        .inject({ results: [result], hasQuorum })
        .configure('location outside db -inf: x1\nlocation other db 50: n2');

    expect(recoveryOf(failed(true))).toContain('start db n2');
    expect(recoveryOf(failed(false))).toContain('reboot x1');
    expect(recoveryOf(failed(false))).not.toContain('start db n2');
  });

  test('a resource does not start with new parameters', () => {
    expect(next(frozen().replace(basics + script.replace('port=1', 'port=2'))).changes).toEqual(['stop db n1']);
  });
});

describe('a resource that is frozen by the loss of its ticket', () => {
  const revoked = () =>
    running(`${pair}\nrsc_ticket held site: db loss-policy=freeze\norder stack Mandatory: db web`)
      .inject({ ticketsGranted: ['site'] })
      .settle()
      .inject({ ticketsRevoked: ['site'] });

  test('no longer serves its dependents', () => {
    expect(next(revoked()).changes).toEqual(['stop web n2']);
  });

  test('prevents the shutdown of its node', () => {
    expect(next(revoked().settle().setAttribute('n1', 'shutdown', '1')).actions).toEqual([]);
  });
});

test('an unmanaged group member keeps its predecessors running, but only with quorum', () => {
  const cluster = running(`${pair}\ngroup shop db web`).replace(
    `${basics}${pair} meta is-managed=false\ngroup shop db web`,
  );
  expect(next(cluster.setAttribute('n1', 'standby', 'on')).changes).toEqual([]);
  expect(next(cluster.inject({ hasQuorum: false })).changes).toEqual(['stop db n1']);
});

test('the dependent of a bundle restarts with a container, but not with a connection', () => {
  const cluster = () =>
    running(
      `${pair}\nbundle box podman image=test primitive db\nlocation host box inf: n1\norder stack Mandatory: box web`,
    );
  expect(next(cluster().erase('n1', 'box-0')).changes).toEqual(['start box-0 n1']);
  expect(next(cluster().inject({ results: ['box-podman-0_monitor_60000@n1=7'] })).changes.join()).toContain('stop web');
});

test('a remote node stays connected while a blocked resource may be running there', () => {
  const cluster = running(`primitive r1 ocf:pacemaker:remote\n${db} on-fail=block\nlocation inside db inf: r1`);
  expect(recoveryOf(cluster.inject({ results: ['db_monitor_10000@r1=1'], hasQuorum: false }))).toEqual([]);
});

describe('a guest node', () => {
  const guest = `${db}\nlocation outside db inf: n2\nprimitive vm ocf:test:vm meta remote-node=g1`;

  test('that has never been connected blocks a first start, but not a restart', () => {
    const cluster = running(guest.replace(' meta remote-node=g1', ''))
      .replace(`${basics}${guest} is-managed=false\nprimitive web ocf:test:web`)
      .inject({ results: ['db_monitor_10000@n2=7'] });
    expect(recoveryOf(cluster)).toEqual(['start db n2', 'stop db n2']);
  });

  test('that runs nothing is restarted without fencing when its connection fails', () => {
    const changes = recoveryOf(running(guest).inject({ results: ['g1_monitor_30000@n1=1'] }));
    expect(changes).toEqual(['start g1 n1', 'start vm n1', 'stop g1 n1', 'stop vm n1']);
  });

  test('is connected before a resource migrates to it', () => {
    const cluster = running('primitive web ocf:test:web meta allow-migrate=true').configure(
      `${guest}\nlocation inside web inf: g1\nlocation host vm inf: n3`,
    );
    expect(next(cluster).isBefore('start g1 n3', 'migrate_to web n1')).toBe(true);
  });

  test('is unfenced before it runs a resource', () => {
    const cluster = running('').configure(
      `primitive disk stonith:fence_scsi meta provides=unfencing\n${guest.replace('n2', 'g1')}`,
    );
    expect(next(cluster).isBefore('on g1', 'start db g1')).toBe(true);
  });
});
