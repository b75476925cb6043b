/** The manual's page on backups, for three databases and a service with files, on machines with systemd and Debian's servers and tools. */
import { readFileSync } from 'node:fs';
import type { BackupRow, StatusReport } from '@systole/api';
import { describe, expect, test, vi } from 'vitest';
import { prepareS3Server, s3Login } from '../lab/s3-server.ts';
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';
import { blocksIn } from './manual-steps.ts';

const bin = '/usr/lib/postgresql/15/bin';
const tools = [
  'ipmi_sim',
  'fence_ipmilan',
  'restic',
  'pgbackrest',
  'mariadb-backup',
  'redis-server',
  `${bin}/postgres`,
];
const login = (service: string): string => `. /etc/systole/databases/${service}/shop.env;`;
const psql = `${login('db')} PGCONNECT_TIMEOUT=5 timeout 20 ${bin}/psql -XAtq "$DATABASE_URL" -c`;
const mariadb = `${login('mariadb')} timeout 20 mariadb -h $DB_HOST -u $DB_USER -p$DB_PASSWORD shop -BNe`;
const redis = `REDISCLI_AUTH=$(sed -n 's/^requirepass //p' /etc/redis/redis.conf) timeout 20 redis-cli -e -h 10.77.0.102`;
const select = "'SELECT number FROM orders ORDER BY 1'";
const ofSql = (client: string) => ({
  create: `${client} 'CREATE TABLE orders (number INT PRIMARY KEY)'`,
  write: `${client} "INSERT INTO orders VALUES ($i)"`,
  drop: `${client} 'DROP TABLE orders'`,
  read: `${client} ${select}`,
});
const onTwoNodes = '--data-from n1 --standby n2';

/** `readCopy` follows the command that connects to a restored copy. */
const services = {
  db: {
    add: `--database postgresql --ip 10.77.0.100/24 ${onTwoNodes} --create-database shop`,
    ...ofSql(psql),
    readCopy: `-XAt shop -c ${select}`,
  },
  mariadb: {
    add: `--database mariadb --ip 10.77.0.101/24 ${onTwoNodes} --create-database shop`,
    ...ofSql(mariadb),
    readCopy: `shop -BNe ${select}`,
  },
  redis: {
    add: `--database redis --ip 10.77.0.102/24 ${onTwoNodes}`,
    create: 'true',
    write: `${redis} RPUSH orders $i`,
    drop: `${redis} FLUSHALL`,
    read: `${redis} LRANGE orders 0 -1`,
    readCopy: 'LRANGE orders 0 -1',
  },
  wiki: {
    add: "--command 'exec sleep infinity' --local-data --data-from n1",
    create: 'mkdir -p /var/lib/wiki',
    write: 'echo $i >>/var/lib/wiki/orders',
    drop: 'rm /var/lib/wiki/orders',
    read: 'cat /var/lib/wiki/orders',
    readCopy: 'cat /var/lib/systole-restore/wiki/var/lib/wiki/orders',
  },
} as const;

type Name = keyof typeof services;

/** Installing a package starts its server. */
const packagedUnits = { db: 'postgresql postgresql@15-main', mariadb: 'mariadb', redis: 'redis-server' };
const eventually = <Value>(check: () => Promise<Value>): Promise<Value> =>
  vi.waitFor(check, { timeout: 120_000, interval: 4000 });

class Site {
  readonly cluster: SystemdCluster;
  readonly #names: readonly Name[];
  readonly #location: string;
  readonly #failed = new Set<Name>();

  constructor(cluster: SystemdCluster, names: readonly Name[], location: string) {
    this.#names = names;
    this.cluster = cluster;
    this.#location = location;
  }

  /** A command of the manual, which names the service db. */
  manual(heading: string, index: number, name: Name = 'db', time = ''): string {
    return (blocksIn('docs/how-to/backup.md', heading)[index] ?? expect.unreachable())
      .replaceAll(/\bdb\b/gu, name)
      .replaceAll('s3://bucket/shop', this.#location)
      .replaceAll('2027-03-01 13:59', time)
      .replaceAll('/root/', `${this.cluster.machines.shared}/`);
  }

  /** A service that fails skips its later steps, and the others continue. */
  async each(step: (name: Name) => Promise<unknown>): Promise<void> {
    const attempt = async (name: Name): Promise<void> => {
      const [result] = await Promise.allSettled([step(name)]);
      if (result.status === 'fulfilled') return;
      this.#failed.add(name);
      expect
        .soft(result.reason, `${name}\n${(await this.cluster.trySh('n1', 'systole status')).stdout}`)
        .toBeUndefined();
    };
    await Promise.all(this.#names.filter((name) => !this.#failed.has(name)).map(attempt));
    expect(this.#failed.size).toBeLessThan(this.#names.length);
  }

  async status(): Promise<StatusReport> {
    return JSON.parse((await this.cluster.trySh('n1', 'systole --json status')).stdout) as StatusReport;
  }

  async row(name: Name): Promise<BackupRow | undefined> {
    return (await this.status()).backups?.find(({ service }) => service === name);
  }

  write(name: Name, number: number): Promise<string> {
    return eventually(() => this.cluster.sh('n1', `i=${number}; ${services[name].write}`));
  }

  /** Returns a later second, once the service can be restored to it. Files need a full backup for that. */
  async uploaded(name: Name): Promise<number> {
    const time = Math.ceil(Date.now() / 1000);
    if (name === 'wiki') await this.cluster.sh('n1', 'sleep 2; systole service backup wiki');
    return await eventually(async () => {
      const end = (await this.row(name))?.periods.at(-1)?.to ?? 0;
      expect(end).toBeGreaterThanOrEqual(time + 1);
      return end;
    });
  }

  hasStandby(name: Name): Promise<void> {
    return eventually(async () => {
      const states = (await this.status()).resources.flatMap(({ id, replication }) =>
        id === `${name}-server` ? (replication?.state ?? []) : [],
      );
      expect(states).toContain('in-sync');
    });
  }

  async setUp(install: string, createKey: string): Promise<void> {
    const { cluster } = this;
    await cluster.onAll(install);
    await cluster.form();
    await cluster.enableFencing();
    await this.each(async (name) => {
      await cluster.sh(
        'n1',
        `mkdir -p /var/lib/wiki; systole service add ${name} ${services[name].add}\n${services[name].create}`,
      );
      await this.write(name, 1);
    });
    await cluster.sh('n2', createKey);
    await this.each(async (name) => {
      await cluster.sh('n1', this.manual('Turn on backups', name === 'wiki' ? 2 : 1, name));
      await eventually(async () => expect((await this.row(name))?.periods).toHaveLength(1));
    });
  }
}

/** Returns the script with which a machine trusts the server. */
async function startS3(cluster: SystemdCluster): Promise<string> {
  const { shared } = cluster.machines;
  const address = (await cluster.sh('client', 'hostname -I')).split(' ')[0] ?? '';
  const { argv, certificate, endpoint, createBucket } = await prepareS3Server(cluster.lab.folder, address, 's3.lab');
  const credentials = `aws_access_key_id = ${s3Login.accessKeyId}\naws_secret_access_key = ${s3Login.secretAccessKey}\nendpoint_url = ${endpoint}`;
  cluster.lab.client.start(argv, () => undefined);
  await cluster.sh(
    'n1',
    `echo '${credentials}' >${shared}/s3; echo '${readFileSync(certificate, 'utf8')}' >${shared}/s3.crt`,
  );
  await eventually(() => cluster.sh('client', createBucket));
  return `echo '${address} s3.lab' >>/etc/hosts; cat ${shared}/s3.crt >>/etc/ssl/certs/ca-certificates.crt
    cp ${shared}/s3.crt /etc/ssl/certs/$(openssl x509 -noout -hash -in ${shared}/s3.crt).0`;
}

async function restoreDroppedData(site: Site, name: Name): Promise<void> {
  const [{ cluster }, { drop, read, readCopy }] = [site, services[name]];
  for (const [index, node] of ['n2', 'n1'].entries()) {
    if (name !== 'wiki')
      await site.hasStandby(name).then(() => cluster.sh('n1', `systole service move ${name} ${node}`));
    await site.write(name, index + 2);
  }
  // Redis and files have no log, so the data must be in an upload of its own.
  if (name === 'redis' || name === 'wiki') await site.uploaded(name);
  const time = await cluster.sh('n1', `sleep 1; date -Is; sleep 1; ${drop} >/dev/null`);
  await site.uploaded(name);
  expect((await site.row(name))?.periods).toHaveLength(1);

  const [, connect = ''] =
    /run as root: (.*)/u.exec(await cluster.sh('n2', site.manual('Restore a copy', 0, name, time))) ?? [];
  expect(await cluster.sh('n2', `${connect} ${readCopy}`)).toBe('1\n2\n3');
  await cluster.sh('n2', `${site.manual('Restore a copy', 1, name)}; test ! -e /var/lib/systole-restore/${name}`);

  const replace = site.manual("Replace a service's data", 0, name, time).replace('systole', 'systole --force');
  const [, id] = /whose name ends with (\w+)/u.exec(await cluster.sh('n2', replace)) ?? [];
  expect(await cluster.sh('n1', read)).toBe('1\n2\n3');
  if (name !== 'wiki') await site.hasStandby(name);
  expect(await cluster.sh('n1', `find /var/lib -maxdepth 3 -name '*${id}'`)).not.toBe('');
  await cluster.sh('n1', site.manual('Check the backups', 0, name));
}

async function recover(site: Site, prepareMachine: string, isInTurn: boolean): Promise<void> {
  const { cluster } = site;
  await site.each(async (name) => {
    await site.write(name, 2);
    await site.uploaded(name);
  });
  await Promise.all(cluster.nodes.map((node) => cluster.lab.powerOff(node)));
  await Promise.all(cluster.nodes.map((node) => cluster.machines.reinstall(node)));
  await cluster.onAll(prepareMachine);
  const restore = site.manual('Restore the whole cluster (disaster recovery)', 1);
  if (isInTurn) expect(await cluster.sh('n2', restore)).toContain('Run this restore on n1');
  await (isInTurn ? cluster.sh('n1', restore) : cluster.onAll(restore));
  await site.each(async (name) => {
    expect(await cluster.sh('n1', services[name].read)).toBe('1\n2');
    if (name !== 'wiki') await site.hasStandby(name);
    await site.write(name, 3);
  });
}

const open = async (): Promise<SystemdCluster> => await SystemdCluster.open(await buildDebianPackage(), ['n1', 'n2']);

const stacks = { postgresql: ['db', 'wiki'], mariadb: ['mariadb'], redis: ['redis'] } as const;

describe.for(['postgresql', 'mariadb', 'redis'] as const)('backups with %s', (kind) => {
  const names = stacks[kind];
  const isS3 = kind === 'postgresql';
  const options = { ...skipIf(notHere, needs(...tools).unmet), timeout: 1_200_000 };
  const withServer = { ...options, ...skipIf(notHere, needs(...tools, ...(isS3 ? ['weed'] : [])).unmet) };
  const install = `rm -f /etc/init.d/mariadb /etc/init.d/redis-server; systemctl enable --now ${packagedUnits[names[0]]}`;

  test('dropped data is restored after two changes of the primary, as a copy and in place', options, async () => {
    await using cluster = await open();
    const { shared } = cluster.machines;
    const site = new Site(cluster, names, `${shared}/backups`);
    await site.setUp(install, `systole backup-key ${shared}/backup.key`);
    const program = `--command 'echo start >>${shared}/starts; exec sleep infinity'`;
    await cluster.sh('n1', `systole service add shop --needs ${names[0]} --no-data ${program}`);
    await site.each((name) => restoreDroppedData(site, name));
    expect(await cluster.sh('n1', `wc -l <${shared}/starts`)).toBe('2');
    expect((await site.status()).backups?.flatMap(({ problems }) => problems)).toEqual([]);
    await cluster.sh('n1', `systole service set ${names[0]} --unset backup`);
    await eventually(() => cluster.onAll('test ! -e /var/lib/postgresql/15/main/pg_replslot/systole_backup'));
  });

  test('a failover while the location is unusable leaves no gap', options, async () => {
    await using cluster = await open();
    const [[name], { shared }] = [names, cluster.machines];
    const site = new Site(cluster, [name], `${shared}/backups`);
    await site.setUp(install, `systole backup-key ${shared}/backup.key`);
    await site.hasStandby(name);
    await cluster.sh('n1', `systole service move ${name} n2`);
    await site.hasStandby(name);
    await site.uploaded(name);
    await cluster.configure('property fencing-action=off');
    await cluster.sh('n1', `cd ${shared}/backups; mv services away; touch services`);
    await site.write(name, 2);
    await eventually(async () =>
      expect((await site.row(name))?.problems).toContainEqual(expect.objectContaining({ kind: 'upload' })),
    );
    // Without its slot, the standby would recycle these segments.
    const fill = `for i in $(seq 12); do runuser -u postgres -- ${bin}/psql -qc 'SELECT pg_current_xact_id(), pg_switch_wal()' -c CHECKPOINT; done`;
    if (name === 'db')
      await cluster.sh('n2', fill).then(() => cluster.sh('n1', `runuser -u postgres -- ${bin}/psql -c CHECKPOINT`));
    await cluster.lab.powerOff('n2');
    await site.write(name, 3);
    await cluster.sh('n1', `cd ${shared}/backups; rm services; mv away services`);
    await site.uploaded(name);
    expect((await site.row(name))?.periods).toHaveLength(1);
    const [, connect = ''] = /run as root: (.*)/u.exec(await cluster.sh('n1', `systole service restore ${name}`)) ?? [];
    expect(await cluster.sh('n1', `${connect} ${services[name].readCopy}`)).toBe('1\n2\n3');
  });

  test('the whole stack is restored on new machines from the location and the key', withServer, async () => {
    await using cluster = await open();
    const { shared } = cluster.machines;
    const site = new Site(cluster, names, isS3 ? 's3://bucket/shop' : `${shared}/backups`);
    const prepareMachine = `${isS3 ? await startS3(cluster) : ''}\n${install}`;
    await site.setUp(
      prepareMachine,
      isS3 ? site.manual('Turn on backups', 0) : `systole backup-key ${shared}/backup.key`,
    );
    if (isS3) {
      const { stdout: shown } = await cluster.trySh(
        'n1',
        'systole configure show; systole history events; journalctl; systole --json status',
      );
      const secrets = await cluster.sh(
        'n1',
        `. ${shared}/backup.key; echo $RESTIC_PASSWORD $PGBACKREST_REPO1_CIPHER_PASS $AWS_SECRET_ACCESS_KEY`,
      );
      expect(secrets.split(' ').map((secret) => shown.includes(secret))).toEqual([false, false, false]);
      expect(await cluster.sh('n1', site.manual('Restore without Systole', 0))).toContain('/var/lib/wiki');
    }
    await recover(site, prepareMachine, isS3);
  });
});
