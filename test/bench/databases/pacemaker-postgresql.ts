/**
 * A PostgreSQL pair under Pacemaker, with PAF. Only the primary is configured to wait for a synchronous standby, so a promoted standby
 * continues alone, as under Systole. A former primary needs an operator, so only the outage is measured.
 *
 * Debian 12's `ocf:heartbeat:pgsql` cannot start with replication: `crm_attribute` 2.1.5 rejects its arguments `-p -v -INFINITY`.
 */
import { until } from '../../lab/command.ts';
import { serviceAddress } from '../../service-faults/setup.ts';
import { backMs, type Contender } from './contender.ts';
import { createDatabase, postgresqlClient } from './postgresql-client.ts';
import { addressOfPrimary, openFencedPacemaker } from './under-pacemaker.ts';

const programs = '/usr/lib/postgresql/15/bin';
const settings = '/etc/postgresql/15/main';
const home = '/var/lib/postgresql';

const data = `${home}/15/main`;

/** A node must not replicate from itself. */
const configure = (ownAddress: string): string => `cd ${settings}
echo manual >start.conf
cat >conf.d/cluster.conf <<END
listen_addresses = '*'
wal_keep_size = '1GB'
primary_conninfo = 'host=${serviceAddress} user=postgres application_name=$(hostname)'
END
cat >>pg_hba.conf <<END
host replication all ${serviceAddress}/32 reject
host replication all ${ownAddress}/32 reject
host replication postgres 10.77.0.0/24 trust
host all all 10.77.0.0/24 scram-sha-256
END`;

const copyFromPrimary = `rm -rf ${data} ${settings}/conf.d/synchronous.conf
runuser -u postgres -- sh -c '${programs}/pg_basebackup -h ${serviceAddress} -D ${data} --checkpoint=fast && touch ${data}/standby.signal'`;

const waitForStandby = `echo "synchronous_standby_names = '*'" >${settings}/conf.d/synchronous.conf
runuser -u postgres -- psql -c 'SELECT pg_reload_conf()'`;

/** The operations are those of the agent's man page. */
const configuration = `primitive server ocf:heartbeat:pgsqlms \\
    params bindir=${programs} pgdata=${data} start_opts="-c config_file=${settings}/postgresql.conf" \\
    op start timeout=60s op stop timeout=60s op promote timeout=30s op demote timeout=120s op notify timeout=60s \\
    op monitor interval=15s role=Promoted timeout=10s op monitor interval=16s role=Unpromoted timeout=10s
clone database server meta promotable=true notify=true
${addressOfPrimary}`;

export async function pacemakerPostgresql(): Promise<Contender> {
  await using stack = new AsyncDisposableStack();
  const { cluster, pacemaker } = await openFencedPacemaker(stack, ['n1', 'n2'], home);
  const { lab } = cluster;
  for (const node of cluster.nodes) await cluster.sh(node, configure(lab.address(node)));
  await pacemaker.setStandby('n2', true);
  await pacemaker.load(configuration);
  await cluster.sh(await pacemaker.nodeOf('address'), createDatabase);
  await cluster.sh('n2', copyFromPrimary);
  await pacemaker.setStandby('n2', false);
  const { isRedundant = 'false', ...client } = postgresqlClient(lab, [serviceAddress]);
  let lost: string | undefined;
  const opened = stack.move();
  return {
    ...client,
    faults: ['power cut'],
    steps: (since) => pacemaker.journal(since),
    primary: async () => {
      if (lost !== undefined) {
        await pacemaker.boot(lost);
        await cluster.sh(lost, copyFromPrimary);
        await pacemaker.rejoin(lost);
      }
      const primary = await pacemaker.nodeOf('address');
      await cluster.sh(primary, waitForStandby);
      const isSynchronous = async (): Promise<boolean> => (await cluster.trySh('client', isRedundant)).code === 0;
      await until('the standby is synchronous', isSynchronous, backMs, 1000);
      // The agent gives the best standby this promotion score.
      await pacemaker.until("crm_mon --one-shot --show-node-attributes | grep -E 'master-server\\s*: 1000\\b'");
      await pacemaker.idle();
      return primary;
    },
    repair: (node) => Promise.resolve(void (lost = node)),
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  };
}
