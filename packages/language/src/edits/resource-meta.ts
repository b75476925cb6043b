/**
 * Sets `target-role`, `is-managed` or `maintenance` on a resource so that the value takes effect. A member's own value
 * overrides its container's, and Pacemaker configurations often have `target-role=Started` on members. A resource
 * without its own value inherits the container's.
 */
import { parseBoolean } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import type { Draft } from '../draft/draft.ts';
import type { Item } from '../model/items.ts';
import { hasSharedSet, readValue, valuesByRule, withValue } from '../model/values.ts';
import { findResource, namesWithin, untagged } from './find.ts';
import { ArgumentError } from './operation.ts';
import { endRestarts } from './restart.ts';

export type ResourceRole = 'Started' | 'Stopped' | 'Promoted' | 'Unpromoted';

/**
 * For each attribute: its default, the value that holds a resource back, the name of that state, and the command that
 * ends it.
 */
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
  if (role === 'Started') endRestarts(draft, untagged(draft, ids));
  setResourceMeta(draft, ids, 'target-role', role);
}

/** `RESOURCE [on|off]` */
export function setResourceMaintenance(draft: Draft, [id = '', state = 'on']: readonly string[]): void {
  const isOn = /^(?:on|true|yes)$/i.test(state);
  if (!isOn && !/^(?:off|false|no)$/i.test(state))
    throw new ArgumentError(`maintenance: expected on or off, found "${state}"`);
  setResourceMeta(draft, [id], 'maintenance', String(isOn));
}

function needPromotable(item: Item): void {
  const isPromotable = item.kind === 'clone' && parseBoolean(readValue(item, 'meta', 'promotable') ?? '') === true;
  if (!isPromotable) throw new SystoleError('refused', `${item.id} is not a promotable clone`);
}

/**
 * The default value is written only if a different one would be inherited. Otherwise it would shield the resource from
 * later changes to its container.
 */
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
    draft.remark(`a rule sets ${name}=${byRule} for ${id} and may take precedence; see systole configure show ${id}`);
}

/**
 * Overrides a member's conflicting value. A group member that was individually stopped, unmanaged or put in maintenance
 * stays that way.
 */
function overrule(draft: Draft, id: string, name: Attribute, value: string): void {
  const item = findResource(draft, id);
  const own = readValue(item, 'meta', name);
  const ofTemplate = templateValue(draft, item, name);
  const counts = own ?? ofTemplate;
  if (counts === undefined || isSame(counts, value)) return;
  const { holding, state, end } = attributes[name];
  if (isSame(counts, holding) && draft.containerOf(id)?.kind === 'group') {
    draft.remark(`${id} stays ${state} because of its own setting; to change that: systole resource ${end(id)}`);
    return;
  }
  draft.update(withValue(item, 'meta', name, isSame(ofTemplate ?? value, value) ? undefined : value));
}

/** Returns the value that a resource inherits from its template, its container or the defaults. */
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
