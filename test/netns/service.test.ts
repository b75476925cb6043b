/** The `service` commands on real daemons. The service fault table covers units and Compose projects. */
import process from 'node:process';
import { describe, expect, test } from 'vitest';
import { labPrograms } from '../lab/programs.ts';
import { buildReleased, withoutRelease } from '../support/build.ts';
import { skipIf } from '../support/needs.ts';
import { address, notHere, openCluster } from './cluster.ts';

const server = `const release = require('fs').readFileSync('/run/release', 'utf8').trim();
if (release === 'bad') throw new Error('cannot load the release');
require('http').createServer((request, response) => response.end(release)).listen(8080, release === 'local' ? '127.0.0.1' : undefined);`;

const withoutEarlier = await withoutRelease();

describe.for(['a cluster of this release', 'a cluster that is being upgraded'])('a stateless service in %s', (kind) => {
  const isEarlier = kind !== 'a cluster of this release';
  const options = { ...skipIf(notHere, isEarlier ? withoutEarlier : undefined), timeout: 600_000 };
  test('is rolled back if it cannot start, and keeps serving when a bad release is deployed', options, async () => {
    const nodes = ['n1', 'n2'];
    await using cluster = await openCluster('property fencing-enabled=false', {
      nodes,
      quorum: { two_node: true },
      ...(isEarlier && { programs: (await buildReleased()).programs }),
      settings: { initial_self_healing: true, timing: { profile: 'wan' } },
    });
    const { lab } = cluster;
    for (const node of nodes) lab.usePrograms(node, labPrograms());
    const install = (release: string) =>
      Promise.all(
        nodes.map((node) =>
          lab.machine(node).run('sh', '-c', 'echo "$0" >/run/release; echo "$1" >/run/shop.cjs', release, server),
        ),
      );
    const request = `fetch('http://${address}:8080/').then((one) => one.text()).then(console.log)`;
    const served = async (): Promise<string> => (await lab.client.run(process.execPath, '-e', request)).trim();
    const settings = ['--ip', address, '--check', 'http://127.0.0.1:8080/', '--stateless'];
    const add = () =>
      lab.trySystole('n1', ['service', 'add', 'shop', '--command', `${process.execPath} /run/shop.cjs`, ...settings]);
    const deploy = () => lab.trySystole('n2', ['service', 'deploy', 'shop', '--min-uptime', '1s']);
    const upgrade = async (node: string): Promise<void> => {
      const { ended } = lab.daemon(node);
      await lab.signalDaemon(node, 'TERM');
      await ended;
      lab.restartDaemon(node);
      await lab.settled(nodes, 90_000);
    };

    await install('bad');
    if (isEarlier) {
      // Procedures run in the local daemon, so a new shell alone can start none.
      expect(await add()).toMatchObject({ code: 3 });
      expect(await lab.systole('n1', 'configure', 'show')).not.toContain('shop');
      await upgrade('n1');
    }
    expect(await add()).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/cannot load the release.*shop was not added/s),
    });
    expect(await lab.systole('n1', 'configure', 'show')).not.toContain('shop');

    await install('one');
    expect(await add()).toMatchObject({ code: 0 });
    expect((await add()).stdout).toContain('nothing to change');
    expect(await served()).toBe('one');

    if (isEarlier) {
      expect(await lab.trySystole('n1', ['service', 'deploy', 'shop'])).toMatchObject({ code: 1 });
      await upgrade('n2');
    }

    await install('bad');
    expect(await deploy()).toMatchObject({ code: 1, stderr: expect.stringContaining('failed with the new release') });
    expect(await served()).toBe('one');

    await install('local');
    const { code, stderr } = await deploy();
    expect([code, stderr]).toEqual([1, expect.stringMatching(/listens (?:only )?on 127\.0\.0\.1:8080/)]);
    expect(stderr).not.toContain('cannot load the release');
    expect(await served()).toBe('one');

    await install('two');
    expect(await deploy()).toMatchObject({ code: 0, stdout: 'shop was restarted on n1, n2.\n' });
    expect(await served()).toBe('two');
    expect(await lab.systole('n1', 'configure', 'show')).not.toMatch(/^location/m);

    const changed = await lab.trySystole('n1', ['service', 'set', 'shop', '--command', 'false']);
    expect(changed.stderr).toContain('shop was not changed');
    expect(await served()).toBe('two');
    expect(await lab.systole('n1', 'service', 'remove', 'shop')).toContain('stopped and removed');
  });
});

test(
  'a single instance restarts in place, and is probed even if its probes are off',
  { ...skipIf(notHere), timeout: 600_000 },
  async () => {
    const nodes = ['n1', 'n2'];
    await using cluster = await openCluster('property fencing-enabled=false\nrsc_defaults client-probes=false', {
      nodes,
      quorum: { two_node: true },
      settings: { initial_self_healing: true, timing: { profile: 'wan' } },
    });
    const { lab } = cluster;
    const install = (release: string) =>
      Promise.all(
        nodes.map((node) =>
          lab.machine(node).run('sh', '-c', 'echo "$0" >/run/release; echo "$1" >/run/shop.cjs', release, server),
        ),
      );
    const request = `fetch('http://${address}:8080/').then((one) => one.text()).then(console.log)`;
    const served = async (): Promise<string> => (await lab.client.run(process.execPath, '-e', request)).trim();
    const settings = ['--ip', address, '--check', 'http://127.0.0.1:8080/', '--no-data'];
    const deploy = () => lab.trySystole('n2', ['service', 'deploy', 'shop', '--min-uptime', '1s']);

    await install('one');
    await lab.systole('n1', 'service', 'add', 'shop', '--command', `${process.execPath} /run/shop.cjs`, ...settings);
    const home = await cluster.runsOn('shop-server');
    // Only its stickiness keeps it from the other node.
    await lab.systole('n1', '--wait', 'configure', 'location', 'better', 'shop', '1:', home === 'n1' ? 'n2' : 'n1');

    await install('local');
    expect(await deploy()).toMatchObject({ code: 1, stderr: expect.stringContaining('listens on 127.0.0.1:8080') });
    await install('two');
    expect(await deploy()).toMatchObject({ code: 0, stdout: `shop was restarted on ${home}.\n` });
    expect(await served()).toBe('two');

    await install('three');
    await lab.systole('n2', 'resource', 'restart', 'shop');
    expect([await served(), await cluster.runsOn('shop-server')]).toEqual(['three', home]);
    expect(await lab.systole('n1', 'configure', 'show')).not.toContain('cli-');
  },
);
