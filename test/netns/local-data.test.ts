/** A service whose data is on one node's own disk starts there again. Real systemd, two nodes. */
import { describe, expect, test } from 'vitest';
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { tooSlow } from '../support/tier.ts';
import { notHere } from './cluster.ts';

const unit = `[Service]
StateDirectory=wiki
ExecStart=/bin/sh -c 'echo started >>/var/lib/wiki/log; exec sleep infinity'`;

/** Without its data, the service would start on n1. */
const configuration = `
primitive wiki systemd:wiki op monitor interval=5s
location first wiki inf: n2
location second wiki 10: n1
rsc_defaults resource-stickiness=100
property fencing-enabled=false
op_defaults timeout=100s
`;

const polling = { timeout: 90_000, interval: 1000 };

describe('local data', { ...skipIf(tooSlow, notHere, needs('/lib/systemd/systemd').unmet), timeout: 600_000 }, () => {
  test('keeps a service on its node through a restart, a stop, and a restart of the whole cluster', async () => {
    await using cluster = await SystemdCluster.open(await buildDebianPackage());
    const output = async (node: string, script: string): Promise<string> => (await cluster.trySh(node, script)).stdout;
    const expectStarts = async (count: number): Promise<void> => {
      await expect.poll(() => output('n2', 'cat /var/lib/wiki/log'), polling).toBe('started\n'.repeat(count));
      await cluster.sh('n1', 'test ! -e /var/lib/wiki/log');
    };
    await cluster.onAll(`cat >/etc/systemd/system/wiki.service <<'END'\n${unit}\nEND\nsystemctl daemon-reload`);
    await cluster.form();
    await cluster.configure(configuration);
    await expect.poll(() => output('n1', 'systole service list'), polling).toContain('local');
    await cluster.sh('n1', 'systole --wait configure delete first && systole --wait resource restart wiki');
    await expectStarts(2);

    await cluster.sh('n1', 'systole --wait resource stop wiki');
    await cluster.sh('n1', 'systole --wait resource start wiki');
    await expectStarts(3);

    await cluster.sh('n1', 'systole --force --wait cluster stop --all');
    await expect.poll(() => output('n2', 'systemctl is-active systoled'), polling).toBe('inactive\n');
    await cluster.onAll('systemctl start systoled');
    await expectStarts(4);

    await cluster.sh('n1', 'systole --wait resource move wiki n1');
    expect(await output('n1', 'systole status')).toContain('without the local data that it has left on n2');
  });
});
