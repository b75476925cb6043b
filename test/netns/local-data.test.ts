/** A service with local data stays on its node through restarts, and waits for it after a power cut, on machines with systemd. */
import { describe, expect, test } from 'vitest';
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const poll = { timeout: 90_000, interval: 2000 };

/** Each start leaves the name of its node in the service's data. `ledger` has its data on a mount, and `idle` never writes any. */
const install = String.raw`
cd /etc/systemd/system
for name in notes ledger; do
  printf '%s\n' [Service] "ExecStart=/bin/sh -c 'hostname >>/var/lib/$name/starts; exec sleep infinity'" >$name.service
done
echo StateDirectory=notes >>notes.service
printf '%s\n' [Service] StateDirectory=idle 'ExecStart=/bin/sleep infinity' >idle.service
mkdir /srv/disk /var/lib/ledger
echo '/srv/disk /var/lib/ledger none bind,nofail' >>/etc/fstab
systemctl daemon-reload
mount /var/lib/ledger`;

const byHand = ['ledger', 'idle'].map(
  (name) => `primitive ${name} systemd:${name} op monitor interval=5s\nlocation ${name}-home ${name} 100: n2`,
);

describe('local data', skipIf(notHere, needs('dpkg-deb', '/lib/systemd/systemd').unmet), () => {
  test('keeps a service on its node, whether it was declared or found', { timeout: 600_000 }, async () => {
    await using cluster = await SystemdCluster.open(await buildDebianPackage(), ['n1', 'n2', 'n3']);
    await cluster.onAll(install);
    await cluster.form();
    await cluster.configure(['property fencing-enabled=false', ...byHand].join('\n'));
    const first = await cluster.sh(
      'n1',
      `systole history configurations | awk '/commit/ { epoch = $1 } END { print epoch }'`,
    );
    const outputOf = async (node: string, script: string): Promise<string> =>
      (await cluster.trySh(node, script)).stdout;
    const status = async (): Promise<string> => (await outputOf('n1', 'systole status')).replaceAll(/\s+/gu, ' ');
    const startsOn = (node: string): Promise<string> =>
      outputOf(node, 'cat /var/lib/{notes,ledger}/starts 2>/dev/null');

    expect(await cluster.trySh('n2', 'systole service add notes --unit notes')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('--data /var/lib/notes --disk DEVICE'),
    });
    const show = (): Promise<string> => outputOf('n1', 'systole configure show');
    const record = /^(?=.*data-node=n2)(?=.*data-mounts="\/var\/lib\/ledger")/su;
    await expect.poll(show, poll).toMatch(record);

    // Going back neither drops the record nor removes a protection, and an undo reverts it.
    await cluster.sh(
      'n1',
      'systole --force configure property enable-acl=true && systole resource meta idle set note later',
    );
    await cluster.sh('n1', `systole --wait history restore ${first}`);
    expect(await show()).toMatch(record);
    expect(await show()).toMatch(/^(?=.*enable-acl=true)(?!.*note=later)/su);
    expect(await cluster.sh('n1', 'systole configure undo')).toContain(`undone: history restore ${first}`);
    expect(await show()).toContain('note=later');

    await cluster.sh('n2', 'systole service add notes --unit notes --local-data');
    expect(await startsOn('n2')).toBe('n2\nn2\n');
    expect(await outputOf('n1', 'systole --force resource move ledger n1')).toContain('ledger cannot leave n2');

    await cluster.sh('n1', 'systole --wait configure delete ledger-home && systole --wait resource restart ledger');
    await cluster.sh('n1', 'systole --wait resource stop ledger');
    await cluster.sh('n2', 'umount /var/lib/ledger');
    expect(await outputOf('n1', 'systole --wait resource start ledger')).toContain('/var/lib/ledger is not mounted');
    expect(await cluster.sh('n2', 'ls /var/lib/ledger && mount /var/lib/ledger')).toBe('');
    await cluster.sh('n1', 'systole --wait resource cleanup ledger');
    await cluster.sh('n1', 'systole --force --wait cluster stop --all');
    for (const node of cluster.nodes)
      await expect.poll(() => outputOf(node, 'systemctl is-active systoled'), poll).toBe('inactive\n');
    await cluster.onAll('systemctl start systoled');
    await expect.poll(() => startsOn('n2'), poll).toBe('n2\n'.repeat(2 + 4));
    await cluster.sh('n2', 'sync');

    await cluster.lab.machine('n2').powerOff();
    // Without fencing, recovery first waits for the units' stop timeout.
    const afterStopTimeout = { ...poll, timeout: 2 * poll.timeout };
    await expect
      .poll(status, afterStopTimeout)
      .toContain('waiting for n2, which has the only copy of the data and is offline');
    await expect.poll(() => outputOf('n1', 'systole resource locate idle'), poll).toMatch(/n[13]/u);
    expect([await startsOn('n1'), await startsOn('n3')]).toEqual(['', '']);

    await cluster.sh('n1', 'systole --force --wait service abandon-data ledger n3');
    await cluster.lab.switchOn('n2');
    await cluster.hasJoined('n2');
    await expect.poll(() => outputOf('n2', 'cat /var/lib/notes/starts'), poll).toBe('n2\n'.repeat(3));
    expect(await outputOf('n2', 'cat /var/lib/ledger/starts')).toBe('n2\n'.repeat(4));
    expect([await startsOn('n1'), await startsOn('n3')]).toEqual(['', 'n3\n']);
  });
});
