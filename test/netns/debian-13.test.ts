/** The package on Debian 13, with its systemd 257, Pacemaker 3.0, pcs 0.12 and Podman 5. */
import { copyFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { debian13Root } from '../lab/debian-13.ts';
import { type InstalledMachines, openInstalledMachines } from '../lab/installed-machines.ts';
import { ManagementBoards } from '../lab/management-boards.ts';
import { corosyncConf } from '../lab/pacemaker.ts';
import { nginxImage, packImage } from '../lab/podman.ts';
import { buildDebianPackage, buildNamesPackage } from '../support/build.ts';
import { skipIf } from '../support/needs.ts';
import { read } from '../support/repository.ts';
import { address, notHere } from './cluster.ts';
import { eventually, follow } from './manual-steps.ts';

const nodes = ['n1', 'n2'];
const timeout = 600_000;

/** The machine's root is an overlay, which cannot hold another, and the host may withhold cgroup controllers and limits. */
const podmanSettings = `
printf '[storage]\\ndriver = "vfs"\\nrunroot = "/run/containers/storage"\\ngraphroot = "/var/lib/containers/storage"\\n' >/etc/containers/storage.conf
printf '[containers]\\npids_limit = 0\\ndefault_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]\\n' >/etc/containers/containers.conf
`;

const shellOf =
  (machines: InstalledMachines) =>
  async (node: string, script: string): Promise<string> => {
    const { code, stdout } = await machines.sh(node, script);
    expect(code, `${node}: ${script}\n${stdout}`).toBe(0);
    return stdout;
  };

const request = (at: string): string => `curl -sf -m 2 http://${at}/`;

describe('on Debian 13', skipIf(notHere), () => {
  let base: string;
  let debianPackage: string;
  beforeAll(async () => {
    base = await debian13Root();
    debianPackage = await buildDebianPackage();
  }, 1_800_000);

  test('the IPMI pair fails over, pcs manages it, and it runs a bundle', { timeout }, async () => {
    await using machines = await openInstalledMachines(debianPackage, nodes, { usesApt: true, base });
    const { lab, shared } = machines;
    const sh = shellOf(machines);
    expect(await sh('n1', 'systemctl --version; pcs --version; podman --version')).toMatch(
      /^systemd 257.*^0\.12.*version 5\./msu,
    );
    const boards = new ManagementBoards(lab);
    await using _closing = { [Symbol.asyncDispose]: () => boards.close() };
    await boards.open();

    await follow('docs/how-to/ipmi-pair.md', machines);
    await sh('n1', 'systole stonith verify; systole --wait resource move web n2; systole resource clear web');
    await lab.powerOff('n2');
    // Unlike a real machine, n2 could be back before the fence agent has exited, which would cancel the failover.
    await lab.network.block('n2', 'n1');
    await lab.network.block('n1', 'n2');
    await eventually(async () => void (await sh('client', request(address))));
    expect(await sh('n1', 'systole stonith history')).toContain('n2');
    await lab.network.unblock();
    await lab.settled(nodes, 120_000);

    copyFileSync(await buildNamesPackage(), join(shared, 'names.deb'));
    await sh('n1', `apt-get purge -y pacemaker pacemaker-cli-utils corosync; apt-get install -y ${shared}/names.deb`);
    expect(await sh('n1', 'pcs status')).toMatch(/www\s.*Started n1/u);
    await sh('n1', 'pcs property set maintenance-mode=true no-quorum-policy=freeze stonith-timeout=90s');
    expect(await sh('n1', 'systole configure show')).toMatch(/maintenance-mode=true/u);
    expect(await sh('n1', 'pcs property defaults')).toContain('no-quorum-policy=stop');
    expect(await sh('n1', 'pcs property describe maintenance-mode')).toContain('Type: boolean');
    for (const wrong of ['no-such-option=1', 'no-quorum-policy=panic'])
      expect((await machines.sh('n1', `pcs property set ${wrong}`)).code, wrong).toBe(1);
    for (const command of [
      'property set maintenance-mode=',
      'resource create extra ocf:heartbeat:Dummy op monitor interval=11s --disabled',
      'resource meta extra migration-threshold=3',
      'constraint location extra prefers n1=5',
      'resource enable extra',
      'status wait 60',
      'resource move extra n2',
      'status query resource extra is-state started on-node n2',
      'node standby n2',
      'node unstandby n2',
      'stonith config',
      'stonith history',
      'resource cleanup',
      'constraint ticket add site extra',
      'cluster cib /tmp/cib.xml',
      '-f /tmp/cib.xml property set batch-limit=7',
      'cluster cib-push /tmp/cib.xml --config',
      'resource delete extra',
      'config',
    ])
      await sh('n1', `pcs ${command}`);
    expect(await sh('n1', 'systole configure show')).not.toContain('extra');

    mkdirSync(join(shared, 'image'));
    await packImage(join(shared, 'image'), nginxImage);
    for (const node of nodes)
      await sh(node, `${podmanSettings}podman import --quiet ${shared}/image.tar localhost/web; mkdir -p /srv/www`);
    const [bundle] = /^primitive www.*?^ +primitive www$/msu.exec(read('examples/bundle/web.crm')) ?? [];
    await sh('n1', 'systole --wait resource stop web; systole configure delete web address www');
    await sh('n1', `systole --wait configure <<'END'\n${bundle}\ncommit\nEND`);
    const first = await sh('client', request(address));
    expect([first, await sh('client', request('10.77.0.101'))]).toEqual([
      expect.stringMatching(/^web-0 /u),
      expect.stringMatching(/^web-1 /u),
    ]);
    await Promise.all(nodes.map((node) => machines.sh(node, 'podman exec web-podman-0 nginx -s stop')));
    await eventually(async () => expect(await sh('client', request(address))).not.toBe(first));
  });

  test('a cluster forms behind firewalld once the suggested command has been run', { timeout }, async () => {
    await using machines = await openInstalledMachines(debianPackage, nodes, { usesApt: true, base });
    const { lab } = machines;
    const sh = shellOf(machines);
    await Promise.all(nodes.map((node) => sh(node, 'systemctl start dbus firewalld')));
    const created = await sh('n1', `systole cluster init --name web --nodes n1,n2 --address ${lab.address('n1')}`);
    const [[token = ''] = [], [advice = ''] = []] = [/systole1\.\S+/u, /firewall-cmd .*/u].map(
      (one) => one.exec(created) ?? [],
    );
    expect(advice).toContain('5405');
    await Promise.all(nodes.map((node) => sh(node, advice)));
    await sh('n2', `systole cluster join ${token} --address ${lab.address('n2')}`);
    await Promise.all(nodes.map((node) => sh(node, 'systole cluster start')));
    await lab.settled(nodes);
  });

  test(
    'Systole takes over from Pacemaker 3.0 and hands back, without restarting the service',
    { timeout },
    async () => {
      await using machines = await openInstalledMachines(debianPackage, nodes, { usesApt: true, base });
      const { lab } = machines;
      const sh = shellOf(machines);
      const configuration = corosyncConf(lab).replace('corosync_votequorum', '$&\n  two_node: 1');
      for (const node of nodes) {
        await sh(node, `cat >/etc/corosync/corosync.conf <<'END'\n${configuration}\nEND`);
        await sh(node, 'rm -f /etc/init.d/corosync /etc/init.d/pacemaker; systemctl enable --now corosync pacemaker');
      }
      const boards = new ManagementBoards(lab);
      await using _closing = { [Symbol.asyncDispose]: () => boards.close() };
      await boards.open();
      await eventually(async () => expect(await sh('n1', 'crm_mon -1')).toMatch(/version 3\.0.*Online: \[ n1 n2 \]/su));
      for (const node of nodes) {
        const login = `ip=${boards.address(node)} username=fence password=secret`;
        await sh('n1', `pcs stonith create power-${node} fence_ipmilan ${login} pcmk_host_list=${node}`);
      }
      await sh(
        'n1',
        `pcs resource defaults update resource-stickiness=100
      pcs resource create address ocf:heartbeat:IPaddr2 ip=${address} cidr_netmask=24
      pcs resource create www systemd:nginx
      pcs resource group add web address www
      crm_resource --wait`,
      );
      const servers = (): Promise<readonly string[]> =>
        Promise.all(nodes.map(async (node) => (await machines.sh(node, 'pgrep -o nginx')).stdout));
      const before = await servers();
      expect(before.filter((pid) => pid !== '')).toHaveLength(1);
      // While Corosync runs, our DLM commands hand over to the originals.
      for (const command of ['dlm_tool -V', 'dlm_controld -h'])
        expect(await sh('n1', `/usr/lib/systole/packages/ra/helpers/${command}`)).toBe(
          await sh('n1', `/usr/sbin/${command}`),
        );

      const { token } = JSON.parse(await sh('n1', 'systole --json takeover begin 2>/dev/null')) as {
        readonly token: string;
      };
      await sh('n2', `systole takeover begin ${token}`);
      await lab.settled(nodes, 120_000);
      expect(await sh('n1', 'systole --force takeover switch')).toContain('were found unchanged');
      await sh('n1', 'systole --force takeover finish');
      expect(await sh('n1', 'systemctl is-active pacemaker || :; pcs status')).toMatch(
        /^inactive.*www\s[^\n]*Started/su,
      );
      await sh('n1', 'systole --force takeover back');
      expect(await sh('n1', 'systemctl is-active pacemaker')).toBe('active\n');
      expect(await servers()).toEqual(before);
      await sh('client', request(address));
    },
  );
});
