/**
 * Notices a replica whose full copies keep failing. Redis repeats them by itself, and looks as if it were making progress. They are not
 * stopped, because the usual cause is a peak of writes, which passes.
 */
import { standbysInSync, type View, wordsOf } from '../../src/replication/member.ts';
import type { Info } from './info.ts';
import type { RedisServer } from './server.ts';

/** For each replica that is not in sync. Only the primary counts the copies, and it does not tell the replicas apart. */
const copiesMax = 3;
const responseMs = 1000;

/** Returns the problem, if any. The mark `copies` has the primary's count when this replica first needed one, and its latest count. */
export async function repeatedCopies(server: RedisServer, info: Info, view: View): Promise<string | undefined> {
  const { instance } = server;
  const { marks, self } = instance;
  const { upstream } = info;
  if (upstream === undefined || (info.link === 'up' && view.record.members.includes(self))) {
    marks.delete('copies');
    return undefined;
  }
  const primary = info.isCopying ? await server.readOn(upstream, responseMs, 'default') : undefined;
  if (primary !== undefined) {
    const [lineage, first] = wordsOf(marks.get('copies'));
    const base = lineage === primary.lineage ? first : primary.fullCopies;
    marks.set('copies', `${primary.lineage} ${base} ${primary.fullCopies}`);
  }
  const [, first = 0, latest = 0] = wordsOf(marks.get('copies')).map(Number);
  const others = view.reports.keys().filter((node) => node !== self && !standbysInSync(instance, view).includes(node));
  return latest - first < copiesMax * (1 + others.toArray().length)
    ? undefined
    : `full copies from ${upstream} keep failing; see the log of Redis there, and raise client-output-buffer-limit if it closes the connection`;
}
