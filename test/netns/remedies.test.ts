/** Follows the commands that `status` prints, and checks that each one removes its finding and harms nothing. */
import type { Resilience, StatusReport } from '@systole/api';
import { describe, expect, test } from 'vitest';
import type { Lab } from '../lab/cluster.ts';
import { skipIf } from '../support/needs.ts';
import { address, notHere, openCluster } from './cluster.ts';

const configuration = `
primitive power stonith:fence_netns params socket=POWER pcmk_reboot_action=off
primitive web ocf:systole:dummy op monitor interval=1s meta resource-stickiness=100
location home web 50: n1
property fencing-enabled=true fencing-grace=120s
`;

const poll = { timeout: 30_000, interval: 200 };

const reportOf = (lab: Lab, node = 'n1'): Promise<StatusReport> => lab.ask<StatusReport>(node, 'GET', '/v1/status');
const codesOf = async (lab: Lab): Promise<readonly string[]> =>
  (await reportOf(lab)).troubles?.map(({ code }) => code) ?? [];
const statusOf = async (lab: Lab, node = 'n1'): Promise<string> =>
  (await lab.trySystole(node, ['status', 'full'])).stdout;

const run = (lab: Lab, command: string): Promise<string> =>
  lab.systole('n1', '--wait', '--force', ...command.replace(/^systole /, '').split(' '));

/** Runs the first remedy of a finding, and waits for the finding to disappear. */
async function follow(lab: Lab, code: string): Promise<void> {
  await expect.poll(() => codesOf(lab), poll).toContain(code);
  const [remedy] = (await reportOf(lab)).troubles?.find((finding) => finding.code === code)?.cures ?? [];
  expect(remedy, `a remedy for ${code}`).toBeDefined();
  await run(lab, remedy?.command ?? '');
  await expect.poll(() => codesOf(lab), poll).not.toContain(code);
}

/** The commands that cause a finding, and its code. */
const findings: readonly (readonly [readonly string[], string])[] = [
  [['node standby n3'], 'node.standby'],
  [['node maintenance n3'], 'node.maintenance'],
  [['maintenance on'], 'cluster.maintenance'],
  [['configure property stop-all-resources=true'], 'cluster.stopped'],
  [['resource unmanage web'], 'resource.unmanaged'],
  [['resource maintenance web on'], 'resource.maintenance'],
  [['resource move web n2 keep'], 'move.leftover'],
  [['resource ban web n3', 'resource ban web n2', 'resource ban web n1'], 'resource.nowhere'],
];

describe('the status', skipIf(notHere), () => {
  test('prints remedies that work, and none that would cause a split brain', async () => {
    await using cluster = await openCluster(configuration);
    const { lab } = cluster;
    await cluster.runsOn('web');
    for (const [commands, code] of findings) {
      for (const command of commands) await lab.trySystole('n1', ['--wait', '--force', ...command.split(' ')]);
      if (code === 'resource.nowhere') expect(await statusOf(lab)).toContain('Already degraded: web is not running');
      const { state, fix = '' } = await lab.ask<Resilience>('n1', 'GET', '/v1/resilience');
      const isFatal = ['cluster.maintenance', 'resource.unmanaged', 'resource.maintenance'].includes(code);
      // The resilience analysis names the same command.
      const [remedy] = (await reportOf(lab)).troubles?.find((finding) => finding.code === code)?.cures ?? [];
      if (isFatal) expect([state, fix.split(': ').at(-1)]).toEqual(['degraded', remedy?.command]);
      await follow(lab, code);
      await cluster.runsOn('web');
    }

    await lab.network.cut('n3');
    await expect.poll(() => statusOf(lab, 'n3'), poll).toContain('no quorum');
    expect(await statusOf(lab, 'n3')).not.toMatch(/clearstate|node fence/);
    await follow(lab, 'node.grace');
    expect(lab.machine('n3').isOn).toBe(false);
    await follow(lab, 'node.offline');
    await cluster.runsOn('web');
    await expect.poll(() => statusOf(lab), poll).toContain('Survives the loss of any one node');
    expect(['n1', 'n2'].map((node) => lab.machine(node).isOn)).toEqual([true, true]);
  });

  test('reports crossed one-way links, a nearly full state disk and lost link tracking, until they are fixed', async () => {
    await using cluster = await openCluster('property fencing-enabled=false', {
      nodes: ['n1', 'n2'],
      beforeDaemons: async (lab) => {
        const state = `${lab.folder}/n2/state`;
        await lab.machine('n2').run('sh', '-c', `mkdir -p ${state} && mount -t tmpfs -o size=32m tmpfs ${state}`);
        for (const number of [1, 2])
          await lab.machine(`n${number}`).run('ip', 'address', 'add', `10.88.0.${number}/24`, 'dev', 'eth0');
      },
    });
    const { lab } = cluster;
    const on = (node: string, script: string): Promise<string> => lab.machine(node).run('sh', '-c', script);
    const deaf = (to: string): string =>
      `nft 'table ip deaf { chain in { type filter hook input priority 0; ${to} drop; }; }'`;
    await lab.systole('n1', 'net', 'link', 'add', 'n1=10.88.0.1', 'n2=10.88.0.2');
    await on('n1', deaf('ip saddr 10.88.0.2'));
    await on('n2', deaf('ip saddr 10.77.0.1'));
    await on('n2', `fallocate -l 30m ${lab.folder}/n2/state/filler`);
    await on('n2', 'mkdir -p /run/resource-agents/vip.tracked.new');
    await lab.systole(
      'n1',
      'configure',
      'primitive',
      'address',
      'ocf:systole:vip',
      'params',
      `ip=${address}`,
      'cidr_netmask=24',
    );

    const codes = ['link.down', 'disk.nearlyFull', 'address.untracked'];
    await expect.poll(() => codesOf(lab), poll).toEqual(expect.arrayContaining(codes));
    expect(await statusOf(lab)).toContain('link 0 works in one direction only: n1 receives packets from n2');

    for (const node of ['n1', 'n2']) await on(node, 'nft delete table ip deaf');
    await on('n2', `rm ${lab.folder}/n2/state/filler; rmdir /run/resource-agents/vip.tracked.new`);
    await expect.poll(async () => (await codesOf(lab)).filter((code) => codes.includes(code)), poll).toEqual([]);
  });
});
