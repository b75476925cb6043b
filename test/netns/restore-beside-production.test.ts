/** A backup is restored on spare machines in the network of the running cluster, with unicast and new addresses. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parseDocument } from 'yaml';
import { labProgram } from '../lab/programs.ts';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster, type TestCluster } from './cluster.ts';

type Lab = TestCluster['lab'];

const nodes = ['n1', 'n2'];
const spares = ['d1', 'd2'];
const configuration = `
primitive power stonith:fence_netns params socket=POWER pcmk_reboot_action=off
primitive a ocf:systole:vip params ip=10.77.0.201 nic=eth0
primitive b ocf:systole:vip params ip=10.77.0.202 nic=eth0 meta requires=nothing
location a-on-n1 a inf: n1
location b-on-n2 b inf: n2
order a-first Mandatory: a b
alert notify /bin/true
property fencing-enabled=true no-quorum-policy=ignore
`;

const openProduction = (): Promise<TestCluster> =>
  openCluster(configuration, {
    nodes,
    quorum: { two_node: true },
    settings: { timing: { profile: 'wan' } },
    settingsOf: (node) => {
      const [address, peer] = node === 'n1' ? ['10.77.0.1', '10.77.0.2'] : ['10.77.0.2', '10.77.0.1'];
      return { links: [{ address, peers: [peer] }] };
    },
  });

/** How many of the machines have a service address. */
async function serving(lab: Lab, machines: readonly string[]): Promise<number> {
  const lists = await Promise.all(machines.map((one) => lab.machine(one).run('ip', '-brief', 'address')));
  return lists.filter((list) => /10\.77\.0\.20[12]/u.test(list)).length;
}

/** Sets up the spare machines from a new backup, and returns its path. */
async function restoreMachines(lab: Lab, ...options: readonly string[]): Promise<string> {
  const backup = join(lab.folder, 'cluster.backup');
  await lab.systole('n1', 'backup', backup);
  for (const spare of spares) await lab.addMachine(spare);
  const command = ['restore', backup, '--peers', spares.map((one) => lab.address(one)).join(), ...options];
  for (const [index, spare] of spares.entries()) {
    const target = ['--node', `n${index + 1}`, '--dir', join(lab.folder, spare)];
    await lab.machine(spare).run(labProgram('systole'), ...command, ...target);
  }
  return backup;
}

async function startSpares(lab: Lab): Promise<void> {
  for (const spare of spares) lab.restartDaemon(spare);
  await lab.until(
    'the spare machines form a cluster',
    async () => {
      const status = await lab.status('d1');
      return status?.quorate === true && status.nodes.length === 2;
    },
    60_000,
  );
}

describe('a restore beside production', skipIf(notHere), () => {
  test('has no effect on it with --test', async () => {
    await using cluster = await openProduction();
    const { lab } = cluster;
    await cluster.runsOn('b');
    const backup = await restoreMachines(lab, '--test');
    await startSpares(lab);
    await lab.systole('d1', '--wait=40', 'restore', backup);
    const restored = await lab.systole('d1', 'configure', 'show');
    expect(restored).toContain('primitive a');
    expect(restored).not.toMatch(/fence_netns|alert notify/u);
    const keyOf = (node: string): Promise<string> => readFile(join(lab.folder, node, 'key'), 'utf8');
    expect(await keyOf('d1')).not.toBe(await keyOf('n1'));
    expect((await lab.trySystole('n1', ['restore', '--test', backup])).stderr).toContain('on spare machines');
    expect([await serving(lab, nodes), await serving(lab, spares)]).toEqual([2, 0]);
  });

  test('replaces it only if forced, and can be reverted', async () => {
    await using cluster = await openProduction();
    const { lab } = cluster;
    await cluster.runsOn('b');
    const backup = await restoreMachines(lab);
    // An old address without a route must not count as a failure of the link.
    const file = join(lab.folder, 'd1', 'systole.yaml');
    const settings = parseDocument(await readFile(file, 'utf8'));
    for (const host of [1, 2, 3]) settings.addIn(['former_peers', '0'], `192.0.2.${host}`);
    await writeFile(file, settings.toString());
    await startSpares(lab);
    expect(await serving(lab, nodes)).toBe(2);

    const logStart = lab.log.length;
    expect((await lab.trySystole('d1', ['restore', backup])).stderr).toContain('the old cluster still responds');
    expect(await serving(lab, nodes)).toBe(2);
    await lab.systole('d1', '--force', 'restore', backup);
    await lab.until('the old nodes stop their resources', async () => (await serving(lab, nodes)) === 0, 30_000);
    for (const node of nodes) {
      expect((await lab.trySystole(node, ['status'])).stdout).toContain('is kept out');
      await lab.systole(node, 'cluster', 'stop');
      await lab.daemon(node).ended;
    }
    expect(JSON.stringify(lab.log.slice(logStart))).not.toMatch(/fencing\.requested|linkFailing/u);

    await Promise.all(spares.map((spare) => lab.powerOff(spare)));
    for (const node of nodes) lab.restartDaemon(node);
    await lab.until('the old cluster resumes', async () => (await serving(lab, nodes)) === 2, 60_000);
  });
});
