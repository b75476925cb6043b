/** Refuses a file that would let a resource start without the file system or disk that it now runs with. */
import { type AgentTraits, INFINITY, namedResources, traitsOf } from '@systole/cib';
import { type Item, membersOf } from '../model/items.ts';
import { LanguageProblem } from '../text/problem.ts';

const primitiveTraits = (items: readonly Item[]): ReadonlyMap<string, AgentTraits> =>
  new Map(items.flatMap((item) => (item.kind === 'primitive' ? [[item.id, traitsOf(item.value.agent)]] : [])));

function tiedIds(item: Item): readonly string[] {
  if (item.kind !== 'constraint') return [item.id, ...membersOf(item)];
  return item.value.kind === 'colocation' && (item.value.score ?? 0) >= INFINITY ? namedResources(item.value) : [];
}

/** Maps everything that groups and mandatory colocations keep together with storage to that storage resource. Admission control guards Systole's own volumes. */
function storageOf(items: readonly Item[]): ReadonlyMap<string, string> {
  const found = new Map([...primitiveTraits(items)].flatMap(([id, { storage }]) => (storage ? [[id, id]] : [])));
  if (found.size === 0) return found;
  const ties = items.map(tiedIds).flatMap((ids) => ids.map((id) => ({ id, ids })));
  const byId = Map.groupBy(ties, ({ id }) => id);
  for (const [id, storage] of found)
    for (const other of byId.get(id)?.flatMap(({ ids }) => ids) ?? []) found.getOrInsert(other, storage);
  return found;
}

/** @throws LanguageProblem `refused` */
export function refuseLostStorage(live: readonly Item[], wanted: readonly Item[], file: string): void {
  const [before, after] = [storageOf(live), storageOf(wanted)];
  for (const [id, { isAddress }] of primitiveTraits(wanted)) {
    const storage = before.get(id);
    if (storage === undefined || after.has(id) || isAddress) continue;
    throw new LanguageProblem(`${file} would let ${id} start without its storage ${storage}`, {
      code: 'refused',
      hint: `Keep their group or colocation. If ${id} no longer needs ${storage}, first separate them with systole configure edit.`,
    });
  }
}
