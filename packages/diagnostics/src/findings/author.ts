/** Finds who last changed a setting, using the stored configuration history. */
import type { AttributeSet, Configuration, Edit, ReplicaState } from '@systole/cib';
import { fromConfiguration } from '@systole/language/model/items';
import { mapSets } from '@systole/language/model/walk';

export interface Author {
  readonly user: string;
  /** Unix time in milliseconds. */
  readonly at: number;
  readonly command?: string;
}

/** `owner` is a resource or node, or undefined for a cluster property. */
export type AuthorOf = (owner: string | undefined, setting: string) => Author | undefined;

export function authorsIn({ cib: { configuration }, records }: ReplicaState): AuthorOf {
  return (owner, setting) => {
    const ids = pairIds(configuration, owner, setting);
    const record = records.findLast(({ inverse }) =>
      inverse.edits.some((edit) => partsOf(edit).some((part) => containsId(part, ids))),
    );
    if (record === undefined) return undefined;
    const { user, at, command } = record;
    return { user, at: at * 1000, ...(command === undefined ? {} : { command }) };
  };
}

const partsOf = (edit: Edit): readonly unknown[] =>
  edit.type === 'set' ? [edit.path, edit.before, edit.after] : [edit.path, edit.value];

/** Whether a path or a value has an element with one of these IDs. */
const containsId = (value: unknown, ids: readonly string[]): boolean =>
  typeof value === 'object' &&
  value !== null &&
  Object.entries(value).some(([field, inner]) =>
    field === 'id' ? ids.includes(inner as string) : containsId(inner, ids),
  );

/** Returns the IDs of the name-value pairs for a setting. A change that touches a pair contains its ID. */
function pairIds(configuration: Configuration, owner: string | undefined, setting: string): readonly string[] {
  const found: string[] = [];
  const visit = (set: AttributeSet): AttributeSet => {
    for (const { id, name } of set.pairs) if (name === setting && id !== undefined) found.push(id);
    return set;
  };
  for (const item of fromConfiguration(configuration)) {
    if (owner === undefined ? item.kind === 'options' : item.id === owner) mapSets(item, visit);
  }
  return found;
}
