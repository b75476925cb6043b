/**
 * A cluster of the latest release is upgraded node by node, while a client requests a page and an operator makes
 * changes.
 */
import { copyFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import process from 'node:process';
import { previousRelease } from '@systole/crm';
import { beforeAll, describe, expect, test } from 'vitest';
import { openInstalledMachines } from '../lab/installed-machines.ts';
import { longestOutage } from '../lab/outage.ts';
import { labPrograms } from '../lab/programs.ts';
import { addArbiter } from '../lab/server-setup.ts';
import { beforeReleased, buildDebianPackage, buildReleased, type Release, withoutRelease } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { address, notHere, openCluster, startProbe, type TestCluster, web } from './cluster.ts';
import { blocksIn } from './manual-steps.ts';

const reason = notHere ?? (await withoutRelease());
const systemd = needs('/lib/systemd/systemd', '/lib/systemd/system/nginx.service');

const nodes = ['n1', 'n2', 'n3'] as const;

const watchdog = 'modprobe softdog; systole sbd configure watchdog-device=/dev/watchdog watchdog-timeout=5s';
const nginx = `
primitive address ocf:systole:vip params ip=${address} cidr_netmask=24 op monitor interval=10s
primitive www systemd:nginx op monitor interval=10s
group web address www
location web-prefers-n1 web 50: n1
property fencing-watchdog-timeout=15s
`;

describe('a rolling upgrade', skipIf(reason), () => {
  let released: Release;
  beforeAll(async () => {
    released = await buildReleased();
  }, 300_000);

  test(
    'with apt, as the manual describes it, interrupts no service',
    { ...skipIf(systemd.unmet), timeout: 400_000 },
    async () => {
      const debianPackage = await buildDebianPackage();
      await using machines = await openInstalledMachines(released.debianPackage, nodes, { usesApt: true });
      const { lab, shared } = machines;
      copyFileSync(debianPackage, join(shared, basename(debianPackage)));
      const sh = async (node: string, script: string): Promise<string> => {
        const { code, stdout } = await machines.sh(node, `cd ${shared}\n${script}`);
        expect(code, `${node}: ${script}\n${stdout}`).toBe(0);
        return stdout;
      };
      const [members, arbiter] = [['n1', 'n2'], 'n3'];
      await sh(
        'n1',
        `systole cluster init --name web --nodes n1,n2 --address ${lab.address('n1')}
      systole cluster token >token`,
      );
      await sh('n2', `systole cluster join --token-file token --address ${lab.address('n2')}`);
      await Promise.all(members.map((node) => sh(node, `${watchdog}\nsystole --wait cluster start`)));
      await lab.settled(members);
      await addArbiter(machines);
      await sh('n1', `systole --wait configure <<END\n${nginx}commit\nEND`);
      const serverPid = await sh('n1', 'pgrep -o nginx');
      const answers = await startProbe(lab, `http://${address}/`, 100);

      const [install = '', ...restart] = blocksIn('docs/how-to/upgrade.md', 'Upgrade without moving services');
      const outdated = /the daemon on n\d is still running version/u;
      // A daemon checks the installed version periodically.
      const reportsOutdated = (node: string): Promise<unknown> =>
        lab.until(
          `${node} reports an outdated daemon`,
          async () => outdated.test(await sh(node, 'systole status')),
          30_000,
          1000,
        );
      await sh(arbiter, `${install}\nsystemctl restart systole-arbiter`);
      expect(await sh(arbiter, 'ps -o user:20= -p "$(systemctl show --value -p MainPID systole-arbiter)"')).toBe(
        'systole-arbiter\n',
      );
      // While a daemon restarts, the other node depends on the arbiter's vote.
      for (const node of members) {
        await sh(node, install);
        await reportsOutdated(node);
        // The old daemon must also work with the new files, which it uses for its helper processes.
        await sh(node, `systole explain www; systole configure property x-before-${node}=1`);
        for (const block of restart) await sh(node, block.replaceAll('n1', node));
        await sh(node, `systole configure property x-after-${node}=1`);
        expect(await sh(node, 'systole status')).not.toMatch(outdated);
        const differences = await machines.sh(node, 'systole cluster diff');
        expect(differences.code, differences.stdout).toBe(node === 'n2' ? 0 : 1);
      }

      const version = (await sh('n1', `dpkg-deb --field ${basename(debianPackage)} Version`)).trim();
      for (const node of members) {
        expect(await sh(node, 'systole --version; systoled --version')).toBe(
          `systole ${version}\nsystoled ${version}\n`,
        );
        expect(JSON.parse(await sh(node, 'systole --json status'))).toMatchObject({
          version,
          fencing: [],
          failures: [],
        });
        expect((await sh(node, 'systole configure show')).match(/x-(?:before|after)-/gu)).toHaveLength(4);
      }
      expect(await sh('n1', 'pgrep -o nginx')).toBe(serverPid);
      // A request may time out on a busy host. Moving or restarting the service would change its PID or refuse connections.
      expect(answers.filter(({ isRefused }) => isRefused === true)).toEqual([]);
      process.stdout.write(
        `${answers.filter(({ from }) => from === undefined).length} of ${answers.length} requests failed\n`,
      );

      // A daemon of this release notices another package itself, and tells the other nodes.
      await sh('n2', 'apt-get install -y --allow-downgrades ./package.deb');
      await reportsOutdated('n1');
    },
  );

  test('keeps services, configuration and acknowledged changes, whichever release is the DC or joins', async () => {
    const before = released.programs;
    await using cluster = await openCluster(web, { programs: before });
    const { lab } = cluster;
    const answers = await cluster.probe();
    const acknowledged: string[] = [];
    const change = async (ask: string): Promise<void> => {
      const name = `x-change-${acknowledged.length + 1}`;
      await lab.systole(ask, 'configure', 'property', `${name}=${ask}`);
      acknowledged.push(name);
    };
    const restartWith = async (node: string, programs: string): Promise<void> => {
      const { ended } = lab.daemon(node);
      await lab.signalDaemon(node, 'TERM');
      expect((await ended).code).toBe(0);
      lab.usePrograms(node, programs);
      lab.restartDaemon(node);
      await lab.settled(nodes, 90_000);
      await change(node);
    };

    await cluster.runsOn('www');
    await change('n1');
    // The newer shell first operates older daemons.
    await lab.systole('n1', '--wait=60', 'configure', 'primitive', 'spare', 'ocf:systole:dummy');
    const operate = async (target: string): Promise<void> => {
      await lab.systole('n1', 'resource', 'restart', 'spare');
      await lab.systole('n1', 'resource', 'move', 'spare', target);
      expect(await lab.systole('n1', 'configure', 'show')).not.toMatch(/cli-restart|temporary-move/u);
    };
    lab.usePrograms('n1', labPrograms());
    await operate('n1');
    // Upgrade the DC first, so that the newer release joins under a DC of the older one.
    await restartWith('n1', labPrograms());
    await operate('n2');
    await restartWith('n2', labPrograms());
    // Downgrade a node, so that the older release joins nodes of the newer one.
    await restartWith('n2', before);
    await restartWith('n2', labPrograms());
    await restartWith('n3', labPrograms());
    await lab.systole('n1', 'resource', 'restart', 'spare');

    expect(await cluster.runsOn('www')).toBe('n1');
    for (const node of nodes) {
      const shown = await lab.systole(node, 'configure', 'show');
      expect(acknowledged.filter((name) => !shown.includes(name))).toEqual([]);
    }
    expect(lab.log.filter(({ event }) => event === 'fencing.requested')).toEqual([]);
    // Each outage is a planned move. Fencing or a needless restart would take much longer.
    process.stdout.write(`longest time without an answer: ${longestOutage(answers, 0)?.durationMs ?? 0} ms\n`);
    expect(cluster.watch.overlaps()).toEqual([]);
  }, 300_000);
});

describe('a release older than the latest one', { ...skipIf(reason), timeout: 400_000 }, () => {
  const settings = { timing: { profile: 'wan' } };
  const older = async (): Promise<string> => (await buildReleased(beforeReleased)).programs;

  async function restartWith({ lab }: TestCluster, node: string, programs: string): Promise<void> {
    const { ended } = lab.daemon(node);
    await lab.signalDaemon(node, 'TERM');
    await ended;
    lab.usePrograms(node, programs);
    lab.restartDaemon(node);
  }

  const refusal = ({ lab }: TestCluster, node: string): Promise<string> =>
    lab.until(
      `${node} refuses`,
      () => lab.log.find((one) => one.node === node && one.event === 'noCommonProtocol')?.msg,
      90_000,
    );

  async function expectUndisturbed(cluster: TestCluster, members: readonly string[], pid: string): Promise<void> {
    const { lab } = cluster;
    await lab.settled(members);
    await lab.systole('n1', '--wait', 'configure', 'property', 'x-afterwards=1');
    expect(await serverPid(cluster)).toBe(pid);
    expect(lab.log.filter(({ event }) => event === 'fencing.requested')).toEqual([]);
  }

  const serverPid = ({ lab }: TestCluster): Promise<string> => lab.machine('n1').run('ss', '-Hltnp', 'sport = :8080');

  test('keeps running when a node of this release tries to join it', async () => {
    await using cluster = await openCluster(web, { programs: await older(), settings });
    expect(await cluster.runsOn('www')).toBe('n1');
    const pid = await serverPid(cluster);
    await restartWith(cluster, 'n3', labPrograms());
    expect(await refusal(cluster, 'n3')).toContain(`install ${previousRelease.version} on it first`);
    await expectUndisturbed(cluster, ['n1', 'n2'], pid);

    await restartWith(cluster, 'n3', (await buildReleased()).programs);
    await expectUndisturbed(cluster, nodes, pid);
  });

  test('is excluded by a cluster of this release, and joins after its upgrade', async () => {
    await using cluster = await openCluster(web, { settings });
    expect(await cluster.runsOn('www')).toBe('n1');
    const pid = await serverPid(cluster);
    await restartWith(cluster, 'n3', await older());
    expect(await refusal(cluster, 'n1')).toContain('n3 runs a release older than');
    await expectUndisturbed(cluster, ['n1', 'n2'], pid);
    expect(await cluster.lab.systole('n1', 'status')).toContain('its release is too old');

    await restartWith(cluster, 'n3', labPrograms());
    await expectUndisturbed(cluster, nodes, pid);
  });

  test('cannot fence the other node of a pair, which runs this release', async () => {
    const pair = ['n1', 'n2'];
    await using cluster = await openCluster(web, { nodes: pair, quorum: { two_node: true }, settings });
    expect(await cluster.runsOn('www')).toBe('n1');
    const pid = await serverPid(cluster);
    await restartWith(cluster, 'n2', await older());
    expect(await refusal(cluster, 'n1')).toContain('n2 runs a release older than');
    await refusal(cluster, 'n2');
    await expectUndisturbed(cluster, ['n1'], pid);

    await restartWith(cluster, 'n2', labPrograms());
    await expectUndisturbed(cluster, pair, pid);
  });
});
