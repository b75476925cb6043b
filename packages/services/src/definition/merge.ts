/**
 * A three-way merge: applies to the live configuration what differs between the resources of the old and of the new definition. Whatever
 * else the live resources have is a manual edit, and stays.
 */
import {
  allPrimitives,
  type Configuration,
  isEqual,
  isUnmarkedAddressGroup,
  type Json,
  type Primitive,
  type Resource,
  serviceMarkOf,
  type ServiceParts,
  unconditionalValues,
  writtenWords,
} from '@systole/cib';
import { defined } from '@systole/kernel';
import type { Draft } from '@systole/language/draft/draft';
import { readValue } from '@systole/language/model/values';
import { assign, changeMembers, freeId, itemsOf, putItems, putPrimitive } from './draft-edits.ts';
import { metaOf, parameterOf } from './layout.ts';
import { mark } from './marks.ts';
import { redirectNeeds } from './needs.ts';
import { addressGroupOf, type ServiceResources } from './resources.ts';

type Pair<Each> = readonly [old: Each, wanted: Each];

const isSame = (a: unknown, b: unknown): boolean => isEqual(a as Json, b as Json);

const changedNames = ([old, wanted]: Pair<ReadonlyMap<string, string>>): readonly string[] =>
  [...new Set([...old.keys(), ...wanted.keys()])].filter((name) => old.get(name) !== wanted.get(name));

/** Each variable is merged by itself. The others keep their place and spelling, which a shell may expand. */
function mergedVariables(live = '', old = '', wanted = ''): string | undefined {
  const byName = (text: string) => new Map(writtenWords(text).map((word) => [word.replace(/=.*/s, ''), word]));
  const [result, after] = [byName(live), byName(wanted)];
  const changed = changedNames([byName(old), after]);
  if (changed.length === 0) return live || undefined;
  for (const name of changed) result.set(name, after.get(name) ?? '');
  return [...result.values()].filter(Boolean).join(' ') || undefined;
}

function mergeValues(draft: Draft, id: string, [old, wanted]: Pair<Resource>): void {
  for (const field of ['parameters', 'meta'] as const) {
    const [before, after] = [unconditionalValues(old[field]), unconditionalValues(wanted[field])];
    for (const name of changedNames([before, after])) {
      const live = readValue(draft.need(id), field, name);
      const value = name === 'environment' ? mergedVariables(live, before.get(name), after.get(name)) : after.get(name);
      assign(draft, id, field, name, value);
    }
  }
}

function primitiveIn(draft: Draft, id: string): Primitive | undefined {
  const item = draft.find(id);
  return item?.kind === 'primitive' ? item.value : undefined;
}

/** Sets a timeout to that of `wanted`. Only a start or a stop is added if it is missing. */
export function takeTimeout(draft: Draft, wanted: Primitive, action: string): void {
  const [live, model] = [primitiveIn(draft, wanted.id), wanted.operations.list.find(({ name }) => name === action)];
  if (live === undefined || model === undefined) return;
  const { list } = live.operations;
  const index = list.findIndex(({ name }) => name === action);
  if (index < 0 && action === 'monitor') return;
  const changed =
    index < 0
      ? [...list, model]
      : list.map((one, at) => (at === index ? { ...one, ...defined({ timeout: model.timeout }) } : one));
  putPrimitive(draft, { ...live, operations: { ...live.operations, list: changed } });
}

function mergePrimitive(draft: Draft, [old, wanted]: Pair<Primitive>): void {
  const { id, agent, parameters } = wanted;
  mergeValues(draft, id, [old, wanted]);
  const live = primitiveIn(draft, id);
  // The parameters of one agent mean nothing to another.
  if (live !== undefined && !isSame(old.agent, agent))
    putPrimitive(draft, { ...live, ...defined({ agent }), parameters });
  for (const { name, role, timeout } of wanted.operations.list)
    if (old.operations.list.find((one) => one.name === name && one.role === role)?.timeout !== timeout)
      takeTimeout(draft, wanted, name);
}

const without = (all: readonly Primitive[], others: readonly Primitive[]): readonly Primitive[] =>
  all.filter(({ id }) => !others.some((one) => one.id === id));

const idsOf = (all: readonly Primitive[]): readonly string[] => all.map(({ id }) => id);

/** The programs take the places of the old ones, so that other members stay before, between or after them. */
function mergeServers(draft: Draft, name: string, [old, wanted]: Pair<ServiceResources>): void {
  const [before, after, removed] = [idsOf(old.own), idsOf(wanted.own), idsOf(without(old.own, wanted.own))];
  for (const one of without(wanted.own, old.own)) putPrimitive(draft, one);
  if (old.main !== undefined && wanted.main !== undefined && old.main.id !== wanted.main.id) {
    const tolerance = metaOf(primitiveIn(draft, old.main.id), 'health-check-tolerance');
    assign(draft, old.main.id, 'meta', 'health-check-tolerance', undefined);
    if (tolerance !== undefined) assign(draft, wanted.main.id, 'meta', 'health-check-tolerance', tolerance);
  }
  if (isSame(before, after)) return;
  const placed = (id: string): readonly string[] => {
    const slot = before.indexOf(id);
    return slot < 0 ? [id] : after.slice(slot, slot === before.length - 1 ? undefined : slot + 1);
  };
  changeMembers(draft, name, (members) => [...members.flatMap(placed), ...removed]);
  draft.remove(removed);
}

/** Only the primitive itself keeps an ID. Its sets and operations get new ones. */
const copyOf = (primitive: Primitive, id: string): Primitive => ({
  ...(JSON.parse(JSON.stringify(primitive, (key, value: unknown) => (key === 'id' ? undefined : value))) as Primitive),
  id,
});

const insert = (draft: Draft, container: string, id: string, previous = ''): void =>
  changeMembers(draft, container, (members) => members.toSpliced(members.indexOf(previous) + 1, 0, id));

/** A second address of a clone forms a group with the first one, and the group takes over its constraints. */
function follow(draft: Draft, name: string, id: string, previous: string): void {
  mark(draft, id, name, 'address');
  const container = draft.containerOf(previous);
  if (container !== undefined) return insert(draft, container.id, id, previous);
  const members = [previous, id].flatMap((one) => primitiveIn(draft, one) ?? []);
  const group = addressGroupOf(freeId(draft, `${name}-ips`), name, members);
  for (const item of itemsOf([group])) if (item.kind === 'group') draft.add(item);
}

/** The remaining address takes over the constraints of its group. A group that the operator has written stays. */
function drop(draft: Draft, name: string, id: string): void {
  const container = draft.containerOf(id);
  const dissolves =
    container?.kind === 'group' &&
    container.value.members.length === 2 &&
    (serviceMarkOf(container.value)?.role === 'address' || isUnmarkedAddressGroup(container.id, name));
  draft.remove([id]);
  if (dissolves) draft.remove([container.id]);
}

function mergeAddresses(
  draft: Draft,
  live: Configuration,
  service: ServiceParts,
  [old, wanted]: Pair<ServiceResources>,
): void {
  const { name, isCloned } = service;
  const { addresses, addressGroup, colocation } = wanted;
  if (old.addresses.length === 0 && colocation !== undefined)
    return putItems(draft, addressGroup ? [addressGroup] : addresses, [colocation]);
  const model = allPrimitives(live.resources).find(
    (one) => idsOf(old.addresses).includes(one.id) && parameterOf(one, 'ip') !== undefined,
  );
  const planned = old.addresses.find(({ id }) => id === model?.id);
  let previous = old.addresses.at(-1)?.id;
  for (const address of without(addresses, old.addresses)) {
    const { id } = address;
    // A new address starts as a copy of an existing one, so that the manual edits apply to it too.
    putPrimitive(draft, model === undefined ? address : copyOf(model, id));
    if (planned !== undefined) mergePrimitive(draft, [planned, address]);
    if (isCloned && previous !== undefined) follow(draft, name, id, previous);
    else insert(draft, name, id, previous);
    previous = id;
  }
  if (addresses.length === 0) redirectNeeds(draft, live, service);
  for (const { id } of without(old.addresses, addresses)) drop(draft, name, id);
}

function mergeReadAddress(draft: Draft, [old, wanted]: Pair<Primitive | undefined>): void {
  if (old !== undefined && wanted !== undefined) mergePrimitive(draft, [old, wanted]);
  else if (old !== undefined) draft.remove([old.id]);
  else if (wanted !== undefined) putPrimitive(draft, wanted);
}

/** `draft` is a draft of `live`. */
export function merge(
  draft: Draft,
  live: Configuration,
  service: ServiceParts,
  [old, wanted]: Pair<ServiceResources>,
): void {
  for (const one of [...wanted.own, ...wanted.addresses]) {
    const before = [...old.own, ...old.addresses].find(({ id }) => id === one.id);
    if (before !== undefined) mergePrimitive(draft, [before, one]);
  }
  mergeValues(draft, service.name, [old.top, wanted.top]);
  mergeServers(draft, service.name, [old, wanted]);
  mergeAddresses(draft, live, service, [old, wanted]);
  const gone = old.dependencies.filter(({ id }) => draft.find(id) && !wanted.dependencies.some((one) => one.id === id));
  draft.remove(gone.map(({ id }) => id));
  mergeReadAddress(draft, [old.readAddress, wanted.readAddress]);
  putItems(
    draft,
    [],
    wanted.dependencies.filter((one) => !old.dependencies.some((before) => isSame(before, one))),
  );
}
