/** Services whose health checks pass while clients cannot connect, on the real daemons of a pair. */
import type { StatusReport } from '@systole/api';
import { describe, expect, test } from 'vitest';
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
const patiently = { timeout: 90_000, interval: 1000 };

describe('client probes', skipIf(notHere, needs('python3', 'ss').unmet), () => {
  test('report what clients cannot reach, and move an address only on a contrast', async () => {
    await using cluster = await openCluster(configuration, {
      nodes: ['n1', 'n2'],
      quorum: { two_node: true },
      settings: { timing: { profile: 'wan' } },
      beforeDaemons: async (lab) => void (await lab.file('server.py', server)),
    });
    const { lab } = cluster;
    const shell = async (...args: readonly string[]): Promise<string> => (await lab.trySystole('n1', args)).stdout;
    const status = async () => JSON.parse(await shell('--json', 'status')) as StatusReport;
    const verdicts = async (): Promise<string> =>
      ((await status()).reachability ?? [])
        .map(({ service, node, state, hasAddress }) => `${service} ${node}${hasAddress ? '*' : ''} ${state}`)
        .toSorted()
        .join(', ');
    const drop = (node: string, hook: 'input' | 'output', match: string) =>
      lab
        .machine(node)
        .run('nft', `table inet ports { chain c { type filter hook ${hook} priority 0; ${match} drop; }; }`);
    const allow = (node: string) => lab.machine(node).run('nft', 'delete table inet ports');
    const allWell = (holder: 'n1' | 'n2'): string =>
      `db n1* reachable, web n1${holder === 'n1' ? '*' : ''} reachable, web n2${holder === 'n2' ? '*' : ''} reachable`;

    await lab.settled(['n1', 'n2']);
    await lab.systole('n1', 'resource', 'move', 'web', 'n1');
    await expect.poll(verdicts, patiently).toBe(allWell('n1'));

    await drop('n1', 'input', 'iifname != "lo" tcp dport { 8080, 3306 }');
    await expect.poll(verdicts, patiently).toBe('db n1* unreachable, web n1 unreachable, web n2* reachable');
    expect(await shell('status', 'simple')).toMatch(
      /^CRITICAL: clients cannot connect to db on n1.*10\.77\.0\.101:3306 from n2: connection timed out/u,
    );
    expect((await status()).services?.map(({ state }) => state)).toEqual(['degraded', 'down']);
    await expect
      .poll(() => shell('resilience'), patiently)
      .toMatch(/address could not be recovered.*web is unreachable on n1/su);
    await allow('n1');
    await expect.poll(verdicts, patiently).toBe(allWell('n2'));
    await expect.poll(() => shell('--json', 'availability'), patiently).toContain('clients cannot connect to db');

    // The observer can no longer connect to any instance, not even its own.
    await drop('n1', 'output', 'ip daddr != 127.0.0.1 tcp dport 8080');
    await expect.poll(verdicts, patiently).toBe('db n1* reachable, web n1 reachable, web n2* unverified');
    await allow('n1');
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
});
