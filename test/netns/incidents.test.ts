/**
 * Plants the most common faults on machines with systemd, nginx and IPMI, and checks the top of `systole status`.
 * `RECORD=1` saves each status for `test/transcripts/incidents.test.ts`, where the text is reviewed.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { StatusReport } from '@systole/api';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { type InstalledMachines, openInstalledMachines } from '../lab/installed-machines.ts';
import { ManagementBoards } from '../lab/management-boards.ts';
import { buildDebianPackage } from '../support/build.ts';
import { skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { notHere } from './cluster.ts';
import { eventually } from './manual-steps.ts';

const nodes = ['n1', 'n2', 'n3'];

const configuration = `
${nodes.map((node, index) => `primitive power-${node} stonith:fence_ipmilan params ip=10.77.0.20${index + 1} username=fence password=secret pcmk_host_list=${node} op monitor interval=60s`).join('\n')}
primitive address ocf:systole:vip params ip=10.77.0.100 cidr_netmask=24 op monitor interval=10s
primitive www systemd:nginx op monitor interval=10s
group web address www
location web-prefers-n3 web 200: n3
rsc_defaults resource-stickiness=50
op_defaults timeout=100s
commit
`;

describe('the status', { ...skipIf(notHere), timeout: 240_000 }, () => {
  let machines: InstalledMachines;
  let boards: ManagementBoards;

  const sh = async (node: string, script: string): Promise<string> => {
    const { code, stdout } = await machines.sh(node, script);
    expect(code, `${script}\n${stdout}`).toBe(0);
    return stdout;
  };
  const everywhere = (script: string): Promise<unknown> => Promise.all(nodes.map((node) => sh(node, script)));
  const configure = (text: string): Promise<string> =>
    sh('n1', `systole --force configure <<'END'\n${text}\ncommit\nEND`);
  const remove = (id: string): Promise<string> => sh('n1', `systole --force --wait configure delete ${id}`);

  /** Waits until the first incident matches. A mismatch fails the test at its end, after the fault has been repaired. */
  async function shows(name: string, pattern: RegExp, node = 'n1'): Promise<void> {
    let report: StatusReport | undefined;
    await expect
      .soft(
        vi.waitFor(
          async () => {
            report = (await machines.lab.status(node)) as unknown as StatusReport;
            const { level, title, reason, details = [], next } = report.incidents?.[0] ?? {};
            expect([level, title, reason, ...details, next].join(' | '), name).toMatch(pattern);
          },
          { timeout: 30_000, interval: 300 },
        ),
      )
      .resolves.toBeUndefined();
    const saved = `${JSON.stringify({ now: Date.now(), incidents: report?.incidents }, undefined, 2)}\n`;
    if (process.env['RECORD'] === '1') await writeFile(join(root, 'test/transcripts/incidents', `${name}.json`), saved);
  }

  async function recovers(command = 'systole resource cleanup'): Promise<void> {
    await sh('n1', command);
    await machines.lab.settled(nodes);
    await sh('n1', 'systole stonith cleanup');
    await eventually(async () => expect(await sh('n1', 'systole status')).toContain('Cluster is healthy.'));
  }

  beforeAll(async () => {
    machines = await openInstalledMachines(await buildDebianPackage(), nodes);
    boards = new ManagementBoards(machines.lab);
    await boards.open();
    const created = await sh('n1', 'systole cluster init --name web --address 10.77.0.1 --nodes n1,n2,n3');
    const [token] = /systole1\.\S+/u.exec(created) ?? [];
    for (const index of [2, 3]) await sh(`n${index}`, `systole cluster join ${token} --address 10.77.0.${index}`);
    await everywhere(
      `printf 'timing: { profile: wan }\\n' >>/etc/systole/systole.yaml; systole cluster enable; systole cluster start`,
    );
    await sh('n1', `systole cluster wait_for_startup; systole --wait configure <<'END'${configuration}END`);
    await machines.lab.settled(nodes);
  }, 240_000);

  afterEach(async () => {
    if (!nodes.every((node) => machines.lab.machine(node).isOn)) return;
    await everywhere('touch /run/fixed; rm -f /etc/nginx/conf.d/shop.conf');
    await recovers();
  });

  afterAll(async () => {
    await boards.close();
    await machines[Symbol.asyncDispose]();
  });

  test("takes the cause from an application's current attempt", async () => {
    const install = (script: string, service = '', unit = ''): Promise<unknown> =>
      everywhere(`cat >/run/shop <<'END'\n${script}\nEND
        printf '[Unit]\\n${unit}\\n[Service]\\nExecStart=/bin/sh /run/shop\\n${service}\\n' >/etc/systemd/system/shop.service
        printf '[Service]\\nType=oneshot\\nExecStart=/bin/false\\n' >/etc/systemd/system/broken.service
        systemctl daemon-reload`);
    const retry = (): Promise<string> => sh('n1', 'systole resource cleanup shop');
    await install('echo "KeyError: port"; sleep 1; exit 1');
    await configure('primitive shop systemd:shop op monitor interval=2s meta migration-threshold=1000');
    await shows('crash-loop', /^down \| shop is in a crash loop .*KeyError: port/u);

    await install('exit 1', '', 'Requires=broken.service\\nAfter=broken.service');
    await shows('failed-dependency', /^(?!.*KeyError)down \| shop is not running .*dependency/u);

    await install('exit 1', 'Type=exec\\nUser=nosuch');
    await retry();
    await shows('missing-user', /^down .*(?:credentials: No such process|Unknown user)/u);

    await install('echo "error: no such page"; exec sleep 1000');
    await sh('n1', 'systole --wait resource cleanup shop');
    await everywhere('systemctl kill --signal=KILL shop || true');
    await shows('killed', /^(?!.*such page)warning .*SIGKILL/u);

    await sh('n1', 'systole --wait resource unmanage shop');
    await everywhere('systemctl stop shop');
    await shows('unmanaged-stopped', /^(?!.*such page)down .*stopped outside the cluster.*resource manage shop/u);
    await sh('n1', 'systole --wait resource manage shop');
    await remove('shop');
  });

  test('explains failures of nginx', async () => {
    await sh('n3', 'systemctl kill --signal=KILL nginx');
    await shows('crash-and-restart', /^warning \| www is running on n3 after a failure .*cleanup www/u);
    await recovers();

    const typo = "echo 'server { listen 81 }' >/etc/nginx/conf.d/shop.conf";
    await sh('n3', `${typo}; systemctl stop nginx`);
    await shows(
      'typo-on-one-node',
      /^warning \| www is running on n[12] .*start on n3.*unexpected "\}".*Check that it can run on n3/u,
    );
    await everywhere(`${typo}; systemctl stop nginx`);
    await shows(
      'typo-on-all-nodes',
      /^down \| www is not running .*n1, n2 and n3 \| .*\[emerg\] unexpected "\}".*Next attempt/u,
    );
    await everywhere('rm /etc/nginx/conf.d/shop.conf');
    await recovers('systole resource cleanup www');

    await everywhere(
      "echo 'server { listen 443 ssl; ssl_certificate /etc/ssl/shop.pem; ssl_certificate_key /etc/ssl/shop.key; }' >/etc/nginx/conf.d/shop.conf; systemctl stop nginx",
    );
    await shows('missing-certificate', /^down .*n1, n2 and n3.*cannot load certificate/u);
    await everywhere('rm /etc/nginx/conf.d/shop.conf');
    await recovers();
  });

  test('explains failures of other resources', async () => {
    await configure(
      'primitive data ocf:heartbeat:Filesystem params device=/dev/sdb1 directory=/srv/data fstype=ext4\nprimitive app ocf:systole:dummy\ncolocation app-with-data inf: app data',
    );
    await shows('missing-disk', /^down \| data is not running .*sdb1.*app is stopped too/u);
    await sh('n1', 'systole resource stop data; systole --wait resource cleanup data');
    await shows('prerequisite-stopped', /^down \| app is not running .*systole resource start data/u);
    await remove('app-with-data app data');

    await configure('primitive api systemd:api op monitor interval=10s');
    await shows('missing-unit', /^down \| api is not running/u);
    await remove('api');

    await everywhere(
      "printf '[Service]\\nType=notify\\nExecStart=/bin/sleep infinity\\n' >/etc/systemd/system/db.service; systemctl daemon-reload",
    );
    await configure('primitive db systemd:db op start timeout=3s');
    await shows('start-timeout', /^down \| db is .*n1, n2 and n3 \(timed out\).*systole resource logs db/u);
    await remove('db');

    await everywhere(
      'printf \'#!/bin/sh\\ncase $1 in status) exit 3 ;; start) echo "FATAL: could not open /var/lib/db/control: Permission denied" >&2; exit 1 ;; stop) [ -e /run/fixed ] || sleep 100 ;; esac\\n\' >/etc/init.d/store; chmod +x /etc/init.d/store',
    );
    await everywhere('rm -f /run/fixed');
    await configure('primitive store lsb:store op stop timeout=2s on-fail=block');
    await shows('failed-start-and-stop', /^down \| store is blocked .*Permission denied.*stop failed too/u);
    await everywhere('touch /run/fixed');
    await sh('n1', 'systole resource meta store set target-role Stopped');
  });

  test("explains an operator's settings", async () => {
    await sh('n1', 'for node in n1 n2 n3; do systole --force node standby $node; done');
    await shows('all-in-standby', /^down .*n1, n2 and n3 are in standby.*systole node online n1/u);
    await recovers('for node in n3 n2 n1; do systole node online $node; done');

    await sh('n1', 'for node in n1 n2 n3; do systole --force resource ban web $node; done');
    await shows('banned-everywhere', /^down \| address and www are not running .*banned.*systole resource clear web/u);
    await recovers('systole resource clear web');

    await sh('n1', 'systole maintenance on');
    await shows('maintenance-mode', /^warning .*maintenance mode.*systole maintenance off/u);
    await recovers('systole maintenance off');

    await sh('n2', 'systole --wait cluster stop');
    await shows('daemon-stopped', /^warning \| n2 is offline .*gracefully.*systole cluster start/u);
    await sh('n2', 'systole cluster start');
    await recovers();
  });

  test('explains broken fence devices', async () => {
    await everywhere('mv /usr/bin/ipmitool /usr/bin/ipmitool.removed');
    await sh(
      'n1',
      'systole resource stop power-n1 power-n2 power-n3; systole status wait; systole resource start power-n1 power-n2 power-n3',
    );
    await shows('missing-ipmitool', /^error \| fence devices .* not working .*Ipmitool not found/u);
    await everywhere('mv /usr/bin/ipmitool.removed /usr/bin/ipmitool');
    await recovers();
  });

  test('explains lost nodes', async () => {
    const { lab } = machines;
    await sh('n1', 'systole --force resource param power-n3 set pcmk_delay_base 5s');
    await lab.settled(nodes);
    lab.boot = () => Promise.resolve();
    await lab.network.cut('n3');
    await shows('fencing-delayed', /^down .*n3 will be fenced.*No action is needed/u);
    await shows('cut-off', /^down \| n3 has no quorum .*n1 and n2/u, 'n3');
    await shows('node-fenced', /n3 is offline .*fenced.*All services are running/u);
    await lab.switchOn('n3');
    await lab.settled(nodes);
    await sh('n1', 'systole stonith cleanup; systole --force resource param power-n3 set pcmk_delay_base 0s');
    await sh('n1', 'systole --force resource param power-n3 set username nobody');
    await shows('wrong-fence-login', /^error \| fence device power-n3 is not working/u);
    await lab.powerOff('n3');
    await shows('fencing-fails', /^down .*n3 is not responding.*fail.*systole node clearstate n3/u);
    await lab.powerOff('n2');
    await shows('two-nodes-lost', /^down \| n1 has no quorum .*n2 and n3/u);
  });
});
