/** What the shell, the console and Pacemaker's tools do about a change that would interrupt the run of a job. */
import { consoleRoutes, type Plan } from '@systole/api';
import { recordChange } from '@systole/services/jobs/records';
import { expect, test } from 'vitest';
import { awaitRunsBefore } from '../../packages/daemon/src/http/request/awaited-runs.ts';
import { OneNode } from '../../packages/daemon/test/http/one-node.ts';
import { OperatedCluster } from './operated-cluster.ts';

const statements = `property fencing-enabled=false
primitive payroll ocf:systole:job params command=pay schedule=monthly
location home payroll 100: n2`;

async function whileRunning(node = 'n2') {
  const cluster = new OperatedCluster();
  expect(await cluster.shell('--wait configure load update -', statements.replace('n2', node))).toBeUndefined();
  const store = (result?: 'succeeded'): void => {
    const { cib } = cluster.nodes.node('n1');
    const runs = [{ id: 'a', node, trigger: 'request', startedAt: 1, ...(result && { result }) } as const];
    const change = recordChange(cib, 'payroll', cib.status.jobs?.['payroll'], { runs });
    expect(cluster.nodes.ask('n1', { type: 'change', change, user: 'root', command: 'run' })).toMatchObject({
      ok: true,
    });
  };
  store();
  return { cluster, store };
}

test.for(['node standby n2', 'configure location away payroll -inf: n2'])(
  '"%s" does not interrupt a run without --force',
  async (line) => {
    const { cluster } = await whileRunning();
    expect(await cluster.shell(`--wait=1s ${line}`)).toContain('would interrupt the run of the job payroll on n2');
    expect(cluster.actions).not.toContain('stop payroll on n2');
    expect(await cluster.shell(`--force --wait ${line}`)).toBeUndefined();
    expect(cluster.actions).toContain('stop payroll on n2');
  },
);

test('a change is made as soon as the run has ended', async () => {
  const { cluster, store } = await whileRunning();
  cluster.beforeRequest = () => {
    if (!cluster.output.error.includes('waiting up to')) return;
    cluster.beforeRequest = () => undefined;
    store('succeeded');
  };
  expect(await cluster.shell('--wait node standby n2')).toBeUndefined();
  expect(cluster.actions).toContain('stop payroll on n2');
});

test('the console asks for a typed confirmation, and a stop of the job itself needs none', async () => {
  const { cluster } = await whileRunning();
  const plan = await cluster.post<Plan>(consoleRoutes.plan, { lines: ['node standby n2'] });
  expect(plan.asks).toBe('name');
  expect(plan.findings.map(({ text }) => text)).toContain('this would interrupt the run of the job payroll on n2');
  expect(await cluster.shell('--wait service stop payroll')).toBeUndefined();
});

test('cluster stop waits for a run on the last node too', async () => {
  const { cluster } = await whileRunning('n1');
  expect(await cluster.shell('configure property no-quorum-policy=freeze')).toBeUndefined();
  for (const node of ['n2', 'n3']) cluster.nodes.crash(node);
  cluster.nodes.run(10_000);
  expect(await cluster.shell('--wait=1s cluster stop')).toContain('would interrupt the run of the job payroll on n1');
});

test.for(['crm_standby -N n2 -v on', 'crm_standby -N n2 -v on -l reboot', 'crm_resource --ban -r payroll -N n2'])(
  '"%s" waits until the run has ended',
  async (line) => {
    const { cluster, store } = await whileRunning();
    const call = cluster.tool(line);
    const endsAt = cluster.nodes.now() + 3000;
    await expect.poll(() => cluster.nodes.now(), { timeout: 20_000 }).toBeGreaterThan(endsAt);
    expect(cluster.actions).not.toContain('stop payroll on n2');
    store('succeeded');
    expect(await call).toBeUndefined();
    expect(cluster.actions).toContain('stop payroll on n2');
  },
);

test.for([
  ['crm_resource --ban -r payroll -N n2 --force', ''],
  ['crm_resource --ban -r payroll -N n2', 'an-agent'],
] as const)('"%s" by "%s" does not wait', async ([line, instance]) => {
  const { cluster } = await whileRunning();
  expect(await cluster.tool(line, instance)).toBeUndefined();
  expect(cluster.actions).toContain('stop payroll on n2');
});

test('a tool is refused if the run does not end', async () => {
  const { cluster } = await whileRunning();
  const backend = { ...new OneNode().backend, node: cluster.nodes.node('n1') };
  const call = { program: 'crm_standby', readsAll: true, signal: new AbortController().signal };
  const answer = (values: Record<string, string>) =>
    awaitRunsBefore(backend, { type: 'setAttributes', node: 'n2', values }, call, 1);
  expect(await answer({ standby: 'on' })).toMatchObject({
    code: 'refused',
    message: expect.stringContaining('job payroll on n2'),
  });
  expect([await answer({ standby: 'off' }), await answer({ '#health-disk': 'red' })]).toEqual([undefined, undefined]);
});
