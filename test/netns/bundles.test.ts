/** Services in Podman containers, managed by Debian's agents. The images contain neither Node.js nor Systole. */
import { describe, expect, test } from 'vitest';
import type { Lab } from '../lab/cluster.ts';
import { example } from '../lab/example.ts';
import { type Image, nginxImage as web, Podman } from '../lab/podman.ts';
import { needs, skipIf } from '../support/needs.ts';
import { address, notHere, openCluster } from './cluster.ts';

const agents = '/usr/lib/ocf/resource.d/heartbeat';
const helpers = '/usr/lib/systole-container/packages/ra/helpers';
const programs = ['/usr/bin/podman', '/usr/sbin/runc', '/usr/sbin/iptables', '/bin/busybox', '/usr/sbin/nginx'];
const missing = notHere ?? needs(...programs, `${agents}/podman`).unmet;

const redis: Image = {
  programs: ['/bin/bash', '/usr/bin/redis-server', '/usr/bin/redis-cli', '/usr/bin/perl', '/usr/bin/getent'],
  copied: ['/usr/lib/ocf/lib/heartbeat', `${agents}/redis`],
  files: {
    '/etc/passwd': 'root:x:0:0::/:/bin/bash\n',
    '/var/lib/redis/.keep': '',
    '/etc/redis.conf': 'protected-mode no\ndir /var/lib/redis\nrepl-diskless-sync-delay 0\n',
  },
};

const store = `
primitive power stonith:fence_netns params socket=POWER op monitor interval=60s
primitive redis ocf:heartbeat:redis params config=/etc/redis.conf user=root \\
  meta notify=true container-attribute-target=host op monitor interval=5s op monitor interval=4s role=Promoted
bundle store podman image=localhost/redis replicas=3 promoted-max=1 network=host \\
  options="--add-host=n1:10.77.0.1 --add-host=n2:10.77.0.2 --add-host=n3:10.77.0.3" primitive redis
primitive address ocf:systole:vip params ip=${address} cidr_netmask=24 nic=eth0 op monitor interval=10s
colocation address-with-primary inf: address store:Promoted
op_defaults timeout=60s
property fencing-enabled=true fencing-action=off
`;

/** Waits for a response that differs from `before`, and returns the replica and process that sent it. */
const page = (lab: Lab, at: string, before?: string): Promise<string> =>
  lab.until(
    `${at} answers`,
    async () => {
      const { code, stdout } = await lab.client.tryRun(['curl', '-sf', '--noproxy', '*', '-m', '1', `http://${at}/`]);
      return code === 0 && stdout !== before ? stdout : undefined;
    },
    90_000,
    200,
  );

/** Runs `act`, and waits until the replica has reconnected and the cluster is idle. */
async function reconnected(lab: Lab, replica: string, act: () => Promise<unknown>): Promise<void> {
  const since = lab.log.length;
  await act();
  const hasJoined = (): boolean =>
    lab.log.slice(since).some(({ event, msg }) => event === 'node.joined' && msg.startsWith(replica));
  await lab.until(`${replica} is connected again`, hasJoined, 90_000, 100);
  await lab.settled(['n1', replica]);
}

const containers = (lab: Lab, host: string): Promise<string> => lab.machine(host).run('podman', 'ps', '--quiet');
const otherThan = (node: string): string => (node === 'n1' ? 'n2' : 'n1');

describe('a bundle', skipIf(missing), () => {
  test('is not said to survive while no other node has its image and room for the executor', async () => {
    await using podman = await Podman.with({ web });
    const text = `primitive power stonith:fence_netns params socket=POWER
primitive idle ocf:systole:dummy
bundle app podman image=localhost/web primitive idle
location home app 100: n1
property fencing-enabled=true systole-bundles=true`;
    await using cluster = await openCluster(text, {
      prepare: podman.prepare,
      beforeDaemons: async (lab) => {
        await lab.machine('n2').run('podman', 'tag', 'localhost/web', 'localhost/other');
        await lab.machine('n2').run('podman', 'untag', 'localhost/web', 'localhost/web');
        const state = `${lab.folder}/n3/state`;
        await lab.machine('n3').run('sh', '-c', `mkdir -p ${state} && mount -t tmpfs -o size=60m tmpfs ${state}`);
      },
    });
    const { lab } = cluster;
    const status = async (): Promise<string> => (await lab.trySystole('n1', ['status'])).stdout;
    const poll = { timeout: 40_000, interval: 1000 };
    await cluster.runsOn('app-0');
    await expect
      .poll(status, poll)
      .toMatch(/Would not survive the loss of n1.*n2 does not have the image localhost\/web; n3 has no room/);

    await lab.machine('n2').run('podman', 'tag', 'localhost/other', 'localhost/web');
    await expect.poll(status, poll).toContain('Survives the loss of any one node');
  });

  test('restarts its web server in the container, and starts its replica elsewhere after the host is fenced', async () => {
    await using podman = await Podman.with({ web });
    await using cluster = await openCluster(await example('bundle/web.crm', { '/srv/www': '/usr/share/nginx/html' }), {
      prepare: podman.prepare,
    });
    const { lab } = cluster;
    const [first, second] = [await page(lab, address), await page(lab, '10.77.0.101')];
    expect([first, second]).toEqual([expect.stringMatching(/^web-0 /), expect.stringMatching(/^web-1 /)]);
    const host = await cluster.runsOn('web-0');
    expect(await lab.systole('n1', 'remote', 'check', 'web-0')).toMatch(new RegExp(`^web-0 +from ${host} +reached`));
    const container = await containers(lab, host);

    const inside = (...words: readonly string[]): Promise<string> =>
      lab.machine(host).run('podman', 'exec', 'web-podman-0', ...words);
    const located = await inside(`${helpers}/crm_resource`, '--locate', '--quiet', '-r', 'www');
    expect(located.trim().split('\n').toSorted()).toEqual(['web-0', 'web-1']);

    await inside('nginx', '-s', 'stop');
    expect(await page(lab, address, first)).toMatch(/^web-0 /);
    expect(await containers(lab, host)).toBe(container);

    await lab.network.cut(host);
    await cluster.runsOn('web-0', otherThan(host), host);
    expect(lab.machine(host).isOn).toBe(false);
    expect(await page(lab, address)).toMatch(/^web-0 /);
    expect(await page(lab, '10.77.0.101')).toBe(second);
  });

  test(
    'moves a replica whose service fails on its host, and reports a spare host that could not start it',
    { timeout: 400_000 },
    async () => {
      await using podman = await Podman.with({ web });
      const text = await example('bundle/web.crm', {
        '/srv/www': '/usr/share/nginx/html',
        'health-check=http://localhost/': 'health-check="test ! -e /var/log/nginx/broken"',
        'resource-stickiness=100': 'resource-stickiness=100 self-healing=true',
      });
      await using cluster = await openCluster(text, { prepare: podman.prepare });
      const { lab } = cluster;
      await page(lab, address);
      const second = await page(lab, '10.77.0.101');
      const hosts = [await cluster.runsOn('web-0'), await cluster.runsOn('web-1')];
      const [host = ''] = hosts;
      const spare = lab.nodes.find((node) => !hosts.includes(node)) ?? '';
      const resilience = async (): Promise<string> => (await lab.trySystole('n1', ['resilience'])).stdout;
      const poll = { timeout: 120_000, interval: 2000 };

      await lab.machine(host).run('touch', '/var/log/web/web-0/broken');
      await expect.poll(() => containers(lab, spare), poll).not.toBe('');
      expect(await containers(lab, host)).toBe('');
      // The response may be the same as before, because a new container reuses the process IDs.
      expect(await page(lab, address)).toMatch(/^web-0 /);
      await expect.poll(resilience, poll).toMatch(/^Survives/mu);
      expect([await containers(lab, host), await page(lab, '10.77.0.101')]).toEqual(['', second]);

      await lab.machine(host).run('podman', 'tag', 'localhost/web', 'localhost/other');
      await lab.machine(host).run('podman', 'untag', 'localhost/other', 'localhost/web');
      await expect.poll(resilience, poll).toMatch(/Would not survive.*web-ip-10\.77\.0\.10\d could not be recovered/u);
    },
  );

  test('keeps its service when the executor and the daemon crash, and stops gracefully', async () => {
    await using podman = await Podman.with({ web, bare: { without: ['sh'] } });
    const text = await example('bundle/web.crm', {
      '/srv/www': '/usr/share/nginx/html',
      'replicas=2': 'replicas=1',
      'socket=POWER': 'socket=POWER pcmk_delay_base=60s',
    });
    await using cluster = await openCluster(text, { prepare: podman.prepare });
    const { lab } = cluster;
    const first = await page(lab, address);
    const host = await cluster.runsOn('web-0');
    const machine = lab.machine(host);
    const container = await containers(lab, host);

    const [, executor = ''] =
      /"remote.ready","pid":(\d+)/.exec(await machine.run('podman', 'logs', 'web-podman-0')) ?? [];
    await reconnected(lab, 'web-0', () => machine.run('podman', 'exec', 'web-podman-0', 'kill', '-KILL', executor));
    await reconnected(lab, 'web-0', async () => {
      await lab.signalDaemon(host, 'KILL');
      await lab.daemon(host).ended;
      lab.restartDaemon(host);
    });
    expect([await page(lab, address), await containers(lab, host)]).toEqual([first, container]);

    await reconnected(lab, 'web-0', () => machine.run('podman', 'kill', 'web-podman-0'));
    expect(await page(lab, address)).toMatch(/^web-0 /);

    await lab.systole('n1', '--force', '--wait', 'configure', 'property', 'systole-bundles=false');
    expect(await containers(lab, host)).toBe('');

    const bare =
      'primitive idle ocf:systole:dummy\nbundle bare podman image=localhost/bare primitive idle\nproperty systole-bundles=true';
    await lab.systole('n1', 'configure', 'load', 'update', await lab.file('bare.crm', bare));
    await cluster.runsOn('web-0');
    expect((await lab.trySystole('n1', ['status'])).stdout).toContain('it needs /bin/sh');
  });

  test("promotes another Redis when the primary's host dies, and on request", async () => {
    await using podman = await Podman.with({ redis });
    await using cluster = await openCluster(store, { prepare: podman.prepare });
    const { lab } = cluster;
    const ask = (...words: readonly string[]): Promise<string> => lab.client.run('redis-cli', '-h', address, ...words);
    const primary = await cluster.runsOn('address');
    expect(await ask('set', 'colour', 'green')).toBe('OK\n');
    for (const node of ['n1', 'n2', 'n3']) {
      const hasIt = async (): Promise<boolean> =>
        (await lab.machine(node).run('redis-cli', 'get', 'colour')) === 'green\n';
      await lab.until(`${node} has the value`, hasIt, 60_000, 200);
    }

    await lab.powerOff(primary);
    await cluster.runsOn('address', otherThan(primary), primary);
    expect(await ask('getset', 'colour', 'blue')).toBe('green\n');

    const second = await cluster.runsOn('address', otherThan(primary));
    const third = ['n1', 'n2', 'n3'].find((node) => node !== primary && node !== second) ?? '';
    await lab.systole(third, '--wait', 'resource', 'move', 'store', third);
    expect(await cluster.runsOn('address', third)).toBe(third);
  });
});
