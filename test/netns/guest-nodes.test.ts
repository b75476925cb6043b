/** A container that the cluster manages, together with the services inside it. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { labPrograms } from '../lab/programs.ts';
import { skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { notHere, openCluster } from './cluster.ts';

const agents = join(root, 'test', 'netns', 'agents');

const configuration = `
primitive power stonith:fence_netns params socket=POWER pcmk_reboot_action=off pcmk_delay_base=60s op monitor interval=60s
primitive container ocf:trial:machine \\
  params name=g1 address=10.88.0.2/24 gateway=10.88.0.1/24 log=FOLDER/g1/log program="PROGRAM --config FOLDER/g1/remote.yaml" \\
  meta remote-node=g1 remote-addr=10.88.0.2 op monitor interval=2s
primitive count ocf:trial:counter params folder=FOLDER/count op monitor interval=2s
location container-on-n1 container 100: n1
location count-in-g1 count 100: g1
property fencing-enabled=true systole-guest-nodes=true
`;

async function openWithGuest() {
  const cluster = await openCluster('', { agents: [agents] });
  const { lab } = cluster;
  await mkdir(join(lab.folder, 'count'));
  await mkdir(join(lab.folder, 'g1'));
  const log = async (): Promise<readonly string[]> =>
    (await readFile(join(lab.folder, 'count', 'count.log'), 'utf8').catch(() => '')).trim().split('\n');
  const key = await lab.systole('n1', 'remote', 'key', 'g1');
  const installKey = (): Promise<void> => writeFile(join(lab.folder, 'g1', 'remote-key'), key, { mode: 0o600 });
  const settings = { cluster: 'lab', node: 'g1', state: 'state', agents: [agents] };
  await writeFile(join(lab.folder, 'g1', 'remote.yaml'), JSON.stringify(settings));
  const text = configuration
    .replaceAll('POWER', lab.power.socketPath)
    .replaceAll('FOLDER', lab.folder)
    // The agent's PATH would find the system's Node.js, which may be too old.
    .replaceAll('PROGRAM', `${process.execPath} ${join(labPrograms(), 'systole-remote')}`);
  return Object.assign(cluster, { log, text, installKey });
}

describe('a guest node', skipIf(notHere), () => {
  test('keeps its services while daemons are restarted, and is recovered with its host', async () => {
    await using cluster = await openWithGuest();
    const { lab, log, text, installKey } = cluster;
    await installKey();
    try {
      await lab.systole('n1', 'configure', 'load', 'update', await lab.file('guest.crm', text));
      expect(await cluster.runsOn('count')).toBe('g1');
      expect(await cluster.runsOn('container')).toBe('n1');
      expect(await log()).toEqual(['start g1']);
      // An agent inside the container has queried the cluster.
      expect(await readFile(join(lab.folder, 'count', 'count.node'), 'utf8')).toBe('g1\n');

      const isConnected = (since: number): Promise<unknown> =>
        lab.until(
          'g1 is reconnected',
          () => lab.log.slice(since).some(({ event, msg }) => event === 'node.joined' && msg.startsWith('g1')),
          60_000,
          50,
        );
      // The host's daemon crashes, and restarts before the host is fenced.
      const killedAt = lab.log.length;
      await lab.signalDaemon('n1', 'KILL');
      await lab.daemon('n1').ended;
      lab.restartDaemon('n1');
      await isConnected(killedAt);
      expect(await cluster.runsOn('count', 'n2')).toBe('g1');

      // The executor in the container crashes and restarts too.
      const lostAt = lab.log.length;
      await lab.machine('n1').run('pkill', '-KILL', '-f', '^[^ ]*node .*remote');
      await isConnected(lostAt);
      expect(await cluster.runsOn('count', 'n2')).toBe('g1');
      expect(await log()).toEqual(['start g1']);

      await lab.systole('n2', 'resource', 'param', 'power', 'delete', 'pcmk_delay_base');
      // The host loses power, and the container with it.
      await lab.powerOff('n1');
      expect(await cluster.runsOn('container', 'n2', 'n1')).toMatch(/^n[23]$/);
      expect(await cluster.runsOn('count', 'n2')).toBe('g1');
      expect(await log()).toEqual(['start g1', 'start g1']);
    } catch (error) {
      const said = await readFile(join(lab.folder, 'g1', 'log'), 'utf8').catch(() => '');
      throw new Error(`${String(error)}\ng1 said:\n${said.slice(-3000)}`, { cause: error });
    }
  });

  test('stops its service gracefully whenever its machine is renamed or deleted', async () => {
    await using cluster = await openWithGuest();
    const { lab, log, text, installKey } = cluster;
    const load = async (machine: string, edit = (all: string) => all): Promise<void> => {
      // The shell refuses a rename that changes nothing else.
      const renamed = edit(text.replaceAll(/container(?= )/g, machine).replace('name=g1', `name=g1 label=${machine}`));
      await lab.systole(
        'n1',
        '--force',
        'configure',
        'load',
        'replace',
        '--prune',
        await lab.file('guest.crm', renamed),
      );
    };
    const isLogged = (line: string): Promise<unknown> =>
      lab.until(line, () => lab.log.some(({ msg }) => msg === line), 60_000, 50);
    const confined = (all: string): string => `${all}location only-g1 count rule -inf: #uname ne g1\n`;

    // Without its key, the guest does not accept the connection until the machine has been renamed.
    await load('first', confined);
    await isLogged('start of first on n1 done');
    await load('second', confined);
    await installKey();
    await isLogged('start of second on n1 done');
    await isLogged('start of count on g1 done');

    await load('third', confined);
    await isLogged('start of third on n1 done');
    await lab.until('count has started again', async () => (await log()).length >= 3, 60_000, 50);

    await load('third', (all) => all.replaceAll(/^(?:primitive third|location|  ).*\n/gm, ''));
    await lab.until('count has moved', async () => (await log()).length >= 5, 60_000, 50);
    const host = await cluster.runsOn('count');
    expect(await log()).toEqual(['start g1', 'stop g1', 'start g1', 'stop g1', `start ${host}`]);
    expect(lab.log.filter(({ event }) => event === 'resource.failed')).toEqual([]);
  });
});
