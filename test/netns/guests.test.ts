/**
 * Routine administration on two machines with systemd and the Debian package. No well-behaved node is fenced, and the
 * service responds as long as a machine can run it.
 */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Lab } from '../lab/cluster.ts';
import { until } from '../lab/command.ts';
import type { Answer } from '../lab/probe.ts';
import { machineFolder, SystemdMachine } from '../lab/systemd-machine.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { address, notHere } from './cluster.ts';

const reason = notHere ?? needs('/lib/systemd/systemd', '/usr/bin/dpkg').unmet;

const nodes = ['n1', 'n2'] as const;

const unit = `[Unit]
Description=Answers with the name of its machine
[Service]
Type=exec
ExecStart=${process.execPath} ${join(root, 'examples', 'web', 'server.mjs')} 8080 /run/www.pid
`;

const configuration = `
primitive power stonith:fence_netns params socket=POWER pcmk_reboot_action=off op monitor interval=60s
primitive address ocf:systole:vip params ip=${address} cidr_netmask=24 nic=eth0 op monitor interval=2s timeout=10s
primitive www systemd:www op monitor interval=2s timeout=20s
group web address www
rsc_defaults resource-stickiness=100
property fencing-enabled=true
`;

describe('two machines with systemd and the Debian package', skipIf(reason), () => {
  let folder: Awaited<ReturnType<typeof machineFolder>>;
  let lab: Lab;
  let debianPackage = '';
  const answers: Answer[] = [];

  const machine = (node: string): SystemdMachine => lab.machine(node) as SystemdMachine;
  const other = (node: string): string => (node === 'n1' ? 'n2' : 'n1');

  /** Waits until these nodes are online and idle, and returns the node that runs the web server. */
  const settled = (...online: readonly string[]): Promise<string> =>
    lab.until(
      `${online.join(' and ')} online, www running`,
      async () => {
        const status = await lab.status(online[0] ?? '');
        const isHere = (name: string): boolean =>
          status?.nodes.some((node) => node.name === name && node.state === 'online') === true;
        const www = status?.resources.find(({ id, rsc, role }) => (id ?? rsc) === 'www' && role === 'Started');
        return status?.transition.state === 'idle' && online.every(isHere) ? www?.nodes[0] : undefined;
      },
      120_000,
      200,
    );

  /**
   * Runs an action and waits for the cluster to settle. Returns the fenced nodes, the nodes that served the client, and
   * where the service runs.
   */
  async function after(doIt: () => Promise<unknown>, ...online: readonly string[]) {
    const since = Date.now();
    await doIt();
    const node = await settled(...online);
    const at = Date.now();
    await until(
      'the client gets responses',
      () => answers.some(({ asked, from }) => asked > at && from === node),
      30_000,
    );
    const fenced = lab.power.log.filter((one) => one.at >= since && one.command !== 'status').map((one) => one.node);
    const answeredBy = new Set(
      answers.flatMap(({ asked, from }) => (asked >= since && from !== undefined ? [from] : [])),
    );
    return { node, fenced, answeredBy: [...answeredBy] };
  }

  beforeAll(async () => {
    debianPackage = await buildDebianPackage();
    folder = await machineFolder();
    lab = await Lab.open({
      nodes,
      within: join(folder.path, 'shared'),
      build: (node, its) => new SystemdMachine(node, folder.path, () => its.switchOn(node)),
    });
    const agent = join(root, 'packages', 'stonith', 'agents', 'fence_netns');
    const prepare = `printf %s "$0" >/etc/systemd/system/www.service && cp ${agent} /usr/sbin/ && dpkg --install ${debianPackage}`;
    await Promise.all(
      nodes.map(async (node) => {
        await machine(node).hasBooted();
        await machine(node).run('sh', '-c', prepare, unit);
      }),
    );
    const own = (node: string): readonly string[] => ['--node', node, '--address', lab.address(node)];
    const init = ['systole', '--format=json', 'cluster', 'init', '--name=web', `--nodes=${nodes.join()}`, '--two-node'];
    const sameOnAnyHost = '--fencing-grace=0';
    const { token } = JSON.parse(await machine('n1').run(...init, sameOnAnyHost, ...own('n1'))) as {
      readonly token: string;
    };
    await machine('n2').run('systole', 'cluster', 'join', token, ...own('n2'));
    for (const node of nodes) {
      await machine(node).run('systole', 'cluster', 'enable');
      await machine(node).run('systole', 'cluster', 'start');
    }
    await lab.settled(nodes, 120_000);
    const file = await lab.file('web.crm', configuration.replaceAll('POWER', lab.power.socketPath));
    await machine('n1').run('systole', 'configure', 'load', 'update', file);
    await settled(...nodes);
    const probe = [process.execPath, join(root, 'test', 'lab', 'probe.ts'), `http://${address}:8080/`, '20'];
    lab.client.start(probe, (line, stream) => {
      if (stream === 'stdout') answers.push(JSON.parse(line) as Answer);
    });
  }, 400_000);

  afterAll(async () => {
    await lab?.close();
    await folder?.[Symbol.asyncDispose]();
  });

  test('reinstalling the package, restarting the daemon and re-executing systemd stop nothing', async () => {
    const first = await settled(...nodes);
    const pid = (): Promise<string> => machine(first).run('systemctl', 'show', '--value', '--property=MainPID', 'www');
    const before = await pid();
    const upgrade = async (): Promise<void> => {
      await machine(first).run('dpkg', '--install', debianPackage);
      await machine(first).run('systemctl', 'daemon-reexec');
    };
    expect(await after(upgrade, ...nodes)).toEqual({ node: first, fenced: [], answeredBy: [first] });
    expect(await pid()).toBe(before);
  }, 180_000);

  test('a machine that reboots hands over its service and rejoins', async () => {
    const first = await settled(...nodes);
    const reboot = async (): Promise<void> => {
      await machine(first).tryRun(['systemctl', 'reboot']);
      await machine(first).off;
    };
    expect(await after(reboot, other(first))).toMatchObject({ node: other(first), fenced: [] });
    expect(await settled(...nodes)).toBe(other(first));
  }, 180_000);

  test('a machine that powers off gracefully is not fenced, nor when it returns', { timeout: 240_000 }, async () => {
    const first = await settled(...nodes);
    const powerOff = async (): Promise<void> => {
      await machine(first).tryRun(['systemctl', 'poweroff']);
      await machine(first).off;
    };
    expect(await after(powerOff, other(first))).toMatchObject({ node: other(first), fenced: [] });
    expect(machine(first).isOn).toBe(false);
    expect(await after(() => lab.switchOn(first), ...nodes)).toMatchObject({ node: other(first), fenced: [] });
  });

  test(
    'both machines reboot at the same time and restart their service, and neither is fenced',
    { timeout: 240_000 },
    async () => {
      const reboot = async (): Promise<void> => {
        const off = nodes.map((node) => machine(node).off);
        await Promise.all(nodes.map((node) => machine(node).tryRun(['systemctl', 'reboot'])));
        await Promise.all(off);
      };
      expect(await after(reboot, ...nodes)).toMatchObject({ fenced: [] });
    },
  );

  test('a machine that boots while its peer is off waits for it, and reports that', { timeout: 240_000 }, async () => {
    for (const node of nodes) {
      await machine(node).tryRun(['systemctl', 'poweroff']);
      await machine(node).off;
    }
    const since = Date.now();
    await lab.switchOn('n1');
    await machine('n1').hasBooted();
    const says = await lab.until(
      'n1 says whom it waits for',
      async () => {
        const { stdout } = await machine('n1').tryRun(['systole', 'status']);
        return /waiting for n2/u.test(stdout) ? stdout : undefined;
      },
      60_000,
      500,
    );
    expect(says).toContain('quorum proceed');
    expect(await after(() => lab.switchOn('n2'), ...nodes)).toMatchObject({ fenced: [] });
    expect(lab.power.log.filter(({ at, command }) => at >= since && command !== 'status')).toEqual([]);
  });
});
