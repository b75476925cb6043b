/** The `database` recipe with its default service, Debian's PostgreSQL. A loop device is the shared disk. */
import { serviceAddress, type Setup } from '../setup.ts';
import { postgresqlOverload } from './overload.ts';
import { attachSharedDisk } from './shared-disk.ts';

const settings = '/etc/postgresql/15/main';
const psql = `PGCONNECT_TIMEOUT=2 timeout 5 /usr/lib/postgresql/15/bin/psql -XAt -h ${serviceAddress} -U postgres`;
const reload = 'pg_ctlcluster --skip-systemctl-redirect 15 main reload || :';

export const database: Setup = {
  name: 'database',
  needs: ['/usr/lib/postgresql/15/bin/postgres', '/usr/lib/ocf/resource.d/heartbeat/Filesystem', 'losetup'],
  install: async (cluster, cleanUp) => {
    await attachSharedDisk(cluster, cleanUp, 'database');
    await cluster.onAll(`
systemctl disable --now postgresql
echo "listen_addresses = '*'" >${settings}/conf.d/cluster.conf
echo 'host all all 10.77.0.0/24 trust' >>${settings}/pg_hba.conf
systemctl daemon-reload`);
    await cluster.sh(
      'n1',
      `pg_ctlcluster 15 main start; runuser -u postgres -- psql -c 'CREATE TABLE orders (number int)'; pg_ctlcluster 15 main stop
mkfs.ext4 -q /dev/sdb; mount /dev/sdb /mnt; cp -a /var/lib/postgresql/. /mnt/; umount /mnt`,
    );
  },
  configure: `systole --wait --force script run database device=/dev/sdb directory=/var/lib/postgresql fstype=ext4 ip=${serviceAddress}`,
  resource: 'db',
  request: `${psql} -c "INSERT INTO orders VALUES ($n)"`,
  readBack: `${psql} -c 'SELECT number FROM orders'`,
  mainProcess: /^\/usr\/lib\/postgresql\/15\/bin\/postgres -D/u,
  worker: /^postgres: 15\/main: background writer/u,
  errors: {
    begin: `sed -i '1i host all all all reject' ${settings}/pg_hba.conf; ${reload}`,
    end: `sed -i 1d ${settings}/pg_hba.conf; ${reload}`,
  },
  overload: postgresqlOverload,
  brokenConfiguration: { begin: `echo typo >${settings}/conf.d/typo.conf`, end: `rm ${settings}/conf.d/typo.conf` },
  restart: 'systemctl restart postgresql',
  dataDirectory: '/var/lib/postgresql',
};
