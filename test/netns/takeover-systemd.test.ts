/**
 * Migration from Pacemaker and back on realistic machines: systemd with Debian's units enabled, sbd with a watchdog,
 * and the Systole package installed alongside.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Lab } from '../lab/cluster.ts';
import { type Finished, run, until } from '../lab/command.ts';
import { corosyncConf, firstCib, missingPacemaker } from '../lab/pacemaker.ts';
import { machineFolder, SystemdMachine } from '../lab/systemd-machine.ts';
import { armWatchdog, watchdogDevice } from '../lab/watchdog.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const missing =
  missingPacemaker ??
  needs('/lib/systemd/systemd', '/usr/sbin/sbd', '/lib/systemd/system/nginx.service', '/usr/bin/redis-server').unmet;
const reason = notHere ?? missing;

const nodes = ['n1', 'n2', 'n3'] as const;
const [webAddress, dataAddress] = ['10.77.0.100', '10.77.0.101'];
const minutes = 60_000;
const countdownS = 15;

/** The administrator's existing setup on each machine. */
const prepare = `
cd /
printf 'server { listen 8080; access_log off; location / { return 200 $hostname; } }\\n' >/etc/nginx/sites-enabled/default
printf 'bind 0.0.0.0\\nprotected-mode no\\ndir /var/lib/redis\\nrepl-diskless-sync yes\\nrepl-diskless-sync-delay 0\\n' >/etc/redis/redis.conf
printf '127.0.0.1 localhost\\n10.77.0.1 n1\\n10.77.0.2 n2\\n10.77.0.3 n3\\n' >/etc/hosts
# Without SBD_SYNC_RESOURCE_STARTUP, as files from before sbd 1.5 are: Debian's sbd then takes Pacemaker's stop for a crash.
printf 'SBD_WATCHDOG_DEV=${watchdogDevice}\\nSBD_WATCHDOG_TIMEOUT=${countdownS}\\nSBD_OPTS=-T\\n' >/etc/default/sbd
mkdir -p /etc/systemd/system/sbd.service.d
# A pipe stands for the device, and is gone with the power.
printf '[Service]\\nExecStartPre=sh -c "[ -e ${watchdogDevice} ] || mkfifo ${watchdogDevice}"\\n' >/etc/systemd/system/sbd.service.d/lab.conf
rm -rf /var/lib/corosync/* /etc/systole /var/lib/systole
printf %s "$1" >/etc/corosync/corosync.conf
install -d -o hacluster -g haclient -m 750 /var/lib/pacemaker/cib /var/lib/pacemaker/pengine
rm -f /var/lib/pacemaker/cib/*
printf %s "$2" >/var/lib/pacemaker/cib/cib.xml
chown hacluster:haclient /var/lib/pacemaker/cib/cib.xml
ln -s "$3/usr/lib/systole" /usr/lib/systole
ln -s /usr/lib/systole/bin/systole /usr/bin/systole
cp "$3"/lib/systemd/system/systole* /etc/systemd/system/
# Else enabling their units would change links of init scripts, without which the machine was made.
rm -f /etc/init.d/corosync /etc/init.d/pacemaker /etc/init.d/sbd
systemctl daemon-reload
systemctl enable corosync pacemaker sbd
systemctl --no-block start corosync pacemaker
`;

const operation = (id: string, name: string, more = ''): string =>
  `<op id="${id}-${name}${more.replaceAll(/\W/gu, '')}" name="${name}" interval="${name === 'monitor' ? (more === '' ? '10s' : '11s') : '0s'}" timeout="90s" ${more}/>`;

const primitive = (id: string, agent: string, parameters: Readonly<Record<string, string>> = {}): string => {
  const values = Object.entries(parameters).map(
    ([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`,
  );
  const operations = ['start', 'stop', 'promote', 'demote', 'monitor'].map((name) => operation(id, name));
  return (
    `<primitive id="${id}" ${agent}><instance_attributes id="${id}-parameters">${values.join('')}</instance_attributes>` +
    `<operations>${operations.join('')}${operation(id, 'monitor', 'role="Promoted"')}</operations></primitive>`
  );
};

const address = (id: string, ip: string): string =>
  primitive(id, 'class="ocf" provider="heartbeat" type="IPaddr2"', { ip, cidr_netmask: '24', nic: 'eth0' });

const redis = primitive('redis', 'class="ocf" provider="heartbeat" type="redis"', {
  bin: '/usr/bin/redis-server',
  client_bin: '/usr/bin/redis-cli',
  config: '/etc/redis/redis.conf',
  user: 'redis',
});

const resources =
  `<resources><group id="web">${address('web-address', webAddress)}${primitive('www', 'class="systemd" type="nginx"')}</group>` +
  `<clone id="store"><meta_attributes id="store-meta"><nvpair id="store-p" name="promotable" value="true"/><nvpair id="store-n" name="notify" value="true"/></meta_attributes>${redis}</clone>` +
  `${address('data-address', dataAddress)}</resources>`;

const constraints =
  '<constraints><rsc_colocation id="with-primary" rsc="data-address" with-rsc="store" with-rsc-role="Promoted" score="INFINITY"/>' +
  '<rsc_order id="after-primary" first="store" first-action="promote" then="data-address" then-action="start" symmetrical="false"/>' +
  '<rsc_location id="web-not-n3" rsc="web" node="n3" score="-INFINITY"/>' +
  '<rsc_location id="primary-not-n3" rsc="store"><rule id="r" role="Promoted" score="-INFINITY"><expression id="e" attribute="#uname" operation="eq" value="n3"/></rule></rsc_location></constraints>';

describe('services of Pacemaker, sbd and systemd', skipIf(reason), () => {
  let folder: Awaited<ReturnType<typeof machineFolder>>;
  let lab: Lab;
  const bitten: string[] = [];

  const machine = (node: string): SystemdMachine => lab.machine(node) as SystemdMachine;
  const systole = (node: string, ...words: readonly string[]): Promise<Finished> =>
    machine(node).tryRun(['systole', '--force', 'takeover', ...words], { timeoutMs: 10 * minutes });

  /** The PIDs of the services by machine. A restart changes them. */
  const processes = async (): Promise<Readonly<Record<string, string>>> => {
    const found = nodes.map(async (node) => {
      const { stdout } = await machine(node).tryRun(['pgrep', '-x', 'redis-server|nginx']);
      return [node, stdout.trim()] as const;
    });
    return Object.fromEntries(await Promise.all(found));
  };

  const units = async (node: string): Promise<Readonly<Record<string, string>>> => {
    const names = ['corosync', 'pacemaker', 'sbd', 'systoled'];
    const states = names.map(async (name) => {
      const says = async (verb: string): Promise<string> =>
        (await machine(node).tryRun(['systemctl', verb, name])).stdout.trim();
      return [name, `${await says('is-active')}, ${await says('is-enabled')}`] as const;
    });
    return Object.fromEntries(await Promise.all(states));
  };
  const isStopping = async (): Promise<boolean> =>
    (await machine('n1').tryRun(['systemctl', 'is-active', 'pacemaker'])).stdout.trim() !== 'active';
  const withPacemaker = {
    corosync: 'active, enabled',
    pacemaker: 'active, enabled',
    sbd: 'active, enabled',
    systoled: 'active, disabled',
  };
  const withSystole = {
    corosync: 'inactive, disabled',
    pacemaker: 'inactive, disabled',
    sbd: 'inactive, disabled',
    systoled: 'active, enabled',
  };

  beforeAll(async () => {
    const debianPackage = await buildDebianPackage();
    folder = await machineFolder();
    lab = await Lab.open({
      nodes,
      within: join(folder.path, 'shared'),
      build: (node, its) => new SystemdMachine(node, folder.path, () => its.switchOn(node)),
      wire: async (one) => {
        const isThere = (): boolean => existsSync(`/proc/${one.pid}/root${watchdogDevice}`);
        void until('sbd starts', isThere, 10 * minutes, 200).then(
          () =>
            armWatchdog(one, countdownS, () => {
              bitten.push(one.name);
              void lab.powerOff(one.name);
            }),
          () => undefined, // sbd is not running: the machine was lost, or uses the other manager
        );
      },
    });
    // Unpack the package once for all machines, because that is slow.
    const unpacked = join(folder.path, 'shared', 'package');
    await run(['dpkg-deb', '--extract', debianPackage, unpacked]);
    const words = [corosyncConf(lab), firstCib, unpacked];
    await Promise.all(
      nodes.map(async (node) => {
        await machine(node).hasBooted();
        const script = ['sh', '-ec', prepare, 'prepare', ...words];
        const { code, stdout, stderr } = await machine(node).tryRun(script, { timeoutMs: 5 * minutes });
        if (code !== 0) throw new Error(`${node}: ${stderr}${stdout}`);
      }),
    );
    const online = async (): Promise<boolean> => {
      const { stdout } = await machine('n1').tryRun(['crm_mon', '-1', '--output-as=xml']);
      return (stdout.match(/<node [^>]*online="true"[^>]*pending="false"/gu) ?? []).length === nodes.length;
    };
    await until('Pacemaker runs on all', online, 5 * minutes, 500);
    for (const [scope, xml] of Object.entries({ resources, constraints }))
      await machine('n1').run('cibadmin', '--replace', '--scope', scope, '--xml-text', xml);
    const wanted = { 'stonith-watchdog-timeout': `${2 * countdownS + 5}s`, 'stonith-enabled': 'true' };
    for (const [name, value] of Object.entries(wanted))
      await machine('n1').run('crm_attribute', '--type', 'crm_config', '--name', name, '--update', value);
    const isServed = async (): Promise<boolean> =>
      (await lab.client.tryRun(['redis-cli', '-h', dataAddress, 'PING'])).stdout.trim() === 'PONG' &&
      (await lab.client.tryRun(['curl', '-s', `http://${webAddress}:8080/`])).stdout !== '';
    await until('both services answer', isServed, 5 * minutes, 500);
    await machine('n1').tryRun(['crm_resource', '--wait'], { timeoutMs: 5 * minutes });
    const first = await systole('n1', '--json', 'begin');
    const { token } = JSON.parse(first.stdout) as { readonly token: string };
    for (const node of ['n2', 'n3']) await machine(node).run('sh', '-c', 'echo "$0" | systole takeover begin -', token);
    await lab.settled(nodes, 3 * minutes);
  }, 20 * minutes);

  afterAll(async () => {
    await lab?.close();
    await folder?.[Symbol.asyncDispose]();
  });

  test(
    'stay with Pacemaker or return to it after each step, and a killed daemon blocks nothing',
    { timeout: 20 * minutes, retry: 0 },
    async () => {
      const before = await processes();
      expect(await units('n3')).toEqual(withPacemaker);
      expect(await systole('n2', 'back')).toMatchObject({
        code: 0,
        stdout: 'Pacemaker is already managing the services\n',
      });

      const switching = systole('n2', 'switch');
      await until('Pacemaker stops', isStopping, 5 * minutes, 50);
      await machine('n1').run('systemctl', 'kill', '--kill-whom=main', '--signal=KILL', 'systoled');
      expect(await switching).toMatchObject({
        code: 0,
        stdout: expect.stringContaining('were found unchanged') as string,
      });
      for (const node of nodes) expect(await units(node)).toEqual(withSystole);
      expect(await systole('n1', 'back')).toMatchObject({ code: 0 });
      for (const node of nodes) expect(await units(node)).toEqual({ ...withPacemaker, systoled: 'active, enabled' });

      expect(await systole('n3', 'switch')).toMatchObject({ code: 0 });
      expect(await systole('n3', 'finish')).toMatchObject({ code: 0 });
      expect(await machine('n1').run('/usr/sbin/crm_mon', '-1')).toContain('Online: [ n1 n2 n3 ]');
      // This is what "pcs cluster stop" runs. It must not report success while the node stays online.
      expect((await machine('n1').tryRun(['systemctl', 'stop', 'pacemaker'])).stderr).toContain('Operation refused');
      expect(await systole('n1', 'back')).toMatchObject({ code: 0 });
      expect(await processes()).toEqual(before);
      expect(bitten).toEqual([]);
    },
  );

  test(
    'keep running while another machine reboots during the switch',
    { timeout: 20 * minutes, retry: 0 },
    async () => {
      const { n1, n2 } = await processes();
      const switching = systole('n2', 'switch');
      await until('Pacemaker stops', isStopping, 5 * minutes, 50);
      await lab.powerOff('n3');
      // Wait longer than an unfed watchdog would take to reset the other nodes.
      await sleep((countdownS + 10) * 1000);
      expect((await systole('n1', 'back')).stderr).toContain('another systole takeover command is running on n2');
      await lab.switchOn('n3');
      const { stdout, stderr } = await switching;
      expect(bitten, stdout + stderr).toEqual([]);
      expect(await processes()).toMatchObject({ n1, n2 });

      await lab.settled(nodes, 3 * minutes);
      expect((await units('n3'))['pacemaker']).toMatch(/^inactive/u);
      expect(await systole('n1', 'switch')).toMatchObject({ code: 0 });
      for (const node of nodes) expect(await units(node)).toEqual(withSystole);

      // The watchdog passes from sbd to the daemons, and back.
      const restartAfter = async (...words: readonly string[]): Promise<void> => {
        for (const node of nodes) {
          await machine(node).run('systole', '--force', 'sbd', ...words);
          await machine(node).run('systole', 'cluster', 'restart');
          await lab.settled(nodes, 3 * minutes);
        }
      };
      expect((await machine('n1').tryRun(['systole', 'takeover', 'finish'])).stderr).toMatch(
        /n1\b.* cannot be fenced/u,
      );
      await restartAfter('configure', `watchdog-device=${watchdogDevice}`);
      expect(await systole('n1', 'finish')).toMatchObject({ code: 0 });
      expect((await systole('n1', 'back')).stderr).toContain('systole sbd purge');
      await machine('n1').run('systole', 'maintenance', 'on');
      await restartAfter('purge');
      expect(await systole('n1', 'back')).toMatchObject({ code: 0 });
      expect(await processes()).toEqual({ n1, n2, n3: expect.stringMatching(/^\d+/u) as string });
      expect(bitten).toEqual([]);
    },
  );
});
