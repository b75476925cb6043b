/** The package of the latest release is upgraded as the manual describes it, under a client: with a database, and with a real watchdog. */
import { copyFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import process from 'node:process';
import { beforeAll, describe, expect, test, vi } from 'vitest';
import { AcknowledgedWrites } from '../lab/acknowledged-writes.ts';
import { debianRoot } from '../lab/debian-roots.ts';
import { labPackages, openInstalledKernelMachines } from '../lab/installed-kernel-machines.ts';
import { addArbiter } from '../lab/server-setup.ts';
import type { SystemdCluster } from '../lab/systemd-cluster.ts';
import { type Fault, faults } from '../service-faults/faults.ts';
import { openSetup } from '../service-faults/open-setup.ts';
import type { Setup } from '../service-faults/setup.ts';
import { postgresql, psql, setUpPair } from '../service-faults/setups/postgresql.ts';
import { runFaults } from '../service-faults/trial.ts';
import { buildDebianPackage, buildReleased, withoutRelease } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { address, notHere } from './cluster.ts';
import { commonPackages } from './example-cluster.ts';
import { drainAndUpgrade, installOldPackage, installPackage, restartInPlace } from './upgrade-steps.ts';

const members = ['n1', 'n2'];

const echoService = `
printf '[Service]\\nExecStart=socat TCP-LISTEN:7,fork,reuseaddr PIPE\\n' >/etc/systemd/system/echo.service
systemctl daemon-reload`;
/** User-mode Linux has a /dev/watchdog of its own, and its machines stall for seconds on a busy host. */
const armWatchdog = `
echo 'timing: { profile: wan, suspect: 6s, suspect_max: 8s }' >>/etc/systole/systole.yaml
modprobe softdog nowayout=0
systole sbd configure watchdog-device=/dev/watchdog1 watchdog-timeout=15s`;
const resources = `
primitive address ocf:systole:vip params ip=${address} cidr_netmask=24 nic=eth0 op monitor interval=30s timeout=60s
primitive echo systemd:echo op monitor interval=30s timeout=60s
group service address echo
location service-prefers-n2 service 50: n2
property fencing-watchdog-timeout=30s
`;

const eventually = (check: () => unknown): Promise<unknown> => vi.waitFor(check, { timeout: 240_000, interval: 1000 });

const rollingUpgrade = (cluster: SystemdCluster): Promise<unknown> => cluster.onAll(drainAndUpgrade);

const servers = (cluster: SystemdCluster): Promise<string[]> =>
  Promise.all(members.map((node) => cluster.sh(node, 'head -n 3 /var/lib/postgresql/15/main/postmaster.pid')));

/** Neither the upgrade nor the first use of a new parameter restarts a server. */
async function upgradeInPlace(cluster: SystemdCluster): Promise<void> {
  const before = await servers(cluster);
  for (const node of members) await cluster.sh(node, `apt-get -y install /root/systole.deb\n${restartInPlace(node)}`);
  expect(await servers(cluster)).toEqual(before);
  for (const value of ['true', 'false'])
    await cluster.sh('n1', `systole --wait resource param pgsql set strict_sync ${value}`);
  expect(await servers(cluster)).toEqual(before);
}

describe(
  'the package of the latest release',
  { ...skipIf(notHere, await withoutRelease()), timeout: 1_800_000 },
  () => {
    let oldPackage: string;
    let newPackage: string;
    beforeAll(async () => {
      oldPackage = (await buildReleased()).debianPackage;
      newPackage = await buildDebianPackage();
    }, 600_000);

    const releasedPair = (): Setup => ({
      ...postgresql,
      install: async (cluster, cleanUp) => {
        await cluster.onAll(installOldPackage(oldPackage, newPackage));
        await postgresql.install(cluster, cleanUp);
      },
      configure: (cluster) => setUpPair(cluster, dirname(oldPackage)),
    });

    test.for([
      ['node by node', rollingUpgrade],
      ['without a restart', upgradeInPlace],
    ] as const)(
      'is upgraded %s under a PostgreSQL pair, which loses no row and then recovers without an operator',
      skipIf(needs('ipmi_sim', 'fence_ipmilan', ...postgresql.needs).unmet),
      async ([name, upgrade]) => {
        const steps: readonly Fault[] = [
          {
            name: `upgrade ${name}`,
            inject: async ({ cluster }) => {
              await upgrade(cluster);
              const version = await cluster.sh(
                'n1',
                'systole cluster diff >/dev/null; dpkg-deb --field /root/systole.deb Version',
              );
              expect(JSON.parse(await cluster.sh('n1', 'systole --json status'))).toMatchObject({
                version,
                fencing: [],
              });
            },
          },
          {
            name: 'new replication password',
            inject: ({ cluster, active }) => cluster.sh(active, 'systole postgresql rotate-password'),
          },
          {
            name: 'encryption',
            inject: async ({ cluster, active }) => {
              const before = await servers(cluster);
              expect(await cluster.sh(active, 'systole status')).toContain('systole postgresql encrypt');
              // The server may not offer TLS yet, so the command refuses whenever it sees the client, which would use TLS if it could.
              await cluster.sh(active, 'systole --force postgresql encrypt');
              expect(await servers(cluster)).toEqual(before);
            },
          },
          ...faults.filter(({ name }) => /^power cut|^then the other/u.test(name)),
        ];
        expect(steps).toHaveLength(5);
        for await (const { fault, outageMs, violations } of runFaults(releasedPair(), steps, oldPackage)) {
          process.stdout.write(`${fault}: requests failed for ${Math.round(outageMs)} ms\n`);
          expect(violations, fault).toEqual({});
        }
      },
    );

    test(
      'is upgraded under a PostgreSQL pair, which then gains a standby without a restart',
      skipIf(needs('ipmi_sim', 'fence_ipmilan', ...postgresql.needs).unmet),
      async () => {
        await using stack = new AsyncDisposableStack();
        const cluster = await openSetup({ ...releasedPair(), nodes: [...members, 'n3'] }, oldPackage, stack);
        const client = `host=${address}; ${psql}`;
        const writes = new AcknowledgedWrites(cluster.lab.client, `${client} "INSERT INTO orders VALUES ($i)"`);
        const before = await servers(cluster);
        for (const node of cluster.nodes) {
          await cluster.sh(node, `apt-get -y install /root/systole.deb\n${restartInPlace(node)}`);
          await writes.continue();
        }
        expect(await cluster.sh('n3', 'systole postgresql setup --standby n2 --standby n3')).toMatch(
          /n3 is a standby: (?:in sync|asynchronous)/,
        );
        expect(await servers(cluster)).toEqual(before);
        await eventually(() => cluster.sh('n3', 'systole service move database n3'));
        await writes.continue();
        expect(await writes.lost(() => cluster.sh('client', `${client} 'SELECT number FROM orders'`))).toEqual([]);
      },
    );

    test(
      'is upgraded under a real watchdog, which resets no node until one hangs',
      skipIf(needs('/usr/bin/linux.uml', 'debootstrap').unmet),
      async () => {
        const base = await debianRoot(commonPackages(), labPackages);
        await using machines = await openInstalledKernelMachines(oldPackage, [...members, 'n3'], base, {
          only: members,
        });
        const { lab, shared } = machines;
        copyFileSync(newPackage, join(shared, basename(newPackage)));
        const sh = async (node: string, script: string): Promise<string> => {
          const { code, stdout } = await machines.sh(node, `cd ${shared}\n${script}`);
          expect(code, `${node}: ${script}\n${stdout}`).toBe(0);
          return stdout;
        };
        const onMembers = (script: string): Promise<string[]> => Promise.all(members.map((node) => sh(node, script)));
        await sh(
          'n1',
          `systole cluster init --name web --nodes n1,n2 --address ${lab.address('n1')}
        systole cluster token >token`,
        );
        await sh('n2', `systole cluster join --token-file token --address ${lab.address('n2')}`);
        await onMembers(`${echoService}\n${armWatchdog}\nsystole cluster start`);
        await sh('n1', 'systole cluster wait_for_startup 200');
        await addArbiter(machines);
        await sh('n1', `systole --wait configure <<END\n${resources}commit\nEND`);
        const boots = await onMembers('cat /proc/sys/kernel/random/boot_id');
        // One connection lasts for the whole upgrade, so any restart or move would end it.
        let echoes = 0;
        lab.client.start(['sh', '-c', `while sleep 0.5; do echo ping; done | socat - TCP:${address}:7`], (line) => {
          if (line === 'ping') echoes += 1;
        });
        await eventually(() => expect(echoes).toBeGreaterThan(0));

        await sh('n3', `${installPackage}\nsystemctl restart systole-arbiter`);
        for (const node of members) await sh(node, `${installPackage}\n${restartInPlace(node)}`);

        await sh('n1', 'systole cluster diff');
        for (const status of await onMembers('systole sbd status')) expect(status).toContain('armed, 15 s');
        expect(await onMembers('cat /proc/sys/kernel/random/boot_id')).toEqual(boots);
        const echoesSoFar = echoes;
        const journals = await onMembers('journalctl --quiet --output short-precise --unit systoled --unit echo');
        await eventually(() =>
          expect(echoes, `the connection was lost:\n${journals.join('\n')}`).toBeGreaterThan(echoesSoFar),
        );

        await sh('n2', 'systemctl kill --signal=STOP systoled');
        // A guest kernel exits when it is reset.
        await eventually(() => expect(lab.machine('n2').isOn).toBe(false));
        await eventually(async () =>
          expect((await machines.sh('client', `echo ping | socat -t 5 - TCP:${address}:7`)).stdout).toBe('ping\n'),
        );
      },
    );
  },
);
