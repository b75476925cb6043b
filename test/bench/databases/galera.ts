/** A Galera cluster: every node is a primary, and a commit is acknowledged when all members have it. */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { run } from '../../lab/command.ts';
import type { Database } from './database.ts';
import { client, common } from './mariadb-on-disk.ts';

const nodes = ['n1', 'n2', 'n3'];
const folder = '/run/galera';

export const galeraSettings = (node: string): string => `[mysqld]
bind-address=0.0.0.0
binlog_format=ROW
default_storage_engine=InnoDB
innodb_autoinc_lock_mode=2
innodb_buffer_pool_size=32M
innodb_log_file_size=16M
wsrep_on=ON
wsrep_provider=/usr/lib/galera/libgalera_smm.so
wsrep_provider_options=gcache.size=16M
wsrep_cluster_name=lab
wsrep_cluster_address=gcomm://n1,n2,n3
wsrep_node_name=${node}
wsrep_node_address=10.77.0.${nodes.indexOf(node) + 1}
wsrep_sst_method=rsync
`;

const configuration = `
primitive power stonith:fence_netns params socket=POWER op monitor interval=60s
primitive server ocf:heartbeat:galera \\
    params wsrep_cluster_address="gcomm://n1,n2,n3" binary=/usr/sbin/mariadbd config=${folder}/galera.cnf datadir=${folder}/data \\
    socket=/run/mysqld/mysqld.sock pid=/run/mysqld/mysqld.pid log=/run/mysqld/mysqld.log check_user=root \\
    op start timeout=120s op stop timeout=120s op promote timeout=300s op demote timeout=120s \\
    op monitor interval=20s timeout=30s op monitor interval=10s role=Promoted timeout=30s
clone database server meta promotable=true promoted-max=3
primitive address ocf:systole:vip params ip=10.77.0.100 cidr_netmask=24 op monitor interval=10s timeout=10s
colocation address-with-server inf: address database:Promoted
order promote-then-address Mandatory: database:promote address:start symmetrical=false
rsc_defaults resource-stickiness=100
property fencing-enabled=true
`;

export async function galera(work: string): Promise<Database> {
  const data = join(work, 'n1', 'data');
  await Promise.all(nodes.map((node) => mkdir(join(work, node), { recursive: true })));
  await run(['mariadb-install-db', '--user=mysql', `--datadir=${data}`, '--skip-test-db'], { timeoutMs: 120_000 });
  await run(['cp', '-a', data, join(work, 'n2')]);
  await run(['cp', '-a', data, join(work, 'n3')]);
  await Promise.all(nodes.map((node) => writeFile(join(work, node, 'galera.cnf'), galeraSettings(node))));
  return {
    ...common,
    nodes,
    configuration,
    prepare: [
      `mkdir -p ${folder} /run/mysqld /run/etc`,
      'chown mysql /run/mysqld',
      `mount --bind ${work}/$(hostname) ${folder}`,
      String.raw`printf '127.0.0.1 localhost\n10.77.0.1 n1\n10.77.0.2 n2\n10.77.0.3 n3\n' >/run/etc/hosts`,
      'mount --bind /run/etc/hosts /etc/hosts',
      '',
    ].join(' && '),
    isWhole: async ({ lab }) => {
      const asked = `${client} "SHOW STATUS LIKE 'wsrep_cluster_size'"`;
      return (await lab.client.tryRun(['sh', '-c', asked])).stdout.trim().endsWith('\t3');
    },
    move: ({ lab }, from, to) => lab.systole(from, 'resource', 'move', 'address', to),
    repair: async (cluster, node) => {
      await cluster.boot(node);
      await cluster.lab.settled([node]);
      await cluster.lab.systole(node, 'resource', 'cleanup', 'database');
    },
  };
}
