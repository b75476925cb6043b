/** PostgreSQL in the database suite. */
import { bulkWrite, psql, postgresql as published } from '../setups/postgresql.ts';
import { type Database, intermediateCertificate, type Setting } from './database.ts';
import { postgresqlFaults } from './postgresql-faults.ts';

const asOwner = 'runuser -u postgres --';
const sql = (statements: string): string => `${asOwner} psql -q -v ON_ERROR_STOP=1 <<'END'\n${statements}\nEND`;

const parameters = (...lines: readonly string[]): Setting => ({
  files: `cat >>/etc/postgresql/15/main/conf.d/site.conf <<'END'\n${lines.join('\n')}\nEND`,
});

const settings: Readonly<Record<string, Setting>> = {
  'session limits': parameters(
    'statement_timeout = 20s',
    'lock_timeout = 10s',
    'idle_session_timeout = 5s',
    'idle_in_transaction_session_timeout = 5s',
  ),
  'serializable transactions': {
    ...parameters("default_transaction_isolation = 'serializable'"),
    // A standby refuses this level, so the administrator's own sessions use another.
    statements: sql("ALTER ROLE postgres IN DATABASE app SET default_transaction_isolation = 'read committed';"),
  },
  'read-only maintenance database': {
    statements: sql('ALTER DATABASE postgres SET default_transaction_read_only = on;'),
  },
  'unprivileged default role': {
    statements: sql('CREATE ROLE auditor; ALTER ROLE postgres IN DATABASE postgres SET role = auditor;'),
  },
  'German formats': parameters("datestyle = 'German'", "intervalstyle = 'iso_8601'", "timezone = 'Asia/Kolkata'"),
  'old string syntax': parameters(
    'standard_conforming_strings = off',
    'array_nulls = off',
    'quote_all_identifiers = on',
  ),
  'verbose messages': parameters('client_min_messages = log', 'log_connections = on', "log_line_prefix = '%m '"),
  'logging collector': parameters('logging_collector = on', "log_destination = 'csvlog'"),
  'small WAL': parameters(
    'max_wal_size = 64MB',
    'min_wal_size = 32MB',
    'checkpoint_timeout = 30s',
    'wal_compression = on',
  ),
  'logical WAL': parameters('wal_level = logical', 'hot_standby_feedback = on'),
  'intermediate CA': {
    files: `${intermediateCertificate('postgres')}
${parameters('ssl = on', "ssl_cert_file = '/etc/db-tls/fullchain.pem'", "ssl_key_file = '/etc/db-tls/cert.key'").files}`,
  },
};

export const postgresql: Database = {
  kind: 'postgresql',
  service: 'database',
  unit: 'postgresql@15-main',
  port: 5432,
  dataDirectory: '/var/lib/postgresql',
  serverDirectory: '/var/lib/postgresql/15/main',
  hasStrictMode: true,
  needs: published.needs,
  mainProcess: published.mainProcess,
  worker: /^postgres: (?!.*logger)/u,
  brokenConfiguration: published.brokenConfiguration,
  logFiles: '/var/log/postgresql/*.log',
  prepare: 'systemctl enable postgresql',
  schema: sql(String.raw`CREATE ROLE app LOGIN PASSWORD 'secret' IN ROLE pg_monitor, pg_checkpoint;
CREATE DATABASE app OWNER app;
\connect app
GRANT EXECUTE ON FUNCTION pg_switch_wal TO app;
SET ROLE app;
CREATE TABLE orders (number int PRIMARY KEY);`),
  settings,
  request: published.request,
  readBack: `${psql} 'SELECT number FROM orders'`,
  isReady: `[ "$(${psql} "BEGIN ISOLATION LEVEL READ COMMITTED; SELECT pg_is_in_recovery() FROM orders WHERE number = $n")" = t ]`,
  bulkWrite,
  purgeLogs: `${asOwner} psql -d app -c CHECKPOINT`,
  dumpAndRestore: `${asOwner} psql -d app -c 'DROP DATABASE IF EXISTS restored' -c 'CREATE DATABASE restored'
${asOwner} pg_dump app >/root/app.sql; ${asOwner} psql -v ON_ERROR_STOP=1 restored </root/app.sql`,
  rewrite: `${asOwner} psql -d app -c 'VACUUM FULL orders' -c 'ALTER TABLE orders ALTER number TYPE bigint'`,
  delayApplying: `${asOwner} psql -d app -c 'SELECT pg_wal_replay_pause()'
setsid -f sh -c "sleep 20; ${asOwner} psql -d app -c 'SELECT pg_wal_replay_resume()'" >/dev/null 2>&1`,
  forcePromotion: ({ cluster, standby }) => cluster.sh(standby, 'systole --force postgresql promote'),
  faults: postgresqlFaults,
};
