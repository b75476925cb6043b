/** Small edits of a service's resources. */
import { type Configuration, type Constraint, emptyConfiguration, type Primitive, type Resource } from '@systole/cib';
import { sh, SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { fromConfiguration, type Item } from '@systole/language/model/items';
import { readValue, withValue } from '@systole/language/model/values';

export function edited(configuration: Configuration, edit: (draft: Draft) => void): Configuration {
  const draft = new Draft(configuration);
  edit(draft);
  return draft.finish();
}

export function assign(draft: Draft, id: string, field: 'meta' | 'parameters', name: string, value?: string): void {
  const item = draft.need(id);
  if (readValue(item, field, name) !== value) draft.update(withValue(item, field, name, value));
}

/** Returns a function that chooses `base`, or else the first of `base2`, `base3`, … that neither the draft nor an earlier call has taken. */
export function idChooser(draft: Draft): (base: string) => string {
  const chosen = new Set<string>();
  return (base) => {
    let id = base;
    for (let number = 2; chosen.has(id) || draft.find(id) !== undefined; number += 1) id = `${base}${number}`;
    chosen.add(id);
    return id;
  };
}

export const freeId = (draft: Draft, base: string): string => idChooser(draft)(base);

export const itemsOf = (resources: readonly Resource[], constraints: readonly Constraint[] = []): readonly Item[] =>
  fromConfiguration({ ...emptyConfiguration, resources, constraints });

export function putItems(draft: Draft, resources: readonly Resource[], constraints: readonly Constraint[]): void {
  for (const item of itemsOf(resources, constraints)) draft.update(item);
}

export const putPrimitive = (draft: Draft, value: Primitive): void =>
  draft.update({ kind: 'primitive', id: value.id, value });

const groupOf = (id: string, members: readonly string[]): Item => ({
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
