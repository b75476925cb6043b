/** The `postgresql` example, set up by the steps in its README. Each node has its own data disk. */
import { globSync } from 'node:fs';
import { join, relative } from 'node:path';
import { until } from '../../lab/command.ts';
import { addDataDisks, dataDiskNeeds } from '../../lab/data-disks.ts';
import type { SystemdCluster } from '../../lab/systemd-cluster.ts';
import { perform, sectionOf, stepsOf, withLabAddresses } from '../../netns/manual-steps.ts';
import { read, root } from '../../support/repository.ts';
import { serviceAddress, type Setup } from '../setup.ts';
import { postgresqlOverload } from './overload.ts';

const settings = '/etc/postgresql/15/main';
const dataDirectory = '/var/lib/postgresql';
const login = 'PGPASSWORD=secret PGCONNECT_TIMEOUT=2';
const client = '/usr/lib/postgresql/15/bin/psql -XAtq -v ON_ERROR_STOP=1 -h $host -U app';
/** Runs the statement that follows as the README's user, on the server at `$host`. */
export const psql = `${login} timeout 5 ${client} -c`;
const reload = 'pkill -HUP -of ^/usr/lib/postgresql/15/bin/postgres || :';

/** 1.3 GB of WAL. Switching to a new segment is the cheapest way to write one. */
export const bulkWrite = `for segment in $(seq 80); do
  echo "SELECT pg_logical_emit_message(false, 'bulk', ''), pg_switch_wal();"
done | sed '$a CHECKPOINT;' | ${login} ${client} >/dev/null`;

/** The packages are already installed, and the BMCs have other addresses. */
const forLab = (text: string): string =>
  text.replaceAll(/^apt install .*$/gmu, '').replaceAll('10.77.2.', '10.77.0.20');

/** Follows the example in a checkout, which may be that of an earlier release. */
export async function setUpPair(cluster: SystemdCluster, checkout = root): Promise<void> {
  const example = relative(root, join(checkout, 'examples/postgresql'));
  for (const file of globSync('*.crm', { cwd: join(root, example) }))
    await cluster.onAll(`cat >/${file} <<'END'\n${forLab(read(join(example, file)))}END`);
  await perform(stepsOf(sectionOf(join(example, 'README.md'), 'Set up')), {
    machinesAt: (place) => (place === 'every node' ? cluster.nodes : [place === 'a client' ? 'client' : place]),
    sh: (node, script) => cluster.trySh(node, forLab(script)),
    eventually: async (check) => {
      const passes = (): Promise<boolean> =>
        check().then(
          () => true,
          () => false,
        );
      await until('a step of the README succeeds', passes, 180_000, 1000);
    },
  });
  await createOrders(cluster);
}

/** Creates the client's table, and gives it the privileges that the faults need. */
async function createOrders(cluster: SystemdCluster): Promise<void> {
  const primary = await cluster.sh('n1', 'systole status query address get-nodes');
  const grants = 'GRANT pg_monitor, pg_checkpoint TO app; GRANT EXECUTE ON FUNCTION pg_switch_wal TO app';
  await cluster.sh(primary, `runuser -u postgres -- psql -d app -c '${grants}'`);
  await cluster.sh(
    'client',
    `host=${serviceAddress}; ${login} ${client} -c 'CREATE TABLE orders (number int PRIMARY KEY)'`,
  );
}

export const postgresql: Setup = {
  name: 'postgresql',
  needs: ['/usr/lib/postgresql/15/bin/postgres', 'nft', ...dataDiskNeeds],
  install: async (cluster, cleanUp) => {
    await addDataDisks(cluster, dataDirectory, '3G', cleanUp);
    // Installing the package starts the server.
    await cluster.onAll('systemctl enable --now postgresql postgresql@15-main');
  },
  configure: setUpPair,
  resource: 'database',
  request: `${psql} "INSERT INTO orders VALUES ($n)"`,
  readBack: `${psql} 'SELECT number FROM orders'`,
  mainProcess: /^\/usr\/lib\/postgresql\/15\/bin\/postgres (?!--single|-C|-V)/u,
  worker: /^postgres: (?!.*logger)/u,
  errors: {
    begin: `sed -i '1i host all all all reject' ${settings}/pg_hba.conf; ${reload}`,
    end: `sed -i 1d ${settings}/pg_hba.conf; ${reload}`,
  },
  overload: postgresqlOverload,
  brokenConfiguration: { begin: `echo typo >${settings}/conf.d/typo.conf`, end: `rm ${settings}/conf.d/typo.conf` },
  restart: 'systemctl restart postgresql',
  dataDirectory,
  logFiles: '/var/log/postgresql/*.log',
  standby: {
    isReady: `[ "$(${psql} "SELECT pg_is_in_recovery() FROM orders WHERE number = $n")" = t ]`,
    replication: {
      // A firewall that drops packets is the hardest case, because neither server gets an error.
      broken: {
        begin: `nft 'add table ip broken; add chain ip broken out { type filter hook output priority 0; }
add rule ip broken out oifname != lo tcp dport 5432 drop'`,
        end: "nft 'add table ip broken; delete table ip broken'",
      },
      bulkWrite,
    },
  },
};

/** The set-up of the guide, with the name of the example. The cluster may have further nodes. */
export async function setUpTwoStandbys(cluster: SystemdCluster): Promise<void> {
  const steps = stepsOf(sectionOf('docs/how-to/postgresql.md', 'Set up')).filter(({ places }) => places[0] === 'n1');
  for (const { script } of steps)
    await cluster.sh('n1', withLabAddresses(script).replace('postgresql setup', '$& --name database'));
  await createOrders(cluster);
}

export const postgresqlStandbys: Setup = {
  ...postgresql,
  name: 'postgresql-standbys',
  variantOf: 'postgresql',
  nodes: ['n1', 'n2', 'n3'],
  configure: setUpTwoStandbys,
};
