/** A node whose storage or clock misbehaves is not fenced for it, and recovers by itself. */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { needs, skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';

const missing = needs('/usr/bin/bindfs', '/dev/fuse').unmet;
const agent = '/run/site/resource.d/site/dummy';
const script = `#!/bin/sh
case $1 in
start) touch /run/late ;;
stop) rm -f /run/late ;;
monitor) [ -e /run/late ] || exit 7 ;;
meta-data) echo '<resource-agent name="dummy"><version>1.1</version><parameters/><actions/></resource-agent>' ;;
esac
`;

describe('a node', skipIf(notHere), () => {
  test('keeps working while the storage of an agent hangs', skipIf(missing), async () => {
    await using cluster = await openCluster(
      `primitive late ocf:site:dummy op monitor interval=1s timeout=2s on-fail=block
       property fencing-enabled=false`,
      {
        nodes: ['n1'],
        agents: ['/run/site'],
        beforeDaemons: async (lab) => {
          const stored = join(lab.folder, 'stored');
          await mkdir(stored);
          await writeFile(join(stored, 'dummy'), script, { mode: 0o755 });
          const mount = `mkdir -p $2 && bindfs -o attr_timeout=0,entry_timeout=0 $1 $2 >/dev/null 2>&1`;
          await lab.machine('n1').run('sh', '-c', mount, 'sh', stored, join(agent, '..'));
        },
      },
    );
    const { lab } = cluster;
    await cluster.runsOn('late');
    const server = (await lab.machine('n1').run('pgrep', '-x', 'bindfs')).trim();
    await lab.machine('n1').run('kill', '-STOP', server);
    try {
      await lab.until(
        'its monitor times out',
        () => lab.log.some(({ msg }) => /of late.*timed out/u.test(msg)),
        30_000,
      );
      await lab.systole('n1', 'configure', 'primitive', 'other', 'ocf:systole:dummy');
      expect(await cluster.runsOn('other')).toBe('n1');
      expect(await lab.systole('n1', 'cluster', 'diff')).not.toBe('');
    } finally {
      await lab.machine('n1').run('kill', '-CONT', server);
    }
  });

  test('lets a failure expire that was recorded while its clock was a day ahead', async () => {
    await using cluster = await openCluster(
      `primitive web ocf:systole:dummy op monitor interval=60s meta failure-timeout=2s
       property fencing-enabled=false`,
      { nodes: ['n1'] },
    );
    const { lab } = cluster;
    await cluster.runsOn('web');
    const attribute = ['node', 'status-attr', 'n1'];
    await lab.systole(
      'n1',
      ...attribute,
      'set',
      'last-failure-web#monitor_60000',
      String(Math.round(Date.now() / 1000) + 86_400),
    );
    await lab.systole('n1', ...attribute, 'set', 'fail-count-web#monitor_60000', '1');
    const isCounted = async (): Promise<boolean> =>
      (await lab.trySystole('n1', [...attribute, 'show', 'fail-count-web#monitor_60000'])).code === 0;
    expect(await isCounted()).toBe(true);
    await lab.until('the failure has expired', async () => !(await isCounted()), 30_000, 500);
  });
});
