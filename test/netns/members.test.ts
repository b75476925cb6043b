/** Nodes, votes and addresses change from the shell, while the daemons and a service keep running. */
import { appendFile, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { StatusReport } from '@systole/api';
import { describe, expect, test } from 'vitest';
import type { Lab } from '../lab/cluster.ts';
import { childrenOf, sendSignal } from '../lab/processes.ts';
import { labProgram } from '../lab/programs.ts';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';

const service = `
primitive power stonith:fence_netns params socket=POWER pcmk_reboot_action=off op monitor interval=60s
primitive address ocf:systole:vip params ip=10.77.0.100 cidr_netmask=24 nic=eth0 op monitor interval=2s timeout=10s
location prefer-n1 address 100: n1
property fencing-enabled=true
`;

const untilQuorum = (lab: Lab, reason: string): Promise<boolean> =>
  lab.until(
    `the quorum is "${reason}"`,
    async () => (await lab.ask<{ reason: string }>('n1', 'GET', '/v1/quorum')).reason === reason,
    20_000,
  );

/** Runs `cluster join` on a blank machine. */
async function joinAs(lab: Lab, node: string): Promise<void> {
  const token = (await lab.systole('n1', 'cluster', 'token')).trim();
  const directory = join(lab.folder, node);
  const options = ['--node', node, '--address', lab.address(node), '--dir', directory];
  await lab.machine(node).run(labProgram('systole'), 'cluster', 'join', token, ...options);
  await appendFile(join(directory, 'systole.yaml'), `state: ${join(directory, 'state')}\n`);
}

describe('a two-node cluster', skipIf(notHere), () => {
  test('grows to three, changes an address and shrinks to one, without interrupting its service', async () => {
    await using cluster = await openCluster(service, { nodes: ['n1', 'n2'], quorum: { two_node: true } });
    const { lab } = cluster;
    const fileOf = (node: string): string => join(lab.folder, node, 'systole.yaml');
    expect(await cluster.runsOn('address')).toBe('n1');
    const logStart = lab.log.length;

    const before = await readFile(fileOf('n2'), 'utf8');
    expect(await lab.systole('n1', '--dry-run', 'cluster', 'add', 'n3')).toContain('would add n3');
    expect(await readFile(fileOf('n2'), 'utf8')).toBe(before);
    expect(await lab.systole('n1', 'cluster', 'add', 'n3', '--trust-fence-devices')).toContain('power can fence n3');
    await untilQuorum(lab, '2 of 2 votes: one is enough with two_node');

    await lab.addMachine('n3');
    await joinAs(lab, 'n3');
    expect(await readFile(fileOf('n3'), 'utf8')).toContain('two_node: auto');
    lab.restartDaemon('n3');
    await untilQuorum(lab, '3 of 3 votes, 2 needed');
    await lab.settled(['n1', 'n2', 'n3']);

    await lab.machine('n2').run('ip', 'address', 'add', '10.77.0.12/32', 'dev', 'eth0');
    const nft = (command: string): Promise<string> => lab.machine('n2').run('nft', command);
    await nft('add table ip test; add chain ip test in { type filter hook input priority 0; }');
    const change = ['cluster', 'address', 'n2', '10.77.0.12'];
    await nft('add chain ip test out { type filter hook output priority 0; }');
    await nft('add rule ip test out ip saddr 10.77.0.12 udp dport 5405 drop');
    expect((await lab.trySystole('n3', change)).stderr).toContain('n2 keeps its old address');
    await nft('flush chain ip test out');
    await lab.systole('n3', ...change);
    await nft('add rule ip test in ip daddr 10.77.0.2 drop');
    const { links } = JSON.parse(await readFile(fileOf('n2'), 'utf8')) as { readonly links: unknown };
    expect(links).toMatchObject([{ id: 0, address: '10.77.0.12' }]);

    // As in a cluster that began with three nodes, the removal has to enable two-node mode.
    await lab.systole('n2', 'quorum', 'set', 'two_node', 'off');
    await lab.systole('n2', 'cluster', 'remove', 'n3', '--drain');
    expect((await lab.daemon('n3').ended).code).toBe(0);
    await untilQuorum(lab, '2 of 2 votes: one is enough with two_node');

    expect((await lab.trySystole('n1', ['cluster', 'add', 'n3'])).stderr).toContain('add n3 --trust-fence-devices');

    await lab.systole('n2', '--wait=30', 'cluster', 'stop');
    await lab.settled(['n1']);
    await lab.systole('n1', 'cluster', 'remove', 'n2');
    await untilQuorum(lab, '1 of 1 votes, 1 needed');

    const disruptions = lab.log
      .slice(logStart)
      .filter(({ event, msg }) => event.startsWith('fencing.') || /\b(stop|start) of address\b/.test(msg));
    expect(disruptions).toEqual([]);
    expect(await cluster.runsOn('address')).toBe('n1');
    expect(cluster.watch.overlaps()).toEqual([]);
  });
});

describe('a three-node cluster', skipIf(notHere), () => {
  test('replaces a machine only if its fence device is confirmed, and then fails over from the new one', async () => {
    await using cluster = await openCluster(service.replace('100: n1', '100: n3'));
    const { lab } = cluster;
    const replace = ['cluster', 'replace', 'n3', '--drain'];
    expect(await cluster.runsOn('address')).toBe('n3');
    const refusal = await lab.trySystole('n1', ['--force', ...replace]);
    expect(refusal).toMatchObject({ code: 1, stderr: expect.stringContaining('--trust-fence-devices') as string });
    expect(await cluster.runsOn('address')).toBe('n3');

    await lab.systole('n1', ...replace, '--trust-fence-devices');
    await lab.powerOff('n3');
    await rm(join(lab.folder, 'n3'), { recursive: true });
    await lab.switchOn('n3');
    await joinAs(lab, 'n3');
    lab.restartDaemon('n3');
    await lab.settled(['n1', 'n2', 'n3']);
    await lab.systole('n1', '--wait=30', 'node', 'online', 'n3');
    expect(await cluster.runsOn('address')).toBe('n3');

    await lab.signalDaemon('n3', 'SIGKILL');
    await cluster.runsOn('address', 'n1', 'n3');
    expect(lab.machine('n3').isOn).toBe(false);
    expect(cluster.watch.overlaps()).toEqual([]);
  });

  test('runs one procedure at a time, and refuses to forget a node that left a service running', async () => {
    await using cluster = await openCluster(service.replace('100: n1', '100: n3'));
    const { lab } = cluster;
    const status = (): Promise<StatusReport> => lab.ask('n1', 'GET', '/v1/status');
    const procedure = async (): Promise<unknown> => (await status()).procedure;
    expect(await cluster.runsOn('address')).toBe('n3');

    // The shell is killed as soon as it has put the node in standby.
    await lab.systole('n1', 'configure', 'property', 'transition-delay=3s');
    const shell = lab.startSystole('n1', ['cluster', 'remove', 'n3', '--drain'], () => undefined);
    const isInStandby = async (): Promise<boolean> => (await status()).nodes.some(({ standby }) => standby);
    await lab.until('n3 is in standby', isInStandby, 60_000);
    for (const pid of childrenOf(shell.process.pid)) sendSignal(pid, 'SIGKILL');
    await lab.systole('n1', 'configure', 'property', 'transition-delay=0');
    expect((await lab.trySystole('n2', ['status'])).stdout).toContain('systole cluster remove n3 --drain');
    const second = await lab.trySystole('n1', ['cluster', 'remove', 'n2', '--drain']);
    expect(second.stderr).toContain('"cluster remove n3 --drain" (started by root on n1) is in progress');
    expect(await lab.systole('n2', '--wait=30', 'cluster', 'cancel')).toContain('n3 is no longer in standby');
    expect(await procedure()).toBeUndefined();
    expect(await cluster.runsOn('address')).toBe('n3');

    await lab.systole('n1', '--wait=30', 'node', 'maintenance', 'n3');
    await lab.signalDaemon('n3', 'SIGTERM');
    await lab.daemon('n3').ended;
    await lab.settled(['n1', 'n2']);
    for (const command of ['cluster remove n3', 'cluster replace n3', '--force configure delete n3'])
      expect((await lab.trySystole('n1', command.split(' '))).stderr).toContain('n3 may still be running address');
    expect(await procedure()).toBeUndefined();
    expect(cluster.watch.overlaps()).toEqual([]);
  });
});
