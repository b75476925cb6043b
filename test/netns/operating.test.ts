/** Rare operations that must work when they are needed: creating a cluster, losing most of it, and crash-testing it. */
import { join } from 'node:path';
import type { StatusReport } from '@systole/api';
import { describe, expect, test } from 'vitest';
import { Lab } from '../lab/cluster.ts';
import { labProgram } from '../lab/programs.ts';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster, web } from './cluster.ts';

describe('an operator', skipIf(notHere), () => {
  test('creates a two-node cluster with init and join', async () => {
    const lab = await Lab.open({ nodes: ['n1', 'n2'] });
    try {
      const folder = (node: string): string => join(lab.folder, node);
      const options = (node: string): readonly string[] => [
        '--address',
        lab.address(node),
        '--node',
        node,
        '--dir',
        folder(node),
      ];
      // No configuration file exists yet to name the daemon's socket.
      const systole = (node: string, ...words: readonly string[]) =>
        lab.machine(node).tryRun([labProgram('systole'), ...words, ...options(node)]);
      const init = ['--format=json', 'cluster', 'init', '--name=harbour', '--nodes=n1,n2', '--two-node'];
      const { token } = JSON.parse((await systole('n1', ...init)).stdout) as { readonly token: string };
      expect((await systole('n2', 'cluster', 'join', token)).code).toBe(0);
      const again = await systole('n2', 'cluster', 'join', token);
      expect(again).toMatchObject({ code: 1, stderr: expect.stringContaining('is already a cluster node') as string });
      for (const node of ['n1', 'n2']) {
        // The machines share a file system, so each needs its own state directory.
        await lab.machine(node).run('sh', '-c', `echo 'state: ${folder(node)}/state' >>${folder(node)}/systole.yaml`);
        lab.restartDaemon(node);
      }
      await lab.settled(['n1', 'n2']);
      expect(await lab.systole('n2', 'status')).toContain('Cluster harbour, with quorum');
    } finally {
      await lab.close();
    }
  }, 120_000);

  test('continues with one of three nodes after losing the others permanently, and removes them', async () => {
    await using cluster = await openCluster(`${web}property fencing-action=off\n`);
    const { lab } = cluster;
    await cluster.runsOn('www');
    await Promise.all([lab.powerOff('n2'), lab.powerOff('n3')]);
    await lab.until('n1 has no quorum', async () => (await lab.status('n1'))?.quorate === false, 30_000);
    const refused = await lab.trySystole('n1', ['configure', 'property', 'batch-limit=7']);
    expect(refused).toMatchObject({ code: 5, stderr: expect.stringMatching(/quorum/) as string });

    const asked = await lab.trySystole('n1', ['quorum', 'force']);
    expect(asked).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/Missing nodes: n2, n3.*--force/s) as string,
    });
    await lab.systole('n1', '--force', 'quorum', 'force');
    expect(await cluster.runsOn('www')).toBe('n1');
    expect((await lab.trySystole('n1', ['cluster', 'rename', 'harbour'])).stderr).toMatch(/n2, n3 are offline/);

    // The nodes were also removed from the configuration files, so neither a recheck nor a restart brings them back.
    for (const gone of ['n2', 'n3']) await lab.systole('n1', '--force', 'cluster', 'remove', gone);
    const isAlone = async (): Promise<boolean> =>
      /1 of 1 votes/.test((await lab.trySystole('n1', ['quorum', 'status'])).stdout) &&
      (await cluster.status('n1')).nodes.map(({ name }) => name).join() === 'n1';
    await lab.until('n1 is the only node', isAlone);
    await lab.signalDaemon('n1', 'SIGKILL');
    lab.restartDaemon('n1');
    await lab.settled(['n1']);
    expect(await isAlone()).toBe(true);
  }, 180_000);

  test('crash-tests a node, and reads the result afterwards', async () => {
    await using cluster = await openCluster(web);
    const { lab } = cluster;
    await cluster.runsOn('www');
    for (const [victim, ...words] of [
      ['n2', 'kill-daemon'],
      ['n3', 'split-brain', '20'],
    ] as const) {
      // The victim resets while the shell is running on it, as it would for an operator.
      const done = await lab.trySystole(victim, ['--force', 'cluster', 'crash_test', ...words]);
      expect(done.stderr).toMatch(/if this machine now reboots, fencing works|cluster traffic is blocked/);
      await lab.settled(['n1', 'n2', 'n3'], 90_000);
      expect(await lab.systole('n1', 'history', 'fencing')).toMatch(new RegExp(`${victim}.*(?:done|ok|off|reboot)`));
    }
  }, 240_000);

  test('is warned about full disks until they have space, and about a resource that ran twice until it is cleaned up', async () => {
    await using cluster = await openCluster(
      'primitive a ocf:systole:dummy op monitor interval=5s\nlocation on-n1 a 50: n1\nproperty fencing-enabled=false\n',
      {
        prepare: 'mkdir /run/state && mount -t tmpfs -o size=8m tmpfs /run/state &&',
        settings: { state: '/run/state' },
      },
    );
    const { lab } = cluster;
    expect(await cluster.runsOn('a')).toBe('n1');
    const told = async (): Promise<StatusReport> => (await cluster.status('n2')) as unknown as StatusReport;
    const setOption = (value: string) => lab.trySystole('n2', ['configure', 'property', `batch-limit=${value}`]);

    const fill = (before = '') =>
      Promise.all(
        ['n1', 'n3'].map((node) =>
          lab.machine(node).run('sh', '-c', `${before} cat /dev/zero >>/run/state/filler; true`),
        ),
      );
    await fill();
    const usesReserve = async () =>
      /n1: the disk .*is full, so .* reserved space/.test(await lab.systole('n2', 'status'));
    await lab.until('the full disk is reported', usesReserve, 20_000);
    expect(await setOption('6')).toMatchObject({ code: 0 });

    // With two of three disks full and without a reserve, a change is refused without blocking anything else.
    await fill('for spare in /run/state/reserve-*; do mv $spare /run/state/taken-${spare##*/}; done;');
    await lab.until('all know it', async () => (await told()).changesRefused !== undefined, 20_000);
    expect(await setOption('7')).toMatchObject({ code: 1, stderr: expect.stringMatching(/n1: the disk .*is full/) });
    expect(await lab.systole('n2', 'status')).toMatch(/ERROR +the configuration cannot be changed/);
    await lab.machine('n3').run('rm', '/run/state/filler');
    await lab.until('two disks have room', async () => (await told()).changesRefused === undefined, 20_000);
    expect(await setOption('8')).toMatchObject({ code: 0 });
    expect(await lab.systole('n2', 'status')).toMatch(/WARN +node n1 cannot store configuration changes/);
    await lab.machine('n1').run('rm', '/run/state/filler');

    // Without fencing, a frozen daemon leaves its service running.
    await lab.signalDaemon('n1', 'SIGSTOP');
    expect(await cluster.runsOn('a', 'n2', 'n1')).not.toBe('n1');
    await lab.signalDaemon('n1', 'SIGCONT');
    await lab.until('it comes out', async () => (await told()).ranTwice?.length === 1, 30_000);
    await lab.settled(['n1', 'n2', 'n3']);
    expect(await lab.systole('n2', 'status')).toMatch(/ERROR +a ran on n1 and n\d at the same time/);
    expect(await lab.systole('n3', 'history', 'resource', 'a')).toContain('resource.twice');
    await lab.systole('n3', 'resource', 'cleanup', 'a');
    expect((await told()).ranTwice).toEqual([]);
  }, 240_000);
});
