/** Nodes that prepare themselves for a database, the rotation of its password, and its applications, on machines with systemd and Debian's servers. */
import type { StatusReport } from '@systole/api';
import { expect, test, vi } from 'vitest';
import { AcknowledgedWrites } from '../lab/acknowledged-writes.ts';
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const credentials = '/etc/systole/databases';
const addresses = { postgresql: '10.77.0.100', mariadb: '10.77.0.101', redis: '10.77.0.102' } as const;
const psql = '/usr/lib/postgresql/15/bin/psql -XAtq -v ON_ERROR_STOP=1';
const asPostgres = `runuser -u postgres -- ${psql} -c`;
const postgresql = `PGCONNECT_TIMEOUT=5 timeout 20 ${psql} "$DATABASE_URL" -c`;
const mariadb = 'timeout 20 mariadb -h $DB_HOST -P $DB_PORT -u $DB_USER -p$DB_PASSWORD $DB_NAME -BNe';
const redis = 'REDISCLI_AUTH=$DB_PASSWORD timeout 20 redis-cli -e';
const createOrders = '"CREATE TABLE IF NOT EXISTS orders (number INT PRIMARY KEY)"';

/** `login` prints the client's variables, and `replicatesAs` logs in to the primary with the replication password in `$old`. */
const databases = {
  postgresql: {
    programs: ['/usr/lib/postgresql/15/bin/postgres'],
    units: 'postgresql postgresql@15-main',
    customize: "echo 'max_connections = 123' >/etc/postgresql/15/main/conf.d/tuning.conf",
    setting: `${asPostgres} 'SHOW max_connections'`,
    taken: `${asPostgres} "CREATE ROLE taken LOGIN PASSWORD 'own'"`,
    ownLogin: `${psql} postgresql://taken:own@${addresses.postgresql}/postgres -c 'SELECT 1'`,
    login: `cat ${credentials}/postgresql/shop.env`,
    create: `${postgresql} ${createOrders}`,
    write: `${postgresql} "INSERT INTO orders VALUES ($i)"`,
    read: `${postgresql} 'SELECT number FROM orders'`,
    password: 'head -n 1 ~postgres/.pgpass | cut -d : -f 5',
    replicatesAs: `PGPASSWORD=$old ${psql} -h ${addresses.postgresql} -U replicator postgres -c 'SELECT 1'`,
    cutLinks: `${asPostgres} 'SELECT pg_terminate_backend(pid) FROM pg_stat_replication'`,
    links: `${asPostgres} "SELECT pid FROM pg_stat_replication WHERE state = 'streaming' ORDER BY 1"`,
  },
  mariadb: {
    programs: ['mariadbd', 'mariadb-backup'],
    units: 'mariadb',
    customize: String.raw`printf '[mariadbd]\nmax_connections = 123\n' >/etc/mysql/mariadb.conf.d/90-tuning.cnf`,
    setting: "mariadb -BNe 'SELECT @@max_connections'",
    taken: `mariadb -e "CREATE USER taken IDENTIFIED BY 'own'"`,
    ownLogin: `mariadb -h ${addresses.mariadb} -u taken -pown -BNe 'SELECT 1'`,
    login: `cat ${credentials}/mariadb/shop.env`,
    create: `${mariadb} ${createOrders}`,
    write: `${mariadb} "INSERT INTO orders VALUES ($i)"`,
    read: `${mariadb} 'SELECT number FROM orders'`,
    password: `secret=$(cat ${credentials}/mariadb-server/rotation 2>/dev/null || cat ${credentials}/mariadb-server/password)
      echo "Aa1-Bb2_$(printf monitor | openssl dgst -sha256 -hmac "$secret" -binary | basenc --base64url | head -c 24)"`,
    replicatesAs: `mariadb --ssl -h ${addresses.mariadb} -u systole_monitor -p"$old" -e 'SELECT 1'`,
    cutLinks: `mariadb -BNe "SELECT CONCAT('KILL ', id, ';') FROM information_schema.processlist WHERE command = 'Binlog Dump'" | mariadb`,
    links: `mariadb -BNe "SELECT id FROM information_schema.processlist WHERE command = 'Binlog Dump' ORDER BY 1"`,
  },
  redis: {
    programs: ['redis-server'],
    units: 'redis-server',
    customize: "echo 'maxclients 123' >>/etc/redis/redis.conf",
    setting: `${redis} CONFIG GET maxclients | tail -n 1`,
    login: "sed -n 's/^requirepass /DB_PASSWORD=/p' /etc/redis/redis.conf",
    create: 'true',
    write: `${redis} -h ${addresses.redis} SADD orders $i`,
    read: `${redis} -h ${addresses.redis} SMEMBERS orders`,
    password: `cat ${credentials}/redis-server/rotation 2>/dev/null || cat ${credentials}/redis-server/password`,
    replicatesAs: `REDISCLI_AUTH=$old redis-cli -e -h ${addresses.redis} --user systole PING`,
    cutLinks: `${redis} CLIENT KILL TYPE replica`,
    links: `${redis} CLIENT LIST TYPE replica | cut -d ' ' -f 1`,
  },
} as const;

type Kind = keyof typeof databases;

const kinds = ['postgresql', 'mariadb', 'redis'] as const;
const unmet = needs('ipmi_sim', 'fence_ipmilan', ...kinds.flatMap((kind) => databases[kind].programs)).unmet;
/** Installing a package starts its server. */
const install = `rm -f /etc/init.d/mariadb /etc/init.d/redis-server
  systemctl enable --now ${kinds.map((kind) => databases[kind].units).join(' ')}`;

const eventually = (check: () => unknown): Promise<unknown> => vi.waitFor(check, { timeout: 120_000, interval: 3000 });

/** The servers of each kind run on n1 and n2, in a service that has the kind's name. n3 has none. */
class Site {
  readonly cluster: SystemdCluster;
  readonly logins = new Map<Kind, string>();
  readonly #failed = new Set<Kind>();

  constructor(cluster: SystemdCluster) {
    this.cluster = cluster;
  }

  /** Runs a script with the variables of the kind's clients. */
  sh(kind: Kind, node: string, script: string): Promise<string> {
    return this.cluster.sh(node, `${this.logins.get(kind) ?? ''}\n${script}`);
  }

  async status(): Promise<string> {
    return (await this.cluster.trySh('n1', 'systole status full')).stdout;
  }

  /** A kind that fails skips its later steps, and the others continue. */
  async each(step: (kind: Kind) => Promise<unknown>): Promise<void> {
    for (const kind of kinds.filter((one) => !this.#failed.has(one))) {
      const [result] = await Promise.allSettled([step(kind)]);
      if (result.status === 'fulfilled') continue;
      this.#failed.add(kind);
      expect.soft(result.reason, `${kind}\n${await this.status()}`).toBeUndefined();
    }
    expect(this.#failed.size).toBeLessThan(kinds.length);
  }

  hasStandby(kind: Kind, node: string): Promise<unknown> {
    return eventually(async () => {
      const { resources } = JSON.parse(
        (await this.cluster.trySh('n1', 'systole --json status')).stdout,
      ) as StatusReport;
      const standby = resources.find(({ id, nodes }) => id === `${kind}-server` && nodes.includes(node));
      expect(standby?.replication?.state).toBe('in-sync');
    });
  }

  async create(kind: Kind): Promise<void> {
    const application = kind === 'redis' ? '' : '--create-database shop';
    const options = `--ip ${addresses[kind]}/24 --data-from n1 --standby n2 ${application}`;
    await this.cluster.sh('n1', `systole service add ${kind} --database ${kind} ${options}`);
    this.logins.set(kind, await this.cluster.sh(kind === 'redis' ? 'n2' : 'n3', databases[kind].login));
    await this.sh(kind, 'client', databases[kind].create);
  }

  /** No write fails, and replication keeps its connections. */
  async rotate(kind: Kind, writes: AcknowledgedWrites): Promise<void> {
    const { password, links, replicatesAs } = databases[kind];
    const failures = `${this.cluster.machines.shared}/failures-${kind}`;
    const logsIn = async (secret: string): Promise<boolean> =>
      (await this.cluster.trySh('n1', `old='${secret}'; ${replicatesAs}`)).code === 0;
    await writes.continue();
    const [old, before] = [await this.sh(kind, 'n1', password), await this.sh(kind, 'n1', `: >${failures}; ${links}`)];
    expect(await logsIn(old)).toBe(true);
    await this.cluster.sh('n3', `systole service rotate-password ${kind}`);
    await writes.continue();
    expect([await logsIn(old), await logsIn(await this.sh(kind, 'n1', password))]).toEqual([false, true]);
    expect(await this.sh(kind, 'n1', `cat ${failures}; ${links}`)).toBe(before);
  }
}

async function rotations(site: Site): Promise<void> {
  const { cluster } = site;
  const writers = new Map<Kind, AcknowledgedWrites>();
  const writesOf = (kind: Kind): AcknowledgedWrites =>
    writers.getOrInsertComputed(kind, () => {
      const write = `[ ! -e ${cluster.machines.shared}/enough ] || exit; sleep 0.3; ${databases[kind].write} || { echo $i >>${cluster.machines.shared}/failures-${kind}; false; }`;
      return new AcknowledgedWrites(cluster.lab.client, write, site.logins.get(kind));
    });
  await site.each(async (kind) => {
    await site.rotate(kind, writesOf(kind));
    const before = await site.sh(kind, 'n1', databases[kind].links);
    await site.sh(kind, 'n1', databases[kind].cutLinks);
    await eventually(async () => expect(['', before]).not.toContain(await site.sh(kind, 'n1', databases[kind].links)));
  });

  await cluster.sh('n2', 'systole --wait cluster stop');
  await site.each((kind) => site.rotate(kind, writesOf(kind)));
  await cluster.sh('n2', 'systole cluster start');
  await site.each(async (kind) => {
    await site.hasStandby(kind, 'n2');
    expect(await site.sh(kind, 'n2', databases[kind].password)).toBe(
      await site.sh(kind, 'n1', databases[kind].password),
    );
    expect(await writesOf(kind).lost(() => site.sh(kind, 'client', databases[kind].read))).toEqual([]);
  });
  await cluster.sh('n1', `touch ${cluster.machines.shared}/enough`);
}

async function applications(site: Site): Promise<void> {
  const { cluster } = site;
  await site.each(async (kind) => {
    if (kind === 'redis') return;
    const program = `--command 'echo "$DATABASE_URL" >/run/${kind}-url; exec sleep infinity'`;
    await cluster.sh(
      'n1',
      `systole service add ${kind}-shop --needs ${kind} --stateless --no-data --env-file ${credentials}/${kind}/shop.env ${program}`,
    );
    await site.sh(kind, 'n3', `test "$(cat /run/${kind}-url)" = "$DATABASE_URL"`);
    await cluster.sh('n1', databases[kind].taken);
    await expect(
      cluster.sh('n2', `systole service set ${kind} --create-database shop --create-database taken`),
    ).rejects.toThrow('taken already exists');
    expect(await cluster.sh('client', databases[kind].ownLogin)).toBe('1');
    await cluster.sh('n1', `systole service set ${kind} --unset create-database=taken`);
  });
  const { stdout: shown } = await cluster.trySh(
    'n1',
    'systole configure show; systole export; systole history events; journalctl; systole status full',
  );
  await site.each(async (kind) => {
    for (const script of [databases[kind].password, 'echo $DB_PASSWORD'])
      expect(shown.includes(await site.sh(kind, 'n1', script))).toBe(false);
  });
}

async function replacement(site: Site): Promise<void> {
  const { cluster } = site;
  await cluster.sh('n2', 'systole --wait cluster stop');
  await cluster.machines.reinstall('n2');
  const own = cluster.lab.address('n2');
  const [token] =
    /systole-once1\.\S+/u.exec(
      await cluster.sh('n1', `systole cluster replace n2 ${own} --trust-fence-devices; systole cluster token`),
    ) ?? [];
  await cluster.sh(
    'n2',
    `${install}; systole cluster join ${token} --address ${own}
    grep -q ^timing /etc/systole/systole.yaml || echo 'timing: { profile: wan }' >>/etc/systole/systole.yaml
    systole cluster start; systole cluster wait_for_startup`,
  );
  expect(await cluster.sh('n2', 'systole node online n2 2>&1')).not.toMatch(/is missing|differs|but not on/u);
  await site.each(async (kind) => {
    await site.hasStandby(kind, 'n2');
    expect(await site.sh(kind, 'n2', databases[kind].setting)).toBe('123');
  });
}

/** The backup has no data. Its node has no server. */
async function restore(site: Site): Promise<void> {
  const { cluster } = site;
  const backup = `${cluster.machines.shared}/backup`;
  await cluster.sh('n3', `systole backup ${backup}`);
  await Promise.all(cluster.nodes.map((node) => cluster.lab.powerOff(node)));
  await Promise.all(cluster.nodes.map((node) => cluster.machines.reinstall(node)));
  for (const node of ['n1', 'n2']) await cluster.sh(node, install);
  await cluster.onAll(`systole restore ${backup}; systole cluster start`);
  await cluster.sh('n1', `systole cluster wait_for_startup; systole restore ${backup}`);
  // PostgreSQL's agent promotes no data that it has not seen before.
  await eventually(async () => expect(await site.status()).toContain('was replaced outside the cluster'));
  await cluster.sh('n1', 'systole --force postgresql promote');
  await cluster.sh('n2', 'systole --force postgresql rejoin');
  await site.each(async (kind) => {
    const { create, write, setting } = databases[kind];
    await eventually(() => site.sh(kind, 'client', `${create}; i=1; ${write}`));
    for (const node of ['n1', 'n2'])
      await eventually(async () => expect(await site.sh(kind, node, setting)).toBe('123'));
    await eventually(async () =>
      expect(
        (await site.sh(kind, 'n1', databases[kind].links)) + (await site.sh(kind, 'n2', databases[kind].links)),
      ).not.toBe(''),
    );
  });
}

test(
  'database nodes rotate their passwords, serve applications, and prepare themselves after a replacement and a restore',
  { ...skipIf(notHere, unmet), timeout: 1_800_000 },
  async () => {
    await using cluster = await SystemdCluster.open(await buildDebianPackage(), ['n1', 'n2', 'n3']);
    const site = new Site(cluster);
    const customize = kinds.map((kind) => databases[kind].customize).join('\n');
    await Promise.all(['n1', 'n2'].map((node) => cluster.sh(node, `${customize}\n${install}`)));
    await cluster.form();
    await cluster.enableFencing();
    await site.each((kind) => site.create(kind));
    await rotations(site);
    await applications(site);
    await replacement(site);
    await restore(site);
  },
);
