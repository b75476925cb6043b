/** A cluster is backed up, stopped from one node, and restored on empty machines. A new node joins with a single-use token. */
import { chown, cp, mkdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { tryRun } from '../lab/command.ts';
import { labProgram } from '../lab/programs.ts';
import { skipIf } from '../support/needs.ts';
import { address, notHere, openCluster } from './cluster.ts';

const nobody = 65_534;
const nodes = ['n1', 'n2'];
const configuration = `
primitive power stonith:fence_netns params socket=POWER pcmk_reboot_action=off op monitor interval=60s
# The service address.
primitive address ocf:systole:vip params ip=${address} nic=eth0 op monitor interval=10s
location prefer-n1 address 100: n1
property fencing-enabled=true
`;

describe('a two-node cluster', skipIf(notHere), () => {
  test('is stopped as a whole, restored from one backup, and invites a node once', async () => {
    await using cluster = await openCluster(configuration, { nodes, quorum: { two_node: true } });
    const { lab } = cluster;
    const directoryOf = (node: string): string => join(lab.folder, node);
    const shell = (node: string, ...args: readonly string[]) =>
      tryRun(lab.machine(node).argv(labProgram('systole'), ...args));
    const restore = (node: string, file: string) =>
      shell(node, 'restore', file, '--dir', directoryOf(node), '--node', node);
    await cluster.runsOn('address');
    const before = await lab.systole('n1', 'configure', 'show');
    const backup = join(lab.folder, 'cluster.backup');
    await mkdir(join(directoryOf('n1'), 'private'), { mode: 0o710 });
    await writeFile(join(directoryOf('n1'), 'private', 'password'), 'secret', { mode: 0o644 });
    await chown(join(directoryOf('n1'), 'private', 'password'), nobody, nobody);
    await lab.systole('n1', 'backup', backup);

    const logStart = lab.log.length;
    expect(await lab.systole('n2', 'cluster', 'stop', '--all')).toContain('n2 has stopped');
    await Promise.all(nodes.map((node) => lab.daemon(node).ended));
    const messages = lab.log.slice(logStart).map(({ msg }) => msg);
    expect(messages).toContain('stop of address on n1 done');
    expect(messages.filter((text) => /^start of|fencing n/u.test(text))).toEqual([]);

    await cp(directoryOf('n2'), directoryOf('old'), { recursive: true, filter: (path) => !path.endsWith('.sock') });
    for (const node of nodes) await rm(directoryOf(node), { recursive: true });
    const damaged = join(lab.folder, 'damaged.backup');
    await writeFile(damaged, (await readFile(backup)).subarray(0, -20));
    expect((await restore('n1', damaged)).stderr).toContain('is damaged');
    await expect(readFile(join(directoryOf('n1'), 'systole.yaml'))).rejects.toThrow('ENOENT');
    for (const node of nodes) expect(await restore(node, backup)).toMatchObject({ code: 0 });
    expect((await stat(join(directoryOf('n2'), 'private'))).mode & 0o777).toBe(0o710);
    expect(await stat(join(directoryOf('n2'), 'private', 'password'))).toMatchObject({ uid: nobody, gid: nobody });
    for (const node of nodes) lab.restartDaemon(node);
    await lab.settled(nodes);
    expect(await lab.systole('n2', 'restore', backup)).toContain('restored the configuration');
    expect(await cluster.runsOn('address')).toBe('n1');
    expect((await lab.systole('n1', 'configure', 'show')).split('\n').toSorted()).toEqual(
      before.split('\n').toSorted(),
    );

    // The old n2 is powered on in place of the new one.
    await lab.systole('n1', 'configure', 'property', 'batch-limit=7');
    await lab.systole('n2', '--wait=30', 'cluster', 'stop');
    await lab.daemon('n2').ended;
    const reports = (node: string, code: string) => async () =>
      (await lab.trySystole(node, ['--json', 'status'])).stdout.includes(`"${code}"`);
    for (const hasMembershipRecord of [true, false]) {
      await rm(directoryOf('n2'), { recursive: true });
      const filter = (path: string) => hasMembershipRecord || !basename(path).startsWith('membership');
      await cp(directoryOf('old'), directoryOf('n2'), { recursive: true, filter });
      lab.restartDaemon('n2');
      await lab.until('the old n2 knows why it is kept out', reports('n2', 'node.superseded'), 30_000);
      await lab.until('n1 names the old machine', reports('n1', 'peer.superseded'), 30_000);
      expect(await lab.systole('n1', 'configure', 'show')).toContain('batch-limit=7');
      await lab.systole('n2', '--wait=30', 'cluster', 'stop');
      await lab.daemon('n2').ended;
    }

    await lab.addMachine('n3');
    const token = await lab.file('token', await lab.systole('n1', 'cluster', 'token'));
    const joinWith = (name: string, own: string) =>
      shell(
        'n3',
        'cluster',
        'join',
        '--trust-fence-devices',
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
