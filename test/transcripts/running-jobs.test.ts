/** What the shell and the console do about a change that would interrupt the run of a job. */
import { consoleRoutes, type Plan } from '@systole/api';
import { recordChange } from '@systole/services/jobs/records';
import { expect, test } from 'vitest';
import { OperatedCluster } from './operated-cluster.ts';

const statements = `property fencing-enabled=false
primitive payroll ocf:systole:job params command=pay schedule=monthly
location home payroll 100: n2`;

async function whileRunning() {
  const cluster = new OperatedCluster();
  expect(await cluster.shell('--wait configure load update -', statements)).toBeUndefined();
  const store = (result?: 'succeeded'): void => {
    const { cib } = cluster.nodes.node('n1');
    const runs = [{ id: 'a', node: 'n2', trigger: 'request', startedAt: 1, ...(result && { result }) } as const];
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
