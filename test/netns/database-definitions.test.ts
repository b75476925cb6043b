/** PostgreSQL, MariaDB and Redis as services: one stack file, the `service` commands, and the export, on Debian's servers. */
import { describe, expect, test, vi } from 'vitest';
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const { unmet } = needs('ipmi_sim', 'fence_ipmilan', 'redis-server', 'mariadbd', 'mariadb-backup', 'pg_createcluster');

const install = `rm -f /etc/init.d/redis-server /etc/init.d/mariadb
pg_createcluster 15 second --port 5433 >/dev/null
sed 's/^port .*/port 6380/' /etc/redis/redis.conf | install -o redis -m 640 /dev/stdin /etc/redis/redis-second.conf
echo 'requirepass secret' >>/etc/redis/redis-second.conf`;

const stack = `services:
  orders: { postgresql: { cluster: 15/second, data-from: n1, standby: n2, allow: 10.77.0.0/24 }, ip: 10.77.0.101/24 }
  shop: { mariadb: { data-from: n2, standby: [n3] }, ip: 10.77.0.102/24 }
  cache: { redis: { server-config: /etc/redis/redis-second.conf, no-tls: true }, ip: 10.77.0.103/24 }`;

const eventually = (check: () => unknown): Promise<unknown> => vi.waitFor(check, { timeout: 120_000, interval: 1000 });

const redis = 'REDISCLI_AUTH=secret timeout 5 redis-cli -e -p 6380';

describe('databases in a stack file', { ...skipIf(notHere, unmet), timeout: 900_000 }, () => {
  test('are added, changed, exported and removed like any service', async () => {
    await using cluster = await SystemdCluster.open(await buildDebianPackage(), ['n1', 'n2', 'n3']);
    await cluster.onAll(install);
    await cluster.form();
    await cluster.enableFencing();
    const apply = (text: string): Promise<string> => cluster.sh('n3', `systole apply - <<'END'\n${text}\nEND`);

    expect(await apply(stack)).toContain('Applied: orders (added), shop (added), cache (added)');
    await cluster.sh('client', `/usr/lib/postgresql/15/bin/pg_isready -h 10.77.0.101 -p 5433`);
    await cluster.sh('client', `${redis} -h 10.77.0.103 SET key 1`);
    expect(await apply(stack)).toContain('the cluster matches the file');
    const exported = await cluster.sh('n1', 'systole export');
    expect(exported).not.toContain('omits');
    expect(await apply(exported)).toContain('the cluster matches the file');
    expect(await cluster.sh('n2', 'systole service show shop')).toMatch(/database:\s+mariadb[^]*standby:\s+n3/u);

    for (const name of ['orders', 'shop']) {
      expect(await cluster.sh('n1', `systole service set ${name} --strict`)).toContain('Strict mode is on');
      expect((await cluster.trySh('n1', `systole diff - <<'END'\n${stack}\nEND`)).stdout).toContain(
        'strict: yes → (none)',
      );
    }
    expect(await apply(stack)).toContain('Applied: orders (changed), shop (changed)');
    expect(await cluster.sh('n3', 'systole postgresql setup --standby n3')).toMatch(
      /n3 is a standby: [^]*n2 is no longer a standby/u,
    );
    await eventually(() => cluster.sh('n1', 'systole service move orders n3'));
    await cluster.sh('n3', `runuser -u postgres -- psql -p 5433 -c 'CREATE TABLE written ()'`);

    await cluster.sh('n2', `mariadb -e 'CREATE DATABASE shop'`);
    await cluster.sh('n1', 'systole service remove shop');
    expect(
      await cluster.sh('n1', 'systole service add shop --database mariadb --ip 10.77.0.102/24 --standby n3'),
    ).toMatch(/n2 is the primary.*\nn3 is a standby: in sync/u);

    // The standby that is switched off must not keep the other one unencrypted.
    await cluster.sh('n1', 'systole service remove shop; systole service remove orders');
    await cluster.configure('property fencing-action=off');
    await cluster.lab.powerOff('n3');
    await eventually(async () =>
      expect((await cluster.trySh('n1', 'systole status')).stdout).toMatch(/n3\s+offline *$/mu),
    );
    const encrypted = `services:\n${stack.split('\n').at(-1)?.replace(', no-tls: true', '')}`;
    expect(await cluster.sh('n1', `systole apply - <<'END'\n${encrypted}\nEND`)).toContain('Applied: cache (changed)');
    await eventually(async () =>
      expect(await cluster.sh('n2', `${redis} INFO replication`)).toMatch(/master_port:16380\s+master_link_status:up/u),
    );
  });
});
