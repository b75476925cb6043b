/** The shell, the API and the console report success only if a request was fulfilled, and stop no service that they were not asked to. */
import { type ConfigurationText, consoleRoutes, type Plan, routes } from '@systole/api';
import { commandRows } from '@systole/diagnostics/history/undo-candidates';
import { expect, test } from 'vitest';
import { linesToReplace } from '../../packages/console/page/model/form-lines.ts';
import { configurationRows } from '../../packages/daemon/src/http/request/rollback.ts';
import { configured } from '../../packages/diagnostics/test/support.ts';
import { OperatedCluster } from './operated-cluster.ts';

const file = `
property fencing-enabled=false
primitive web ocf:heartbeat:Dummy params state=good op monitor interval=10s
location home web 100: n1
`;

async function serving(more = ''): Promise<OperatedCluster> {
  const cluster = new OperatedCluster();
  expect(await cluster.shell('--wait apply -', file + more)).toBeUndefined();
  expect(cluster.running).toContain('web on n1');
  return cluster;
}

const changed = (cluster: OperatedCluster, text: string) => ({
  configuration: configured(text, cluster.nodes.node('n1').cib.configuration),
});

/** Each returns the error, if there is one. */
const drains = {
  shell: (cluster: OperatedCluster) => cluster.shell('--wait node standby n1'),
  'shell, until the next reboot': (cluster: OperatedCluster) => cluster.shell('--wait node standby n1 reboot'),
  console: async (cluster: OperatedCluster) => (await cluster.consoleOutcome({ lines: ['node standby n1'] })).text,
  api: async (cluster: OperatedCluster) => {
    const body = changed(cluster, 'location away web -inf: n1');
    return (await cluster.post(`${routes.replaceConfiguration.path}?wait=60000`, body)).error?.message;
  },
};

test.for(Object.entries(drains))('a drain is rolled back if the service starts nowhere else: %s', async ([, drain]) => {
  const cluster = await serving();
  cluster.failsToStart = (_, node) => node !== 'n1';
  expect(await drain(cluster)).toMatch(
    /^the change stopped web: start of web on n2 failed.* rolled back, and web recovered$/,
  );
  expect([...cluster.running]).toEqual(['web on n1']);
  expect(cluster.configuration).not.toMatch(/standby=on|away/);
});

test.for(Object.entries(drains))(
  'a drain succeeds if the second candidate starts the service: %s',
  async ([, drain]) => {
    const cluster = await serving();
    cluster.failsToStart = (_, node) => node === 'n2';
    expect(await drain(cluster)).toBeUndefined();
    expect([...cluster.running]).toEqual(['web on n3']);
  },
);

test('cluster stop keeps the node in service if its service starts nowhere else', async () => {
  const cluster = await serving();
  cluster.failsToStart = (_, node) => node !== 'n1';
  expect(await cluster.shell('--wait cluster stop')).toMatch(
    /rolled back, and web recovered\nThe daemon on n1 is still running/,
  );
  expect([...cluster.running]).toEqual(['web on n1']);
});

test('a forced drain is not rolled back', async () => {
  const cluster = await serving();
  cluster.failsToStart = () => true;
  expect(await cluster.shell('--force --wait node standby n1')).toBeUndefined();
  expect(cluster.configuration).toContain('standby=on');
});

test('a file that breaks a running service is rolled back', async () => {
  const cluster = await serving();
  cluster.failsToStart = () => cluster.configuration.includes('typo');
  expect(await cluster.shell('--wait apply -', file.replace('good', 'typo'))).toContain(
    'rolled back, and web recovered',
  );
  expect([...cluster.running]).toEqual(['web on n1']);
  expect(
    cluster.nodes.node('n1').cib.status.nodes.flatMap((node) => JSON.stringify(node).match(/fail-count/) ?? []),
  ).toEqual([]);
});

test('apply fails for as long as a resource of the file is down', async () => {
  const cluster = await serving();
  cluster.failsToStart = (resource) => resource === 'db';
  for (const _attempt of [1, 2])
    expect(await cluster.shell('--wait apply -', `${file}primitive db ocf:heartbeat:Dummy`)).toContain(
      'db is not running',
    );
  expect(await cluster.shell('--wait configure primitive other ocf:heartbeat:Dummy')).toBeUndefined();
});

test('a predictable stop of another service requires force', async () => {
  const cluster = await serving('primitive db ocf:heartbeat:Dummy\norder db-first Mandatory: db web');
  for (const line of [
    'node standby n1 n2 n3',
    'resource stop db',
    'configure location never db rule -inf: defined #uname',
  ])
    expect(await cluster.shell(line)).toMatch(/^this would stop .*web.*; nothing was changed/);
  const body = changed(cluster, 'property symmetric-cluster=false');
  for (const query of ['', '?wait=60000'])
    expect((await cluster.post(routes.replaceConfiguration.path + query, body)).error?.message).toMatch(
      /^this would stop .*web.*stops=accept/,
    );
  expect(await cluster.post<Plan>(consoleRoutes.plan, { lines: ['resource stop db'] })).toMatchObject({ asks: 'name' });
  expect(cluster.actions.filter((action) => action.startsWith('stop'))).toEqual([]);
  expect(await cluster.shell('--wait resource restart db')).toBeUndefined();
  expect(await cluster.shell('--wait resource stop db web')).toBeUndefined();
});

test('cluster stop requires force if a service cannot leave the node', async () => {
  const cluster = await serving('location only web rule -inf: #uname ne n1');
  expect(await cluster.shell('cluster stop')).toMatch(/^this would stop web; nothing was changed.*--force/s);
  expect([...cluster.running]).toEqual(['web on n1']);
  await cluster.shell('configure delete only');
  expect(await cluster.shell('--dry-run cluster stop')).toBeUndefined();
  expect(cluster.output.error).not.toContain('--force');
});

test('the API reports no outcome unless it has waited', async () => {
  const cluster = await serving();
  const body = changed(cluster, 'location never web rule -inf: defined #uname');
  const answer = await cluster.post(`${routes.replaceConfiguration.path}?stops=accept`, body);
  expect(Object.keys(answer)).toContain('version');
  expect(Object.keys(answer)).not.toContain('outcome');
  expect([...cluster.running]).toEqual([]);
});

test('stopping part of a service stops the rest without force', async () => {
  const cluster = await serving('primitive disk ocf:heartbeat:Dummy\ngroup site disk web');
  expect(await cluster.shell('--wait resource stop disk')).toBeUndefined();
  expect([...cluster.running]).toEqual([]);
});

test("the console reports what the shell would: a move that ends elsewhere, and an unmanaged resource's stop", async () => {
  const cluster = await serving();
  cluster.failsToStart = (_, node) => node === 'n2';
  expect(await cluster.consoleOutcome({ lines: ['resource move web n2'] })).toMatchObject({
    unmet: ['web is on n1', expect.stringMatching(/^start of web on n2 failed/)],
  });
  await cluster.shell('resource unmanage web');
  for (const verb of ['restart', 'stop'])
    expect(await cluster.consoleOutcome({ lines: [`resource ${verb} web`] })).toMatchObject({ isFulfilled: false });
});

test.for(['rsc_defaults resource-stickiness=7 priority=3', 'property batch-limit=7 migration-limit=3'])(
  "a value that is deleted in the console's editor is unset: %s",
  async (statement) => {
    const cluster = await serving(statement);
    const { items } = await cluster.get<ConfigurationText>(consoleRoutes.configuration);
    const item = items.find(({ text }) => text.includes('=7'));
    const lines = linesToReplace(item, item?.text.replace(/[\s\\]+[\w-]+=7/, '') ?? '');
    expect(await cluster.consoleOutcome({ lines })).toMatchObject({ isFulfilled: true });
    expect(cluster.configuration).toContain('=3');
    expect(cluster.configuration).not.toContain('=7');
  },
);

test("a truncated duration is refused, except from Pacemaker's tools and in an import", async () => {
  const cluster = await serving();
  expect(await cluster.shell('configure op_defaults timeout=1m30s')).toContain('write 90s');
  expect(await cluster.tool('crm_resource -r web --meta -p failure-timeout -v 1m30s')).toBeUndefined();
  const body = changed(cluster, 'op_defaults timeout=1m30s');
  expect((await cluster.post(`${routes.replaceConfiguration.path}?override=import`, body)).error).toBeUndefined();
  expect(await cluster.shell('node standby n3')).toBeUndefined();
});

test('a service without a running monitor is not healthy for long', async () => {
  const cluster = await serving('primitive blind ocf:heartbeat:Dummy op monitor interval=10s enabled=false');
  cluster.nodes.run(20_000);
  expect(await cluster.shell('status simple')).toBe('exit status 1');
  expect(cluster.output.out).toMatch(/blind is not monitored.* 1 of 2 services healthy/);
});

test.for([
  ['resource restart web', [], { result: 'succeeded' }],
  ['resource restart web', ['n1', 'n2', 'n3'], { result: 'failed', failedOn: 'n1' }],
  ['resource move web n2', [], { result: 'succeeded' }],
  ['resource move web n2', ['n2'], { result: 'failed', cause: expect.stringContaining('web failed to start on n2') }],
] as const)('"%s" is one entry with its outcome, if starts fail on %j', async ([line, failing, outcome]) => {
  const cluster = await serving();
  cluster.failsToStart = (_, node) => failing.some((one) => one === node);
  await cluster.consoleOutcome({ lines: [line] });
  const node = cluster.nodes.node('n1');
  expect(node.cib.status.outcomes).toMatchObject([{ service: 'web', command: line, ...outcome }]);
  expect(commandRows(configurationRows({ node })).filter(({ command }) => command?.includes('resource'))).toMatchObject(
    [{ command: line, epochs: { length: 2 }, outcome: { result: outcome.result } }],
  );
});
