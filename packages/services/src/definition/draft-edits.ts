/** Small edits of a service's resources, which `edit.ts` and `edit-addresses.ts` share. */
import { type Configuration, emptyConfiguration, type Primitive } from '@systole/cib';
import { invariant, sh, SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import type { Item } from '@systole/language/model/items';
import { readValue, withValue } from '@systole/language/model/values';
import { fitted } from '../recipes/fitted.ts';

export function edited(configuration: Configuration, edit: (draft: Draft) => void): Configuration {
  const draft = new Draft(configuration);
  edit(draft);
  return draft.finish();
}

export function assign(draft: Draft, id: string, field: 'meta' | 'parameters', name: string, value?: string): void {
  const item = draft.need(id);
  if (readValue(item, field, name) !== value) draft.update(withValue(item, field, name, value));
}

/** `base`, or else the first of `base2`, `base3`, … that is not taken. */
export function freeId(draft: Draft, base: string): string {
  let id = base;
  for (let number = 2; draft.find(id) !== undefined; number += 1) id = `${base}${number}`;
  return id;
}

/** Parses the statement of a primitive under another ID. */
export function primitiveFrom(statement: string, id: string): Primitive {
  const [primitive] = fitted(emptyConfiguration, id, statement.replace(/^primitive \S+/m, `primitive ${id}`)).resources;
  invariant(primitive?.kind === 'primitive', 'the statement defines a primitive');
  return primitive;
}

export const putPrimitive = (draft: Draft, value: Primitive): void =>
  draft.update({ kind: 'primitive', id: value.id, value });

export const groupOf = (id: string, members: readonly string[]): Item => ({
  kind: 'group',
  id,
  value: { kind: 'group', id, members, meta: [], parameters: [] },
});

/** Changes the primitives of a service's group or clone. A clone gets a group when it needs one. */
export function changeMembers(
  draft: Draft,
  name: string,
  change: (members: readonly string[]) => readonly string[],
): void {
  const top = draft.need(name);
  const inner = top.kind === 'clone' ? draft.need(top.value.member) : top;
  if (inner.kind === 'group') {
    draft.update({ ...inner, value: { ...inner.value, members: change(inner.value.members) } });
    return;
  }
  const members = change([inner.id]);
  if (members.length === 1) return;
  if (top.kind !== 'clone')
    throw new SystoleError(
      'refused',
      `${name} is a ${top.kind}, which cannot have several parts. Put it in a group first, for example: ${sh`systole configure group ${`${name}-service`} ${name}`}`,
    );
  const group = groupOf(freeId(draft, `${name}-servers`), members);
  draft.update({ ...top, value: { ...top.value, member: group.id } });
  draft.update(group);
}
