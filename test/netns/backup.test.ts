/** A cluster is backed up, stopped from one node, and restored on empty machines. A new node joins with a single-use token. */
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { tryRun } from '../lab/command.ts';
import { root } from '../support/repository.ts';
import { address, notHere, openCluster } from './cluster.ts';

const nodes = ['n1', 'n2'];
const configuration = `
primitive power stonith:fence_netns params socket=POWER pcmk_reboot_action=off op monitor interval=60s
# The service address.
primitive address ocf:systole:vip params ip=${address} nic=eth0 op monitor interval=10s
location prefer-n1 address 100: n1
property fencing-enabled=true
`;

describe.skipIf(notHere !== undefined)('a two-node cluster', () => {
  test('is stopped as a whole, restored from one backup, and invites a node once', async () => {
    await using cluster = await openCluster(configuration, { nodes, quorum: { two_node: true } });
    const { lab } = cluster;
    const directoryOf = (node: string): string => join(lab.folder, node);
    const shell = (node: string, ...args: readonly string[]) =>
      tryRun(lab.machine(node).argv(join(root, 'node_modules', '.bin', 'systole'), ...args));
    const restore = (node: string, file: string) =>
      shell(node, 'restore', file, '--dir', directoryOf(node), '--node', node);
    await cluster.runsOn('address');
    const before = await lab.systole('n1', 'configure', 'show');
    const backup = join(lab.folder, 'cluster.backup');
    await lab.systole('n1', 'backup', backup);

    const logStart = lab.log.length;
    expect(await lab.systole('n2', 'cluster', 'stop', '--all')).toContain('n2 has stopped');
    await Promise.all(nodes.map((node) => lab.daemon(node).ended));
    const messages = lab.log.slice(logStart).map(({ msg }) => msg);
    expect(messages).toContain('stop of address on n1 done');
    expect(messages.filter((text) => /^start of|fencing n/u.test(text))).toEqual([]);

    for (const node of nodes) await rm(directoryOf(node), { recursive: true });
    const damaged = join(lab.folder, 'damaged.backup');
    await writeFile(damaged, (await readFile(backup)).subarray(0, -20));
    expect((await restore('n1', damaged)).stderr).toContain('is damaged');
    await expect(readFile(join(directoryOf('n1'), 'systole.yaml'))).rejects.toThrow('ENOENT');
    for (const node of nodes) expect(await restore(node, backup)).toMatchObject({ code: 0 });
    for (const node of nodes) lab.restartDaemon(node);
    await lab.settled(nodes);
    expect(await lab.systole('n2', 'restore', backup)).toContain('restored the configuration');
    expect(await cluster.runsOn('address')).toBe('n1');
    expect((await lab.systole('n1', 'configure', 'show')).split('\n').toSorted()).toEqual(
      before.split('\n').toSorted(),
    );

    await lab.addMachine('n3');
    const token = await lab.file('token', await lab.systole('n1', 'cluster', 'token', '--single-use'));
    const joinWith = (name: string, own: string) =>
      shell(
        'n3',
        'cluster',
        'join',
        '--token-file',
        token,
        '--node',
        'n3',
        '--address',
        own,
        '--dir',
        directoryOf(name),
      );
    expect((await joinWith('n3', '192.0.2.1')).stderr).toContain('is not an address of this machine');
    expect(await joinWith('n3', lab.address('n3'))).toMatchObject({ code: 0 });
    expect((await joinWith('again', lab.address('n3'))).stderr).toContain('has already been used');
  });
});
