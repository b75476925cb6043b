/** A node binds a service to itself once the data is known to be local, and releases it only on evidence. */
import { admitChange } from '@systole/admission/admit-change';
import {
  type Cib,
  type Configuration,
  dataNodeOf,
  dataRecordsOf,
  resourceKey,
  type Scope,
  withProcedure,
} from '@systole/cib';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { newProcedure } from '@systole/procedures/driven-record';
import { expect, test } from 'vitest';
import { cluster } from '../../../status/test/resilience-support.ts';
import { dataRecordChanges, withDataRecordChanges } from '../../src/definition/data-nodes.ts';
import type { DataDirectory, DataMount } from '../../src/state/service-data.ts';

const site = (meta = '', ...more: readonly string[]): Cib =>
  cluster(['primitive server systemd:wiki', `group wiki server${meta && ` meta ${meta}`}`, ...more]);
const local: DataDirectory = { path: '/var/lib/wiki', storage: 'local', isInUse: false };
const shared: DataDirectory = { path: '/mnt/nfs', storage: 'shared', isInUse: true };

/** The configuration after n1 has looked. */
function inspected(
  cib: Cib,
  directories: readonly DataDirectory[],
  hosts: readonly string[],
  mounts: readonly DataMount[],
): Configuration {
  const observed = [{ resource: 'server', directories }];
  const knowledge = { self: 'n1', observed, hostsOf: () => hosts, mountsOf: () => mounts };
  const configuration = withDataRecordChanges(cib.configuration, dataRecordChanges(cib, knowledge));
  expect(dataRecordChanges({ ...cib, configuration }, knowledge)).toEqual({ nodes: [], mounts: [] });
  return configuration;
}

const recorded = (cib: Cib, directories: readonly DataDirectory[], hosts = ['n1']): string | undefined =>
  dataNodeOf(inspected(cib, directories, hosts, []), 'wiki');

test.for<readonly [string, string, readonly DataDirectory[], readonly string[]]>([
  ['', '', [local], ['/disk']],
  ['', '', [shared], ['/nfs']],
  ['', 'data-mounts=/old', [local], ['/disk', '/old']],
  ['data-storage=local data-node=n1', '', [shared], ['/disk']],
  ['data-storage=local data-node=n2', '', [local], []],
  ['data-storage=shared', '', [local], ['/nfs']],
  ['data-storage=replicated', '', [local], []],
  ['data-storage=none', 'data-mounts=/old', [local], []],
  ['data-node=n1', 'data-mounts=/old', [shared], ['/nfs']],
])('meta "%s" and "%s", with %j found: the mounts are %j', ([group, own, directories, expected]) => {
  const cib = cluster([
    `primitive server systemd:wiki${own && ` meta ${own}`}`,
    `group wiki server${group && ` meta ${group}`}`,
  ]);
  const mounts = [
    { point: '/disk', isShared: false },
    { point: '/nfs', isShared: true },
  ];
  expect(dataRecordsOf(inspected(cib, directories, ['n1'], mounts)).get('server')?.mounts ?? []).toEqual(expected);
});

test.for<readonly [string, readonly DataDirectory[], readonly string[], string | undefined]>([
  ['', [local], ['n1'], 'n1'],
  ['', [], ['n1'], undefined],
  ['', [local], ['n2'], undefined],
  ['', [local], ['n1', 'n2'], undefined],
  ['', [local, shared], ['n1'], undefined],
  ['data-storage=local', [], ['n1'], 'n1'],
  ['data-storage=local', [], [], undefined],
  ['data-storage=none', [local], ['n1'], undefined],
  ['allow-duplicates=true', [local], ['n1'], undefined],
  ['data-node=n1', [], ['n1'], 'n1'],
  ['data-node=n1', [local, shared], ['n1'], 'n1'],
  ['data-node=n1', [shared], ['n1'], undefined],
  ['data-node=n1 data-storage=local', [shared], ['n1'], 'n1'],
  ['data-node=n1 allow-duplicates=true', [local], ['n1'], undefined],
  ['data-node=n2', [local], ['n1'], 'n2'],
  ['data-node=n2', [shared], [], 'n2'],
])('meta "%s", with %j found and running on %j: %s', ([meta, directories, hosts, expected]) => {
  expect(recorded(site(meta), directories, [...hosts])).toBe(expected);
});

test('a file system that is configured later releases the service', () => {
  const disk = 'primitive disk ocf:heartbeat:Filesystem params device=/dev/sdb directory=/var/lib/wiki fstype=ext4';
  expect(recorded(site('data-node=n2', disk, 'order o Mandatory: disk wiki'), [], [])).toBeUndefined();
});

test('a stopped service is bound to the only node that has reported data, if no other can have any', () => {
  const marked = (cib: Cib, node: string): Cib =>
    withAttributeUpdate(cib, { node, values: { '#local-data-server': '1000' } });
  const cib = marked(site(), 'n1');
  expect(recorded(cib, [], [])).toBe('n1');
  expect(recorded(marked(site(), 'n2'), [], [])).toBeUndefined();
  expect(recorded(marked(cib, 'n2'), [], [])).toBeUndefined();
  const nodes = cib.status.nodes.filter(({ name }) => name !== 'n3');
  expect(recorded({ ...cib, status: { ...cib.status, nodes } }, [], [])).toBeUndefined();
});

test.for([
  [site(), true],
  [cluster(['primitive server systemd:wiki', 'group renamed server']), true],
  [site('data-node=n2'), true],
  [site('data-storage=shared'), false],
  [cluster(['primitive server systemd:wiki', 'clone wiki server']), true],
] as const)('a change must keep the node, or declare other storage (%#)', ([{ configuration }, isRefused]) => {
  const before = site('data-node=n1');
  const { errors } = admitChange(before, { ...before, configuration }, { now: 0 });
  expect(errors.some(({ text }) => text.includes('has its data on n1'))).toBe(isRefused);
});

test('only a procedure that may touch the service delays the record', () => {
  const during = (scope?: Scope): Cib => {
    const claim = { kind: 'service-set', node: 'n1', command: 'service set', input: {} };
    return withProcedure(site(), newProcedure(claim, { runId: 'a', user: 'root', holder: 'n1', scope }, 0));
  };
  const scopes = [undefined, ...['wiki', 'shop'].map((name) => ({ service: 'shop', keys: [resourceKey(name)] }))];
  expect(scopes.map((scope) => recorded(during(scope), [local]))).toEqual([undefined, undefined, 'n1']);
});
