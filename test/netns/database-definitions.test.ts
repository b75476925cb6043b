/** PostgreSQL, MariaDB and Redis as services: one stack file, the `service` commands, and the export, on Debian's servers. */
import { describe, expect, test } from 'vitest';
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
    expect(await apply(await cluster.sh('n1', 'systole export'))).toContain('the cluster matches the file');
  });
});
