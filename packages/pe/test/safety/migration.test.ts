/** A live migration never leaves a copy unaccounted for, and is not attempted when it is likely to fail. */
import { copiedMachineAttribute, digestOf, reloadName } from '@systole/cib';
import { expect, test } from 'vitest';
import { basics, execute, next, running } from '../support/running.ts';

const vm = 'primitive vm ocf:test:vm params size=1 meta allow-migrate=true failure-timeout=1h';
const toN2 = 'location moved vm inf: n2';
const coldMove = ['start vm n2', 'stop vm n1'];

test('after a failed migration, a resource is stopped and started until the failure expires', () => {
  const cluster = running(vm).configure(toN2).setAttribute('n3', 'fail-count-vm#migrate_to_0', '1');
  cluster.setAttribute('n3', 'last-failure-vm#migrate_to_0', String(cluster.now / 1000));
  expect(next(cluster).changes).toEqual(coldMove);
  cluster.now += 7_200_000;
  expect(next(cluster).changes).toContain('migrate_to vm n1');
});

test('nothing migrates to a node that may be a copy of another machine', () => {
  expect(next(running(vm).configure(toN2).setAttribute('n2', copiedMachineAttribute, 'true')).changes).toEqual(
    coldMove,
  );
});

test('changed parameters are reloaded before the migration', () => {
  const cluster = running(vm).editRecords('n1', 'vm', () => ({ forceRestart: ' disk ', restartDigest: digestOf({}) }));
  cluster.replace(basics + vm.replace('size=1', 'size=2')).configure(toN2);
  expect(next(cluster).isBefore('reload-agent vm n1', 'migrate_to vm n1')).toBe(true);
});

test('parameters that change during a migration are reloaded on its target', () => {
  const cluster = execute(running(vm).configure(toN2), 'migrate_to vm n1');
  for (const node of ['n1', 'n2'])
    cluster.editRecords(node, 'vm', () => ({ forceRestart: ' disk ', restartDigest: digestOf({}) }));
  const { actions, isBefore } = next(cluster.replace(basics + vm.replace('size=1', 'size=2')).configure(toN2));
  expect(actions).not.toContain('reload-agent vm n1');
  expect(isBefore('migrate_from vm n2', 'reload-agent vm n2')).toBe(true);
});

test.for([
  ['restarted', {}, 'stop vm n1'],
  ['reloaded', { forceRestart: ' disk ', restartDigest: digestOf({}) }, 'reload-agent vm n1'],
] as const)('the copy that stop_unexpected would keep is %s if its parameters have changed', ([, record, action]) => {
  const kept = `${vm}\nlocation home vm 100: n1\nrsc_defaults multiple-active=stop_unexpected\n`;
  const cluster = running(kept).editRecords('n1', 'vm', () => record);
  cluster.complete(next(cluster.erase('n2')).find('monitor vm n2'), 0);
  cluster.replace(basics + kept.replace('size=1', 'size=2'));
  const { actions } = next(cluster);
  expect(actions).toContain('stop vm n2');
  expect(actions.filter((one) => /^(stop|reload-agent) vm n1/u.test(one))).toEqual([action]);
});

test('a node is probed for resources that may have migrated to it before it shuts down', () => {
  const cluster = running(vm).erase('n2').setAttribute('n2', 'shutdown', '1');
  expect(next(cluster).isBefore('monitor vm n2', 'shutdown n2')).toBe(true);
});

test('after a failed migration, the stop on the source does not replace the stop on the target', () => {
  const cluster = running(vm).configure(toN2);
  cluster.complete(next(cluster).find('migrate_to vm n1'), 1);
  execute(cluster, 'stop vm n1').setAttribute('n2', 'standby', 'on');
  expect(next(cluster).isBefore('stop vm n2', 'start vm n1')).toBe(true);
});

test('a pending stop on the source does not complete a migration', () => {
  const cluster = execute(running(vm).configure(toN2), 'migrate_to vm n1', 'migrate_from vm n2');
  expect(next(cluster.begin(next(cluster).find('stop vm n1'))).changes).toEqual(['stop vm n1']);
});

test('without quorum, a resource that may have reached a lost node is not restarted', () => {
  const cluster = running(`${vm}\nproperty no-quorum-policy=freeze`).configure(toN2);
  execute(cluster, 'migrate_to vm n1').inject({ nodesFailed: ['n2', 'n3'], hasQuorum: false });
  expect(next(cluster).changes).toEqual(['stop vm n1']);
});

test('a remote node that may have received a resource stops it before it starts again', () => {
  const cluster = running(`${vm}\nlocation home vm 1: n1\nprimitive r1 ocf:pacemaker:remote`).configure(
    'location moved vm inf: r1',
  );
  cluster.complete(next(cluster).find('migrate_to vm n1'), 1).configure('delete moved');
  expect(next(cluster).isBefore('stop vm r1', 'start vm n1')).toBe(true);
});

test.for([
  ['failed', 7, { [reloadName]: 'true' }],
  ['succeeded', 0, { [reloadName]: 'true' }],
  ['failed under release 0.5.0', 7, {}],
] as const)('a reload that %s on the source does not hide the copy on the target', ([, exitCode, other]) => {
  const cluster = execute(running(vm).configure(toN2), 'migrate_to vm n1').configure('delete moved');
  const reload = { id: 'vm_last_0', operation: 'start', intervalMs: 0, callId: 99, status: 0, exitCode, other };
  cluster.editNode('n1', ({ history }) => ({
    history: history.map((entry) => {
      const others = entry.operations.filter(({ id }) => id !== reload.id);
      return entry.id === 'vm'
        ? { ...entry, operations: [...others, { ...reload, transitionKey: '1:99:0:dc' }] }
        : entry;
    }),
  }));
  expect(next(cluster).changes).toContain('stop vm n2');
});

test.for(['location hidden vm resource-discovery=never 0: n2', 'property enable-startup-probes=false'])(
  'an interrupted migration is completed on a target that is not probed: %s',
  (setting) => {
    const cluster = execute(running(`${vm}\nlocation home vm 1: n1`).configure(toN2), 'migrate_to vm n1');
    const { changes } = next(cluster.configure(setting).erase('n2', 'vm'));
    expect(changes).toEqual(['migrate_from vm n2', 'stop vm n1']);
  },
);
