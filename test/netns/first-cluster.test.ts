/** One command on each machine forms a cluster: `cluster init --watchdog`, and the `cluster join` that it prints. */
import { beforeAll, describe, expect, test, vi } from 'vitest';
import { debianRoot } from '../lab/debian-roots.ts';
import { labPackages, openInstalledKernelMachines } from '../lab/installed-kernel-machines.ts';
import { type InstalledMachines, openInstalledMachines } from '../lab/installed-machines.ts';
import { addArbiter } from '../lab/server-setup.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';
import { commonPackages } from './example-cluster.ts';

const nodes = ['n1', 'n2', 'n3'];
const dataService =
  'systole --wait configure primitive data ocf:systole:dummy op monitor interval=10s meta resource-stickiness=100';
const leftovers = 'ls -d /etc/systole /var/lib/systole 2>/dev/null || true; systemctl is-enabled systoled || true';

const eventually = (check: () => Promise<void>): Promise<void> =>
  vi.waitFor(check, { timeout: 240_000, interval: 1000 });

function operate(machines: InstalledMachines) {
  const exits = (wanted: number) => async (node: string, script: string) => {
    const { code, stdout } = await machines.sh(node, script);
    expect(code, `${node}: ${script}\n${stdout}`).toBe(wanted);
    return stdout;
  };
  const sh = exits(0);
  return {
    sh,
    fails: exits(1),
    /** Returns the join command. The timing allows for a busy host, and the other nodes inherit it. */
    init: async (options: string): Promise<string> => {
      const output = await sh('n1', `systole cluster init --name web ${options}\nsystole net set timing.profile wan`);
      return /systole cluster join \S+/u.exec(output)?.[0] ?? '';
    },
  };
}

describe(
  'one command on each machine',
  { ...skipIf(notHere, needs('/lib/systemd/systemd', 'nft').unmet), timeout: 900_000 },
  () => {
    let debianPackage: string;
    beforeAll(async () => {
      debianPackage = await buildDebianPackage();
    });

    test('leaves nothing behind if it fails, and names the firewall that is in the way', async () => {
      await using machines = await openInstalledMachines(debianPackage, nodes);
      const { sh, fails, init } = operate(machines);
      expect(await fails('n1', 'systole cluster init --name web --watchdog --watchdog-device /dev/none')).toContain(
        '/dev/none does not exist',
      );
      expect(await sh('n1', leftovers)).toBe('disabled\n');
      const join = await init('--watchdog');
      expect(await fails('n2', `${join} --node n1`)).toContain('already has a node named n1');

      for (const [node, place] of [
        ['n1', 'n1'],
        ['n2', 'this machine'],
      ] as const) {
        await sh(
          node,
          `nft 'add table inet own; add chain inet own inbound { type filter hook input priority 0; udp dport 5405 drop; }'`,
        );
        const advice = [...(await fails('n2', join)).matchAll(/On (.*), allow UDP and TCP port 5405:\n(.*)/gu)];
        expect(advice.map(([, where]) => where)).toEqual([place]);
        expect(await sh('n2', leftovers)).toBe('disabled\n');
        expect(await sh('n1', 'systole status; cat /etc/systole/systole.yaml')).not.toMatch(/\bn2\b/u);
        await sh(node, advice[0]?.[2] ?? 'false');
      }

      const [second, third] = await Promise.all([sh('n2', join), sh('n3', join)]);
      for (const output of [second, third]) expect(output).toContain('lets Systole reset this machine');
      expect(await sh('n3', 'systole verify')).toBe('no problems found\n');
      await eventually(async () =>
        expect(await sh('n3', 'systole status')).toContain('Cluster is healthy.\nSurvives the loss of any one node.'),
      );
    });

    test('gives a pair whose survivor is not reset, and whose fencing an arbiter completes', async () => {
      // The arbiter's user cannot read a package that is only linked.
      await using machines = await openInstalledMachines(debianPackage, nodes, { usesApt: true });
      const { lab } = machines;
      const { sh, init } = operate(machines);
      expect(await sh('n2', await init('--watchdog --fencing-grace 5s'))).toContain('add a third vote');
      await sh('n1', `${dataService}\nsystole resource move data n1`);
      const { pid } = lab.machine('n1');
      await lab.powerOff('n2');
      await eventually(async () =>
        expect((await machines.sh('n1', 'systole history events 10min')).stdout).toMatch(/fencing\.failed/u),
      );
      await lab.switchOn('n2');
      await lab.settled(['n1', 'n2']);
      expect(lab.machine('n1').pid).toBe(pid);

      await addArbiter(machines);
      expect(await sh('n1', 'systole verify')).toBe('no problems found\n');
      await lab.powerOff('n1');
      await eventually(async () => expect(await sh('n2', 'systole resource locate data')).toMatch(/\bn2$/mu));
    });

    test.for(['--start', '--watchdog --fencing-grace 5s'])(
      'runs a stateless service on a pair that loses either node: %s',
      async (options) => {
        await using machines = await openInstalledMachines(debianPackage, ['n1', 'n2']);
        const { lab } = machines;
        const { sh, init } = operate(machines);
        for (const node of lab.nodes) await sh(node, 'hostname >/var/www/html/index.html');
        await sh('n2', await init(options));
        await sh('n1', 'systole service add web --unit nginx --ip 10.77.0.100 --check http://localhost/ --stateless');
        expect(await sh('n1', 'systole verify')).toBe('no problems found\n');
        for (const [lost, survivor] of [
          ['n1', 'n2'],
          ['n2', 'n1'],
        ] as const) {
          await eventually(async () =>
            expect(await sh(survivor, 'systole status')).toContain('Survives the loss of any one node.'),
          );
          const { pid } = lab.machine(survivor);
          await lab.powerOff(lost);
          await eventually(async () =>
            expect(await sh('client', 'curl -sm 2 http://10.77.0.100/')).toBe(`${survivor}\n`),
          );
          // By then, a watchdog of 5 s would have fired.
          await eventually(async () =>
            expect(await sh(survivor, 'systole status')).toMatch(/is offline \(for (?:1[5-9]s|[2-5]\ds|\d+min)/u),
          );
          expect(await sh(survivor, 'systole status')).not.toContain('ERROR');
          expect(lab.machine(survivor).pid).toBe(pid);
          await lab.switchOn(lost);
          await lab.settled(lab.nodes);
        }
      },
    );

    test(
      'loads a real softdog, which resets a hung node',
      skipIf(needs('/usr/bin/linux.uml', 'debootstrap').unmet),
      async () => {
        const base = await debianRoot(commonPackages(), labPackages);
        await using machines = await openInstalledKernelMachines(debianPackage, nodes, base, { only: ['n1', 'n2'] });
        const { sh, init } = operate(machines);
        // User-mode Linux has a /dev/watchdog of its own, which needs a helper program on the host.
        const device = '--watchdog-device /dev/watchdog1';
        // The lab gives these machines a second address, and they stall for seconds on a busy host.
        const join = await init(`--watchdog ${device} --fencing-grace 15s --address ${machines.lab.address('n1')}`);
        await sh('n1', 'systole net set timing.suspect 6s');
        await sh('n2', `${join} ${device}`);
        await addArbiter(machines);
        await sh('n1', `${dataService}\nsystole resource move data n2`);
        const bootOf = (node: string): Promise<string> => sh(node, 'cat /proc/sys/kernel/random/boot_id');
        const [first, second] = [await bootOf('n1'), await bootOf('n2')];

        await sh('n2', 'systemctl kill --signal=STOP systoled');
        // A guest kernel exits when it is reset.
        await vi.waitUntil(() => !machines.lab.machine('n2').isOn, { timeout: 60_000 });
        await eventually(async () =>
          expect(await sh('n1', 'systole resource locate data')).toMatch(/^data is Started on n1$/mu),
        );
        await machines.lab.switchOn('n2');
        await eventually(async () => expect(await sh('n1', 'systole status')).toMatch(/n2 +online/u));
        expect(await sh('n2', 'systole sbd status; cat /proc/modules')).toMatch(/armed, 15 s[^]*softdog/u);
        expect(await bootOf('n1')).toBe(first);
        expect(await bootOf('n2')).not.toBe(second);
      },
    );
  },
);
