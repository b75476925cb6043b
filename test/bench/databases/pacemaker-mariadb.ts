/** MariaDB with two standbys under Pacemaker, with `ocf:heartbeat:mariadb` and semi-synchronous replication. */
import { until } from '../../lab/command.ts';
import { labDatabases, storedNumbers, writerCommand } from '../../lab/replicated-databases.ts';
import { serviceAddress } from '../../service-faults/setup.ts';
import { backMs, type Contender, writeEveryMs } from './contender.ts';
import { nodes } from './replicated.ts';
import { addressOfPrimary, openFencedPacemaker } from './under-pacemaker.ts';

/** Like Systole's, a commit is acknowledged when a standby has it on disk. */
const settings = (number: number): string => `[mysqld]
bind_address=0.0.0.0
server_id=${number}
log_bin
log_basename=mariadb
log_slave_updates
read_only
sync_binlog=1
sync_relay_log=1
rpl_semi_sync_master_wait_point=AFTER_SYNC`;

const replicator = "CREATE USER replicator IDENTIFIED BY 'secret'; GRANT ALL ON *.* TO replicator";

/** Every server begins with the same data and the same GTID. The agent promotes no server that has none. */
const seed = (number: number): string => `cd /etc; ${labDatabases.mariadb.settings}
find /var/lib/mysql -mindepth 1 -delete
install -d -o mysql -g mysql /run/mysqld /var/log/mysql
${labDatabases.mariadb.seed}
mariadb -e "${replicator}; SET GLOBAL gtid_slave_pos = '0-1-1'"
mariadb-admin shutdown
while pgrep -x mariadbd; do sleep 0.2; done
echo '${settings(number)}' >/etc/mysql/mariadb.conf.d/91-replication.cnf`;

/** The agent chooses a new primary in a standby's monitor, so that runs every 2 s instead of the suggested 30 s. */
const configuration = `primitive server ocf:heartbeat:mariadb \\
    params node_list="${nodes.join(' ')}" replication_user=replicator replication_passwd=secret \\
    op start timeout=120s op stop timeout=120s op promote timeout=120s op demote timeout=120s op notify timeout=90s \\
    op monitor interval=10s role=Promoted timeout=30s op monitor interval=2s role=Unpromoted timeout=30s
clone database server meta promotable=true notify=true interleave=true
${addressOfPrimary}`;

export async function pacemakerMariadb(): Promise<Contender> {
  await using stack = new AsyncDisposableStack();
  const { cluster, pacemaker } = await openFencedPacemaker(stack, nodes, '/var/lib/mysql');
  const { lab } = cluster;
  await Promise.all(nodes.map((node) => cluster.sh(node, seed(lab.number(node)))));
  await pacemaker.load(configuration);
  let lost: string | undefined;
  const opened = stack.move();
  return {
    lab,
    server: labDatabases.mariadb.server,
    faults: ['power cut'],
    insert: writerCommand('mariadb', [serviceAddress], writeEveryMs),
    stored: () => storedNumbers(lab, 'mariadb', serviceAddress),
    steps: (since) => pacemaker.journal(since),
    primary: async () => {
      if (lost !== undefined) await pacemaker.rejoin(lost);
      const primary = await pacemaker.nodeOf('address');
      const standbys = `mariadb -BNe "SHOW STATUS LIKE 'Rpl_semi_sync_master_clients'" | grep -w ${nodes.length - 1}`;
      await until(
        'all standbys replicate',
        async () => (await cluster.trySh(primary, standbys)).code === 0,
        backMs,
        1000,
      );
      await pacemaker.idle();
      return primary;
    },
    repair: (node) => Promise.resolve(void (lost = node)),
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  };
}
