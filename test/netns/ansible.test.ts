/** The Ansible role, run by Debian's Ansible against machines with systemd. */
import { existsSync } from 'node:fs';
import { chmod } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Lab } from '../lab/cluster.ts';
import { tryRun } from '../lab/command.ts';
import { machineFolder, SystemdMachine } from '../lab/systemd-machine.ts';
import { buildDebianPackage } from '../support/build.ts';
import { root } from '../support/repository.ts';
import { address, notHere } from './cluster.ts';

const missing = ['/lib/systemd/systemd', '/usr/bin/ansible-playbook', '/usr/lib/python3/dist-packages/apt'].find(
  (path) => !existsSync(path),
);
const optional = process.env['LAB_ANSIBLE'] === undefined ? 'it takes minutes: LAB_ANSIBLE=1 runs it' : undefined;
const reason = notHere ?? (missing === undefined ? optional : `${missing} is not installed`);

const nodes = ['n1', 'n2', 'n3'];
const configuration = (interval: string): string => `
primitive address ocf:systole:vip params ip=${address} nic=eth0 op monitor interval=${interval} meta allow-duplicates=true
rsc_defaults resource-stickiness=100
property fencing-enabled=false
`;

describe.skipIf(reason !== undefined)('the Ansible role', () => {
  test('forms a pair, leaves it unchanged, and adds a third node', { timeout: 900_000 }, async () => {
    const debianPackage = await buildDebianPackage();
    await using folder = await machineFolder();
    const lab = await Lab.open({
      nodes,
      within: join(folder.path, 'shared'),
      build: (node, its) => new SystemdMachine(node, folder.path, () => its.switchOn(node)),
    });
    await using _closing = { [Symbol.asyncDispose]: () => lab.close() };
    await Promise.all(nodes.map((node) => (lab.machine(node) as SystemdMachine).hasBooted()));

    // Stands in for ssh, whose last two arguments are the host and the command.
    const entries = nodes.map(
      (node) =>
        `${node}) exec ${lab.machine(node).argv('env', 'PATH=/usr/sbin:/usr/bin:/sbin:/bin', 'sh', '-c').join(' ')} "$2" ;;`,
    );
    const ssh = await lab.file('ssh', `#!/bin/sh\nshift $(($# - 2))\ncase $1 in\n${entries.join('\n')}\nesac\n`);
    await chmod(ssh, 0o755);

    /** Returns the output, and the number of changed tasks on each host. */
    async function play(hosts: readonly string[], interval: string, ...options: readonly string[]) {
      const vars = {
        ansible_ssh_executable: ssh,
        ansible_ssh_transfer_method: 'piped',
        ansible_pipelining: true,
        ansible_python_interpreter: '/usr/bin/python3',
        systole_cluster_name: 'web',
        systole_package: debianPackage,
        systole_unicast: true,
        systole_configuration: configuration(interval),
      };
      const addresses = Object.fromEntries(hosts.map((host) => [host, { systole_address: lab.address(host) }]));
      const inventory = await lab.file('inventory.json', JSON.stringify({ all: { vars, hosts: addresses } }));
      const site = await lab.file(
        'site.yml',
        JSON.stringify([{ hosts: 'all', gather_facts: false, roles: ['systole'] }]),
      );
      const environment = [
        `ANSIBLE_ROLES_PATH=${join(root, 'examples', 'ansible', 'roles')}`,
        'ANSIBLE_NOCOLOR=1',
        'LC_ALL=C.UTF-8',
        `HOME=${lab.folder}`,
      ];
      // Ansible refuses to run with non-blocking standard streams.
      const command = ['sh', '-c', '"$@" </dev/null 2>&1 | cat', 'sh', 'env', ...environment, 'ansible-playbook'];
      const { stdout } = await tryRun([...command, '-i', inventory, site, ...options], { timeoutMs: 400_000 });
      const recap = [...stdout.matchAll(/changed=(\d+) +unreachable=0 +failed=0/gu)];
      expect(recap, stdout).toHaveLength(hosts.length);
      return { stdout, changed: recap.map(([, count]) => Number(count)) };
    }

    const pair = nodes.slice(0, 2);
    expect((await play(pair, '10s', '--check')).stdout).toContain('n2 would become a node of web');
    expect(await lab.machine('n1').run('sh', '-c', 'test -e /usr/bin/systole || echo absent')).toContain('absent');

    const created = await play(pair, '10s');
    expect(created.stdout).not.toContain('systole1.');
    const systole = (...args: readonly string[]): Promise<string> => lab.machine('n1').run('systole', ...args);
    const holder = await systole('resource', 'locate', 'address');
    expect(holder).toMatch(/n[12]/u);
    await systole('resource', 'unmanage', 'address');
    expect((await play(pair, '10s')).changed).toEqual([0, 0]);
    await systole('resource', 'manage', 'address');

    expect((await play(nodes, '20s', '--check')).stdout).toMatch(/\+ .*interval=20s/u);
    expect(await systole('configure', 'show', 'address')).toContain('interval=10s');
    await play(nodes, '20s');
    expect((await lab.status('n3'))?.nodes.map(({ state }) => state)).toEqual(['online', 'online', 'online']);
    expect(await systole('resource', 'locate', 'address')).toBe(holder);
    expect((await play(nodes, '20s')).changed).toEqual([0, 0, 0]);
  });
});
