/** A stateless service on both nodes of a pair that has no fence device, on real daemons. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { needs, skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { address, notHere, openCluster } from './cluster.ts';

const configuration = `
primitive app ocf:trial:flaky params faults=FOLDER meta health-check=http://127.0.0.1:8080/health op monitor interval=1s op start timeout=1h
clone web app meta hot-standby=true allow-duplicates=true
primitive address ocf:systole:vip params ip=${address} cidr_netmask=24 meta allow-duplicates=true resource-stickiness=100 op monitor interval=10s
colocation address-with-web 1000: address web
property fencing-grace=10min
`;
const patiently = { timeout: 60_000, interval: 200 };

describe('hot standby', skipIf(notHere, needs('python3').unmet), () => {
  test('the address follows the check, and waits for no restart, grace period or fencing', async () => {
    await using cluster = await openCluster(configuration, {
      nodes: ['n1', 'n2'],
      quorum: { two_node: true },
      settings: { initial_self_healing: true, timing: { profile: 'wan' } },
      agents: [join(root, 'test', 'netns', 'agents')],
    });
    const { lab } = cluster;
    const status = async (): Promise<string> => (await lab.trySystole('n1', ['status'])).stdout;
    const answers = await cluster.probe();
    const servedBy = (node: string) => expect.poll(() => answers.at(-1)?.from, patiently).toBe(node);
    await lab.settled(['n1', 'n2']);
    await lab.systole('n1', 'resource', 'move', 'web', 'n2');
    await servedBy('n2');

    const errors = await lab.file('errs-n2', '');
    await servedBy('n1');
    await rm(errors);
    await expect.poll(status, patiently).not.toContain('failing its health check');
    await lab.settled(['n1', 'n2']);

    const since = answers.length;
    const unhealthy = await lab.file('unhealthy', '');
    await expect.poll(status, patiently).toMatch(/failing its health check.*(?:n1.*n2|n2.*n1)/su);
    await rm(unhealthy);
    await expect.poll(status, patiently).not.toContain('failing its health check');
    expect(answers.slice(since).filter(({ from }) => from === 'n2')).toEqual([]);

    const warmUp = await lab.file('warm-up', '3000');
    await lab.machine('n1').run('sh', '-c', 'kill -9 "$(cat /run/flaky.pid)"');
    await servedBy('n2');
    await rm(warmUp);

    // n1 never finishes its start, so it returns from a power cut first.
    await lab.powerOff('n1');
    await cluster.boot('n1');
    await lab.settled(['n1', 'n2']);
    await lab.powerOff('n2');
    await servedBy('n1');
    await cluster.boot('n2');
    await lab.settled(['n1', 'n2']);
    expect(await cluster.runsOn('address')).toBe('n1');

    // The pair cannot start the database, but that ends neither the service nor its failover.
    await lab.systole('n1', 'configure', 'primitive', 'db', 'ocf:systole:dummy', 'op', 'monitor', 'interval=10s');
    await lab.systole('n1', 'configure', 'order', 'db-first', 'Mandatory:', 'db', 'web');
    await lab.settled(['n1', 'n2']);
    await lab.machine('n1').run('sh', '-c', 'kill -9 "$(cat /run/flaky.pid)"');
    await servedBy('n2');

    await lab.systole('n1', '--force', 'configure', 'delete', 'address');
    await expect.poll(() => lab.machine('n2').run('ip', '-o', 'address'), patiently).not.toContain(`${address}/`);
  }, 300_000);
});
