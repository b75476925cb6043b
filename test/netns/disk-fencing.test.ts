import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createSlots } from '@systole/stonith';
import { describe, expect, test } from 'vitest';
import { Sectors } from '../../packages/daemon/src/host/disk/sectors.ts';
import { run, tryRun } from '../lab/command.ts';
import { armWatchdog, makeWatchdog, watchdogDevice } from '../lab/watchdog.ts';
import { diskFolder, newDiskFile } from '../support/disk-folder.ts';
import { needs, skipIf } from '../support/needs.ts';
import { address, notHere, openCluster } from './cluster.ts';

const reason = notHere ?? needs('/usr/bin/bindfs', '/dev/fuse').unmet;

const nodes = ['n1', 'n2', 'n3'];
const times = { watchdogS: 3, allocateS: 1, loopS: 1, msgwaitS: 6 };

/**
 * A shared disk that is served by a process which can be stopped. Every access then hangs, and no signal interrupts it.
 */
function storage() {
  const folder = diskFolder('storage');
  const [inside, outside] = [join(folder, 'inside'), join(folder, 'outside')];
  for (const path of [inside, outside]) mkdirSync(path);
  const sectors = Sectors.open(newDiskFile(inside, 'disk'));
  sectors.run(createSlots(times, { sectorBytes: 512, uuid: '5a'.repeat(16) }));
  sectors.close();
  const pidFile = join(folder, 'pid');
  spawnSync('sh', ['-c', `bindfs -f ${inside} ${outside} >/dev/null 2>&1 & echo $! >${pidFile}`]);
  const signal = (name: string) => run(['sh', '-c', `kill -${name} $(cat ${pidFile})`]);
  return {
    disk: join(outside, 'disk'),
    isThere: () => existsSync(join(outside, 'disk')),
    hang: () => signal('STOP'),
    goOn: () => signal('CONT'),
    [Symbol.asyncDispose]: async () => {
      await signal('CONT');
      await tryRun(['umount', '-l', outside]);
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

describe('a cluster that fences through a shared disk', skipIf(reason), () => {
  test('starts a service elsewhere only after disk fencing has confirmed that its node is dead', async () => {
    await using san = storage();
    await expect.poll(san.isThere).toBe(true);
    const text = `
primitive disk stonith:fence_disk params devices=${san.disk} op monitor interval=60s timeout=30s
primitive address ocf:systole:vip params ip=${address} cidr_netmask=24 nic=eth0 op monitor interval=5s timeout=10s
rsc_defaults resource-stickiness=100
property fencing-enabled=true
`;
    const bitten: string[] = [];
    await using cluster = await openCluster(text, {
      nodes,
      prepare: makeWatchdog(times.watchdogS),
      settings: { watchdog: watchdogDevice, disks: { devices: [san.disk] } },
      wire: (machine, lab) =>
        armWatchdog(machine, times.watchdogS, () => {
          bitten.push(machine.name);
          void lab().powerOff(machine.name);
        }),
    });
    const { lab } = cluster;
    const fencedAt = (node: string): number =>
      lab.log.findLast(({ event, msg }) => event === 'node.fenced' && msg.startsWith(`${node} `))?.time ?? Infinity;

    const strike = async (fault: (node: string) => Promise<unknown>): Promise<void> => {
      const first = await cluster.runsOn('address');
      const since = Date.now();
      await fault(first);
      const survivor = nodes.find((node) => node !== first) ?? '';
      const second = await cluster.runsOn('address', survivor, first);
      expect(bitten.at(-1)).toBe(first);
      const taken = cluster.watch.holds.findLast(({ node }) => node === second)?.from ?? 0;
      expect(taken).toBeGreaterThan(since + times.msgwaitS * 1000);
      expect(taken).toBeGreaterThan(fencedAt(first) - 1000);
      expect(cluster.watch.overlaps()).toEqual([]);
      // Booting takes longer than the other nodes need to confirm the fencing.
      await cluster.boot(first);
      await lab.settled(nodes, 120_000);
    };

    // A busy host can stall this process. The nodes keep feeding their watchdogs meanwhile, so none may be reset.
    spawnSync('sleep', [`${times.watchdogS + 1}`]);
    await lab.settled(nodes);
    expect(bitten).toEqual([]);

    await strike((node) => lab.signalDaemon(node, 'KILL'));
    await strike((node) => lab.signalDaemon(node, 'STOP'));
    await strike(async (node) => {
      await san.hang();
      await lab.network.cut(node);
      const survivor = nodes.find((name) => name !== node) ?? '';
      await lab.until(
        'it is told that the disk does not answer',
        async () => (await lab.systole(survivor, 'status')).includes('did not answer within'),
        90_000,
        500,
      );
      // The node has reset itself, because it had neither quorum nor its disk, but the others cannot confirm that.
      expect(cluster.watch.holders().filter((name) => name !== node)).toEqual([]);
      await san.goOn();
    });
  }, 300_000);
});
