import { describe, expect, test } from 'vitest';
import { startArbiter } from '../lab/arbiter.ts';
import { sleep, until } from '../lab/command.ts';
import { Machine } from '../lab/namespaces.ts';
import { skipIf } from '../support/needs.ts';
import { type ClusterOptions, notHere, openCluster, type TestCluster } from './cluster.ts';

const service = `
primitive power stonith:fence_netns params socket=POWER pcmk_reboot_action=off op monitor interval=60s
primitive address ocf:systole:vip params ip=10.77.0.100 cidr_netmask=24 nic=eth0 op monitor interval=2s timeout=10s
rsc_defaults resource-stickiness=100
property fencing-enabled=true
`;

/** The caller must power off the arbiter's machine. */
function openWith(arbiter: Machine, options: ClusterOptions = {}): Promise<TestCluster> {
  return openCluster(service, {
    nodes: ['n1', 'n2'],
    quorum: { device: { arbiter: ['10.77.0.240'] } },
    ...options,
    beforeDaemons: (lab) => startArbiter(lab, arbiter, '10.77.0.240'),
  });
}

describe('two nodes and an arbiter on a third site', skipIf(notHere), () => {
  test('can add and remove the arbiter while they run', async () => {
    const arbiter = new Machine('arbiter');
    await using cluster = await openWith(arbiter, { quorum: { two_node: true } });
    try {
      const { lab } = cluster;
      const add = ['quorum', 'device', 'add', 'arbiter', '10.77.0.240'];
      const unreachable = await lab.trySystole('n1', add.with(4, '10.77.0.240:5999'));
      expect(unreachable.stderr).toContain('the arbiter has not voted');
      expect(await lab.systole('n2', 'quorum', 'device', 'remove')).toContain('one is enough with two_node');

      expect(await lab.systole('n1', ...add)).toContain('3 of 3 votes, 2 needed');
      expect(await lab.systole('n2', 'quorum', 'device', 'remove')).toContain('one is enough with two_node');
      expect(await lab.systole('n2', ...add)).toContain('3 of 3 votes, 2 needed');

      const first = await cluster.runsOn('address');
      const survivor = first === 'n1' ? 'n2' : 'n1';
      await lab.powerOff(first);
      expect(await cluster.runsOn('address', survivor, first)).toBe(survivor);
      expect(await lab.systole(survivor, 'quorum', 'status')).toContain('the arbiter votes for this partition');
    } finally {
      await arbiter.powerOff();
    }
  });

  test('keep running when one is lost, because the arbiter votes for the other', async () => {
    const arbiter = new Machine('arbiter');
    await using cluster = await openWith(arbiter);
    try {
      const first = await cluster.runsOn('address');
      const survivor = first === 'n1' ? 'n2' : 'n1';
      // The survivor was disconnected once without restarting its daemon, and has caught up since.
      const { lab } = cluster;
      await lab.systole(first, 'configure', 'property', 'fencing-enabled=false');
      await lab.network.cut(survivor);
      await until('it has no quorum', async () => (await lab.status(survivor))?.quorate === false, 30_000);
      const change = ['configure', 'property', 'batch-limit=7'];
      await lab.until('the other takes a change', async () => (await lab.trySystole(first, change)).code === 0, 60_000);
      await lab.network.mend(survivor);
      await lab.settled([survivor, first]);
      await lab.systole(first, 'configure', 'property', 'fencing-enabled=true');
      await sleep(3000); // let both nodes report to the arbiter
      await cluster.lab.powerOff(first);
      expect(await cluster.runsOn('address', survivor, first)).toBe(survivor);
      expect(cluster.watch.overlaps()).toEqual([]);

      // Without the arbiter, one of two nodes is not a majority.
      await arbiter.powerOff();
      await until('quorum is lost', async () => (await cluster.lab.status(survivor))?.quorate === false, 30_000);
    } finally {
      await arbiter.powerOff();
    }
  });

  test('fail over while the name of the arbiter does not resolve, also after a restart of the survivor', async () => {
    const arbiter = new Machine('arbiter');
    // Each machine has its own hosts file. Its name server is on its own loopback interface, where none listens.
    const prepare = [
      'echo 10.77.0.240 arbiter.lab.test >/run/hosts && mount --bind /run/hosts /etc/hosts',
      'echo nameserver 127.0.0.1 >/run/resolv.conf && mount --bind /run/resolv.conf /etc/resolv.conf &&',
    ].join(' && ');
    await using cluster = await openWith(arbiter, { prepare, quorum: { device: { arbiter: ['arbiter.lab.test'] } } });
    try {
      const { lab } = cluster;
      const first = await cluster.runsOn('address');
      const survivor = first === 'n1' ? 'n2' : 'n1';
      await lab.machine(survivor).run('truncate', '--size=0', '/run/hosts');
      await lab.signalDaemon(survivor, 'SIGTERM');
      await lab.daemon(survivor).ended;
      lab.restartDaemon(survivor);
      await lab.settled([survivor, first]);
      const warning = new RegExp(
        `node ${survivor} cannot resolve arbiter.lab.test .*using its last address, 10.77.0.240`,
      );
      await lab.until('the other node shows the problem', async () =>
        warning.test((await lab.trySystole(first, ['status'])).stdout),
      );

      await lab.powerOff(first);
      expect(await cluster.runsOn('address', survivor, first)).toBe(survivor);
      expect(cluster.watch.overlaps()).toEqual([]);
    } finally {
      await arbiter.powerOff();
    }
  });

  test('keep the changes of the node that had the vote last, even if the other has higher view numbers', async () => {
    const arbiter = new Machine('arbiter');
    await using cluster = await openWith(arbiter);
    try {
      const { lab } = cluster;
      const hasQuorum = (node: string): Promise<boolean> =>
        lab.until(`${node} has quorum`, async () => (await lab.status(node))?.quorate === true, 30_000);
      await lab.systole('n1', 'configure', 'property', 'fencing-enabled=false');
      await lab.powerOff('n2');
      for (let boots = 0; boots < 2; boots += 1) {
        await lab.powerOff('n1');
        await lab.boot('n1');
        await hasQuorum('n1');
      }
      await lab.powerOff('n1');

      await lab.boot('n2');
      await hasQuorum('n2');
      await lab.systole('n2', 'configure', 'property', 'batch-limit=7');
      await lab.boot('n1');
      await lab.settled(['n1', 'n2']);

      for (const node of ['n1', 'n2']) expect(await lab.systole(node, 'configure', 'show')).toContain('batch-limit=7');
    } finally {
      await arbiter.powerOff();
    }
  });
});
