/** A service with local data stays on its node through restarts, and waits for it after a power cut, on machines with systemd. */
import { describe, expect, test } from 'vitest';
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { tooSlow } from '../support/tier.ts';
import { notHere } from './cluster.ts';

const poll = { timeout: 90_000, interval: 2000 };

/** Each start leaves the name of its node in the service's data. The unit `idle` never writes any. */
const install = String.raw`
cd /etc/systemd/system
for name in notes ledger; do
  printf '%s\n' [Service] StateDirectory=$name "ExecStart=/bin/sh -c 'hostname >>/var/lib/$name/starts; exec sleep infinity'" >$name.service
done
printf '%s\n' [Service] StateDirectory=idle 'ExecStart=/bin/sleep infinity' >idle.service
systemctl daemon-reload`;

const byHand = ['ledger', 'idle'].map(
  (name) => `primitive ${name} systemd:${name} op monitor interval=5s\nlocation ${name}-home ${name} 100: n2`,
);

describe('local data', skipIf(tooSlow, notHere, needs('dpkg-deb', '/lib/systemd/systemd').unmet), () => {
  test('keeps a service on its node, whether it was declared or found', { timeout: 600_000 }, async () => {
    await using cluster = await SystemdCluster.open(await buildDebianPackage(), ['n1', 'n2', 'n3']);
    await cluster.onAll(install);
    await cluster.form();
    await cluster.configure(['property fencing-enabled=false', ...byHand].join('\n'));
    const outputOf = async (node: string, script: string): Promise<string> =>
      (await cluster.trySh(node, script)).stdout;
    const status = async (): Promise<string> => (await outputOf('n1', 'systole status')).replaceAll(/\s+/gu, ' ');
    const startsOn = (node: string): Promise<string> =>
      outputOf(node, 'cat /var/lib/{notes,ledger}/starts 2>/dev/null');

    expect(await cluster.trySh('n2', 'systole service add notes --unit notes')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('--data /var/lib/notes --disk DEVICE'),
    });
    await cluster.sh('n2', 'systole service add notes --unit notes --local-data');
    await expect.poll(() => outputOf('n1', 'systole configure show ledger'), poll).toContain('data-node=n2');
    expect(await startsOn('n2')).toBe('n2\nn2\n');
    expect(await outputOf('n1', 'systole --force resource move ledger n1')).toContain('ledger cannot leave n2');

    await cluster.sh('n1', 'systole --wait configure delete ledger-home && systole --wait resource restart ledger');
    await cluster.sh('n1', 'systole --wait resource stop ledger && systole --wait resource start ledger');
    await cluster.sh('n1', 'systole --force --wait cluster stop --all');
    for (const node of cluster.nodes)
      await expect.poll(() => outputOf(node, 'systemctl is-active systoled'), poll).toBe('inactive\n');
    await cluster.onAll('systemctl start systoled');
    await expect.poll(() => startsOn('n2'), poll).toBe('n2\n'.repeat(2 + 4));
    await cluster.sh('n2', 'sync');

    await cluster.lab.machine('n2').powerOff();
    await expect.poll(status, poll).toContain('waiting for n2, which has the only copy of the data and is offline');
    await expect.poll(() => outputOf('n1', 'systole resource locate idle'), poll).toMatch(/n[13]/u);
    expect([await startsOn('n1'), await startsOn('n3')]).toEqual(['', '']);

    await cluster.sh('n1', 'systole --force --wait service abandon-data ledger n3');
    await cluster.lab.machine('n2').boot();
    await cluster.hasJoined('n2');
    await expect.poll(() => outputOf('n2', 'cat /var/lib/notes/starts'), poll).toBe('n2\n'.repeat(3));
    expect(await outputOf('n2', 'cat /var/lib/ledger/starts')).toBe('n2\n'.repeat(4));
    expect([await startsOn('n1'), await startsOn('n3')]).toEqual(['', 'n3\n']);
  });
});
