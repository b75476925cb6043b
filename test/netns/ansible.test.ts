/** The Ansible role, run by Debian's Ansible against machines with systemd. */
import { chmod, copyFile, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import process from 'node:process';
import { describe, expect, test } from 'vitest';
import { Lab } from '../lab/cluster.ts';
import { tryRun } from '../lab/command.ts';
import { machineFolder, SystemdMachine } from '../lab/systemd-machine.ts';
import { buildDebianPackage, buildReleased, withoutRelease } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { address, notHere, startProbe } from './cluster.ts';

const missing = needs('/lib/systemd/systemd', '/usr/bin/ansible-playbook', '/usr/lib/python3/dist-packages/apt').unmet;
const reason = notHere ?? missing ?? (await withoutRelease());

const nodes = ['n1', 'n2', 'n3'];
const machines = [...nodes, 'n4'];
const server = [process.execPath, '-e', 'http.createServer((_, response) => response.end(os.hostname())).listen(8080)'];
const configuration = (interval: string, powerSocket: string, hasFencing: boolean): string => `
primitive power stonith:fence_netns params socket=${powerSocket} pcmk_host_list="n1 n2 n3"
primitive address ocf:systole:vip params ip=${address} nic=eth0 op monitor interval=${interval} meta allow-duplicates=true
rsc_defaults resource-stickiness=100
property fencing-enabled=${hasFencing}
`;

describe('the Ansible role', skipIf(reason), () => {
  test(
    'forms a pair of the latest release, upgrades it, forms no second cluster, and adds a node',
    { timeout: 900_000 },
    async () => {
      const built = await buildDebianPackage();
      const released = await buildReleased();
      await using folder = await machineFolder();
      // Other test files build the package again, which Ansible would count as a change.
      const debianPackage = join(folder.path, basename(built));
      await copyFile(built, debianPackage);
      const lab = await Lab.open({
        nodes: machines,
        within: join(folder.path, 'shared'),
        build: (node, its) => new SystemdMachine(node, folder.path, () => its.switchOn(node)),
      });
      await using _closing = { [Symbol.asyncDispose]: () => lab.close() };
      await Promise.all(machines.map((node) => (lab.machine(node) as SystemdMachine).hasBooted()));

      // Stands in for ssh, whose last two arguments are the host and the command.
      const entries = machines.map(
        (node) =>
          `${node}) exec ${lab.machine(node).argv('env', 'PATH=/usr/sbin:/usr/bin:/sbin:/bin', 'sh', '-c').join(' ')} "$2" ;;`,
      );
      const ssh = await lab.file('ssh', `#!/bin/sh\nshift $(($# - 2))\ncase $1 in\n${entries.join('\n')}\nesac\n`);
      await chmod(ssh, 0o755);

      let [hasFencing, stack] = [true, ''];
      async function tryPlay(hosts: readonly string[], interval: string, ...options: readonly string[]) {
        const vars = {
          ansible_ssh_executable: ssh,
          ansible_ssh_transfer_method: 'piped',
          ansible_pipelining: true,
          ansible_python_interpreter: '/usr/bin/python3',
          systole_cluster_name: 'web',
          systole_package: debianPackage,
          systole_unicast: true,
          systole_trust_fence_devices: true,
          systole_configuration: configuration(interval, lab.power.socketPath, hasFencing),
          systole_stack: stack,
        };
        const addresses = Object.fromEntries(hosts.map((host) => [host, { systole_address: lab.address(host) }]));
        const inventory = await lab.file('inventory.json', JSON.stringify({ all: { vars, hosts: addresses } }));
        const site = await lab.file(
          'site.yml',
          JSON.stringify([
            { hosts: "{{ play_hosts_pattern | default('all') }}", gather_facts: false, roles: ['systole'] },
          ]),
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
        return stdout;
      }

      /** Returns the output, and the number of changed tasks on each host. */
      async function play(hosts: readonly string[], interval: string, ...options: readonly string[]) {
        const stdout = await tryPlay(hosts, interval, ...options);
        const recap = [...stdout.matchAll(/changed=(\d+) +unreachable=0 +failed=0/gu)];
        expect(recap, stdout).toHaveLength(hosts.length);
        return { stdout, changed: recap.map(([, count]) => Number(count)) };
      }

      const pair = nodes.slice(0, 2);
      expect((await play(pair, '10s', '--check')).stdout).toContain('n2 would become a node of web');
      expect(await lab.machine('n1').run('sh', '-c', 'test -e /usr/bin/systole || echo absent')).toContain('absent');

      const created = await play(pair, '10s', '-e', `systole_package=${released.debianPackage}`);
      expect(created.stdout).not.toContain('systole1.');
      const systole = (...args: readonly string[]): Promise<string> =>
        lab.machine('n1').run('/usr/bin/systole', ...args);
      const holder = await systole('resource', 'locate', 'address');
      expect(holder).toMatch(/n[12]/u);
      const versionOn = async (node: string): Promise<string | undefined> =>
        (await lab.ask<{ readonly version?: string }>(node, 'GET', '/v1/status')).version;

      const previous = await versionOn('n1');
      const refusal = join(folder.path, 'shared', 'refusal');
      await lab
        .machine('n2')
        .run('sh', '-c', `echo 'pre-invoke=test ! -e ${refusal}' >/etc/dpkg/dpkg.cfg.d/lab; : >${refusal}`);
      expect(await tryPlay(pair, '10s')).toContain('The package could not be installed on n2');
      expect(await versionOn('n1')).toBe(previous);
      await rm(refusal);

      lab.machine('n1').start(server, () => undefined);
      lab.machine('n2').start(server, () => undefined);
      const answers = await startProbe(lab, `http://${address}:8080/`, 100);
      await play(pair, '10s');
      const installed = (await systole('--version')).split(' ')[1]?.trim();
      expect([await versionOn('n1'), await versionOn('n2')]).toEqual([installed, installed]);
      expect(new Set(answers.flatMap(({ from }) => from ?? [])).size).toBe(1);
      expect(await systole('status')).not.toContain('maintenance');

      expect(await tryPlay(nodes, '10s', '--limit', 'n3')).toContain('because the play runs with --limit');
      expect(await tryPlay(['n3'], '10s')).toContain('because the play has only one host');
      expect(await tryPlay(['n3', 'n4'], '10s')).toContain(`A machine outside this play already has ${address}`);
      expect(await tryPlay(machines, '10s', '-e', 'play_hosts_pattern=n3,n4')).toMatch(/leaves out n[12], n[12]/u);
      for (const node of ['n3', 'n4'])
        expect((await lab.machine(node).tryRun(['test', '-e', '/etc/systole/systole.yaml'])).code).toBe(1);

      await systole('resource', 'unmanage', 'address');
      expect((await play(pair, '10s')).changed).toEqual([0, 0]);
      await systole('resource', 'manage', 'address');

      hasFencing = false;
      expect((await play(nodes, '20s', '--check')).stdout).toMatch(/\+ .*interval=20s/u);
      expect(await systole('configure', 'show', 'address')).toContain('interval=10s');
      await play(nodes, '20s');
      expect((await lab.status('n3'))?.nodes.map(({ state }) => state)).toEqual(['online', 'online', 'online']);
      expect(await systole('resource', 'locate', 'address')).toBe(holder);

      // The role finishes an interrupted restart. Without fencing, it must not leave the address behind in maintenance mode.
      const [holding = ''] = /n[12]/u.exec(holder) ?? [];
      await lab.machine(holding).run('touch', '/etc/systole/ansible-restarting');
      expect((await play(nodes, '20s')).changed).toEqual(nodes.map((node) => (node === holding ? 2 : 0)));
      expect(await systole('resource', 'locate', 'address')).not.toBe(holder);
      expect(
        (await lab.ask<{ readonly ranTwice?: readonly object[] }>('n3', 'GET', '/v1/status')).ranTwice ?? [],
      ).toEqual([]);

      stack = 'services:\n  worker: { commands: sleep 1000, stateless: true }\n';
      expect((await play(nodes, '20s')).stdout).toContain('+ worker');
      expect((await play(nodes, '20s')).changed).toEqual([0, 0, 0]);
      expect(await systole('export')).toContain('sleep 1000');
    },
  );
});
