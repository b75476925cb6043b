/** Takeover from a running keepalived, and back, while a client probes the address every 5 ms. */
import { readFile } from 'node:fs/promises';
import { describe, expect, test } from 'vitest';
import { DatagramProbe } from '../lab/datagram-probe.ts';
import { KeepalivedPair, missingKeepalived, pairNodes } from '../lab/keepalived-pair.ts';
import { skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const [address, second] = ['10.8.0.100', '10.8.0.101'];

describe('takeover from keepalived', skipIf(notHere, missingKeepalived), () => {
  test('the master keeps its address despite vrrp_startup_delay', async () => {
    await using pair = await KeepalivedPair.open({
      addresses: [address],
      blocks: 'global_defs {\n vrrp_startup_delay 12\n}',
    });
    await Promise.all(pairNodes.map((node) => pair.startKeepalived(node)));
    const file = await pair.startCluster();
    await pair.heldBy(address, 'n1');
    // The command rolls back and fails if the address is lost.
    const { code, stderr } = await pair.lab.trySystole('n1', ['takeover', 'keepalived', file]);
    expect(code, stderr).toBe(0);
    expect(stderr).toContain('waiting up to 12 s for the startup delay');
    await pair.heldBy(address, 'n1');
  });

  test('loses no datagram in either direction, and runs no notify script on the way in', async () => {
    await using pair = await KeepalivedPair.open({
      addresses: [address, second],
      blocks: 'vrrp_script ready {\n script "/usr/bin/test ! -e /run/broken"\n interval 1\n}',
      lines:
        'nopreempt\n track_script {\n ready\n }\n notify_master "/usr/bin/mktemp /run/role-master.XXX"\n notify_backup "/usr/bin/mktemp /run/role-backup.XXX"',
    });
    const { lab } = pair;
    const running = (): Promise<boolean[]> => Promise.all(pairNodes.map((node) => pair.runsKeepalived(node)));
    const notifications = (): Promise<string[]> =>
      Promise.all(pairNodes.map((node) => lab.machine(node).run('find', '/run', '-maxdepth', '1', '-name', 'role-*')));
    // The node with the lower priority holds the address, so a new election would move it.
    await pair.startKeepalived('n2');
    const file = await pair.startCluster();
    await pair.heldBy(address, 'n2');
    await pair.startKeepalived('n1');
    using probe = new DatagramProbe(lab.client, address);
    const start = await probe.answeredBy('n2');

    const incomplete = await lab.file('incomplete.crm', (await readFile(file, 'utf8')).replace(second, '10.8.0.102'));
    const refused = await lab.trySystole('n1', ['takeover', 'keepalived', incomplete]);
    expect(refused.stderr).toContain(`n2: ${second} (vrrp_instance web) is not in the configuration`);
    expect((await lab.status('n1'))?.resources).toEqual([]);

    // A configuration that would move the address stops halfway, where it can be abandoned or repeated.
    const moving = await lab.file(
      'moving.crm',
      `${await readFile(file, 'utf8')}location web-nodes web -inf: n2\n`.replace(
        /^location web-nodes web rule.*\n/mu,
        '',
      ),
    );
    expect((await lab.trySystole('n1', ['takeover', 'keepalived', moving])).stderr).toContain(
      'does not agree with keepalived',
    );
    expect(await lab.systole('n1', 'takeover', 'back')).toContain('keepalived was never stopped');
    expect(await running()).toEqual([true, true]);

    const before = await notifications();
    expect(await lab.systole('n1', 'takeover', 'keepalived', '--watch=0', file)).toContain('web: n2\n');
    expect(await running()).toEqual([false, false]);
    expect(await lab.systole('n2', 'takeover', 'keepalived', file)).toContain('already replaced');
    expect((await lab.status('n1'))?.resources.find(({ role }) => role === 'Promoted')?.nodes).toEqual(['n2']);
    expect(await notifications()).toEqual(before);
    await probe.answeredBy('n2');
    expect(probe.since(start).lost).toBe(0);

    // If keepalived does not come up, Systole resumes. It places the address again, so n1 is made ineligible.
    await lab.machine('n2').run('mv', pair.configurationFile('n2'), '/run/original.conf');
    await lab.file('n2.conf', (await lab.machine('n2').run('cat', '/run/original.conf')).replace('! -e', '-e'));
    await lab.machine('n1').run('touch', '/run/broken');
    const failed = await lab.trySystole('n1', ['--force', '--wait=1s', 'takeover', 'back']);
    expect(failed.stderr).toMatch(/did not take 10.8.0.100.*Systole is managing the addresses again/u);
    await lab.machine('n2').run('mv', '/run/original.conf', pair.configurationFile('n2'));
    await lab.machine('n1').run('rm', '/run/broken');
    await probe.answeredBy('n2');

    expect(await lab.systole('n1', '--force', 'takeover', 'back')).toContain('keepalived is managing');
    expect(await running()).toEqual([true, true]);
    expect((await lab.status('n1'))?.resources).toEqual([]);
    expect(await lab.machine('n2').run('ip', 'address', 'show', 'dev', 'lo')).not.toContain(address);
    await probe.answeredBy('n2');
    expect(probe.since(start).lost).toBe(0);

    await pair.stopKeepalived('n2');
    await pair.heldBy(address, 'n1');
  });

  test(
    'refuses differences while keepalived still runs, and rolls back what fails only afterwards',
    { timeout: 400_000 },
    async () => {
      await using pair = await KeepalivedPair.open({
        addresses: [address],
        blocks: 'vrrp_script ready {\n script "/bin/sh /run/ready"\n interval 1\n}',
        // The kernel refuses the second route, whose gateway is unreachable.
        lines: `track_script {\n ready\n }
        virtual_routes {\n 192.0.2.0/24 via 10.8.0.254 table 7\n 203.0.113.0/24 via 198.51.100.1\n default via 10.8.0.254\n }
        virtual_rules {\n from ${address} table 7\n }`,
      });
      const { lab } = pair;
      const setCheck = async (script: string): Promise<void> => {
        for (const node of pairNodes)
          await lab.machine(node).run('sh', '-c', 'echo "$0" >/run/new && mv /run/new /run/ready', script);
      };
      const takeOver = async (path: string, watch = '3s'): Promise<string> =>
        (await lab.trySystole('n1', ['takeover', 'keepalived', `--watch=${watch}`, path])).stderr;
      const expectKeepalivedAlone = async (): Promise<void> => {
        expect(await Promise.all(pairNodes.map((node) => pair.runsKeepalived(node)))).toEqual([true, true]);
        expect((await lab.status('n1'))?.resources).toEqual([]);
        await pair.heldBy(address, 'n1');
      };
      await setCheck('ps -ef | grep -q [k]eepalived');
      await pair.startKeepalived('n1');
      const file = await pair.startCluster();
      await pair.heldBy(address, 'n1');
      await pair.startKeepalived('n2');
      using probe = new DatagramProbe(lab.client, address);
      const start = await probe.answeredBy('n1');

      const text = (await readFile(file, 'utf8')).replace('24 via 10.8.0.254 table 7', '24 via 10.8.0.253 table 7');
      const refusal = await takeOver(await lab.file('wrong.crm', text.replace('cidr_netmask=24', 'cidr_netmask=25')));
      expect(refusal.split('\n').filter((line) => line.startsWith('  n1: '))).toEqual([
        `  n1: keepalived has added ${address}/24, but the configuration has the prefix /25`,
        '  n1: keepalived has added the route "192.0.2.0/24 via 10.8.0.254 dev eth1 table 7", but Systole would not',
        '  n1: Systole would add the route "192.0.2.0/24 via 10.8.0.253 dev eth1 table 7", but keepalived has not',
        '  n1: the check ready passes for keepalived, but fails without it: exit code 1',
      ]);
      await expectKeepalivedAlone();

      // The rehearsal cannot hide keepalived's VRRP socket.
      await setCheck('grep -q :0070 /proc/net/raw');
      expect(await takeOver(file)).toMatch(
        /rolled back and keepalived is running again, because checks fail now.*\n +n1: the check ready/u,
      );
      await expectKeepalivedAlone();
      await probe.answeredBy('n1');
      expect(probe.since(start).lost).toBe(0);

      // This check fails only once Systole manages the address.
      await setCheck('test ! -e /run/resource-agents/vip.tracked');
      expect(await takeOver(file, '30s')).toContain(
        `service was lost after the switch:\n  no node has the address ${address}`,
      );
      await expectKeepalivedAlone();

      await setCheck('true');
      expect(await takeOver(file)).not.toContain('rolled back');
      await lab.until('the refused route is reported', async () =>
        (await lab.trySystole('n1', ['status'])).stdout.includes('could not add the route "203.0.113.0/24'),
      );
      await lab.systole('n1', '--wait', 'node', 'standby', 'n1');
      await pair.heldBy(address, 'n2');
      const routing = (node: string): Promise<string> =>
        lab.machine(node).run('sh', '-c', '{ ip route show table all; ip rule; } | grep -cE "via|lookup 7" || :');
      expect([await routing('n1'), await routing('n2')]).toEqual(['0\n', '3\n']);
    },
  );
});
