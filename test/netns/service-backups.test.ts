/** The manual's page on backups, for three databases and a service with files, on machines with systemd and Debian's servers and tools. */
import { readFileSync } from 'node:fs';
import type { BackupRow, StatusReport } from '@systole/api';
import { describe, expect, test, vi } from 'vitest';
import { prepareS3Server, s3Login } from '../lab/s3-server.ts';
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';
import { blocksIn, sectionOf } from './manual-steps.ts';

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
    create: 'touch /var/lib/wiki/index',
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

/** They were written just before a `--replace`. */
async function readsLastChanges(site: Site, name: Name, time: string): Promise<void> {
  const { cluster } = site;
  const [, connect = ''] =
    /run as root: (.*)/u.exec(await cluster.sh('n2', site.manual('Restore a copy', 0, name, time))) ?? [];
  expect(await cluster.sh('n2', `${connect} ${services[name].readCopy}`)).toBe('4');
  await cluster.sh('n2', site.manual('Restore a copy', 1, name));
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
  await cluster.sh('n1', `${services[name].create}; i=4; ${services[name].write}`);
  const last = await cluster.sh('n1', 'sleep 1; date -Is');
  const answer = await cluster.sh('n2', replace);
  const [, id] = /whose name ends with (\w+)/u.exec(answer) ?? [];
  expect((await site.row(name))?.periods).not.toEqual([]);
  expect(answer).toMatch(/was restored to its state at \d{4}-/u);
  expect(await cluster.sh('n1', read)).toBe('1\n2\n3');
  // Redis can be restored only to the times of its uploads.
  if (name === 'db' || name === 'mariadb') await readsLastChanges(site, name, last);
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

/** A restore after which a standby could not replicate is refused. */
async function refusesFourthDataSet({ cluster }: Site): Promise<void> {
  const restore = 'systole --dry-run --force service restore redis --replace';
  await cluster.sh(
    'n2',
    'cd /var/lib/redis; for i in 1 2 3; do install -d -o redis systole-kept-2020010${i}T000000Z; done',
  );
  await eventually(async () =>
    expect((await cluster.trySh('n1', restore)).stdout).toContain('on n2: rm -r /var/lib/redis/systole-kept-20200101'),
  );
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
    if (kind === 'redis') await refusesFourthDataSet(site);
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

describe('backups of files', { ...skipIf(notHere, needs(...tools).unmet), timeout: 1_200_000 }, () => {
  const page = 'docs/how-to/backup.md';
  const recovery = 'Restore the whole cluster (disaster recovery)';

  async function destroy(cluster: SystemdCluster): Promise<void> {
    await Promise.all(cluster.nodes.map((node) => cluster.lab.powerOff(node)));
    await Promise.all(cluster.nodes.map((node) => cluster.machines.reinstall(node)));
  }

  test('damage is repaired, and a recovery continues without a volume, and with a location that returns later', async () => {
    await using cluster = await open();
    const { shared } = cluster.machines;
    const site = new Site(cluster, ['wiki'], `${shared}/backups`);
    await site.setUp('true', `systole backup-key ${shared}/backup.key`);
    await cluster.sh(
      'n1',
      `mkdir /srv/notes; echo kept >/srv/notes/page
      systole service add notes ${services.wiki.add} --backup ${shared}/second --backup-path /srv/notes`,
    );
    await eventually(async () => expect((await site.row('wiki'))?.lastTestAt).toBeDefined());
    await cluster.sh(
      'n1',
      `systole service backup notes; shred --exact --force ${shared}/backups/services/wiki/data/data/*/*`,
    );
    expect((await cluster.trySh('n1', 'systole service backup wiki --test || systole status')).stdout).toContain(
      'may not be restorable',
    );
    await vi.waitFor(async () => expect((await site.row('wiki'))?.problems).toEqual([]), {
      timeout: 240_000,
      interval: 4000,
    });

    // These machines have no DRBD, so the volume is only in the configuration.
    const saved = () => cluster.sh('n1', `ls ${shared}/backups/cluster/catalog`);
    const before = await saved();
    await cluster.sh(
      'n1',
      `systole --force configure <<'END'
primitive wiki-volume ocf:systole:volume params name=wiki directories=/var/lib/wiki size=100 minor=100 port=7800 encrypt=true copies="n1,10.77.0.1,D000000000000001,/dev/vdb n2,10.77.0.2,D000000000000002,/dev/vdb"
clone wiki-data wiki-volume meta promotable=true clone-max=2
location wiki-data-nodes wiki-data resource-discovery=never rule -inf: defined #uname
colocation wiki-with-data inf: wiki wiki-data:Promoted
order wiki-after-data Mandatory: wiki-data:promote wiki:start
commit
END`,
    );
    await eventually(async () => expect(await saved()).not.toBe(before));
    await destroy(cluster);
    await cluster.sh('n1', `cd ${shared}; mv second away; touch second`);
    const restore = (node: string): string => `${site.manual(recovery, 1)} --node ${node}`;
    await cluster.sh('n2', restore('n2'));
    const { code, stdout } = await cluster.trySh('n1', restore('n1'));
    expect([code === 0, stdout]).toEqual([false, expect.stringMatching(/these services are stopped:\s+notes: /u)]);
    expect(stdout).toContain('systole service set wiki --data /var/lib/wiki --disk n1=DEVICE --disk n2=DEVICE');
    expect(await cluster.sh('n1', services.wiki.read)).toBe('1');
    await cluster.sh('n1', `cd ${shared}; rm second; mv away second; ${restore('n1')}`);
    expect(await cluster.sh('n1', 'cat /srv/notes/page')).toBe('kept');
    expect((await cluster.trySh('n1', 'systole cluster health')).stdout).toContain('wiki');
  });

  test('the configuration is restored from a file, and from the history', async () => {
    await using cluster = await open();
    const site = new Site(cluster, [], '');
    const limit = () => cluster.sh('n1', 'systole configure show | grep -o "batch-limit=[0-9]*"');
    await cluster.form();
    await cluster.enableFencing();
    await cluster.configure('property batch-limit=7');
    await cluster.sh('n1', site.manual('Back up only the configuration', 0));
    await destroy(cluster);
    // The arbiter's sandbox hides the directory that the lab's package is linked to.
    await cluster.sh('n1', `rm /usr/lib/systole; cp -a ${cluster.machines.shared}/package/usr/lib/systole /usr/lib`);
    await cluster.sh(
      'n1',
      `umask 077; systole key generate /root/key; mkdir -p /etc/systole; systole-arbiter derive --cluster lab --key /root/key >/etc/systole/lab.key
      echo 'clusters: [{ name: lab, key: lab.key }]' >/etc/systole/arbiter.yaml
      ${site.manual(recovery, 0)}; systemctl stop systole-arbiter; rm /etc/systole/lab.key /etc/systole/arbiter.yaml`,
    );
    await cluster.onAll(site.manual('Rebuild the cluster from a file', 0));
    await cluster.sh('n1', `systole cluster wait_for_startup; ${site.manual('Rebuild the cluster from a file', 1)}`);
    expect(await limit()).toBe('batch-limit=7');

    const commands = [...sectionOf(page, 'Undo a configuration change').matchAll(/`systole ([^`]+)`/gu)];
    for (const [, command = ''] of commands) {
      const [, good = ''] = /^\d+\.(\d+)/u.exec((await site.status()).cibVersion) ?? [];
      await cluster.configure('property batch-limit=9');
      const number = command.includes('revert') ? String(Number(good) + 1) : good;
      await cluster.sh(
        'n1',
        `systole --force ${command.replace('12', number).replace('/root/', `${cluster.machines.shared}/`)}`,
      );
      if (/^history (?:changes|diff)/u.test(command)) await cluster.configure('property batch-limit=7');
      expect(await limit(), command).toBe('batch-limit=7');
    }
    expect(commands).toHaveLength(6);
  });
});
