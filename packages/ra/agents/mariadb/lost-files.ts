/**
 * Finds the files of InnoDB tables that have disappeared from the data directory. Such a server keeps replicating until the table is
 * written to. Each server publishes what it lacks, because a file that the primary lacks too is no reason for a new copy.
 */
import { byCodeUnit } from '@systole/kernel';
import { now } from '../../drivers/replication/instance.ts';
import { wordsOf } from '../../src/replication/member.ts';
import { namesIn } from './files.ts';
import type { MariadbServer } from './server.ts';

/** A file is briefly absent while its table is created or renamed. The other servers have also checked theirs within this time. */
const confirmationMs = 30_000;
/** A longer list ends with `more`. */
const filesMax = 100;
const [none, more] = ['none', '...'];

/** Intermediate tables of ALTER TABLE, and those of a full-text index, have no definition of their own. */
const isInternal = (table: string): boolean => /\/(?:#sql|FTS_[\da-f]{16}_)/iu.test(table);

/** The files of a table in InnoDB's dictionary. A partition has no definition of its own, and neither has a vector index. */
export function filesOf(table: string, hasOwnTablespace: boolean): readonly string[] {
  if (!table.includes('/') || isInternal(table)) return [];
  return [`${table.replace(/#.*/u, '')}.frm`, ...(hasOwnTablespace ? [`${table}.ibd`] : [])];
}

async function missingFiles(server: MariadbServer): Promise<readonly string[]> {
  const tables = await server.local.query(
    'SELECT name AS name, space AS space FROM information_schema.innodb_sys_tables',
  );
  const files = new Set(tables.flatMap(({ name, space }) => filesOf(name ?? '', space !== '0')));
  const present = new Set<string>();
  for (const database of new Set(files.values().map((file) => file.replace(/\/.*/u, ''))))
    // A table with DATA DIRECTORY has a link file in place of its data.
    for (const name of await namesIn(`${server.layout.directory}/${database}`))
      present.add(`${database}/${name.replace(/\.isl$/u, '.ibd')}`);
  return [...files.difference(present)].toSorted(byCodeUnit);
}

/** The mark `missing-files` has the time from which each file counts as lost. */
const deadlinesOf = ({ instance }: MariadbServer): ReadonlyMap<string, number> =>
  new Map(JSON.parse(instance.marks.get('missing-files') ?? '[]') as [string, number][]);

const attributeOf = ({ instance }: MariadbServer): string => `${instance.resource}-lost-files`;

/** A server that is starting changes no table, so its result needs no confirmation. */
export async function checkFiles(server: MariadbServer): Promise<void> {
  const { marks, cluster } = server.instance;
  const began = now();
  const [missing, known] = [await missingFiles(server), deadlinesOf(server)];
  const [listed, deadline] = [missing.slice(0, filesMax), marks.has('starting') ? began : began + confirmationMs];
  marks.set('missing-files', JSON.stringify(listed.map((file) => [file, known.get(file) ?? deadline])));
  const words = missing.length > filesMax ? [...listed, more] : listed;
  if (cluster.isAvailable) await cluster.setValue(attributeOf(server), words.join(' ') || none);
}

export async function withdrawLostFiles(server: MariadbServer): Promise<void> {
  await server.instance.cluster.setValue(attributeOf(server), undefined);
}

/** For each server that is known to have it, one file that this server has lost. */
export async function lostFilesHeldBy(server: MariadbServer): Promise<ReadonlyMap<string, string>> {
  const { cluster, self } = server.instance;
  const lost = [...deadlinesOf(server)].filter(([, deadline]) => now() >= deadline).map(([file]) => file);
  const held = new Map<string, string>();
  if (lost.length === 0 || !cluster.isAvailable) return held;
  for (const [node, text] of await cluster.values(attributeOf(server))) {
    const lacked = wordsOf(text);
    const file = lost.find((one) => !lacked.includes(one));
    if (node !== self && file !== undefined && !lacked.includes(more)) held.set(node, file);
  }
  return held;
}

/** Whether another server lacks a file that this one may still have. */
export async function hasFilesLostBy(server: MariadbServer, node: string): Promise<boolean> {
  const text = (await server.instance.cluster.values(attributeOf(server))).get(node) ?? none;
  const own = deadlinesOf(server);
  return text !== none && wordsOf(text).some((file) => !own.has(file));
}
