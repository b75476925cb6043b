/** Runs the README, the tutorial and the IPMI pair as a reader would, on machines with systemd and the Debian package. */
import { beforeAll, describe, expect, test } from 'vitest';
import { openInstalledMachines } from '../lab/installed-machines.ts';
import { ManagementBoards } from '../lab/management-boards.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';
import { eventually, follow } from './manual-steps.ts';

describe(
  'the manual',
  skipIf(notHere, needs('/lib/systemd/systemd', '/lib/systemd/system/nginx.service', '/usr/bin/curl').unmet),
  () => {
    let debianPackage: string;
    beforeAll(async () => {
      debianPackage = await buildDebianPackage();
    });

    test('the tutorial produces the output that it shows', { timeout: 480_000 }, async () => {
      await using machines = await openInstalledMachines(debianPackage, ['n1', 'n2', 'n3']);
      await follow('docs/getting-started/tutorial.md', machines);
    });

    test("the README's four commands give a healthy cluster", { timeout: 240_000 }, async () => {
      await using machines = await openInstalledMachines(debianPackage, ['n1', 'n2', 'n3']);
      await follow('README.md', machines);
      expect((await machines.sh('n2', 'systole verify')).stdout).toBe('no problems found\n');
      expect((await machines.sh('client', 'curl -so /dev/null -w %{http_code} http://10.77.0.100/')).stdout).toBe(
        '200',
      );
    });

    test(
      'the IPMI pair fails over, and does not fail back when the node has rebooted',
      { ...skipIf(needs('/usr/bin/ipmi_sim', '/usr/sbin/fence_ipmilan').unmet), timeout: 240_000 },
      async () => {
        await using machines = await openInstalledMachines(debianPackage, ['n1', 'n2']);
        const { lab } = machines;
        const boards = new ManagementBoards(lab);
        await boards.open();
        try {
          await follow('docs/how-to/ipmi-pair.md', machines);
          const outputOf = async (node: string, script: string): Promise<string> =>
            (await machines.sh(node, script)).stdout;
          expect((await machines.sh('n1', 'systole stonith verify')).code).toBe(0);
          expect(await outputOf('n1', 'systole --json verify')).not.toMatch(/"(?:warning|error)"/u);

          await machines.sh('n1', 'systole resource move web n2');
          await lab.powerOff('n2');
          // Fencing reboots n2, whose daemon starts at boot. Unlike a real machine, it could be back before the fence agent
          // has exited, which would cancel the failover.
          await lab.network.block('n2', 'n1');
          await lab.network.block('n1', 'n2');
          await eventually(async () => {
            expect(await outputOf('n1', 'systemctl is-active nginx')).toBe('active\n');
            expect(lab.machine('n2').isOn).toBe(true);
          });
          await lab.network.unblock();
          await lab.settled(['n1', 'n2']);
          expect(await outputOf('client', 'curl -so /dev/null -w %{http_code} http://10.77.0.100/')).toBe('200');
          expect(await outputOf('n1', 'systemctl is-active nginx')).toBe('active\n');
          expect(await outputOf('n2', 'systemctl is-active nginx')).toBe('inactive\n');
        } finally {
          await boards.close();
        }
      },
    );
  },
);
