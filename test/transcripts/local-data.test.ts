/** No command and no failure separates a service from its local data, until an operator gives that data up. */
import { expect, test } from 'vitest';
import { OperatedCluster } from './operated-cluster.ts';

const definition = 'property fencing-enabled=false\nprimitive server ocf:heartbeat:Dummy\ngroup wiki server';

async function withDataOnN2(): Promise<OperatedCluster> {
  const cluster = new OperatedCluster();
  expect(await cluster.shell('--wait configure load update -', `${definition} meta data-node=n2`)).toBeUndefined();
  expect([...cluster.running]).toEqual(['server on n2']);
  return cluster;
}

test.for(['wiki n1', 'wiki'])('"resource move %s" is refused, even with --force', async (target) => {
  const cluster = await withDataOnN2();
  expect(await cluster.shell(`--force resource move ${target}`)).toMatch(
    /wiki cannot leave n2, .*service abandon-data wiki/u,
  );
  expect(cluster.actions).toEqual(['start server on n2']);
});

test('the service waits for its node, and the status says so', async () => {
  const cluster = await withDataOnN2();
  expect(await cluster.tool('crm_standby -N n2 -v on')).toBeUndefined();
  expect([...cluster.running]).toEqual([]);
  await cluster.shell('status');
  const status = cluster.output.out.replaceAll(/\s+/gu, ' ');
  expect(status).toContain('waiting for n2, which has the only copy of the data and is in standby');
  expect(status).toContain('systole service abandon-data wiki NODE');
  expect(await cluster.shell('--wait node online n2')).toBeUndefined();
  expect(cluster.actions).toEqual(['start server on n2', 'stop server on n2', 'start server on n2']);
});

test('abandon-data binds the service to the new node, also when the old one returns', async () => {
  const cluster = await withDataOnN2();
  expect(await cluster.tool('crm_standby -N n2 -v on')).toBeUndefined();
  expect(await cluster.shell('service abandon-data wiki n9')).toMatch(/there is no node "n9"/u);
  expect(await cluster.shell('service abandon-data wiki n3')).toMatch(/Use --force/u);
  expect(await cluster.shell('--force --wait service abandon-data wiki n3')).toBeUndefined();
  expect(await cluster.shell('--wait node online n2')).toBeUndefined();
  expect([...cluster.running]).toEqual(['server on n3']);
  expect(cluster.configuration).toMatch(/data-node=n3 data-storage=local/u);
});

test('a file that leaves the node out does not release the service', async () => {
  const cluster = await withDataOnN2();
  expect(await cluster.shell('apply -', definition)).toBeUndefined();
  expect(cluster.configuration).toContain('data-node=n2');
});

test.for(['remove', 'replace'])(
  '"cluster %s" refuses the node, even with --force and a stopped service',
  async (verb) => {
    const cluster = await withDataOnN2();
    expect(await cluster.shell('--wait resource stop wiki')).toBeUndefined();
    expect(await cluster.shell(`--force cluster ${verb} n2 --drain`)).toMatch(
      /n2 has the only copy of the data of wiki/u,
    );
  },
);

test('the status names the node on which a service has left its data', async () => {
  const cluster = new OperatedCluster();
  const script = 'property fencing-enabled=false\nprimitive wiki systemd:wiki\nlocation home wiki 100: n1';
  expect(await cluster.shell('--wait configure load update -', script)).toBeUndefined();
  await cluster.shell('status');
  expect(cluster.output.out).not.toContain('local data');
  expect(await cluster.shell('--wait resource move wiki n2')).toBeUndefined();
  expect(await cluster.tool(['attrd_updater', '-n', '#local-data-wiki', '-U', '1000'])).toBeUndefined();
  await cluster.shell('status');
  expect(cluster.output.out).toContain('wiki is running on n2 without the local data that it has left on n1');
});

test.for([
  ['resource meta wiki set data-node n1', undefined],
  ['apply -', `${definition} meta data-node=n1`],
  ['configure load update -', `${definition} meta data-node=n1`],
] as const)('"%s" cannot name another node, even with --force', async ([line, input]) => {
  const cluster = await withDataOnN2();
  expect(await cluster.shell(`--force ${line}`, input)).toMatch(/its data on n2, .*service abandon-data wiki n1/su);
  expect(cluster.actions).toEqual(['start server on n2']);
});

test('going back to an earlier configuration keeps the service with its current data', async () => {
  const cluster = await withDataOnN2();
  const { epoch } = cluster.nodes.node('n1').cib.version;
  expect(await cluster.shell('--force --wait service abandon-data wiki n3')).toBeUndefined();
  expect(await cluster.shell('resource meta wiki set note later')).toBeUndefined();
  expect(await cluster.shell(`--wait history restore ${epoch}`)).toBeUndefined();
  expect(cluster.configuration).not.toContain('later');
  expect([...cluster.running]).toEqual(['server on n3']);
});

test('saved definitions create the service where its data is', async () => {
  const cluster = await withDataOnN2();
  await cluster.shell('configure save --definitions -');
  const rebuilt = new OperatedCluster();
  expect(await rebuilt.shell('--wait apply -', cluster.output.out)).toBeUndefined();
  expect([...rebuilt.running]).toEqual(['server on n2']);
});

test('a new service with local data must name its node', async () => {
  const cluster = new OperatedCluster();
  expect(await cluster.shell('apply -', `${definition} meta data-storage=local`)).toContain('meta data-node=NODE');
});

test('a file that renames the service must keep its node', async () => {
  const cluster = new OperatedCluster();
  const file = (id: string, meta = '') => `property fencing-enabled=false\nprimitive ${id} systemd:notes ${meta}`;
  expect(await cluster.shell('apply -', file('memo', 'meta data-node=n2 target-role=Stopped'))).toBeUndefined();
  expect(await cluster.shell('apply --prune -', file('wiki'))).toContain('wiki has its data on n2');
  expect(await cluster.shell('apply --prune -', file('wiki', 'meta data-node=n2'))).toBeUndefined();
});

test('a service that is created again must use the node that last had its data', async () => {
  const cluster = await withDataOnN2();
  expect(await cluster.shell('--force --wait service abandon-data wiki n3')).toBeUndefined();
  expect(await cluster.shell('--wait resource stop wiki')).toBeUndefined();
  expect(await cluster.shell('--force --wait configure delete wiki server')).toBeUndefined();
  expect(await cluster.shell('--force apply -', `${definition} meta data-node=n2`)).toContain(
    'last had its data on n3',
  );
  expect(await cluster.shell('--wait apply -', `${definition} meta data-node=n3`)).toBeUndefined();
  expect([...cluster.running]).toEqual(['server on n3']);
});

test('neither an older file nor the history takes back the declaration of local data', async () => {
  const cluster = new OperatedCluster();
  const old = `${definition} meta data-storage=none`;
  expect(await cluster.shell('--wait apply -', old)).toBeUndefined();
  const { epoch } = cluster.nodes.node('n1').cib.version;
  expect(
    await cluster.shell('--wait apply -', `${definition} meta data-storage=local data-node=n2 note=x`),
  ).toBeUndefined();
  expect(await cluster.shell('apply -', old)).toContain('wiki has its data on n2');
  expect(await cluster.shell(`--wait history restore ${epoch}`)).toBeUndefined();
  expect(cluster.configuration).toMatch(/^(?=.*data-node=n2)(?=.*data-storage=local)(?!.*note=x)/su);
});

test.for(['resource meta wiki delete data-node', 'resource meta wiki set data-node n1'])(
  'not even a forced "%s" releases the service',
  async (line) => {
    const cluster = await withDataOnN2();
    expect(await cluster.shell(`--force ${line}`)).toContain('wiki has its data on n2');
  },
);

test('a removed service gets its record back, also from a configuration that is older than the record', async () => {
  const cluster = new OperatedCluster();
  expect(await cluster.shell('--wait apply -', `${definition} meta target-role=Stopped`)).toBeUndefined();
  const { epoch } = cluster.nodes.node('n1').cib.version;
  expect(await cluster.shell('resource meta wiki set data-node n2')).toBeUndefined();
  expect(await cluster.shell('resource meta server set data-mounts /srv')).toBeUndefined();
  expect(await cluster.shell('--force --wait configure delete wiki server')).toBeUndefined();
  expect(await cluster.shell('--force apply -', definition)).toContain('wiki last had its data on n2');
  expect(await cluster.shell(`--force history restore ${epoch}`)).toBeUndefined();
  expect(cluster.configuration).toMatch(/^(?=.*data-node=n2)(?=.*data-mounts="\/srv")/su);
});

test('only a forced edit removes a mount from the record', async () => {
  const cluster = new OperatedCluster();
  const file = `${definition} meta data-storage=shared`;
  expect(await cluster.shell('--wait apply -', file)).toBeUndefined();
  const { epoch } = cluster.nodes.node('n1').cib.version;
  expect(await cluster.shell('resource meta server set data-mounts /srv')).toBeUndefined();
  expect(await cluster.shell('--force apply -', `${file} note=x`)).toBeUndefined();
  expect(await cluster.shell(`--force history restore ${epoch}`)).toBeUndefined();
  expect(cluster.configuration).toMatch(/^(?=.*data-mounts="\/srv")(?=.*data-storage=shared)(?!.*note=x)/su);
  expect(await cluster.shell('resource meta server delete data-mounts')).toContain('start on an empty mount point');
  expect(await cluster.shell('--force resource meta server delete data-mounts')).toBeUndefined();
});
