/**
 * Stops, starts, unmanages, …: one meta attribute of a resource, set so that it counts. What is inside a resource has the last
 * word, and configurations of Pacemaker are full of `target-role=Started` on members; what is around it has the word where it
 * says nothing.
 */
import { parseBoolean } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import type { Draft } from '../draft.ts';
import type { Item } from '../items.ts';
import { hasSharedSet, readValue, valuesByRule, withValue } from '../values.ts';
import { findResource, namesWithin, untagged } from './find.ts';

export type ResourceRole = 'Started' | 'Stopped' | 'Promoted' | 'Unpromoted';

/** Each with what holds if nobody sets it, what holds a resource back, and how an operator ends that. */
const attributes = {
  'target-role': { usual: 'Started', holding: 'Stopped', state: 'stopped', end: (id: string) => `start ${id}` },
  'is-managed': { usual: 'true', holding: 'false', state: 'unmanaged', end: (id: string) => `manage ${id}` },
  maintenance: {
    usual: 'false',
    holding: 'true',
    state: 'in maintenance',
    end: (id: string) => `maintenance ${id} off`,
  },
} as const;

type Attribute = keyof typeof attributes;

export function setRole(draft: Draft, ids: readonly string[], role: ResourceRole): void {
  if (role === 'Promoted' || role === 'Unpromoted')
    for (const id of untagged(draft, ids)) needPromotable(findResource(draft, id));
  setResourceMeta(draft, ids, 'target-role', role);
}

function needPromotable(item: Item): void {
  const isPromotable = item.kind === 'clone' && parseBoolean(readValue(item, 'meta', 'promotable') ?? '') === true;
  if (!isPromotable) throw new SystoleError('refused', `${item.id} is not a promotable clone`);
}

/** The usual value is written only where another would be inherited: else a later order to what is around would not reach it. */
export function setResourceMeta(draft: Draft, ids: readonly string[], name: Attribute, value: string): void {
  const resources = untagged(draft, ids);
  for (const id of resources) {
    const [, ...inside] = namesWithin(draft, [findResource(draft, id).id]);
    write(draft, id, name, value);
    for (const inner of inside) if (!resources.includes(inner)) overrule(draft, inner, name, value);
  }
}

function write(draft: Draft, id: string, name: Attribute, value: string): void {
  const item = findResource(draft, id);
  const isInherited = !hasSharedSet(item, 'meta') && isSame(inherited(draft, item, name) ?? value, value);
  const isImplied = value === attributes[name].usual && isInherited;
  draft.update(withValue(item, 'meta', name, isImplied ? undefined : value));
  const byRule = valuesByRule(item, 'meta', name).find((other) => !isSame(other, value));
  if (byRule !== undefined)
    draft.remark(`a rule sets ${name}=${byRule} for ${id}, and may count more: systole configure show ${id}`);
}

/** A member of a group that is held back by itself stays so. */
function overrule(draft: Draft, id: string, name: Attribute, value: string): void {
  const item = findResource(draft, id);
  const own = readValue(item, 'meta', name);
  const ofTemplate = templateValue(draft, item, name);
  const counts = own ?? ofTemplate;
  if (counts === undefined || isSame(counts, value)) return;
  const { holding, state, end } = attributes[name];
  if (isSame(counts, holding) && draft.containerOf(id)?.kind === 'group') {
    draft.remark(`${id} stays ${state} by a setting of its own: systole resource ${end(id)}`);
    return;
  }
  draft.update(withValue(item, 'meta', name, isSame(ofTemplate ?? value, value) ? undefined : value));
}

/** What counts for a resource that says nothing itself. */
function inherited(draft: Draft, item: Item, name: Attribute): string | undefined {
  const outer = draft.containerOf(item.id);
  const around =
    outer === undefined
      ? draft.items
          .flatMap((each) => (each.kind === 'resourceDefaults' ? each.value.pairs : []))
          .find((pair) => pair.name === name)?.value
      : (readValue(outer, 'meta', name) ?? inherited(draft, outer, name));
  return templateValue(draft, item, name) ?? around;
}

function templateValue(draft: Draft, item: Item, name: Attribute): string | undefined {
  const template = item.kind === 'primitive' ? draft.find(item.value.template ?? '') : undefined;
  return template && readValue(template, 'meta', name);
}

const isSame = (a: string, b: string): boolean =>
  (parseBoolean(a) ?? a.toLowerCase()) === (parseBoolean(b) ?? b.toLowerCase());
