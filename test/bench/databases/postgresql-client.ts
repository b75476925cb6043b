/** The client that Systole's PostgreSQL pair and its peers share. It tries all of its hosts concurrently. */
import type { Lab } from '../../lab/cluster.ts';
import { psql } from '../../service-faults/setups/postgresql.ts';
import type { Contender } from './contender.ts';

const synchronousStandbys =
  "SELECT 1 FROM pg_stat_replication WHERE state = 'streaming' AND sync_state IN ('sync', 'quorum')";

/** Creates the client's account and table, on the primary of a peer. */
export const createDatabase = `runuser -u postgres -- psql -v ON_ERROR_STOP=1 <<'END'
CREATE ROLE app LOGIN PASSWORD 'secret' IN ROLE pg_monitor;
CREATE DATABASE app OWNER app;
\\connect app
CREATE TABLE orders (number int PRIMARY KEY);
ALTER TABLE orders OWNER TO app;
END`;

export function postgresqlClient(
  lab: Lab,
  hosts: readonly string[],
): Pick<Contender, 'lab' | 'server' | 'insert' | 'isRedundant' | 'stored'> {
  const query = (sql: string): string => `{ for host in ${hosts.join(' ')}; do ${psql} "${sql}" & done; }`;
  /** Succeeds as soon as one host returns a row. */
  const returnsRow = (sql: string): string => `${query(sql)} | read -r _`;
  return {
    lab,
    server: 'postgres',
    insert: returnsRow('INSERT INTO orders VALUES ($i) RETURNING 1'),
    isRedundant: returnsRow(synchronousStandbys),
    stored: async () => {
      const rows = query('SELECT number FROM orders WHERE NOT pg_is_in_recovery()');
      return new Set((await lab.client.tryRun(['sh', '-c', `${rows} | cat`])).stdout.split('\n').map(Number));
    },
  };
}
