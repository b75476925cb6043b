import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { tryRun, until } from '../lab/command.ts';
import { example } from '../lab/example.ts';
import { needs, skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { tooSlow } from '../support/tier.ts';
import { notHere, openCluster } from './cluster.ts';

const reason = notHere ?? needs('/usr/bin/rsync', '/usr/bin/inotifywait').unmet;

/**
 * Files written this long before the writer was lost must exist on all nodes. One round takes a second, or longer on a
 * busy host.
 */
const copiedWithinMs = 5000;
const lineCount = 20_000;
/** The content is long enough for a truncated file to be detected. */
const content = (name: string): string => `${name}\n`.repeat(lineCount);

describe('the same files on all nodes, as in examples/web-content', skipIf(tooSlow, reason), () => {
  test(
    'continue from the newest copy when the writer is lost, complete and with everything that it had replicated',
    { timeout: 300_000 },
    async () => {
      const disks = await mkdtemp(join(tmpdir(), 'systole-content-'));
      // Each machine has its own disk, which survives a power cut.
      const ownDisk = `mkdir -p ${disks}/$(hostname)/www && mount --bind ${disks}/$(hostname) /srv &&`;
      try {
        const configuration = await example('web-content/web-content.crm', {
          'systemd:nginx': 'ocf:systole:dummy',
          'health-check=http://localhost/': '',
        });
        await using cluster = await openCluster(configuration, {
          prepare: ownDisk,
          agents: [join(root, 'examples', 'web-content')],
        });
        const { lab } = cluster;
        const nodes = ['n1', 'n2', 'n3'];
        const written: { readonly name: string; readonly at: number }[] = [];
        /** Files that were written too shortly before a failure to be replicated. Later rounds cannot expect them. */
        const lost = new Set<string>();
        const read = async (node: string, name: string): Promise<string> =>
          (await lab.machine(node).tryRun(['cat', `/srv/www/${name}`])).stdout;

        for (const round of [1, 2, 3]) {
          const writer = await cluster.runsOn('address');
          // Write like an upload does: under a temporary name until the file is complete.
          for (const part of ['a', 'b', 'c', 'd']) {
            const name = `${round}${part}`;
            const write = `cat >/srv/www/.new && mv /srv/www/.new /srv/www/${name}`;
            await lab.machine(writer).tryRun(['sh', '-c', write], { input: content(name) });
            written.push({ name, at: Date.now() });
          }
          const others = nodes.filter((node) => node !== writer);
          if (round === 1)
            await until(
              'others have what was written',
              async () => (await read(others[0] ?? '', '1a')) === content('1a'),
            );
          else
            await until(
              'it was written a while ago',
              () => Date.now() - (written.at(-1)?.at ?? 0) > copiedWithinMs,
              20_000,
              200,
            );
          const lostAt = Date.now();
          await lab.machine(writer).run('sh', '-c', 'echo late >/srv/www/late');
          await lab.powerOff(writer);
          const next = await cluster.runsOn('address', others[0], writer);
          expect(next).not.toBe(writer);
          for (const { name, at } of written.filter((file) => !lost.has(file.name))) {
            const found = await read(next, name);
            if (lostAt - at > copiedWithinMs) expect(found, `${name} on ${next}`).toBe(content(name));
            else if (found === '') lost.add(name);
          }
          await cluster.boot(writer);
          await lab.settled(nodes);
          await until(
            `${writer} has what ${next} has`,
            async () => (await read(writer, '.content-number')) === (await read(next, '.content-number')),
            60_000,
            200,
          );
        }
        for (const node of nodes)
          for (const { name } of written) expect(['', content(name)]).toContain(await read(node, name));
      } finally {
        await rm(disks, { recursive: true, force: true });
      }
    },
  );

  test('are not replicated from a directory that does not exist', async () => {
    const agent = join(root, 'examples', 'web-content', 'resource.d', 'example', 'content');
    const helpers = join(root, 'packages', 'ra', 'helpers');
    const { code, stderr } = await tryRun([agent, 'start'], {
      environment: {
        PATH: `${helpers}:${process.env['PATH'] ?? ''}`,
        SYSTOLE_NODE_NAME: 'n1',
        OCF_RESKEY_folder: '/srv/none',
        OCF_RESKEY_members: 'n1=10.77.0.1 n2=10.77.0.2',
      },
    });
    expect(code).toBe(5); // not installed: the cluster tries other nodes
    expect(stderr).toContain('/srv/none does not exist: create it, or mount it');
  });
});
