/**
 * Shared by the PostgreSQL tests: an identical new database on each node's disk, and a client that writes continuously.
 */
import { join } from 'node:path';
import { run, until } from '../lab/command.ts';
import { address, type TestCluster } from './cluster.ts';

export const programs = '/usr/lib/postgresql/15/bin';

export interface Disks {
  /** A directory that the database user can traverse. */
  readonly work: string;
  readonly nodes: readonly string[];
  /** Lines for every node's `postgresql.conf`. */
  readonly settings: readonly string[];
  /** Additional lines for one node. */
  readonly own?: (node: string, address: string) => readonly string[];
  /** The first lines of a node's `pg_hba.conf`. */
  readonly refused?: (address: string) => readonly string[];
}

/** The lab's servers keep their settings in the data directory, and replicate as `postgres`. */
export const inDataDirectory = {
  'config=/etc/postgresql/15/main/postgresql.conf': '',
  'repuser=replicator': '',
  'logfile=/var/log/postgresql/postgresql-15-main.log': 'logfile=/var/lib/pgsql/server.log',
  'standby-files=/etc/postgresql/15/main': '',
};

/** The resources that the recipe of release 0.5.0 created. With `rep_mode`, the agent runs `ocf:heartbeat:pgsql`. */
export const wrapperConfiguration = `
primitive power stonith:fence_netns params socket=POWER pcmk_host_list="n1 n2" op monitor interval=60s
primitive pgsql ocf:systole:pgsql \\
    params pgctl=${programs}/pg_ctl psql=${programs}/psql pgdata=/var/lib/postgresql/15/main socketdir=/run/postgresql \\
    rep_mode=sync node_list="n1 n2" master_ip=${address} \\
    op start timeout=120s op stop timeout=120s op promote timeout=120s op demote timeout=120s op notify timeout=90s \\
    op monitor interval=10s timeout=60s op monitor interval=9s role=Promoted timeout=60s
clone database pgsql meta promotable=true notify=true promoted-max=1 clone-max=2 migration-threshold=1
primitive address ocf:systole:vip params ip=${address} cidr_netmask=24 op monitor interval=10s timeout=20s
colocation address-with-primary inf: address database:Promoted
order demote-then-address-stop Optional: database:demote address:stop symmetrical=false
rsc_defaults resource-stickiness=100
property fencing-enabled=true
`;

/** The same for PAF. */
export const pafInDataDirectory = {
  'start_opts="-c config_file=/etc/postgresql/15/main/postgresql.conf"': '',
  'standby-files=/etc/postgresql/15/main/conf.d/cluster.conf': '',
};

/** The server settings of a pair, including those that only `ocf:heartbeat:pgsql` requires. */
export const pgsqlDisks = (work: string): Disks => ({
  work,
  nodes: ['n1', 'n2'],
  settings: [
    "listen_addresses = '*'",
    'wal_level = replica',
    "wal_keep_size = '64MB'",
    'hot_standby = on',
    'wal_receiver_status_interval = 2',
    'restart_after_crash = off',
    'shared_buffers = 16MB',
  ],
});

/** The server settings for PAF, as in examples/postgresql/README.md. */
export const pafDisks = (work: string): Disks => ({
  work,
  nodes: ['n1', 'n2', 'n3'],
  settings: [
    "listen_addresses = '*'",
    "synchronous_standby_names = 'ANY 1 (*)'",
    "wal_keep_size = '64MB'",
    "wal_retrieve_retry_interval = '500ms'",
    "wal_receiver_status_interval = '1s'",
    'shared_buffers = 16MB',
  ],
  own: (node) => [`primary_conninfo = 'host=${address} user=postgres application_name=${node} connect_timeout=2'`],
  refused: (own) => [`host replication all ${address}/32 reject`, `host replication all ${own}/32 reject`],
});

const access = ['local all all trust', 'host all all 10.77.0.0/24 trust', 'host replication all 10.77.0.0/24 trust'];

const lines = (texts: readonly string[]): string => texts.map((text) => `'${text.replaceAll("'", `'\\''`)}'`).join(' ');

/**
 * Shell commands that write a node's own settings into its data directory. Run them again after copying the data from
 * another node.
 */
export function personalise({ work, nodes, settings, own, refused }: Disks, node: string): string {
  const data = join(work, node, 'main');
  const at = `10.77.0.${nodes.indexOf(node) + 1}`;
  return [
    `printf '%s\\n' ${lines([...settings, ...(own?.(node, at) ?? [])])} >${data}/postgresql.auto.conf`,
    `printf '%s\\n' ${lines([...(refused?.(at) ?? []), ...access])} >${data}/pg_hba.conf`,
  ].join('\n');
}

/** Creates the same new database on each node's disk. With `follows`, all nodes but the first are standbys. */
export async function makeDisks(disks: Disks, follows = false): Promise<void> {
  const { work, nodes } = disks;
  const [first = '', ...others] = nodes;
  const data = join(work, first, 'main');
  const script = [
    'set -e',
    ...nodes.map((node) => `mkdir -p ${work}/${node}/pgsql ${work}/${node}/main`),
    `chown -R postgres ${work}`,
    `runuser -u postgres -- ${programs}/initdb -D ${data} -N --auth=trust >/dev/null`,
    ...others.map((node) => `rm -rf ${work}/${node}/main && cp -a ${data} ${work}/${node}/main`),
    ...(follows ? others.map((node) => `touch ${work}/${node}/main/standby.signal`) : []),
    ...nodes.map((node) => personalise(disks, node)),
  ];
  await run(['sh', '-c', script.join('\n')], { timeoutMs: 120_000 });
}

/** Boot commands that mount the machine's disk at Debian's data directory. */
export const prepare = (work: string): string =>
  [
    'mkdir -p /run/postgresql /var/lib/postgresql/15/main /var/lib/pgsql',
    'chown postgres /run/postgresql',
    `mount --bind ${work}/$(hostname)/main /var/lib/postgresql/15/main`,
    `mount --bind ${work}/$(hostname)/pgsql /var/lib/pgsql`,
    '',
  ].join(' && ');

export async function query({ lab }: TestCluster, text: string): Promise<string> {
  const argv = ['psql', '-h', address, '-U', 'postgres', '-tAc', text, 'postgres'];
  const environment = { ...process.env, PGCONNECT_TIMEOUT: '2' };
  return (await lab.client.tryRun(argv, { environment })).stdout.trim();
}

export interface Writer {
  /** Waits until `count` more rows have been acknowledged. */
  readonly more: (count: number) => Promise<void>;
  /** Returns the rows that were acknowledged but are missing. */
  readonly lost: () => Promise<readonly number[]>;
}

/** Starts inserting rows sequentially. */
export async function startWriter(cluster: TestCluster): Promise<Writer> {
  await query(cluster, 'CREATE TABLE orders (number INT PRIMARY KEY)');
  // A number is printed only when its row was acknowledged.
  const acknowledged: number[] = [];
  const insert = `PGCONNECT_TIMEOUT=1 psql -h ${address} -U postgres -qc "INSERT INTO orders VALUES ($i)" postgres`;
  cluster.lab.client.start(
    ['sh', '-c', `i=0; while :; do i=$((i + 1)); ${insert} 2>/dev/null && echo $i; done`],
    (line, stream) => {
      if (stream === 'stdout') acknowledged.push(Number(line));
    },
  );
  return {
    more: async (count) => {
      const before = acknowledged.length;
      await until('rows are written', () => acknowledged.length > before + count, 60_000);
    },
    lost: async () => {
      const written = [...acknowledged];
      const stored = new Set((await query(cluster, 'SELECT number FROM orders')).split('\n').map(Number));
      return written.filter((number) => !stored.has(number));
    },
  };
}
