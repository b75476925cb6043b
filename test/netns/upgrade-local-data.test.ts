/** The latest release lets a service fail over without its local data. After the upgrade, that service waits for its node. */
import { describe, expect, test } from 'vitest';
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import { buildDebianPackage, buildReleased, withoutRelease } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { tooSlow } from '../support/tier.ts';
import { notHere } from './cluster.ts';
import { installPackage, restartInPlace } from './upgrade-steps.ts';

const poll = { timeout: 90_000, interval: 2000 };

const install = `cat >/etc/systemd/system/notes.service <<'END'
[Service]
StateDirectory=notes
ExecStart=/bin/sh -c 'echo started >>/var/lib/notes/starts; exec sleep infinity'
END
systemctl daemon-reload`;

const skipped = skipIf(
  tooSlow,
  notHere,
  needs('dpkg-deb', '/lib/systemd/systemd', 'ipmi_sim', 'fence_ipmilan').unmet,
  await withoutRelease(),
);

describe('an upgrade', { ...skipped, timeout: 900_000 }, () => {
  test('binds a service whose data was found, without restarting it', async () => {
    const [{ debianPackage: oldPackage }, newPackage] = [await buildReleased(), await buildDebianPackage()];
    await using cluster = await SystemdCluster.open(oldPackage, ['n1', 'n2'], { usesApt: true });
    await cluster.onAll(`${install}\ncp ${newPackage} /root`);
    await cluster.form();
    await cluster.enableFencing();
    await cluster.configure('property fencing-action=off');
    await cluster.sh('n2', 'systemctl start notes; systole service add notes --unit notes');
    const starts = await cluster.sh('n2', 'cat /var/lib/notes/starts');

    for (const node of cluster.nodes) await cluster.sh(node, `cd /root\n${installPackage}\n${restartInPlace(node)}`);
    await expect.poll(() => cluster.sh('n1', 'systole configure show notes'), poll).toContain('data-node=n2');
    expect(await cluster.sh('n2', 'cat /var/lib/notes/starts')).toBe(starts);
    expect(await cluster.sh('n1', 'systole service add notes --unit notes')).toContain('nothing to change');

    await cluster.lab.machine('n2').powerOff();
    await expect
      .poll(async () => (await cluster.trySh('n1', 'systole status')).stdout, poll)
      .toContain('waiting for n2');
    expect(await cluster.trySh('n1', 'test -e /var/lib/notes/starts')).toMatchObject({ code: 1 });
  });
});
