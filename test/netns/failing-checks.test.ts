/** An application that is running but fails its health check, on real daemons. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { needs, skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { notHere, openCluster } from './cluster.ts';
import { recordOutageAlerts } from './outage-alerts.ts';

const pair = {
  nodes: ['n1', 'n2'],
  quorum: { two_node: true },
  settings: { initial_self_healing: true, timing: { profile: 'wan' } },
  agents: [join(root, 'test', 'netns', 'agents')],
};

const application = (startTimeout: string, meta = ''): string => `
primitive app ocf:trial:flaky params faults=FOLDER meta health-check=http://127.0.0.1:8080/health ${meta} op monitor interval=1s op start timeout=${startTimeout}
location home app 500: n1
property fencing-enabled=false
`;
const patiently = { timeout: 90_000, interval: 1000 };

describe('a failing health check', skipIf(notHere, needs('python3').unmet), () => {
  test('on one node moves the application, and a stop ends the wait, long before the start timeout', async () => {
    await using cluster = await openCluster(application('1h'), pair);
    const { lab } = cluster;
    const status = async (): Promise<string> => (await lab.trySystole('n1', ['status'])).stdout;
    expect(await cluster.runsOn('app')).toBe('n1');
    await lab.file('errs-n1', '');
    expect(await cluster.runsOn('app', 'n1', 'n1')).toBe('n2');

    await lab.file('errs-n2', '');
    await expect.poll(status, patiently).toMatch(/app is starting on n1.*until its health check passes/su);
    await lab.systole('n1', '--wait', 'resource', 'stop', 'app');
    await expect(lab.machine('n1').run('test', '-e', '/run/flaky.pid')).rejects.toThrow();
  }, 240_000);

  test('on all nodes leaves one copy running, which is recovered as usual after the check has passed', async () => {
    await using cluster = await openCluster(application('15s', 'health-check-tolerance=1h'), pair);
    const { lab } = cluster;
    const status = async (): Promise<string> => (await lab.trySystole('n1', ['status'])).stdout;
    const pid = (): Promise<string> => lab.machine('n2').run('cat', '/run/flaky.pid');
    expect(await cluster.runsOn('app')).toBe('n1');
    const file = await lab.file('unhealthy', '');
    await expect.poll(status, patiently).toMatch(/app is failing its health check on n1.*tolerated for 3600 s/su);
    await lab.systole('n1', 'resource', 'meta', 'app', 'delete', 'health-check-tolerance');
    await expect.poll(status, patiently).toMatch(/app is running on n2, but is unhealthy.*status 500.*dependency/su);
    const kept = await pid();
    await lab.settled(pair.nodes);
    await rm(file);
    await expect.poll(status, patiently).toContain('app is running on n2 after a failure');
    expect(await pid()).toBe(kept);

    await lab.file('errs-n2', '');
    await expect.poll(status, patiently).toContain('app is running on n1 after a failure');
  }, 240_000);

  test('does not restart an application that is busy', async () => {
    await using cluster = await openCluster(application('15s'), pair);
    const { lab } = cluster;
    const status = async (): Promise<string> => (await lab.trySystole('n1', ['status'])).stdout;
    const pid = (): Promise<string> => lab.machine('n1').run('cat', '/run/flaky.pid');
    expect(await cluster.runsOn('app')).toBe('n1');
    const before = await pid();
    const file = await lab.file('busy', '');
    await expect.poll(status, patiently).toContain('the service is busy; tolerated for 60 s');
    await rm(file);
    await expect.poll(status, patiently).not.toContain('failing its health check');
    expect(await pid()).toBe(before);
  }, 240_000);

  test.for(['hot-standby=true allow-duplicates=true', 'interleave=true'])(
    'of a clone with %s on all nodes restarts only one instance',
    { timeout: 240_000 },
    async (meta) => {
      const clone = `clone web app meta ${meta}`;
      await using cluster = await openCluster(application('5s').replace(/^location.*$/mu, clone), pair);
      const { lab } = cluster;
      const status = async (): Promise<string> => (await lab.trySystole('n1', ['status', 'full'])).stdout;
      const pid = (): Promise<string> => lab.machine('n2').run('cat', '/run/flaky.pid');
      await lab.settled(pair.nodes);
      const before = await pid();
      await lab.file('unhealthy', '');
      await expect.poll(status, patiently).toContain('unhealthy on n1');
      await expect.poll(status, patiently).toContain('it fails on every node, so this instance is left running');
      expect(await pid()).toBe(before);
    },
  );

  test('that is tolerated for more than 30 s sends one outage alert, and another when it passes again', async () => {
    await using cluster = await openCluster(application('15s', 'health-check-tolerance=1h'), pair);
    const { lab } = cluster;
    await cluster.runsOn('app');
    const alerts = await recordOutageAlerts(lab);
    const file = await lab.file('unhealthy', '');
    await expect.poll(alerts, patiently).toEqual(['app 7']);
    expect((await lab.trySystole('n1', ['resilience'])).stdout).toContain('app is failing health checks');
    await rm(file);
    await expect.poll(alerts, patiently).toEqual(['app 7', 'app 0']);
  }, 240_000);
});
