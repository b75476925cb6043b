import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { RemoteMachine } from '../lab/remote-machine.ts';
import { skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { notHere, openCluster } from './cluster.ts';

const agents = join(root, 'test', 'netns', 'agents');

const configuration = `
primitive power stonith:fence_netns params socket=POWER pcmk_reboot_action=off op monitor interval=60s
primitive count ocf:trial:counter params folder=FOLDER/count op monitor interval=2s
location count-on-r1 count 100: r1
location power-anywhere power 0: n1
property fencing-enabled=true
`;

describe('a remote node', skipIf(notHere), () => {
  test('keeps its services when members, links and its executor fail, and is recovered when it dies', async () => {
    await using cluster = await openCluster('', { agents: [agents] });
    const { lab } = cluster;
    const folder = join(lab.folder, 'count');
    await mkdir(folder);
    const log = async (): Promise<readonly string[]> =>
      (await readFile(join(folder, 'count.log'), 'utf8').catch(() => '')).trim().split('\n');
    const remote = await RemoteMachine.add(lab, 'r1');
    try {
      await lab.systole('n1', 'remote', 'add', 'r1', lab.address('r1'));
      const text = configuration.replaceAll('POWER', lab.power.socketPath).replaceAll('FOLDER', lab.folder);
      await lab.systole('n1', 'configure', 'load', 'update', await lab.file('remote.crm', text));
      expect(await cluster.runsOn('count')).toBe('r1');
      expect(await log()).toEqual(['start r1']);
      expect(await readFile(join(folder, 'count.node'), 'utf8')).toBe('r1\n');
      expect(await lab.systole('n1', 'remote', 'check')).toMatch(/^r1 +from n1 +reached/m);

      const on = (): string => [...lab.machines].find(([name, machine]) => name !== 'r1' && machine.isOn)?.[0] ?? '';
      const holder = async (other?: string): Promise<string> =>
        await lab.until(
          'a member is connected to r1, and the cluster is idle',
          async () => {
            const status = await lab.status(on());
            const row = status?.resources.find(({ id }) => id === 'r1');
            const isOnline = status?.nodes.some(({ name, state }) => name === 'r1' && state === 'online') === true;
            const node =
              row?.role === 'Started' && status?.transition.state === 'idle' && isOnline ? row.nodes[0] : undefined;
            return node === other ? undefined : node;
          },
          60_000,
          100,
        );

      // Cut only the path from the member that holds the connection.
      const first = await holder();
      await lab.network.block(first, 'r1');
      const second = await holder(first);
      await lab.network.unblock();

      // The executor crashes and is restarted.
      await remote.kill();
      const lostAt = lab.log.length;
      await remote.start();
      await lab.until(
        'the link is re-established',
        () => lab.log.slice(lostAt).some(({ event, msg }) => event === 'node.joined' && msg.startsWith('r1')),
        60_000,
        50,
      );
      await holder();

      // The member that holds the connection loses power, and then the DC does.
      const third = await holder();
      await lab.powerOff(third);
      const fourth = await holder(third);
      expect(await log()).toEqual(['start r1']);
      await lab.switchOn(third);
      lab.restartDaemon(third);
      await lab.settled([fourth, third]);
      const dc = (await lab.status(fourth))?.dc ?? '';
      await lab.powerOff(dc);
      await holder(dc);
      expect(await log()).toEqual(['start r1']);
      expect(second).not.toBe(first);

      // The remote node itself loses power.
      await lab.powerOff('r1');
      const member = on();
      expect(await cluster.runsOn('count', member, 'r1')).toMatch(/^n\d$/);
      const all = await log();
      expect(all.filter((line) => line.startsWith('twice'))).toEqual([]);
      expect(all.filter((line) => line.startsWith('start'))).toHaveLength(2);
    } catch (error) {
      throw new Error(`${String(error)}\nr1 said:\n${remote.words.slice(-30).join('\n')}`, { cause: error });
    }
  });

  test('that is deleted while it cannot be fenced keeps its services until the operator confirms that it is off', async () => {
    await using cluster = await openCluster(`
primitive power stonith:fence_netns params socket=POWER pcmk_host_list="n1 n2 n3"
primitive app ocf:systole:dummy
location app-on-n1 app 50: n1
property fencing-enabled=true`);
    const { lab } = cluster;
    const failures = (): number => lab.log.filter(({ event }) => event === 'fencing.failed').length;
    await RemoteMachine.add(lab, 'r1');
    await lab.systole('n1', 'remote', 'add', 'r1', lab.address('r1'));
    await lab.systole('n1', 'configure', 'location', 'app-on-r1', 'app', '100:', 'r1');
    expect(await cluster.runsOn('app', 'n1', 'n1')).toBe('r1');
    await lab.powerOff('r1');
    await lab.until('the fencing fails', () => failures() > 0, 90_000, 100);

    await lab.systole('n1', '--force', 'configure', 'delete', 'r1');
    await lab.settled(['n1', 'n2', 'n3'], 90_000);
    expect((await cluster.status()).resources.find(({ id }) => id === 'app')?.nodes).not.toContain('n1');

    await lab.systole('n1', '--force', 'node', 'clearstate', 'r1');
    expect(await cluster.runsOn('app', 'n1', 'r1')).toBe('n1');
  });

  test('is one of 30 whose services keep running while each member dies in turn', { timeout: 600_000 }, async () => {
    await using cluster = await openCluster('', { agents: [agents] });
    const { lab } = cluster;
    const members = ['n1', 'n2', 'n3'];
    const names = Array.from({ length: 30 }, (_, index) => `r${index + 1}`);
    const lines = [
      `primitive power stonith:fence_netns params socket=${lab.power.socketPath} op monitor interval=60s`,
      'property fencing-enabled=true fencing-action=off',
    ];
    for (const name of names) {
      const { connection } = await RemoteMachine.add(lab, name);
      lines.push(
        connection,
        `primitive count-${name} ocf:trial:counter params folder=${lab.folder} op monitor interval=10s`,
        `location count-on-${name} count-${name} 100: ${name}`,
      );
    }
    await lab.systole('n1', '--wait', 'configure', 'load', 'update', await lab.file('remotes.crm', lines.join('\n')));
    await lab.settled([...members, ...names]);

    const deaths = [
      (node: string) => lab.powerOff(node),
      (node: string) => lab.signalDaemon(node, 'STOP'),
      (node: string) => lab.network.cut(node),
    ];
    for (const [index, die] of deaths.entries()) {
      const victim = members[index] ?? '';
      const [asked = ''] = members.filter((node) => node !== victim);
      const held = (await cluster.status(asked)).resources.filter(
        ({ id = '', nodes }) => names.includes(id) && nodes.includes(victim),
      );
      expect(held).not.toEqual([]);
      await die(victim);
      for (const { id = '' } of held) await cluster.runsOn(id, asked, victim);
      await lab.settled([asked, ...names]);
      expect([...lab.machines].flatMap(([name, { isOn }]) => (isOn ? [] : [name]))).toEqual([victim]);
      await lab.switchOn(victim);
      lab.restartDaemon(victim);
      await lab.settled([...members, ...names]);
    }

    const logs = await Promise.all(names.map((name) => readFile(join(lab.folder, `count-${name}.log`), 'utf8')));
    expect(logs).toEqual(names.map((name) => `start ${name}\n`));
  });
});
