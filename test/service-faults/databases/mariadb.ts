/** MariaDB in the database suite. */
import type { Scene } from '../faults.ts';
import type { Kind } from '../soak.ts';
import { holdsWithin } from '../wait.ts';
import { type Database, intermediateCertificate, type Setting } from './database.ts';
import { expectWrites, settle, status, switchOver } from './steps.ts';

const client = 'mariadb --no-defaults --connect-timeout=2 -h $host -u client -psecret -N shop';
/** The clients' password, which is older than any rule for passwords. */
const secretHash = '*14E65567ABDB5135D0CFD9A70B3032C179A49EE7';
const asRoot = (statements: string): string => `mariadb -N shop <<'END'\n${statements}\nEND`;

const options = (...lines: readonly string[]): string =>
  `printf '%s\\n' '${lines.join("' '")}' >>/etc/mysql/mariadb.conf.d/90-site.cnf`;

const settings: Readonly<Record<string, Setting>> = {
  'safe updates': { files: options('sql_safe_updates=ON') },
  'anonymous account': {
    statements: asRoot(
      `SET GLOBAL strict_password_validation = OFF;
    CREATE USER ''@n1 IDENTIFIED BY PASSWORD '${secretHash}', ''@localhost IDENTIFIED BY PASSWORD '${secretHash}';
    SET GLOBAL strict_password_validation = ON`,
    ),
  },
  'password validation': { files: options('plugin_load_add=simple_password_check') },
  'ANSI mode': { files: options('sql_mode=ANSI,TRADITIONAL,NO_BACKSLASH_ESCAPES,ONLY_FULL_GROUP_BY') },
  'session limits': { files: options('wait_timeout=5', 'max_statement_time=20', 'idle_transaction_timeout=5') },
  'no name resolution': { files: options('skip_name_resolve') },
  'restricted files': { files: options('local_infile=0', 'secure_file_priv=/var/tmp', 'skip_show_database') },
  'required primary keys': { files: options('innodb_force_primary_key=ON', 'enforce_storage_engine=InnoDB') },
  'Latin-1 and a time zone': {
    files: options('character_set_server=latin1', 'collation_server=latin1_bin', 'default_time_zone=+05:30'),
  },
  'own binary log': {
    files: options(
      'log_bin=shop-bin',
      'binlog_format=STATEMENT',
      'max_binlog_size=1M',
      'log_bin_compress=ON',
      'server_id=7',
    ),
  },
  'relaxed durability': { files: options('innodb_flush_log_at_trx_commit=2', 'sync_binlog=0') },
  'serializable transactions': { files: options('transaction_isolation=SERIALIZABLE') },
  'thread pool': { files: options('thread_handling=pool-of-threads') },
  'encryption at rest': {
    files: `printf '1;%064d\\n' 7 | install -o mysql -m 600 /dev/stdin /etc/mysql/keys
${options('plugin_load_add=file_key_management', 'file_key_management_filename=/etc/mysql/keys')}
${options('innodb_encrypt_tables=ON', 'innodb_encrypt_log=ON', 'encrypt_binlog=ON')}`,
  },
  'intermediate CA': {
    files: `${intermediateCertificate('mysql')}
${options('ssl_cert=/etc/db-tls/cert.pem', 'ssl_key=/etc/db-tls/cert.key', 'ssl_ca=/etc/db-tls/chain.pem')}`,
  },
};

/** Long enough for several copies of so small a database. */
const repairsMs = 75_000;

/** A restart empties the table. The standby must recover, or the status must name the table, without one copy after another. */
async function rebootWithMemoryTable(scene: Scene): Promise<void> {
  const { cluster, setup, active, standby, falseClaim } = scene;
  const keptCopies = async (): Promise<number> =>
    Number(await cluster.sh(standby, "find /var/lib/mysql -maxdepth 2 -name 'kept-*' | wc -l"));
  const create =
    'SET enforce_storage_engine = NULL; CREATE TABLE sessions (id INT PRIMARY KEY, hits INT) ENGINE=MEMORY';
  await cluster.sh(active, asRoot(`${create}; INSERT INTO sessions VALUES (1, 0)`));
  const before = await keptCopies();
  await cluster.reboot(standby);
  const isCopiedRepeatedly = async (): Promise<boolean> => {
    await cluster.sh(active, asRoot('UPDATE sessions SET hits = hits + 1 WHERE id = 1'));
    return (await keptCopies()) > before + 2;
  };
  if (await holdsWithin(repairsMs, isCopiedRepeatedly, 2000)) falseClaim(`${standby} keeps one copy after another`);
  const text = await status(scene);
  if (!text.includes(`${standby}: in sync`) && !text.includes('sessions'))
    falseClaim(`${standby} does not recover, and the status does not name the table:\n${text}`);
  await cluster.sh(active, `${asRoot('DROP TABLE sessions')}\nsystole service cleanup ${setup.resource}`);
}

/** A statement on the primary, after which the clients must be able to write again. */
const administer =
  (statements: string) =>
  async (scene: Scene): Promise<void> => {
    await scene.cluster.sh(scene.active, asRoot(statements));
    await settle();
    await expectWrites(scene, `after ${statements}`);
  };

/** An operator sets this on purpose, so the cluster reports it and does not undo it. */
async function setReadOnly(scene: Scene): Promise<void> {
  await scene.cluster.sh(scene.active, asRoot('SET GLOBAL read_only = ON'));
  await settle();
  const text = await status(scene);
  if (!text.includes('--read-only')) scene.falseClaim(`the status does not say why clients cannot write:\n${text}`);
  await administer('SET GLOBAL read_only = OFF')(scene);
}

const faults: Readonly<Record<string, Kind['inject']>> = {
  'MEMORY table, then a reboot of a standby': rebootWithMemoryTable,
  'FLUSH PRIVILEGES on every node, then a switchover': (scene) =>
    scene.cluster
      .onAll('mariadb-admin reload; mariadb-admin flush-logs')
      .then(settle)
      .then(() => switchOver(scene)),
  'tables analyzed on every node, then a switchover': (scene) =>
    scene.cluster
      .onAll('mariadb-check --analyze shop')
      .then(settle)
      .then(() => switchOver(scene)),
  'RESET MASTER': administer('RESET MASTER'),
  'read_only set on the primary': setReadOnly,
};

export const mariadb: Database = {
  kind: 'mariadb',
  service: 'mariadb',
  unit: 'mariadb',
  port: 3306,
  dataDirectory: '/var/lib/mysql',
  hasStrictMode: true,
  needs: ['mariadbd', 'mariadb-backup', 'socat'],
  mainProcess: /^\S*mariadbd /u,
  logFiles: '/var/lib/mysql/mariadb.log',
  brokenConfiguration: {
    begin: "printf '[mysqld]\\ntypo=1\\n' >/etc/mysql/conf.d/typo.cnf",
    end: 'rm /etc/mysql/conf.d/typo.cnf',
  },
  prepare: options('[mysqld]', 'innodb_buffer_pool_size=32M', 'innodb_log_file_size=16M'),
  schema: `mariadb -e "CREATE DATABASE shop; CREATE TABLE shop.orders (number INT PRIMARY KEY);
    SET GLOBAL strict_password_validation = OFF; CREATE USER client IDENTIFIED BY PASSWORD '${secretHash}';
    SET GLOBAL strict_password_validation = ON; GRANT ALL ON shop.* TO client"`,
  settings,
  request: `timeout 5 ${client} -e "INSERT INTO orders VALUES ($n)"`,
  readBack: `timeout 30 ${client} -e 'SELECT number FROM orders'`,
  isReady: `[ "$(timeout 5 ${client} -e "SELECT @@read_only IN ('1', 'ON') FROM orders WHERE number = $n")" = 1 ]`,
  bulkWrite: `${client} -e 'CREATE OR REPLACE TABLE bulk (id INT PRIMARY KEY) SELECT seq AS id FROM seq_1_to_50000'`,
  purgeLogs: `${asRoot('FLUSH BINARY LOGS; DO SLEEP(2)')}
mariadb -e "PURGE BINARY LOGS TO '$(mariadb -Ne 'SHOW MASTER STATUS' | cut -f 1)'"`,
  dumpAndRestore: `mariadb-dump --single-transaction --routines --events shop >/root/shop.sql
mariadb -e 'CREATE OR REPLACE DATABASE restored'; mariadb restored </root/shop.sql`,
  rewrite: asRoot('ALTER TABLE orders FORCE, ALGORITHM=COPY'),
  delayApplying: "setsid -f mariadb -e 'FLUSH TABLES WITH READ LOCK; DO SLEEP(20)' >/dev/null 2>&1",
  forcePromotion: ({ cluster, standby }) => cluster.sh(standby, `systole --force service promote mariadb ${standby}`),
  faults: Object.entries(faults).map(([name, inject]) => ({ name, weight: 1, needsRedundancy: true, inject })),
};
