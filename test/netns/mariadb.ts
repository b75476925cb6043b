/** MariaDB on a shared disk, for tests and benchmarks. */
import { join } from 'node:path';
import { run } from '../lab/command.ts';

const folder = '/run/mariadb-data';

/** Like `examples/mariadb/mariadb.crm`, for machines without systemd. The disk is a file system image. */
export const mariadb = (image: string): string => `
primitive power stonith:fence_netns params socket=POWER op monitor interval=60s
primitive disk ocf:heartbeat:Filesystem \\
    params device=${image} directory=${folder} fstype=ext4 options=loop \\
    op monitor interval=20s timeout=40s op start timeout=60s op stop timeout=60s
primitive server ocf:heartbeat:mysql \\
    params binary=/usr/sbin/mariadbd datadir=${folder}/data socket=/run/mysqld/mysqld.sock pid=/run/mysqld/mysqld.pid \\
    log=/run/mysqld/mysqld.log additional_parameters="--bind-address=0.0.0.0 --innodb-flush-log-at-trx-commit=1" \\
    op monitor interval=10s timeout=30s op start timeout=120s op stop timeout=120s
primitive address ocf:systole:vip params ip=10.77.0.100 cidr_netmask=24 nic=eth0 op monitor interval=10s timeout=10s
group mariadb disk address server
rsc_defaults resource-stickiness=100 migration-threshold=3
property fencing-enabled=true
`;

/** Creates a disk with an empty database. */
export async function makeDisk(work: string): Promise<string> {
  const image = join(work, 'disk.img');
  const mounted = join(work, 'mounted');
  const data = `${mounted}/data`;
  await run(['truncate', '-s', '512M', image]);
  await run(['mkfs.ext4', '-q', image]);
  const install = `mariadb-install-db --user=mysql --datadir=${data} --skip-test-db >/dev/null`;
  const script = `mkdir ${mounted} && mount -o loop ${image} ${mounted} && mkdir ${data} && chown mysql ${data} && ${install}; status=$?; umount ${mounted}; exit $status`;
  await run(['unshare', '--mount', 'sh', '-c', script], { timeoutMs: 120_000 });
  return image;
}

/** Boot commands for a machine that can run MariaDB. */
export const prepareMariadb = `mkdir -p ${folder} /run/mysqld && chown mysql ${folder} /run/mysqld &&`;

/** SQL that creates a table and a user for remote clients. */
export const setUp = [
  'CREATE DATABASE shop',
  'CREATE TABLE shop.orders (number INT PRIMARY KEY) ENGINE=InnoDB',
  "CREATE USER client@'%' IDENTIFIED BY ''",
  "GRANT ALL ON shop.* TO client@'%'",
].join('; ');
