/** Health checks under the executors that are not cluster members, and with faults of the process that runs them. */
import { statSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import type { Lab } from '../lab/cluster.ts';
import { nginxImage as web, Podman } from '../lab/podman.ts';
import { RemoteMachine } from '../lab/remote-machine.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';

const fencing = 'primitive power stonith:fence_netns params socket=POWER\nproperty fencing-enabled=true';
const { unmet } = needs(
  'podman',
  'runc',
  'iptables',
  '/bin/busybox',
  'nginx',
  '/usr/lib/ocf/resource.d/heartbeat/podman',
);

/** Its check fails once whenever the file is created. */
const application = (file: string): string =>
  `primitive app ocf:systole:dummy op monitor interval=2s meta health-check="! rm ${file}"`;

const statusOf = async (lab: Lab): Promise<string> => (await lab.trySystole('n1', ['status'])).stdout;
const recovered = /app is running on \S+ after a failure.*health check failed/su;
const patiently = { timeout: 40_000, interval: 1000 };

describe('a failed health check restarts a service', skipIf(notHere), () => {
  test('on a remote node', async () => {
    await using cluster = await openCluster(fencing);
    const { lab } = cluster;
    const remote = await RemoteMachine.add(lab, 'r1');
    try {
      await lab.systole('n1', 'remote', 'add', 'r1', lab.address('r1'));
      await lab.settled(['n1', 'r1']);
      const text = `${application(`${lab.folder}/fault`)}\nlocation home app inf: r1`;
      await lab.systole('n1', '--wait', 'configure', 'load', 'update', await lab.file('app.crm', text));
      expect(await cluster.runsOn('app')).toBe('r1');
      await lab.machine('r1').run('touch', `${lab.folder}/fault`);
      await expect.poll(() => statusOf(lab), patiently).toMatch(recovered);
    } finally {
      await remote.kill();
    }
  });

  test('in a bundle', skipIf(notHere, unmet), async () => {
    await using podman = await Podman.with({ web });
    const text = `${fencing} systole-bundles=true\n${application('/fault')}\nbundle box podman image=localhost/web primitive app`;
    await using cluster = await openCluster(text, { prepare: podman.prepare });
    const { lab } = cluster;
    const host = await cluster.runsOn('box-0');
    await lab.settled(['n1', 'box-0']);
    await lab.machine(host).run('podman', 'exec', 'box-podman-0', '/bin/sh', '-c', ': >/fault');
    await expect.poll(() => statusOf(lab), patiently).toMatch(recovered);
  });
});

test('faults of the resident process and of the daemon do not fail a checked service', skipIf(notHere), async () => {
  await using cluster = await openCluster('property fencing-enabled=false', { nodes: ['n1'] });
  const { lab } = cluster;
  const checks = `${lab.folder}/checks`;
  const text = `primitive app ocf:systole:dummy op monitor interval=1s meta health-check="echo >>${checks}; sleep 1"`;
  await lab.systole('n1', '--wait', 'configure', 'load', 'update', await lab.file('app.crm', text));
  const node = await cluster.runsOn('app');
  const machine = lab.machine(node);
  const resident = async (): Promise<string> => (await machine.run('pgrep', '-x', 'systole-agents')).trim();
  /** Returns just after a check has begun. */
  const nextChecks = async (count: number): Promise<void> => {
    const { size } = statSync(checks);
    await expect.poll(() => statSync(checks).size, { timeout: 90_000 }).toBeGreaterThanOrEqual(size + count);
  };
  const pids = new Set<string>();
  for (const fault of ['-KILL', '-STOP', 'daemon']) {
    await nextChecks(2);
    const pid = await resident();
    pids.add(pid);
    await machine.run('kill', fault === 'daemon' ? '-STOP' : fault, pid);
    if (fault !== 'daemon') continue;
    await lab.signalDaemon(node, 'KILL');
    await lab.daemon(node).ended;
    await lab.startDaemon(node);
  }
  await nextChecks(2);
  expect(await resident()).toMatch(/^\d+$/u);
  expect(pids.add(await resident()).size).toBe(4);
  expect(await statusOf(lab)).not.toMatch(/fail|degraded/iu);
});
