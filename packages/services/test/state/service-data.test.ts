/** The cluster knows where each service keeps its data, and does not promise a failover that would leave it behind. */
import type { ServiceRow } from '@systole/api';
import { type Cib, nodeFacts } from '@systole/cib';
import { settled, strandedServices } from '@systole/diagnostics/decision/stranded-services';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { dataAssumption, dataLeftBehind, servicesWithData, withLocalData } from '@systole/status/resilience/local-data';
import { analyzeLosses } from '@systole/status/resilience/losses';
import { summarizeLosses } from '@systole/status/resilience/summary';
import { expect, test } from 'vitest';
import { cluster, edited, factsOf, fence, present, volume } from '../../../status/test/resilience-support.ts';
import type { DataDirectory } from '../../src/state/service-data.ts';

const unit = 'primitive wiki systemd:wiki';
const home = 'location home wiki 100: n1';
const written = (path: string, storage: DataDirectory['storage'] = 'local'): DataDirectory => ({
  path,
  storage,
  isInUse: true,
});
const leftover: DataDirectory = { path: '/var/lib/wiki', storage: 'local', isInUse: false };
const mount = (device: string): readonly string[] => [
  `primitive disk ocf:heartbeat:Filesystem params device=${device} directory=/srv/ fstype=ext4`,
  'order disk-first Mandatory: disk wiki',
];

const found = (cib: Cib, directories: readonly DataDirectory[], node = 'n1'): Cib =>
  withAttributeUpdate(cib, {
    node,
    values: {
      [nodeFacts.readiness.name]:
        nodeFacts.readiness.schema.encode({ data: [{ resource: 'wiki', directories }] }) ?? null,
    },
  });

const dataOf = (cib: Cib): string | undefined =>
  servicesWithData(cib, factsOf(cib).report.resources).find(({ servers }) => servers.includes('wiki'))?.data
    ?.description;

test.for<readonly [readonly string[], readonly DataDirectory[], string | undefined]>([
  [[unit], [leftover], 'local (/var/lib/wiki)'],
  [[unit], [], 'unknown (no data found)'],
  [[`${unit} meta data-storage=none`], [leftover], 'none (declared)'],
  [[unit, 'group all wiki meta data-storage=shared'], [leftover], 'shared (declared)'],
  [[`${unit} meta allow-duplicates=true`], [leftover], undefined],
  [[unit], [leftover, written('/mnt/nfs', 'shared')], 'shared (/mnt/nfs)'],
  [[unit], [written('/opt/wiki'), written('/mnt/nfs', 'shared')], 'local (/opt/wiki)'],
  [[unit, ...mount('/dev/sdb')], [leftover, written('/srv/wiki')], 'shared (/srv/)'],
  [[unit, ...mount('/dev/drbd0')], [leftover], 'replicated (/srv/, DRBD)'],
  [
    [
      unit,
      mount('/dev/sdb')[0] ?? '',
      'primitive server systemd:db',
      'group db disk server',
      'order needs Mandatory: db wiki',
    ],
    [leftover],
    'local (/var/lib/wiki)',
  ],
  [[unit, 'clone all wiki'], [leftover], 'unknown'],
  [
    ['primitive wiki ocf:heartbeat:Stateful', 'clone all wiki meta promotable=true'],
    [leftover],
    'replicated (by the service)',
  ],
  [[unit, ...volume], [leftover, written('/srv/wiki', 'replicated')], 'replicated (/srv/wiki, on n1 and n2)'],
  [[unit, ...volume], [written('/srv/wiki2'), written('/srv/wiki', 'replicated')], 'local (/srv/wiki2)'],
])('%j with the directories %j is %s', ([statements, directories, expected]) => {
  expect(dataOf(found(cluster([fence, ...statements, home]), directories))).toBe(expected);
});

const running = cluster([fence, unit, home]);

test('what another node has found counts only until the active node has looked', () => {
  expect(dataOf(running)).toBe('unknown');
  const moved = found(running, [leftover], 'n2');
  expect(dataOf(moved)).toBe('local (/var/lib/wiki)');
  expect(dataOf(found(moved, []))).toBe('unknown (no data found)');
});

const serviceIn = (cib: Cib): ServiceRow => {
  const { data } = servicesWithData(cib, factsOf(cib).report.resources)[0] ?? {};
  return {
    name: 'wiki',
    state: 'healthy',
    isCloned: false,
    resources: [],
    addresses: [],
    instances: [],
    ...(data && { data }),
  };
};

test('the analysis says that it assumes a service to have no data, until that has been declared', () => {
  const assumption = {
    text: 'wiki keeps no data on a local disk',
    fix: expect.stringContaining('set wiki --no-data') as string,
  };
  const inspected = serviceIn(found(running, []));
  // Scripts and metrics keep the value of release 0.7.0.
  expect(inspected.data).toMatchObject({ storage: 'none', isInferred: true });
  expect(dataAssumption([inspected])).toEqual(assumption);
  expect(dataAssumption([serviceIn(running)])).toEqual(assumption);
  expect(dataAssumption([serviceIn(cluster([fence, `${unit} meta data-storage=none`]))])).toBeUndefined();
});

test('replicating an anonymous volume is not advised, because its name differs on each node', () => {
  const { data } = serviceIn(found(running, [written(`/var/lib/docker/volumes/${'a'.repeat(64)}/_data`)]));
  expect(data?.fix).toMatch(/mount that in the Compose file, .* --data DIRECTORY /);
});

test('the loss of the node that has local data is not survived, and the fix is a command', async () => {
  const facts = factsOf(found(running, [leftover]));
  const losses = await analyzeLosses(facts, (cib, node) => Promise.resolve(strandedServices(cib, node, present)));
  expect(summarizeLosses(withLocalData(losses, facts), [])).toMatchObject({
    state: 'degraded',
    summary:
      'Would not survive the loss of n1: wiki keeps data in /var/lib/wiki on a local disk, so another node would start it without that data',
    fix: 'replicate it to a spare disk, with any other data that was not found: systole service set wiki --data /var/lib/wiki --disk DEVICE; if a failover does not need it: systole service set wiki --no-data',
  });
});

test('a planned move warns of the data that it leaves behind', () => {
  const before = found(running, [leftover]);
  const after = (line: string) => dataLeftBehind(factsOf(before), factsOf(settled(edited(before, [line]), present)));
  expect(after('resource move wiki n3')).toMatchObject([
    { text: 'wiki would run on n3 without the data in /var/lib/wiki on n1' },
  ]);
  expect(after('node standby n2')).toEqual([]);
});

test('a service that is bound to its node would not be recovered, and the fix is a command', async () => {
  const facts = factsOf(found(cluster([fence, `${unit} meta data-node=n1`]), [leftover]));
  const losses = await analyzeLosses(facts, (cib, node) => Promise.resolve(strandedServices(cib, node, present)));
  expect(summarizeLosses(withLocalData(losses, facts), [])).toMatchObject({
    summary:
      'Would not survive the loss of n1: wiki could not be recovered, because its data in /var/lib/wiki is only on n1',
    fix: expect.stringContaining('systole service set wiki --data /var/lib/wiki --disk DEVICE') as string,
  });
});
