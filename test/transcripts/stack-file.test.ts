/** `export`, `apply` and the service commands, for services that were added without a stored definition. */
import { expect, test } from 'vitest';
import { OperatedCluster } from './operated-cluster.ts';

const service = (name: string, meta = ''): string =>
  `primitive ${name}-server ocf:systole:command params command=${name} environment="PORT=80 A=b C=d" op monitor interval=1s
group ${name} ${name}-server meta systole-service=${name} systole-role=main ${meta}`;

async function clusterWith(...statements: readonly string[]): Promise<OperatedCluster> {
  const cluster = new OperatedCluster();
  const script = ['property fencing-enabled=false', ...statements].join('\n');
  expect(await cluster.shell('--wait configure load update -', script)).toBeUndefined();
  return cluster;
}

async function printed(cluster: OperatedCluster, line: string, input?: string): Promise<string> {
  expect(await cluster.shell(line, input)).toBeUndefined();
  return cluster.output.out;
}

test('an export declares the local data that was found, asks for any other, and changes nothing', async () => {
  const cluster = await clusterWith(service('wiki', 'data-node=n2'), service('jobs'), 'primitive hand systemd:hand');
  const file = await printed(cluster, 'export');
  expect(file.slice(file.indexOf('\n  wiki:'))).toContain('local-data: true');
  expect(file.match(/^# \w+(?=: its data location is not declared.*"no-data: true")/gm)).toEqual(['# hand', '# jobs']);
  expect(file).not.toMatch(/(?:jobs|wiki)-server|hand: .*manual edit/);
  expect(await printed(cluster, 'apply -', file)).toContain('the cluster matches the file');
});

test('export and service show mask the same variables, and a new service names all that are masked', async () => {
  const cluster = await clusterWith(service('jobs', 'data-storage=none'));
  const shown = await printed(cluster, 'service show jobs');
  expect(shown).toMatch(/PORT=80\n.*A=\*{6}/);
  expect(shown).not.toContain('jobs-server');
  const file = await printed(cluster, 'export');
  expect(file).toMatch(/PORT: '80'\s+A: '\*{6}'/);
  expect(await (await clusterWith()).shell('apply -', file)).toMatch(
    /nothing was changed.*--env A of jobs.*--env C of jobs/s,
  );
});

test('apply fails if an unchanged service is down, unless it was stopped on request', async () => {
  const cluster = await clusterWith(service('wiki', 'data-node=n2'));
  const file = await printed(cluster, 'export');
  expect(await cluster.tool('crm_standby -N n2 -v on')).toBeUndefined();
  expect(await cluster.shell('apply -', file)).toMatch(/a service is down:\s+wiki: /);
  await printed(cluster, '--wait service stop wiki');
  expect(await printed(cluster, 'apply -', file)).toContain('the cluster matches the file');
});

test('a move that fails reports its own cause, and no other service', async () => {
  const cluster = await clusterWith(service('wiki', 'data-node=n2'), service('jobs'), 'location away jobs -inf: n3');
  expect(await cluster.tool('crm_standby -N n2 -v on')).toBeUndefined();
  const banned = await cluster.shell('service move jobs n3');
  expect(banned).toMatch(/away/);
  expect(banned).not.toContain('wiki');
  await printed(cluster, '--wait service stop jobs');
  expect(await cluster.shell('service move jobs n1')).toMatch(/service explain jobs.*stopped on request/s);
});

test('an export fails if it cannot ask the nodes which networks PostgreSQL admits', async () => {
  const cluster = await clusterWith(
    'primitive pgsql ocf:systole:pgsql params node_list="n1 n2" master_ip=10.0.0.9 config=/etc/postgresql/15/main/postgresql.conf',
    'clone database pgsql meta promotable=true target-role=Stopped',
    'primitive address ocf:systole:vip params ip=10.0.0.9',
    'colocation address-with-primary inf: address database:Promoted',
  );
  expect(await cluster.shell('export')).toBe('no answer to gather');
  expect(cluster.output.out).toBe('');
});

test('no file removes a service without --prune, whatever is forced', async () => {
  const cluster = await clusterWith(service('wiki', 'data-storage=none'));
  const statements = 'primitive spare ocf:heartbeat:Dummy';
  for (const file of ['services: {}', statements])
    for (const line of ['apply -', '--force apply -', 'configure apply -'])
      expect(await cluster.shell(line, file)).toMatch(/the file omits wiki; nothing was changed.*--prune/);
  expect(cluster.configuration).toContain('wiki');
  await printed(cluster, 'apply --prune -', statements);
  expect(cluster.configuration).not.toContain('wiki');
});
