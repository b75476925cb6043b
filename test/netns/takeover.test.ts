/**
 * Services that Pacemaker has started keep running under Systole. Nothing is started, stopped, promoted or demoted by
 * the migration.
 */
import { chmod, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Lab } from '../lab/cluster.ts';
import { type Finished, until } from '../lab/command.ts';
import { deadtime, missingPacemaker, PacemakerCluster, preparePacemaker, programs } from '../lab/pacemaker.ts';
import type { ServiceReport } from '../lab/service-client.ts';
import { needs, skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { notHere } from './cluster.ts';
import { prepareRedis } from './redis.ts';

const agents = '/usr/lib/ocf/resource.d/heartbeat';
const missing =
  missingPacemaker ?? needs('/usr/bin/redis-server', '/etc/init.d/nginx', `${agents}/redis`, `${agents}/IPaddr2`).unmet;
const reason = notHere ?? missing;
const nodes = ['n1', 'n2', 'n3'];
const [webAddress, dataAddress] = ['10.77.0.100', '10.77.0.101'];

// --- a configuration of Pacemaker ------------------------------------------------------------------------------

const pairs = (id: string, values: Readonly<Record<string, string>>): string =>
  Object.entries(values)
    .map(([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`)
    .join('');

const primitive = (
  id: string,
  agent: string,
  parameters: Readonly<Record<string, string>> = {},
  timeout = '60s',
): string => {
  const [standard = '', provider, type] = agent.split(':');
  const name = type === undefined ? `type="${provider}"` : `provider="${provider}" type="${type}"`;
  const operations = ['start', 'stop', 'promote', 'demote'].map(
    (one) => `<op id="${id}-${one}" name="${one}" interval="0s" timeout="${timeout}"/>`,
  );
  return (
    `<primitive id="${id}" class="${standard}" ${name}>` +
    `<instance_attributes id="${id}-parameters">${pairs(id, parameters)}</instance_attributes>` +
    `<operations>${operations.join('')}<op id="${id}-m" name="monitor" interval="10s" timeout="${timeout}"/>` +
    `<op id="${id}-p" name="monitor" interval="11s" role="Promoted" timeout="${timeout}"/></operations></primitive>`
  );
};

const promotable = (id: string, inside: string): string =>
  `<clone id="${id}"><meta_attributes id="${id}-meta">${pairs(id, { promotable: 'true', notify: 'true', interleave: 'true' })}</meta_attributes>${inside}</clone>`;

const options = (values: Readonly<Record<string, string>>): string =>
  `<crm_config><cluster_property_set id="options">${pairs('options', { ...deadtime, ...values })}</cluster_property_set></crm_config>`;

const powerSwitch = (lab: Lab): string =>
  primitive('power', 'stonith:fence_netns', { socket: lab.power.socketPath, pcmk_host_list: nodes.join(' ') });

// --- machines --------------------------------------------------------------------------------------------------

interface Machines extends AsyncDisposable {
  readonly lab: Lab;
  readonly old: PacemakerCluster;
  /** The operations on services since the last call, except monitors and notifications. */
  readonly doneToServices: () => Promise<readonly string[]>;
  readonly systole: (node: string, ...words: readonly string[]) => Promise<Finished>;
}

/** Debian's nginx and its init script, logging to the same file as the agents. */
const www = [
  String.raw`printf 'server { listen 8080; access_log off; location / { return 200 $hostname; } }\n' >/etc/nginx/sites-enabled/default`,
  String.raw`printf '#!/bin/sh\necho "www $1" >>/run/resource-agents/diary\nexec /etc/init.d/nginx "$@"\n' >/etc/init.d/www`,
  'chmod +x /etc/init.d/www',
  '',
].join(' && ');

async function openMachines(): Promise<Machines> {
  const lab = await Lab.open({
    nodes,
    prepare: preparePacemaker(join(root, 'test', 'netns', 'agents', 'resource.d')) + prepareRedis + www,
    agents: ['/usr/lib/ocf'],
  });
  await chmod(lab.folder, 0o755); // Pacemaker's daemons run as their own user
  const diary = '/run/resource-agents/diary';
  return {
    lab,
    old: new PacemakerCluster(lab),
    doneToServices: async () => {
      const all = nodes.map(async (node) => {
        const { stdout } = await lab.machine(node).tryRun(['cat', diary]);
        await lab.machine(node).run('rm', '-f', diary);
        const lines = stdout.split('\n').filter((line) => / (?:start|stop|promote|demote)$/u.test(line));
        return lines.map((line) => `${node} ${line}`);
      });
      return (await Promise.all(all)).flat();
    },
    systole: (node, ...words) =>
      lab.machine(node).tryRun([join(programs, 'systole'), ...words], {
        timeoutMs: 400_000,
        environment: { ...process.env, XDG_CONFIG_HOME: lab.folder },
      }),
    [Symbol.asyncDispose]: () => lab.close(),
  };
}

/** Forms the new cluster while the old one keeps running. */
async function begin({ lab, systole }: Machines): Promise<void> {
  const first = await systole('n1', '--json', 'takeover', 'begin');
  const { token } = JSON.parse(first.stdout) as { readonly token: string };
  const key = (await lab.machine('n1').run('cat', '/etc/systole/key')).trim();
  expect(Buffer.from(token.slice(token.indexOf('.') + 1), 'base64url').toString()).not.toContain(key);
  for (const node of ['n2', 'n3']) expect(await systole(node, 'takeover', 'begin', token)).toMatchObject({ code: 0 });
  await lab.settled(nodes, 120_000);
}

describe('services that Pacemaker runs', skipIf(reason), () => {
  test(
    'are adopted manually, with promotion scores and tickets, and are not touched when maintenance ends',
    { timeout: 400_000 },
    async () => {
      await using machines = await openMachines();
      const { lab, old, doneToServices } = machines;
      const saved = join(lab.folder, 'saved.xml');
      await old.start();
      await old.run('n1', 'crm_ticket', '--ticket', 'site', '--grant', '--force');
      await old.configure({
        crm_config: options({ 'stonith-enabled': 'false' }),
        resources: `<resources>${promotable('data', primitive('db', 'ocf:trial:kept'))}${primitive('web', 'ocf:trial:kept')}</resources>`,
        constraints:
          '<constraints><rsc_ticket id="web-needs" rsc="web" ticket="site" loss-policy="stop"/></constraints>',
      });
      expect(await doneToServices()).toContainEqual(expect.stringMatching(/ db promote$/u));

      const check = await machines.systole('n1', 'takeover', 'check');
      expect(check).toMatchObject({ code: 0, stderr: 'compared both policy engines on 7 scenarios\n' });
      expect(check.stdout).toMatch(/ticket site \(granted\) is carried over[^]*Nothing would be lost/u);

      await old.run('n1', 'crm_attribute', '--type', 'crm_config', '--name', 'maintenance-mode', '--update', 'true');
      await old.idle();
      await writeFile(saved, await old.run('n1', 'cibadmin', '--query'));
      await old.stop();
      await lab.startDaemon('n1');
      await lab.startDaemon('n2');
      await lab.settled(['n1', 'n2'], 120_000);
      const early = await lab.trySystole('n1', ['cib', 'import', '--adopt', saved]);
      expect(early).toMatchObject({ code: 1, stderr: expect.stringContaining('missing: n3, which ran db') as string });
      await lab.startDaemon('n3');
      await lab.settled(nodes, 120_000);

      const plain = await lab.trySystole('n1', ['--dry-run', 'cib', 'import', saved]);
      expect(plain.stderr).toMatch(/demote db:\d (?:on|from) n\d[^]*stop web on n\d[^]*cib import --adopt/u);
      const adopted = await lab.trySystole('n1', ['cib', 'import', '--adopt', saved]);
      expect(adopted.code).toBe(0);
      expect(adopted.stderr).toMatch(/^warning: after this, without fencing, a failover waits .*\n$/u);
      expect(adopted.stdout).toContain('all 4 running instances were found unchanged');
      expect(adopted.stdout).toContain('No service will be started, stopped or moved');

      await lab.systole('n1', '--wait=60', 'maintenance', 'off');
      await lab.settled(nodes);
      expect(await doneToServices()).toEqual([]);
      const { resources } = (await lab.status('n1')) ?? { resources: [] };
      expect(resources.filter(({ role }) => role === 'Promoted')).toHaveLength(1);
    },
  );

  test('serve every request during the switch to Systole and back', async () => {
    await using machines = await openMachines();
    const { lab, old, doneToServices, systole } = machines;
    await old.start();
    const address = (id: string, ip: string): string =>
      primitive(id, 'ocf:trial:IPaddr2', { ip, cidr_netmask: '24', nic: 'eth0' });
    const redis = primitive('redis', 'ocf:trial:redis', {
      bin: '/usr/bin/redis-server',
      client_bin: '/usr/bin/redis-cli',
      config: '/etc/redis/redis.conf',
      user: 'redis',
    });
    await old.configure({
      crm_config: options({ 'stonith-enabled': 'true' }),
      resources:
        `<resources>${powerSwitch(lab)}<group id="web">${address('web-address', webAddress)}${primitive('www', 'lsb:www')}</group>` +
        `${promotable('store', redis)}${address('data-address', dataAddress)}${promotable('data', primitive('db', 'ocf:trial:kept'))}</resources>`,
      constraints:
        '<constraints><rsc_colocation id="with-primary" rsc="data-address" with-rsc="store" with-rsc-role="Promoted" score="INFINITY"/>' +
        '<rsc_order id="after-primary" first="store" first-action="promote" then="data-address" then-action="start" symmetrical="false"/></constraints>',
    });
    const end = join(lab.folder, 'end');
    const said: string[] = [];
    const client = lab.client.start(
      [process.execPath, join(root, 'test', 'lab', 'service-client.ts'), webAddress, dataAddress, '10', end],
      (line) => void said.push(line),
    );
    const isServed = async (): Promise<boolean> =>
      (await lab.client.tryRun(['redis-cli', '-h', dataAddress, 'PING'])).stdout.trim() === 'PONG';
    await until('the database answers', isServed, 60_000, 500);
    expect(await doneToServices()).toContainEqual(expect.stringMatching(/ redis promote$/u));

    await begin(machines);
    const early = await systole('n2', 'configure', 'primitive', 'second', 'ocf:systole:dummy');
    expect(early).toMatchObject({ code: 1, stderr: expect.stringContaining('two cluster managers') as string });
    expect(await systole('n1', 'takeover', 'finish')).toMatchObject({ code: 1 });

    const plan = await systole('n2', '--dry-run', 'takeover', 'switch');
    expect(plan.stdout).toMatch(/^n2: crm_attribute [^]*n3: systemctl stop pacemaker\n[^]*n2: systole cib import/u);
    const switched = await systole('n2', '--force', 'takeover', 'switch');
    expect(switched).toMatchObject({ code: 0, stdout: expect.stringContaining('were found unchanged') as string });
    const finished = await systole('n2', 'takeover', 'finish');
    expect(finished).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('Systole is now managing the services') as string,
    });
    await lab.settled(nodes);
    expect(await doneToServices()).toEqual([]);
    // Monitoring and hooks run Pacemaker's commands by their absolute paths.
    const n1 = lab.machine('n1');
    expect(await n1.run('/usr/sbin/crm_mon', '-1')).toMatch(/Online: \[ n1 n2 n3 \]/u);
    await n1.run('/usr/sbin/crm_attribute', '--type', 'crm_config', '--name', 'hook', '--update', 'SOK');
    expect(await lab.machine('n3').run('/usr/sbin/crm_attribute', '--name', 'hook', '--query', '--quiet')).toBe(
      'SOK\n',
    );
    const forgotten = await systole('n1', '--dry-run', 'takeover', 'forget');
    expect(forgotten).toMatchObject({ code: 0, stdout: expect.stringContaining('n3: rm -r') as string });

    const back = await systole('n3', '--force', 'takeover', 'back');
    expect(back).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('Pacemaker is managing the services again') as string,
    });
    await old.idle();
    expect(await doneToServices()).toEqual([]);
    expect((await lab.status('n1'))?.resources).toEqual([]);
    const scores = await old.run('n1', 'crm_mon', '-1', '-A');
    expect(scores.match(/master-(?:db|redis)\s+: \d+/gu)).toHaveLength(6);

    await writeFile(end, '');
    await client.ended;
    const report = JSON.parse(said.at(-1) ?? '') as ServiceReport;
    expect([...report.web.missing, ...report.database.missing]).toEqual([]);
    expect(Math.min(report.web.asked, report.database.asked)).toBeGreaterThan(1000);
    expect(lab.power.log.filter(({ command }) => command === 'off' || command === 'reboot')).toEqual([]);
  }, 600_000);

  test(
    'keep running when a machine loses power during the switch, and start elsewhere only after it is fenced',
    { timeout: 400_000 },
    async () => {
      await using machines = await openMachines();
      const { lab, old, doneToServices, systole } = machines;
      await old.start();
      await old.configure({
        crm_config: options({ 'stonith-enabled': 'true', 'stonith-action': 'off' }),
        resources: `<resources>${powerSwitch(lab)}${primitive('here', 'ocf:trial:kept')}${primitive('there', 'ocf:trial:kept')}</resources>`,
        constraints:
          '<constraints><rsc_location id="l1" rsc="here" node="n1" score="100"/><rsc_location id="l3" rsc="there" node="n3" score="100"/></constraints>',
      });
      await begin(machines);
      expect(await systole('n1', 'takeover', 'watch', '1s')).toMatchObject({ code: 0 });
      await doneToServices();

      const switching = systole('n1', '--force', 'takeover', 'switch');
      const isStopping = async (): Promise<boolean> =>
        (await lab.machine('n3').tryRun(['systemctl', 'is-active', 'pacemaker'])).stdout.trim() !== 'active';
      await until('Pacemaker is stopped on n3', isStopping, 60_000, 50);
      await lab.powerOff('n3');
      expect(await switching).toMatchObject({
        code: 1,
        stdout: expect.stringMatching(/not found: there \(Started\) on n3[^]*fence n3 \(off\)/u) as string,
      });
      expect(lab.power.log.filter(({ command }) => command === 'off')).toEqual([]);

      expect(await systole('n1', '--force', 'takeover', 'finish')).toMatchObject({ code: 0 });
      const runsAgain = async (): Promise<boolean> =>
        (await lab.status('n1'))?.resources.find(({ id }) => id === 'there')?.nodes[0] === 'n2';
      await until('there runs on n2', runsAgain, 60_000, 200);
      expect(lab.power.log.map(({ command, node }) => `${command} ${node}`)).toContain('off n3');
      const [first, ...others] =
        (await lab.machine('n2').run('cat', '/run/resource-agents/diary')).match(/there start/gu) ?? [];
      expect([first, others]).toEqual(['there start', []]);
      const { stdout } = await lab.machine('n1').tryRun(['cat', '/run/resource-agents/diary']);
      expect(stdout).not.toMatch(/here (?:start|stop)/u);
    },
  );
});
