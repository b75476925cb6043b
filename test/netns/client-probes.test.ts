/** Services whose health checks pass while clients cannot connect, on real daemons. */
import { chmod, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { StatusReport } from '@systole/api';
import { describe, expect, onTestFinished, test } from 'vitest';
import { copySettings, mountDatabase, seedDatabase, setUpDatabase } from '../lab/replicated-databases.ts';
import { needs, skipIf } from '../support/needs.ts';
import { address, notHere, openCluster } from './cluster.ts';

/** Listens on the addresses in its node's `bind` file. */
const server = `
import os, select, socket, sys
directory, port, node = sys.argv[1], int(sys.argv[2]), socket.gethostname()
path = f"{directory}/bind-{node}-{port}"
hosts = open(path).read().split() if os.path.exists(path) else ["0.0.0.0"]
listeners = [socket.create_server((host, port)) for host in hosts]
while True:
    for listener in select.select(listeners, [], [])[0]:
        with listener.accept()[0] as connection:
            try:
                connection.recv(4096)
                connection.sendall(b"HTTP/1.0 200 OK\\r\\n\\r\\n")
            except OSError:
                pass
`;

const command = (port: number): string =>
  `ocf:systole:command params command="python3 FOLDER/server.py FOLDER ${port}"`;
const configuration = `
primitive app ${command(8080)} meta health-check=http://127.0.0.1:8080/ op monitor interval=10s
clone web app meta hot-standby=true allow-duplicates=true
primitive address ocf:systole:vip params ip=${address} cidr_netmask=24 meta allow-duplicates=true resource-stickiness=100
colocation address-with-web 1000: address web
primitive db-ip ocf:systole:vip params ip=10.77.0.101 cidr_netmask=24
primitive db-server ${command(3306)}
group db db-ip db-server
location db-home db 100: n1
property fencing-enabled=false
`;
const patiently = { timeout: 150_000, interval: 1000 };

type Lab = Awaited<ReturnType<typeof openCluster>>['lab'];

async function openPair(text: string, prepare?: (lab: Lab) => Promise<unknown>) {
  const cluster = await openCluster(text, {
    nodes: ['n1', 'n2'],
    quorum: { two_node: true },
    settings: { timing: { profile: 'wan' } },
    beforeDaemons: async (lab) => {
      await lab.file('server.py', server);
      await prepare?.(lab);
    },
  });
  const { lab } = cluster;
  const shell = async (...args: readonly string[]): Promise<string> => (await lab.trySystole('n1', args)).stdout;
  const status = async () => JSON.parse(await shell('--json', 'status')) as StatusReport;
  const verdicts = async (): Promise<string> =>
    ((await status()).reachability ?? [])
      .map(({ service, node, state, hasAddress }) => `${service} ${node}${hasAddress ? '*' : ''} ${state}`)
      .toSorted()
      .join(', ');
  return { cluster, shell, status, verdicts };
}

const filter = (lab: Lab, node: string, hook: 'input' | 'output', match: string) =>
  lab.machine(node).run('nft', `table inet ports { chain c { type filter hook ${hook} priority 0; ${match} drop; }; }`);
const unfilter = (lab: Lab, node: string) => lab.machine(node).run('nft', 'delete table inet ports');

describe('client probes', skipIf(notHere, needs('python3', 'ss').unmet), () => {
  test('report what clients cannot reach, and move an address only on a contrast', async () => {
    const { shell, status, verdicts, ...pair } = await openPair(configuration);
    await using cluster = pair.cluster;
    const { lab } = cluster;
    const allWell = (holder: 'n1' | 'n2'): string =>
      `db n1* reachable, web n1${holder === 'n1' ? '*' : ''} reachable, web n2${holder === 'n2' ? '*' : ''} reachable`;

    await lab.settled(['n1', 'n2']);
    await lab.systole('n1', 'resource', 'move', 'web', 'n1');
    await expect.poll(verdicts, patiently).toBe(allWell('n1'));

    await filter(lab, 'n1', 'input', 'iifname != "lo" tcp dport { 8080, 3306 }');
    await expect.poll(verdicts, patiently).toBe('db n1* unreachable, web n1 unreachable, web n2* reachable');
    expect(await shell('status', 'simple')).toMatch(
      /^CRITICAL: clients cannot connect to db on n1.*10\.77\.0\.101:3306 from n2: connection timed out/u,
    );
    expect((await status()).services?.map(({ state }) => state)).toEqual(['degraded', 'down']);
    await expect
      .poll(() => shell('resilience'), patiently)
      .toMatch(/address could not be recovered.*web is unreachable on n1: n1:8080\s+from\s+n2/su);
    await unfilter(lab, 'n1');
    await expect.poll(verdicts, patiently).toBe(allWell('n2'));
    await expect.poll(() => shell('--json', 'availability'), patiently).toContain('clients cannot connect to db');

    // The observer can no longer connect to any instance, not even its own.
    await filter(lab, 'n1', 'output', 'ip daddr != 127.0.0.1 tcp dport 8080');
    await expect.poll(verdicts, patiently).toBe('db n1* reachable, web n1 reachable, web n2* unverified');
    await unfilter(lab, 'n1');
    await expect.poll(verdicts, patiently).toBe(allWell('n2'));
    expect((await status()).failures).toEqual([]);

    await lab.file('bind-n1-8080', '127.0.0.1 10.77.0.1');
    expect(await lab.trySystole('n1', ['service', 'deploy', 'web', '--min-uptime', '1s'])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('web is unreachable on n1: it listens on 10.77.0.1:8080, 127.0.0.1:8080'),
    });
    expect(await cluster.runsOn('address')).toBe('n2');
    await expect
      .poll(() => shell('status'), patiently)
      .toMatch(/web is unreachable on n1.*but not on 10\.77\.0\.100/su);

    await lab.systole('n1', 'configure', 'rsc_defaults', 'client-probes=false');
    await expect.poll(verdicts, patiently).toBe('');
  }, 600_000);

  test('keep the address on a node that serves, despite a closed port, a rate limit or a specific socket', async () => {
    const preferringN2 = `
primitive app ${command(8080)} meta health-check=http://127.0.0.1:8080/ op monitor interval=10s
clone web app meta hot-standby=true allow-duplicates=true
primitive address ocf:systole:vip params ip=${address} cidr_netmask=24 meta allow-duplicates=true
colocation address-with-web 1000: address web
location address-home address 50: n2
property fencing-enabled=false
`;
    const { shell, status, verdicts, ...pair } = await openPair(preferringN2, async (lab) => {
      await filter(lab, 'n2', 'input', 'iifname != "lo" tcp dport 8080');
      for (const node of ['n1', 'n2']) await lab.machine(node).run('sysctl', '-w', 'net.ipv4.ip_nonlocal_bind=1');
    });
    await using cluster = pair.cluster;
    const { lab } = cluster;
    const reasons = async () => ((await status()).reachability ?? []).map((one) => 'reason' in one && one.reason);

    await expect.poll(verdicts, patiently).toBe('web n1* reachable, web n2 unverified');
    await expect.poll(() => shell('resilience'), patiently).toContain('clients can connect to web on n2 (not verified');

    await lab.systole('n1', 'node', 'standby', 'n1');
    await expect.poll(verdicts, patiently).toBe('web n2* unreachable');
    await lab.systole('n1', 'node', 'online', 'n1');
    await expect.poll(verdicts, patiently).toBe('web n1* reachable, web n2 unreachable');

    // Only the floating address fails, which a standby cannot show.
    await unfilter(lab, 'n2');
    await filter(lab, 'n2', 'input', `iifname != "lo" ip daddr ${address} tcp dport 8080`);
    await expect
      .poll(() => shell('status'), patiently)
      .toMatch(/while it had the floating address.*resource cleanup web/su);
    await unfilter(lab, 'n2');
    await lab.systole('n1', 'resource', 'cleanup', 'web');
    await expect.poll(verdicts, patiently).toBe('web n1 reachable, web n2* reachable');

    for (const node of ['n1', 'n2']) await lab.file(`bind-${node}-8080`, `127.0.0.1 ${address}`);
    await lab.systole('n1', 'service', 'deploy', 'web', '--min-uptime', '1s');
    await expect.poll(reasons, patiently).toContain('floating-only');
    await expect.poll(verdicts, patiently).toBe('web n1 unverified, web n2* reachable');
    await lab.systole('n1', 'resource', 'move', 'web', 'n1');
    await expect.poll(verdicts, patiently).toBe('web n1* reachable, web n2 unverified');
    expect(await shell('service', 'show', 'web')).toContain('verified on 8080/tcp');
  }, 900_000);

  test('do not mistake a rate limit for an outage', async () => {
    const limit = 'iifname != "lo" tcp dport 8080 tcp flags syn limit rate over 3/minute burst 2 packets';
    const { status, verdicts, ...pair } = await openPair(configuration, (lab) =>
      Promise.all(['n1', 'n2'].map((node) => filter(lab, node, 'input', limit))),
    );
    await using cluster = pair.cluster;
    const seen = new Set<string>();
    const holderState = async (): Promise<string> => {
      const rows = ((await status()).reachability ?? []).filter(({ service }) => service === 'web');
      for (const row of rows) seen.add('isAvoided' in row || row.state === 'unreachable' ? JSON.stringify(row) : '');
      const holder = rows.find(({ hasAddress }) => hasAddress);
      return holder?.state === 'unverified' ? holder.reason : (holder?.state ?? '');
    };
    await expect.poll(holderState, patiently).toBe('paused');
    const holder = await cluster.runsOn('address');
    await expect.poll(holderState, patiently).toBe('reachable');
    expect([[...seen], await cluster.runsOn('address')], await verdicts()).toEqual([[''], holder]);
  }, 600_000);
});

test(
  "a database's standby behind a firewall does not count, but is promoted if there is no other",
  { ...skipIf(notHere, needs('redis-server', 'ss').unmet), timeout: 600_000 },
  async () => {
    const nodes = ['n1', 'n2', 'n3'];
    const work = await mkdtemp(join(tmpdir(), 'systole-redis-'));
    onTestFinished(() => rm(work, { recursive: true, force: true }));
    await chmod(work, 0o755);
    await copySettings(work, 'redis', nodes);
    const fencing = 'primitive power stonith:fence_netns params socket=POWER\nproperty fencing-enabled=true';
    const prepare = mountDatabase(work, 'redis', `${work}/$(hostname)-data`);
    await using cluster = await openCluster(fencing, { nodes, prepare, settings: { timing: { profile: 'wan' } } });
    const { lab } = cluster;
    const status = async (): Promise<string> => (await lab.trySystole('n3', ['status'])).stdout;
    const reached = async (): Promise<number | undefined> =>
      ((await lab.status('n3')) as Partial<StatusReport> | undefined)?.reachability?.filter(
        ({ state }) => state === 'reachable',
      ).length;
    await seedDatabase(lab, 'redis');
    await setUpDatabase(lab, 'redis', address);
    await expect.poll(reached, patiently).toBe(3);

    await filter(lab, 'n2', 'input', 'iifname != lo tcp dport { 6379, 16379 }');
    await expect
      .poll(status, patiently)
      .toMatch(/standby n2: in sync.*only as a last resort \(clients cannot connect/u);
    expect((await lab.trySystole('n3', ['service', 'move', 'redis', 'n2'])).stderr).toContain(
      'Check the firewall on n2',
    );

    await lab.systole('n3', '--wait', 'node', 'standby', 'n3');
    await expect.poll(status, patiently).toMatch(/not survive the loss of n1.*the replica on n2 is unreachable/u);
    await lab.powerOff('n1');
    expect(await cluster.runsOn('redis-ip', 'n3', 'n1')).toBe('n2');
  },
);
