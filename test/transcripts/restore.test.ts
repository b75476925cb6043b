/** `systole restore` on a running node. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { copyRecordOf, emptyCib, emptyCopyRecord, exportCib } from '@systole/cib';
import { afterAll, expect, test } from 'vitest';
import { packBackup, unpackBackup } from '../../packages/cli/src/commands/backup/archive.ts';
import { testConfiguration } from '../../packages/cli/src/commands/backup/test-cluster.ts';
import { node } from '../../packages/services/test/definition/support.ts';
import { configured } from '../../packages/cli/test/support.ts';
import { OperatedCluster } from './operated-cluster.ts';

const directory = mkdtempSync(join(tmpdir(), 'systole-restore-'));
afterAll(() => rmSync(directory, { recursive: true }));

async function restore(
  cluster: OperatedCluster,
  script: string,
  { flags = '', origin = '', extra = '', more = {} } = {},
) {
  await cluster.shell('--json status');
  const status = JSON.parse(cluster.output.out) as { readonly cluster: string };
  const [settings, file] = [join(directory, 'systole.yaml'), join(directory, 'backup')];
  const backup = packBackup({
    cluster: origin === '' ? status.cluster : origin,
    node: 'n1',
    nodes: ['n1'],
    directories: [],
    createdAt: '2026-01-01T00:00:00.000Z',
    cibVersion: '0.3.0',
    configuration: exportCib({ ...emptyCib, configuration: configured(`property fencing-enabled=false\n${script}`) }),
    ...more,
    settings: '',
    directory,
    files: [{ place: 'absolute', path: join(directory, 'certificate'), mode: 0o600, content: '' }],
  });
  writeFileSync(settings, '');
  writeFileSync(file, backup);
  return cluster.shell(`--config ${settings} ${flags} restore ${file} ${extra}`.trim().replaceAll(/ +/gu, ' '));
}

test('an empty cluster gets the configuration without a prompt, but not a member that has been removed', async () => {
  const cluster = new OperatedCluster();
  expect(
    await restore(cluster, 'node gone\nnode n1 attributes rack=a\nnode far:remote\nprimitive web systemd:web'),
  ).toBeUndefined();
  expect(cluster.configuration).toContain('rack=a');
  expect(cluster.output.error).not.toMatch(/(?:n1|far) is in the backup/u);
  expect(cluster.output.error).toContain('gone is in the backup, but is not a node now');
  expect(cluster.output.out).not.toContain('stonith verify');
  expect(cluster.configuration).toContain('primitive web');
  expect(cluster.configuration).not.toContain('gone');
  expect(existsSync(join(directory, 'certificate'))).toBe(false);
});

test.for([
  [['n3'], false],
  [['n2', 'n3'], true],
  [[], true],
] as const)('a service that the backup binds to n2, with files on %j, starts: %s', async ([holders, starts]) => {
  const nodes = ['n1', 'n2', 'n3'].map((name) => node(name, { hasStoredData: holders.some((one) => one === name) }));
  const cluster = new OperatedCluster();
  cluster.surveys = nodes;
  const script = 'primitive web systemd:web meta data-node=n2\nprimitive shop systemd:shop';
  const refusal = starts ? undefined : expect.stringContaining('systole service abandon-data web n3');
  // The restore is repeated on each node, for its secrets.
  for (const flags of ['--wait', '--wait --force']) expect(await restore(cluster, script, { flags })).toEqual(refusal);
  const stopped = cluster.configuration.split('primitive ').filter((one) => one.includes('target-role=Stopped'));
  expect(stopped).toEqual(starts ? [] : [expect.stringMatching(/^web /u)]);
});

test('resources are replaced only after a confirmation, and removed only with --prune', async () => {
  const cluster = new OperatedCluster();
  await restore(cluster, 'primitive web systemd:web');
  expect(await restore(cluster, 'primitive web systemd:web')).toBeUndefined();
  expect(await restore(cluster, 'primitive shop systemd:shop', { extra: '--prune' })).toContain(
    'Replace the configuration',
  );
  expect(await restore(cluster, 'primitive shop systemd:shop', { flags: '--dry-run' })).toBeUndefined();
  expect(cluster.configuration).not.toContain('shop');
  expect(await restore(cluster, 'primitive shop systemd:shop', { flags: '--force' })).toContain('the file omits web');
  expect(await restore(cluster, 'primitive shop systemd:shop', { flags: '--force', extra: '--prune' })).toBeUndefined();
  expect(cluster.configuration).toContain('primitive shop');
});

test("another cluster's backup needs --force, and --test is refused on a production cluster", async () => {
  const cluster = new OperatedCluster();
  const script = 'primitive web systemd:web';
  expect(await restore(cluster, script, { extra: '--test' })).toContain('run restore --test on spare machines');
  expect(await restore(cluster, script, { origin: 'other' })).toContain('is a backup of cluster other');
  expect(cluster.configuration).not.toContain('primitive');
  expect(await restore(cluster, script, { origin: 'other', flags: '--force' })).toBeUndefined();
});

test('a test cluster has nothing that could act on the original', () => {
  const { resources, constraints, alerts, fencingLevels } = testConfiguration(
    configured(`primitive web systemd:web
primitive power stonith:fence_ipmilan
fencing_topology n1: power
location home web 10: n1
rsc_ticket site web-ticket: web
alert mail /bin/true`),
  );
  expect([...resources, ...constraints, ...alerts, ...fencingLevels].map(({ id }) => id)).toEqual(['web', 'home']);
});

test('a backup from before access control was enabled does not turn it off', async () => {
  const cluster = new OperatedCluster();
  await restore(cluster, 'primitive web systemd:web');
  const rules = 'role viewer read cib\nacl_target alice viewer\nproperty enable-acl=true';
  expect(await cluster.shell('configure load update -', rules)).toBeUndefined();
  expect(await restore(cluster, 'primitive shop systemd:shop', { flags: '--force', extra: '--prune' })).toBeUndefined();
  expect(cluster.configuration).toContain('primitive shop');
  expect(cluster.configuration).toContain('enable-acl=true');
  expect(cluster.configuration).toContain('acl_target alice');
});

test("a rebuilt cluster does not trust the backup's record of which Redis is the newest", async () => {
  const cluster = new OperatedCluster();
  const record = 'property systole-replication: systole_db_REPL_INFO="term=2 in-sync=n1,n2" other=kept';
  expect(await restore(cluster, `primitive web systemd:web\n${record}`)).toBeUndefined();
  expect(cluster.configuration).toContain('other=kept');
  expect(cluster.configuration).not.toContain('in-sync');
});

const databases = `primitive db ocf:systole:pgsql params node_list="n1 n2"
clone dbs db meta promotable=true
primitive cache ocf:systole:redis
clone caches cache meta promotable=true`;
const saved = { ...emptyCopyRecord, copies: { n1: 'primary', n2: 'outdated' } };

test.for([
  ['its own', '', { copies: { db: { ...saved, requests: { n2: 'promote' } }, cache: saved } }],
  ['the configuration', 'node n1 attributes db-data-status=LATEST\nnode n2 attributes db-data-status=DISCONNECT', {}],
] as const)(
  "a rebuilt cluster takes only PostgreSQL's record from a backup that has it in %s field",
  async ([, nodes, more]) => {
    const cluster = new OperatedCluster();
    const recordOf = (resource: string) => copyRecordOf(cluster.nodes.node('n2').cib, resource);
    expect(await restore(cluster, `${nodes}\n${databases}`, { more })).toBeUndefined();
    expect([recordOf('db'), recordOf('cache')]).toEqual([saved, emptyCopyRecord]);
    expect(await cluster.tool('systole-copies set-status db n2 DISCONNECT HOLD', 'db')).toBeUndefined();
    expect(await restore(cluster, `${nodes}\n${databases}`, { more })).toBeUndefined();
    expect(recordOf('db').copies).toEqual({ n1: 'primary', n2: 'held' });
  },
);

test('a backup that would be incomplete fails, and keeps the earlier file, unless it is forced', async () => {
  const [cluster, etc] = [new OperatedCluster(), mkdtempSync(join(directory, 'etc-'))];
  const [settings, file] = [join(etc, 'systole.yaml'), join(directory, 'incomplete')];
  writeFileSync(settings, 'cluster: web');
  writeFileSync(join(etc, 'bundle.pem'), Buffer.alloc(2 ** 20 + 1));
  writeFileSync(file, 'earlier');
  expect(await cluster.shell(`--config ${settings} backup ${file}`)).toContain('bundle.pem: it is larger than 1 MiB');
  expect(readFileSync(file, 'utf8')).toBe('earlier');
  expect(await cluster.shell(`--config ${settings} --force backup ${file}`)).toBeUndefined();
  expect(cluster.output.error).toContain('the backup does not include');
  expect(unpackBackup(readFileSync(file), file).settings).toBe('cluster: web');
});
