/** A machine that joins inherits no fence device unasked, and starts none of the cluster's services at boot. */
import { expect, test } from 'vitest';
import { openInstalledMachines } from '../lab/installed-machines.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const install = (name: string): string => `
printf '[Service]\\nExecStart=/bin/sleep infinity\\n[Install]\\nWantedBy=multi-user.target\\n' >/etc/systemd/system/${name}.service
systemctl enable ${name}`;

test(
  'a join confirms the fence devices of its name, and disables the units of the services',
  { ...skipIf(notHere, needs('/lib/systemd/systemd', 'fence_dummy').unmet), timeout: 600_000 },
  async () => {
    await using machines = await openInstalledMachines(await buildDebianPackage(), ['n1', 'n2']);
    const sh = async (node: string, script: string, wanted = 0): Promise<string> => {
      const { code, stdout } = await machines.sh(node, script);
      expect(code, `${node}: ${script}\n${stdout}`).toBe(wanted);
      return stdout;
    };
    const created = await sh('n1', 'systole cluster init --name web --start\nsystole net set timing.profile wan');
    const join = /systole cluster join \S+/u.exec(created)?.[0] ?? '';
    await sh(
      'n1',
      `${install('early')}\n${install('late')}
systole --force --wait configure <<END
property fencing-enabled=false
node n2 attributes standby=on
primitive early systemd:early
primitive late systemd:late
primitive power2 stonith:fence_dummy params pcmk_host_list=n2 meta target-role=Stopped
commit
END`,
    );

    await sh('n2', install('early'));
    const token = /systole-once1\.\S+/u.exec(await sh('n1', 'systole cluster token --port 5499'))?.[0] ?? '';
    for (const command of [join, `systole cluster join ${token} --address ${machines.lab.address('n2')}`])
      expect(await sh('n2', command, 1)).toMatch(/fencing by power2 .*--trust-fence-devices/su);
    await sh('n2', 'test ! -e /etc/systole/systole.yaml');

    expect(await sh('n2', `${join} --trust-fence-devices`)).toContain('disabled early.service on n2');
    await sh('n2', install('late'));
    expect(await sh('n1', 'systole node online n2')).toContain('disabled late.service on n2');
    expect(await sh('n2', 'systemctl is-enabled early late', 1)).toBe('disabled\ndisabled\n');
  },
);
