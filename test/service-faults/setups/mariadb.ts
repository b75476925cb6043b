/** The `mariadb` example. */
import { serviceAddress, type Setup } from '../setup.ts';
import { followExample } from './example.ts';
import { holdConnections, releaseConnections } from './overload.ts';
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
  check: { intervalMs: 5000 },
  request: `${sql} "SELECT MAX(number) FROM orders; INSERT INTO orders VALUES ($n)"`,
  readBack: `${sql} 'SELECT number FROM orders'`,
  mainProcess: /^\/usr\/sbin\/mariadbd/u,
  // With this limit, the server refuses nearly every query.
  errors: {
    begin: `printf '[mysqld]\\nmax_join_size=1\\n' >${settings}/errors.cnf; mariadb -e 'SET GLOBAL max_join_size=1' || :`,
    end: `rm ${settings}/errors.cnf; mariadb -e 'SET GLOBAL max_join_size=DEFAULT' || :`,
  },
  overload: {
    begin: `mariadb -e 'SET GLOBAL max_connections=10'; ${holdConnections(11, 'mariadb')}`,
    end: `${releaseConnections}; until mariadb -e 'SET GLOBAL max_connections=151'; do sleep 1; done`,
  },
  brokenConfiguration: { begin: `printf '[mysqld]\\ntypo=1\\n' >${settings}/typo.cnf`, end: `rm ${settings}/typo.cnf` },
  restart: 'systemctl restart mariadb',
  dataDirectory: '/srv/mariadb',
};
