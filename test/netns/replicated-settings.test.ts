/** A node that misses changes of the cluster settings gets them from the other members. */
import { appendFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { parse } from 'yaml';
import { labProgram } from '../lab/programs.ts';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';

const service = `
primitive power stonith:fence_netns params socket=POWER pcmk_reboot_action=off op monitor interval=60s
primitive address ocf:systole:vip params ip=10.77.0.100 cidr_netmask=24 nic=eth0 op monitor interval=2s timeout=10s
location prefer-n2 address 100: n2
property fencing-enabled=true
`;

describe('the cluster settings', skipIf(notHere), () => {
  test('reach a node that was offline, and one that joins with an old token', async () => {
    await using cluster = await openCluster(service, { nodes: ['n1', 'n2', 'n3', 'n4', 'n5'] });
    const { lab } = cluster;
    const fileOf = (node: string): string => join(lab.folder, node, 'systole.yaml');
    const settingsOf = async (node: string): Promise<unknown> => parse(await readFile(fileOf(node), 'utf8'));
    const stop = async (node: string): Promise<void> => {
      await lab.signalDaemon(node, 'TERM');
      await lab.daemon(node).ended;
    };
    expect(await cluster.runsOn('address')).toBe('n2');
    const logStart = lab.log.length;
    const token = (await lab.systole('n2', 'cluster', 'token')).trim();

    await Promise.all([stop('n1'), stop('n5')]);
    await lab.settled(['n2', 'n3', 'n4']);
    await lab.systole('n2', 'cluster', 'remove', 'n5');
    await lab.systole('n3', 'cluster', 'add', 'n6', '--trust-fence-devices');
    await lab.systole('n4', 'net', 'set', 'link_mode', 'active');
    const { stderr } = await lab.trySystole('n2', ['net', 'set', 'timing.suspect', '1500ms']);
    expect(stderr).toContain('offline nodes get this change when they return: n1, n6');
    const refusal = await lab.trySystole('n2', ['quorum', 'set', 'auto_tie_breaker', 'lowest']);
    expect(refusal.stderr).toContain('n1, n6 are offline');

    await lab.addMachine('n6');
    const options = ['--node', 'n6', '--address', lab.address('n6'), '--dir', join(lab.folder, 'n6')];
    await lab.machine('n6').run(labProgram('systole'), 'cluster', 'join', token, ...options);
    await appendFile(fileOf('n6'), `state: ${join(lab.folder, 'n6', 'state')}\n`);
    lab.restartDaemon('n6');
    await lab.settled(['n2', 'n3', 'n4', 'n6']);

    // n1 has never heard of n6, and still lists n5.
    lab.restartDaemon('n1');
    const members = ['n1', 'n2', 'n3', 'n4', 'n6'];
    await lab.settled(members);
    const expected = { link_mode: 'active', nodes: members, timing: { suspect: '1500ms' } };
    for (const node of ['n1', 'n6']) {
      await vi.waitFor(async () => expect(await settingsOf(node)).toMatchObject(expected), 20_000);
      expect(await settingsOf(node)).toMatchObject({ node, links: [{ address: lab.address(node) }] });
      expect(await lab.systole(node, 'net', 'get', 'timing.suspect')).toBe('1500\n');
    }
    expect((await cluster.status('n1')).nodes.map(({ name }) => name)).toEqual(members);
    await lab.systole('n1', 'quorum', 'set', 'last_man_standing', 'on');

    // An edit by hand stays on its node, and is reported.
    await stop('n3');
    await writeFile(fileOf('n3'), (await readFile(fileOf('n3'), 'utf8')).replace('1500ms', '1200ms'));
    lab.restartDaemon('n3');
    await lab.settled(members);
    expect(await lab.systole('n1', 'status')).toMatch(/timing\.suspect differs between the nodes: .* on n3/u);
    await lab.systole('n1', 'net', 'set', 'timing.suspect', '1500ms');
    expect(await lab.systole('n1', 'status')).not.toContain('differs');

    const disruptions = lab.log
      .slice(logStart)
      .filter(({ event, msg }) => event.startsWith('fencing.') || /\b(stop|start) of address\b/.test(msg));
    expect(disruptions).toEqual([]);
  });
});
