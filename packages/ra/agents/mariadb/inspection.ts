/** The checks that are too slow for every monitor: the files of the tables, their engines and keys, and the accounts. */
import { now } from '../../drivers/replication/instance.ts';
import { noteSchema, schemaStamp } from './durability.ts';
import { checkFiles } from './lost-files.ts';
import { repairLogins } from './remote-accounts.ts';
import type { MariadbServer } from './server.ts';

/** They run at this interval, and take at most a tenth of the time. */
const intervalMs = 10_000;
const tablesListedMax = 10;

export const systemDatabases: readonly string[] = ['mysql', 'sys', 'performance_schema', 'information_schema'];

const usersTables = `information_schema.tables WHERE table_schema NOT IN ('${systemDatabases.join("', '")}') AND table_type <> 'VIEW'`;

/** The tables that replication cannot protect, or applies slowly. The setup asks the same. */
export const weakTableQueries: Readonly<Record<'otherEngines' | 'keyless', string>> = {
  otherEngines: `SELECT CONCAT(table_schema, '.', table_name, ' (', IFNULL(engine, 'unreadable'), ')') AS name FROM ${usersTables}
    AND table_type <> 'TEMPORARY' AND NOT engine <=> 'InnoDB' ORDER BY 1`,
  keyless: `SELECT CONCAT(table_schema, '.', table_name) AS name FROM ${usersTables} AND table_type = 'BASE TABLE'
    EXCEPT SELECT CONCAT(table_schema, '.', table_name) FROM information_schema.statistics WHERE non_unique = 0 ORDER BY 1`,
};

export const weakTablesAttribute = ({ instance }: MariadbServer): string => `${instance.resource}-weak-tables`;

/** The queries open every table, so they are repeated only after a change of the schema, and the server limits their time. */
async function weakTables(server: MariadbServer, stamp: string): Promise<string | undefined> {
  const { instance, settings } = server;
  if (instance.marks.get('inspected') !== stamp) {
    instance.marks.set('inspected', stamp);
    const limit = `SET STATEMENT max_statement_time = ${(0.8 * settings.responseMs) / 1000}, lock_wait_timeout = 1 FOR`;
    const list = async (sql: string): Promise<readonly string[]> =>
      (await server.local.query(`${limit} ${sql} LIMIT ${tablesListedMax}`)).map(({ name }) => name ?? '');
    const found = {
      otherEngines: await list(weakTableQueries.otherEngines),
      keyless: await list(weakTableQueries.keyless),
    };
    instance.marks.set('weak-tables', Object.values(found).flat().length > 0 ? JSON.stringify(found) : '');
  }
  return instance.marks.get('weak-tables') || undefined;
}

async function inspectSchema(server: MariadbServer, isPrimary: boolean): Promise<void> {
  const { cluster } = server.instance;
  const stamp = await schemaStamp(server);
  await noteSchema(server, stamp);
  if (cluster.isAvailable)
    await cluster.setValue(weakTablesAttribute(server), isPrimary ? await weakTables(server, stamp) : undefined);
}

export async function inspect(server: MariadbServer, isPrimary: boolean): Promise<void> {
  const { instance } = server;
  const began = now();
  if (began < Number(instance.marks.get('inspection-due') ?? 0)) return;
  await instance.attempt('check the files of the tables', checkFiles(server));
  await instance.attempt('check the accounts', repairLogins(server));
  await instance.attempt('check the tables', inspectSchema(server, isPrimary));
  instance.marks.set('inspection-due', String(now() + intervalMs + 9 * (now() - began)));
}
