import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Lab } from '../lab/cluster.ts';
import { run, until } from '../lab/command.ts';
import { example } from '../lab/example.ts';
import { KernelMachine } from '../lab/kernel-machine.ts';
import { needs, skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { tooSlow } from '../support/tier.ts';
import { notHere } from './cluster.ts';

const reason =
  tooSlow ??
  notHere ??
  needs(
    '/usr/bin/linux.uml',
    '/usr/bin/socat',
    '/usr/sbin/drbdadm',
    '/usr/lib/ocf/resource.d/linbit/drbd',
    '/usr/lib/ocf/resource.d/heartbeat/Filesystem',
  ).unmet;

const users = ['n1', 'n2'];
const minutes = 60_000;

/** User-Mode Linux has DRBD 8.4, whose handlers call Pacemaker's programs by name. */
const handler = (name: string): string =>
  `"env PATH=${join(root, 'packages/ra/helpers')}:/usr/sbin:/usr/bin:/sbin:/bin /usr/lib/drbd/${name}"`;
const resource = `resource db {
  device /dev/drbd0; disk /dev/ubda; meta-disk internal; protocol C;
  disk { fencing resource-and-stonith; }
  handlers { fence-peer ${handler('crm-fence-peer.sh')}; after-resync-target ${handler('crm-unfence-peer.sh')}; }
  on n1 { address 10.77.0.2:7789; }
  on n2 { address 10.77.0.3:7789; }
}
`;

test(
  'a replicated device keeps all writes when its machine is lost, and reports a broken link, as in examples/drbd',
  { ...skipIf(reason), timeout: 10 * minutes },
  async () => {
    const disks = await mkdtemp(join(tmpdir(), 'systole-disks-'));
    for (const node of users) await run(['truncate', '-s', '48M', join(disks, node)]);
    const lab = await Lab.open({
      nodes: ['vote', ...users],
      timing: { profile: 'wan' },
      agents: ['/usr/lib/ocf'],
      build: (node, { network, folder, power }) => {
        const number = users.indexOf(node) + 1;
        if (number === 0) return undefined;
        const more = { disk: join(disks, node), sockets: [power.socketPath] };
        return new KernelMachine(node, { networks: [network], folder: join(folder, node), number, ...more });
      },
      wire: async (machine) => {
        if (!users.includes(machine.name)) return;
        const put = `modprobe drbd && mkdir -p /srv/db && cat >/etc/drbd.d/db.res`;
        const { code, stdout } = await machine.tryRun(['sh', '-c', put], { input: resource });
        if (code !== 0) throw new Error(stdout);
      },
    });
    const on = (node: string, script: string): Promise<string> => lab.machine(node).run('sh', '-c', script);
    try {
      for (const node of users) {
        await on(node, 'drbdadm create-md --force db && drbdadm up db');
      }
      await until(
        'the copies see each other',
        async () => (await on('n1', 'drbdadm cstate db')).trim() === 'Connected',
        minutes,
      );
      await on('n1', 'drbdadm new-current-uuid --clear-bitmap db && drbdadm primary db && mkfs.ext4 -q /dev/drbd0');
      await on('n1', 'drbdadm secondary db && drbdadm down db');
      await on('n2', 'drbdadm down db');

      const nodes = ['vote', ...users];
      await Promise.all(nodes.map((node) => lab.startDaemon(node)));
      await lab.settled(nodes, 2 * minutes);
      const configuration = await example('drbd/drbd.crm');
      const away = 'location copies-not-on-vote copies -inf: vote\nlocation service-not-on-vote service -inf: vote\n';
      const text = `${configuration.replace('POWER', lab.power.socketPath)}${away}`;
      await lab.systole('vote', 'configure', 'load', 'update', await lab.file('cluster.crm', text));
      const runsOn = (not?: string): Promise<string> =>
        lab.until(
          'the file system is mounted',
          async () => {
            const status = await lab.status('vote');
            const row = status?.resources.find(({ id, rsc }) => (id ?? rsc) === 'address');
            const [node] = row?.role === 'Started' && status?.transition.state === 'idle' ? row.nodes : [];
            return node === not ? undefined : node;
          },
          4 * minutes,
          500,
        );
      const first = await runsOn();
      let written = 0;
      const writer = [process.execPath, join(root, 'test', 'lab', 'steady-writer.ts'), '/srv/db/log'];
      lab.machine(first).start(writer, (line) => (written = Number(line.split(' ')[0])));
      await until('it writes', () => written > 20, minutes);
      await lab.powerOff(first);
      const next = await runsOn(first);
      const lines = (await on(next, 'cat /srv/db/log')).trim().split('\n');
      expect(lines.length).toBeGreaterThanOrEqual(written);
      expect(await on(next, 'drbdadm role db')).toContain('Primary');

      await lab.boot(first);
      await lab.until(
        'the copies are alike again, and the handler has taken its constraint away',
        async () => {
          const { stdout } = await lab.trySystole('vote', ['configure', 'show']);
          return (await on(next, 'drbdadm dstate db')).trim() === 'UpToDate/UpToDate' && !stdout.includes('drbd-fence');
        },
        4 * minutes,
        1000,
      );

      const isReported = (state: string): Promise<unknown> =>
        lab.until(
          `the replication of ${first} is ${state}`,
          async () =>
            (
              await lab.trySystole('vote', ['node', 'status-attr', first, 'show', 'replication-db-copy'])
            ).stdout.includes(state),
          4 * minutes,
          1000,
        );
      await isReported('in-sync');
      await on(first, 'drbdadm disconnect db');
      await isReported('broken');
      await until('it is outdated', async () => (await on(first, 'drbdadm dstate db')).startsWith('Outdated'), minutes);
      await on(first, 'drbdadm connect db');
      await isReported('in-sync');
    } finally {
      await lab.close();
      await rm(disks, { recursive: true, force: true });
    }
  },
);
