/**
 * Rolling reboots and automatic updates on machines with systemd. Each machine is a PID namespace, so `systemctl reboot` in it
 * ends only that namespace. Prints the longest interruptions beside those of a planned move.
 */
import process from 'node:process';
import { beforeAll, describe, expect, test } from 'vitest';
import { run } from '../lab/command.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';
import { eventually } from './manual-steps.ts';
import { PatchedCluster } from './patched-cluster.ts';

const required = ['/lib/systemd/system/nginx.service', '/usr/bin/ipmi_sim', '/usr/sbin/fence_ipmilan'];
const paf = '/usr/lib/ocf/resource.d/heartbeat/pgsqlms';
const timeout = 900_000;
const three = ['n1', 'n2', 'n3'];
const healthy = /Cluster is healthy.\nSurvives the loss of any one node\.\n(?![\s\S]*(?:in progress|standby))/;

/** Starts the command on all nodes at once, as a timer would. Each appends its output and exit status to the shared file `log`. */
async function startOnAll(cluster: PatchedCluster, command: string): Promise<void> {
  const { shared } = cluster.machines;
  const script = `{ ${command}; echo "exit $?"; } 2>&1 | sed -u "s/^/$(uname -n)> /" >>${shared}/log`;
  await cluster.onAll(`: >${shared}/log\ncat >/root/patch <<'END'\n${script}\nEND`);
  await cluster.onAll('systemd-run --quiet --collect sh /root/patch');
}

const untilSeen = (cluster: PatchedCluster, what: string, check: () => Promise<boolean> | boolean): Promise<unknown> =>
  cluster.lab.until(what, check, 180_000, 500).catch(async (error: unknown) => {
    throw new Error(`${await cluster.sharedFile('log')}${await cluster.untilStatus(/Nodes/)}`, { cause: error });
  });

const untilLogged = (cluster: PatchedCluster, pattern: RegExp, count: number): Promise<unknown> =>
  untilSeen(
    cluster,
    `${pattern} is logged`,
    async () => (await cluster.sharedFile('log')).match(pattern)?.length === count,
  );

/** Watches the machines, because a reboot may end the command before it has printed its last step. */
async function rebootAll(cluster: PatchedCluster, command: string): Promise<void> {
  const running = new Set(cluster.nodes);
  for (const node of running) void cluster.lab.machine(node).off.then(() => running.delete(node));
  await startOnAll(cluster, command);
  await untilSeen(cluster, 'every node has shut down', () => running.size === 0);
}

test(
  'a pair reboots in turn, by the timer and from a session that is lost',
  { ...skipIf(notHere, needs(...required).unmet), timeout },
  async () => {
    await using cluster = await PatchedCluster.open(await buildDebianPackage(), {
      nodes: ['n1', 'n2'],
      hasDatabase: false,
    });
    const before = await cluster.bootIds();
    const log = `${cluster.machines.shared}/log`;
    const update = `systemctl kill -s KILL login; seq 100000 | xargs >/dev/stdout && echo updated >>${log}`;
    await cluster.measure('a rolling reboot of a pair', async () => {
      await cluster.run(
        'n2',
        `: >${log}\nsystemd-run -q --unit=login sh -c "systole node reboot --run '${update}' 2>&1 | cat"`,
      );
      await cluster.run('n1', 'touch /run/reboot-required; systemctl start --no-block systole-reboot.service');
      await untilLogged(cluster, /updated/g, 1);
      const [first] = before;
      const bootId = (): Promise<string> => cluster.sharedFile('../n1/boot_id');
      await cluster.lab.until('n1 has rebooted', async () => (await bootId()) !== first, 180_000, 500);
      await cluster.untilStatus(healthy);
    });
    expect((await cluster.bootIds()).filter((id) => before.includes(id))).toEqual([]);
    expect(await cluster.run('n1', 'journalctl -u systole-reboot.service')).not.toContain('Failed with result');
  },
);

describe('patching', skipIf(notHere, needs(...required, paf).unmet), () => {
  let debianPackage: string;
  beforeAll(async () => {
    debianPackage = await buildDebianPackage();
  });

  test.for([
    ['three nodes', three],
    ['two nodes and a witness', ['n1', 'n2']],
  ] as const)('%s reboot in turn, and lose no row', { timeout }, async ([, nodes]) => {
    await using cluster = await PatchedCluster.open(debianPackage, { nodes, hasDatabase: true });
    for (const [resource, member] of [
      ['web', 'www'],
      ['database', 'primary-address'],
    ] as const) {
      const host = await cluster.hostOf(member);
      await cluster.measure(`planned move of ${resource}`, async () => {
        await cluster.run('n1', `systole --wait resource move ${resource} ${nodes.find((node) => node !== host)}`);
        await cluster.untilStatus(healthy);
      });
    }
    const primary = await cluster.hostOf('primary-address');
    await cluster.measure('standby of the primary', async () => {
      await cluster.run('n1', `systole --wait node standby ${primary}\nsystole --wait node online ${primary}`);
      await cluster.untilStatus(healthy);
    });
    const before = await cluster.bootIds();
    await cluster.measure('systole node reboot on all nodes', async () => {
      await rebootAll(cluster, `systole node reboot --run 'echo updated'`);
      await cluster.untilStatus(healthy);
    });
    process.stdout.write(await cluster.sharedFile('log'));
    expect((await cluster.bootIds()).filter((id) => before.includes(id))).toEqual([]);
  });

  test('all nodes reboot beside a service that is down and being retried', { timeout }, async () => {
    await using cluster = await PatchedCluster.open(debianPackage, { nodes: three, hasDatabase: false });
    await cluster.run(
      'n1',
      'systole configure primitive sick ocf:systole:command params command=/bin/false meta self-healing=true op monitor interval=5s',
    );
    await cluster.untilStatus(/sick is not running/);
    const before = await cluster.bootIds();
    await rebootAll(cluster, 'systole node reboot');
    await cluster.untilStatus(/^(?![\s\S]*(?:reboot of|standby|offline))[\s\S]*www +Started/, 180_000);
    expect((await cluster.bootIds()).filter((id) => before.includes(id))).toEqual([]);
  });

  test('a bad update stops at the first node, and drift is reported', { timeout }, async () => {
    await using cluster = await PatchedCluster.open(debianPackage, { nodes: three, hasDatabase: false });
    await cluster.run('n1', 'systole --wait resource move web n1');
    const command = `systole node reboot --run 'echo oops >/etc/nginx/conf.d/bad.conf'`;
    // The drift is planted now, so that most of the time for which it is tolerated has passed when it is checked.
    await cluster.onAll('[ $(uname -n) = n3 ] && echo expired >/etc/ssl/www.pem || echo renewed >/etc/ssl/www.pem');
    expect(await cluster.run('n1', `${command} --dry-run`)).toContain('would reboot n1');
    const before = await cluster.bootIds();
    let broken = '';
    const { refusedPages } = await cluster.measure('a bad update on all nodes', async () => {
      await startOnAll(cluster, command);
      const status = await cluster.untilStatus(/failed while running the standby checks/);
      process.stdout.write(status);
      broken = /standby check of www fails on (n\d): .*bad\.conf/.exec(status.replaceAll(/\s+/g, ' '))?.[1] ?? '';
      await untilLogged(cluster, /was not changed/g, 2);
    });
    process.stdout.write(await cluster.sharedFile('log'));
    expect(refusedPages).toBe(0);
    const after = await cluster.bootIds();
    expect(three.filter((_, index) => before[index] !== after[index])).toEqual([broken]);
    expect((await cluster.onAll('ls /etc/nginx/conf.d')).filter((names) => names.includes('bad.conf'))).toHaveLength(1);
    await eventually(async () =>
      expect(await cluster.sharedFile('alerts')).toMatch(/#procedure .*failed while running the standby checks/),
    );

    // The same command resumes with the checks, and does not repeat the update.
    expect(await cluster.run(broken, `rm /etc/nginx/conf.d/bad.conf\n${command}`)).toContain(
      `${broken} is back in service`,
    );
    await cluster.untilStatus(healthy);

    // A package script tries to start its service on the drained node, and the update then fails.
    const failed = await cluster.machines.sh(broken, "systole node reboot --run 'systemctl start nginx; false'");
    expect(failed).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('the command exited with status 1') as string,
    });
    await eventually(async () =>
      expect(
        (await cluster.onAll('systemctl is-active nginx || true')).filter((state) => state.trim() === 'active'),
      ).toHaveLength(1),
    );
    await cluster.machines.sh(broken, "systole node reboot --run 'kill -9 $PPID'");
    await cluster.untilStatus(/the command was killed/);
    await cluster.run(broken, 'systole node reboot --if-needed --run true');
    await cluster.untilStatus(healthy);
    expect(await cluster.run(broken, 'systole status')).not.toContain('started outside the cluster');
    expect(await cluster.bootIds()).toEqual(after);

    await cluster.run('n1', 'systole resource meta www set standby-files "/etc/nginx /etc/ssl/www.pem"');
    process.stdout.write(await cluster.untilStatus(/www\.pem on n3 differs from n1/, 240_000));
  });

  test('an unattended upgrade restarts nothing that belongs to the cluster', { timeout }, async () => {
    await using cluster = await PatchedCluster.open(debianPackage, {
      nodes: three,
      hasDatabase: false,
      prepare: withAutomaticUpdates,
    });
    const host = await cluster.hostOf('www');
    const pids = async (units: string): Promise<string> =>
      (await cluster.onAll(`systemctl show --value -p MainPID ${units}`)).join();
    const [own, other, boots] = [await pids('systoled nginx'), await pids('bystander'), await cluster.bootIds()];
    const { refusedPages } = await cluster.measure('unattended-upgrade on all nodes', () =>
      cluster.onAll('unattended-upgrade'),
    );
    expect(await cluster.run(host, "dpkg-query -Wf '${Version}' libdemo")).toBe('2');
    expect(refusedPages).toBe(0);
    expect(await pids('systoled nginx')).toBe(own);
    expect((await pids('bystander')).split(',').filter((pid) => other.split(',').includes(pid))).toEqual([]);
    process.stdout.write(
      await cluster.untilStatus(new RegExp(`updates on ${host} require a restart of nginx.service, systoled.service`)),
    );
    const withoutOurs = 'rm /etc/needrestart/conf.d/systole.conf\nneedrestart -r l -l 2>&1';
    expect(await cluster.run(host, withoutOurs)).toMatch(
      /Services to be restarted:\n(?: systemctl .*\n)* systemctl restart systoled/,
    );

    await cluster.run(host, 'touch /run/reboot-required');
    await cluster.untilStatus(new RegExp(`updates on ${host} require a reboot`));
    await cluster.measure('systole-reboot.service on all nodes', async () => {
      await cluster.onAll('systemctl start --no-block systole-reboot.service');
      await cluster.untilStatus(
        /^(?![\s\S]*(?:updates on|in progress|standby|offline))[\s\S]*Cluster is healthy/,
        180_000,
      );
    });
    const after = await cluster.bootIds();
    expect(three.filter((_, index) => boots[index] !== after[index])).toEqual([host]);
    expect(await cluster.run(host, 'systole node reboot --if-needed')).toContain('needs no restart');
  });
});

/**
 * Returns a script that installs Debian's needrestart and unattended-upgrades in a machine, configured as on Ubuntu, and a library
 * that every process loads and that has an update. The packages are only downloaded on the host.
 */
async function withAutomaticUpdates(shared: string): Promise<string> {
  const packages =
    'needrestart unattended-upgrades libintl-perl libmodule-find-perl libsort-naturally-perl python3-distro-info';
  const build = `cd ${shared} && mkdir debs repo && (cd debs && apt-get download -q ${packages} python3-apt python3-dbus distro-info-data libmodule-scandeps-perl libproc-processtable-perl libterm-readkey-perl)
for version in 1 2; do
  mkdir -p demo$version/DEBIAN demo$version/usr/lib
  cp -L /usr/lib/*-linux-gnu/libuuid.so.1 demo$version/usr/lib/libdemo.so
  printf 'Package: libdemo\\nVersion: %s\\nArchitecture: all\\nMaintainer: lab\\nDescription: demo\\n' $version >demo$version/DEBIAN/control
  dpkg-deb --build demo$version repo/libdemo_$version.deb
done
cd repo
{ dpkg-deb --field libdemo_2.deb; printf 'Filename: ./libdemo_2.deb\\nSize: %s\\nSHA256: %s\\n' $(stat -c %s libdemo_2.deb) $(sha256sum <libdemo_2.deb | cut -d' ' -f1); } >Packages`;
  await run(['sh', '-ec', build], { timeoutMs: 120_000 });
  return `rm -f /etc/apt/sources.list /etc/apt/sources.list.d/* /usr/sbin/policy-rc.d
DEBIAN_FRONTEND=noninteractive dpkg -i --skip-same-version ${shared}/debs/*.deb ${shared}/repo/libdemo_1.deb
cp ${shared}/package/etc/needrestart/conf.d/systole.conf /etc/needrestart/conf.d/
echo '$nrconf{restart} = "a";' >/etc/needrestart/conf.d/automatic.conf
echo 'Unattended-Upgrade::Origins-Pattern { "site=*"; };' >/etc/apt/apt.conf.d/90lab
echo 'deb [trusted=yes] file:${shared}/repo ./' >/etc/apt/sources.list
apt-get update
echo /usr/lib/libdemo.so >/etc/ld.so.preload
printf '[Service]\\nExecStart=sleep infinity\\n' >/etc/systemd/system/bystander.service
systemctl start bystander`;
}
