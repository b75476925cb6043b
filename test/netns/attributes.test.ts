/** Dampened attributes, written by Pacemaker's unmodified `ping` and `HealthCPU` agents. */
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { needs, skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';

const pingAgent = needs('/usr/lib/ocf/resource.d/pacemaker/ping');
const attrdUpdater = fileURLToPath(new URL('../../packages/ra/helpers/attrd_updater', import.meta.url));
const nodes = ['n1', 'n2'];

const configuration = `
property fencing-enabled=false
primitive gateway ocf:pacemaker:ping params host_list=10.77.0.250 dampen=15s attempts=1 timeout=1 op monitor interval=2s timeout=60s
clone gateways gateway
primitive cpu ocf:pacemaker:HealthCPU params yellow_limit=0 red_limit=0 op monitor interval=10s
clone cpus cpu
primitive web ocf:systole:dummy
location prefers-n1 web 50: n1
location needs-gateway web rule -inf: not_defined pingd or pingd lt 1
`;

describe('dampening', skipIf(notHere, pingAgent.unmet), () => {
  test('ignores short gaps, and publishes changes that last', { timeout: 300_000 }, async () => {
    const settings = { timing: { profile: 'wan' } };
    await using cluster = await openCluster(configuration, { nodes, quorum: { two_node: true }, settings });
    const { lab } = cluster;
    const update = (line: string): Promise<string> => lab.machine('n1').run(attrdUpdater, ...line.split(' '));
    const valueOf = async (name: string): Promise<string | undefined> =>
      /value="(.*)"/.exec((await lab.machine('n1').tryRun([attrdUpdater, '-Q', '-n', name])).stdout)?.[1];
    /** Waits on the daemon's own timers, so that all earlier deadlines have passed. */
    const waitOut = async (name: string, delay: string): Promise<void> => {
      await update(`-n ${name} -U 1 -d ${delay}`);
      await lab.until(`${name} is published`, () => valueOf(name), 60_000, 500);
    };
    const stops = (): number =>
      lab.log.filter((line) => line['resource'] === 'web' && line['operation'] === 'stop').length;

    // Both agents repeat their values more often than their delays.
    await cluster.runsOn('web', 'n1', 'n2');
    await lab.until('#health-cpu is published', () => valueOf('#health-cpu'), 90_000, 500);
    const before = stops();

    for (const value of ['1', '0 -d 4s', '1 -d 4s']) await update(`-n flag -U ${value}`);
    await lab.systole('n1', 'resource', 'restart', 'gateways');
    for (const node of nodes) await lab.network.block(node, 'client');
    await waitOut('gap', '6s');
    await lab.network.unblock();
    await waitOut('after-gap', '16s');
    expect([await valueOf('flag'), await valueOf('pingd'), stops()]).toEqual(['1', '1', before]);

    await lab.network.block('n1', 'client');
    expect(await cluster.runsOn('web', 'n1', 'n1')).toBe('n2');
    expect(stops()).toBeGreaterThan(before);
  });
});
