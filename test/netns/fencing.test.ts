import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { address, notHere, openCluster, type TestCluster } from './cluster.ts';

const nodes = ['n1', 'n2', 'n3'] as const;

/** Two `agents/fence_trial` devices, whose behaviour each test controls. The second is the fallback for the first. */
const configuration = `
primitive power1 stonith:fence_trial params socket=POWER conduct=FOLDER/power1 pcmk_host_list="n1 n2 n3" pcmk_reboot_timeout=4s pcmk_cuts_power=true
primitive power2 stonith:fence_trial params socket=POWER conduct=FOLDER/power2 pcmk_host_list="n1 n2 n3" pcmk_reboot_timeout=4s pcmk_cuts_power=true
primitive address ocf:systole:vip params ip=${address} cidr_netmask=24 nic=eth0 op monitor interval=5s timeout=10s
fencing_topology power1 power2
rsc_defaults resource-stickiness=100
property fencing-enabled=true
`;

const open = (): Promise<TestCluster> =>
  openCluster(configuration, { nodes, agents: [join(root, 'test', 'netns', 'agents')] });

type Conduct = 'does its duty' | 'lies' | 'dies' | 'hangs' | 'prints rubbish';

async function behave({ lab }: TestCluster, power1: Conduct, power2: Conduct = 'does its duty'): Promise<void> {
  await writeFile(join(lab.folder, 'power1'), power1);
  await writeFile(join(lab.folder, 'power2'), power2);
}

/** The commands that the power switch has received after `since`. */
const switched = ({ lab }: TestCluster, since: number): readonly string[] =>
  lab.power.log.filter(({ at }) => at >= since).map(({ command, node }) => `${command} ${node}`);

describe('a cluster whose fence devices cannot be trusted', skipIf(notHere), () => {
  test('trusts none that lies, hangs or crashes, uses the next one, and reports that', async () => {
    await using cluster = await open();
    const { lab } = cluster;
    const others = (node: string): readonly string[] => nodes.filter((name) => name !== node);

    /** Injects a fault on the node that has the address, and returns another node to query. */
    const strike = async (conduct: Conduct, fault: (node: string, rest: readonly string[]) => Promise<unknown>) => {
      const first = await cluster.runsOn('address');
      const rest = others(first);
      const [survivor = ''] = rest;
      await behave(cluster, conduct);
      const since = Date.now();
      await fault(first, rest);
      await cluster.runsOn('address', survivor, first);
      const resets = switched(cluster, since).filter((line) => line === `off ${first}`).length;
      expect(resets).toBeGreaterThan(0);
      expect(cluster.watch.overlaps()).toEqual([]);
      const history = await lab.systole(survivor, 'history', 'fencing');
      const status = await lab.systole(survivor, 'status');
      await lab.network.unblock();
      await lab.settled(nodes, 120_000);
      // Only one of two identical requests is executed, but both appear in the history.
      const done = history.split('\n').find((line) => !line.includes(' skipped '));
      return { first, resets, history: done ?? '', status };
    };

    // The node can send but not receive, so it is no longer a member but is still alive.
    const deaf = await strike('lies', async (node, rest) => {
      for (const other of rest) await lab.network.block(other, node);
    });
    const lie = `reported success, but ${deaf.first} is still responding`;
    expect(deaf.history).toMatch(new RegExp(`reboot +${deaf.first} +ok +power2 .*failed attempt: power1: ${lie}`));
    expect(deaf.status).toContain(`${deaf.first} was fenced by the device power2`);
    expect(deaf.status).toContain(lie);

    const stopped = await strike('dies', (node) => lab.signalDaemon(node, 'STOP'));
    expect(stopped.history).toContain('the agent was killed by SIGKILL');

    // Two operators fence a healthy node at the same time. The hung device keeps the first request open until the second arrives.
    const asked = await strike('hangs', (node, rest) =>
      Promise.all(rest.map((other) => lab.systole(other, 'node', 'fence', node))),
    );
    expect(asked.history).toContain('timed out after 4000 ms');
    expect(asked.resets).toBe(1);
  }, 300_000);

  test('starts nothing while all devices fail, until an operator confirms that the node is down', async () => {
    await using cluster = await open();
    const { lab } = cluster;
    const first = await cluster.runsOn('address');
    const [survivor = ''] = nodes.filter((name) => name !== first);
    await behave(cluster, 'prints rubbish', 'prints rubbish');
    await lab.network.cut(first);
    const status = await lab.until(
      'the failure is told',
      async () => {
        const text = await lab.systole(survivor, 'status');
        return text.includes(`fencing of ${first} failed`) && text;
      },
      60_000,
      500,
    );
    expect(status).toContain(String.raw`the agent exited with code 77: \x1b[2J plug\x01 is not mine`);
    expect(status).toContain(`systole node clearstate ${first}`);
    expect(cluster.watch.holders().filter((node) => node !== first)).toEqual([]);

    await lab.powerOff(first);
    await lab.systole(survivor, '--force', 'node', 'clearstate', first);
    await cluster.runsOn('address', survivor, first);
    expect(await lab.systole(survivor, 'history', 'fencing')).toContain(`confirmed that ${first} is down`);
    expect(cluster.watch.overlaps()).toEqual([]);
  });
});

describe('a cluster that relies on watchdogs which its nodes lack', skipIf(notHere), () => {
  test("does not assume that a killed daemon's node has reset, and does not recover its services", async () => {
    await using cluster = await openCluster(
      `primitive address ocf:systole:vip params ip=${address} cidr_netmask=24 nic=eth0 op monitor interval=5s timeout=10s
      property fencing-enabled=true fencing-watchdog-timeout=2s`,
      { nodes },
    );
    const { lab } = cluster;
    const first = await cluster.runsOn('address');
    const [survivor = ''] = nodes.filter((name) => name !== first);
    await lab.signalDaemon(first, 'KILL');
    await lab.until(
      'the status says that nothing proves it',
      async () =>
        (await lab.systole(survivor, 'status')).includes('watchdog fencing cannot be used: the node has no watchdog'),
      60_000,
      500,
    );
    await lab.startDaemon(first);
    await lab.settled(nodes, 120_000);
    expect(await cluster.runsOn('address')).toBe(first);
    expect(cluster.watch.overlaps()).toEqual([]);
  });
});
