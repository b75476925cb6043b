/** The `mariadb` example. */
import { serviceAddress, type Setup } from '../setup.ts';
import { followExample } from './example.ts';
import { attachSharedDisk } from './shared-disk.ts';

const sql = `timeout 5 mariadb --connect-timeout=2 -h ${serviceAddress} -u app -psecret -N app -e`;
const settings = '/etc/mysql/conf.d';

export const mariadb: Setup = {
  name: 'mariadb',
  needs: ['/usr/sbin/mariadbd', '/usr/lib/ocf/resource.d/heartbeat/Filesystem', 'losetup'],
  install: async (cluster, cleanUp) => {
    await attachSharedDisk(cluster, cleanUp, 'mariadb');
    await cluster.onAll('rm -f /etc/init.d/mariadb');
  },
  configure: async (cluster) => {
    await followExample(cluster, 'mariadb', 'Set up');
    await cluster.sh('client', `${sql} 'CREATE TABLE orders (number INT)'`);
  },
  resource: 'mariadb',
  request: `${sql} "INSERT INTO orders VALUES ($n)"`,
  readBack: `${sql} 'SELECT number FROM orders'`,
  mainProcess: /^\/usr\/sbin\/mariadbd/u,
  // A local program takes all connections, also after a restart.
  errors: {
    begin: `cat >/run/leak <<'END'
while :; do
  if mariadb -e 'SET GLOBAL max_connections=10'; then for _ in $(seq 11); do sleep 900 | mariadb & done; fi
  sleep 1
done
END
systemd-run --unit=leak sh /run/leak; while mariadb -e 'DO 1'; do sleep 0.2; done`,
    end: `systemctl stop leak; mariadb -e 'SET GLOBAL max_connections=151' || :`,
  },
  brokenConfiguration: { begin: `printf '[mysqld]\\ntypo=1\\n' >${settings}/typo.cnf`, end: `rm ${settings}/typo.cnf` },
  restart: 'systemctl restart mariadb',
  dataDirectory: '/srv/mariadb',
};
