/** An upgrade from the latest release keeps services with data running, and their data safe. */
import { describe, expect, test } from 'vitest';
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import { buildDebianPackage, buildReleased, withoutRelease } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';
import { installPackage, restartInPlace } from './upgrade-steps.ts';

const poll = { timeout: 90_000, interval: 2000 };

const install = `cat >/etc/systemd/system/notes.service <<'END'
[Service]
StateDirectory=notes
ExecStart=/bin/sh -c 'echo started >>/var/lib/notes/starts; exec sleep infinity'
END
systemctl daemon-reload`;

const installRedis = `systemctl mask --now redis-server
rm -f /etc/init.d/redis-server /var/lib/redis/*.rdb
printf '%s\\n' 'bind 0.0.0.0' 'protected-mode no' 'repl-diskless-sync-delay 0' >>/etc/redis/redis.conf`;

const skipped = skipIf(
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

  test(
    'takes over a Redis pair, which also works with one node on each release',
    skipIf(needs('redis-server').unmet),
    async () => {
      const [{ debianPackage: oldPackage }, newPackage] = [await buildReleased(), await buildDebianPackage()];
      await using cluster = await SystemdCluster.open(oldPackage, ['n1', 'n2'], { usesApt: true });
      await cluster.onAll(`${installRedis}\ncp ${newPackage} /root`);
      await cluster.form();
      await cluster.enableFencing();
      await cluster.sh('n1', 'systole --force script run redis ip=10.77.0.100 cidr_netmask=24 nic=eth0');
      const redis = async (node: string, command: string) =>
        (await cluster.trySh(node, `redis-cli ${command}`)).stdout.trim();
      const runs = () =>
        Promise.all(cluster.nodes.map(async (node) => /run_id:\w+/u.exec(await redis(node, 'INFO'))?.[0]));
      let count = 0;

      /** Waits until the other node is in sync, checks the data, and returns the primary. */
      async function served(formerPrimary?: string): Promise<string> {
        const record = async () => /in-sync=(n\d),n\d/u.exec(await cluster.sh('n1', 'systole configure show'))?.[1];
        await expect.poll(record, poll).toSatisfy((node) => node !== undefined && node !== formerPrimary);
        const primary = (await record()) ?? '';
        const standby = primary === 'n1' ? 'n2' : 'n1';
        expect(await redis(primary, 'INCR count')).toBe(String((count += 1)));
        await expect.poll(() => redis(standby, 'GET count'), poll).toBe(String(count));
        await expect
          .poll(
            () =>
              cluster
                .trySh(standby, '/usr/lib/systole/packages/ra/helpers/attrd_updater -Q -n replication-redis')
                .then(({ stdout }) => stdout),
            poll,
          )
          .toContain('in-sync');
        return primary;
      }

      async function upgrade(node: string): Promise<void> {
        const before = await runs();
        await cluster.sh(node, `cd /root\n${installPackage}\n${restartInPlace(node)}`);
        await served();
        expect(await runs()).toEqual(before);
      }

      const first = await served();
      await upgrade(first);
      await cluster.sh(first, 'systole --wait node standby; systole --wait node online');
      const second = await served(first);
      await cluster.sh(second, 'systole --wait node standby; systole --wait node online');
      await served(second);
      await cluster.sh(first, 'kill -STOP "$(cut -d " " -f 1 /run/resource-agents/redis-redis/pid)"');
      await served(first);
      expect((await cluster.trySh(first, 'systole status')).stdout).toContain('Redis does not respond');
      await upgrade(second);

      await cluster.sh(first, 'systole --wait resource cleanup store');
      const [primary, before] = [await served(), await runs()];
      expect(await cluster.sh('n1', 'systole export')).toMatch(/store:\s+redis:\s+no-tls: true/u);
      expect(await cluster.sh('n1', 'systole export | systole apply -')).not.toContain('changed:');
      await cluster.sh('n1', 'systole redis setup --tls');
      const standby = primary === 'n1' ? 'n2' : 'n1';
      await expect
        .poll(() => redis(standby, 'INFO replication'), poll)
        .toMatch(/master_port:16379\s+master_link_status:up/u);
      await served();
      expect(await runs()).toEqual(before);
      expect(await cluster.sh('n2', 'systole redis setup --tls')).toContain('Nothing was changed');
    },
  );
});
