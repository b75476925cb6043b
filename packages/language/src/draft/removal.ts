/**
 * Deletes items along with what depends on them: containers that become empty, and references in constraints, tags and
 * permissions.
 */
import { type Constraint, namedResources } from '@systole/cib';
import type { ItemStore } from './item-store.ts';
import { FENCING, type Item, type ItemOf, keyOf, kindWords, membersOf } from '../model/items.ts';
import { reduced, removeFrom, renameIn, replaceInSets } from './references.ts';

/** Removes an item. A group or clone that would become empty is removed first. */
export function removeWithContainer(store: ItemStore, item: Item): void {
  const container = item.kind === 'node' ? undefined : store.containerOf(item.id);
  if (container !== undefined) {
    if (membersOf(container).length === 1 && container.kind !== 'bundle') {
      store.remarks.push(
        `${kindWords[container.kind]} ${container.id} is deleted too, because ${item.id} was its only member`,
      );
      removeWithContainer(store, container);
    } else removeMember(store, container, item.id);
  }
  removeOne(store, item);
}

export function removeMember(store: ItemStore, container: Item, id: string): void {
  if (container.kind === 'group') {
    const members = container.value.members.filter((member) => member !== id);
    store.put({ ...container, value: { ...container.value, members } });
  } else if (container.kind === 'bundle') {
    const { primitive: _, ...value } = container.value;
    store.put({ ...container, value });
  }
}

function removeOne(store: ItemStore, removed: Item): void {
  store.drop(keyOf(removed.kind, removed.id));
  // References to a node remain valid, because it may join again.
  if (removed.kind === 'node') return;
  for (const { kind, id } of store.items) {
    if (!referringKinds.has(kind)) continue;
    // Deletions cascade, so an earlier step may have changed or deleted this item.
    const item = store.get(id);
    if (item?.kind === 'constraint') withoutResource(store, item, removed);
    else if (item?.kind === 'tag') untag(store, item, removed.id);
    else if (item?.kind === 'fencing') withoutDevice(store, item, removed.id);
    else if (item?.kind === 'aclRole') withoutPermissions(store, item, removed.id);
  }
}

const referringKinds: ReadonlySet<Item['kind']> = new Set(['constraint', 'tag', 'fencing', 'aclRole']);

/**
 * A container's first member inherits its plain constraints. All members inherit its place in the sets of a location or
 * ticket constraint, which apply to each resource separately.
 */
function withoutResource(store: ItemStore, item: ItemOf<'constraint'>, removed: Item): void {
  const { value } = item;
  const { id } = removed;
  if (!namedResources(value).includes(id)) return;
  const members = membersOf(removed);
  const [first] = members;
  if (first !== undefined && value.sets === undefined)
    setConstraint(store, item, renameIn(value, id, first), `now refers to ${first} instead of ${id}`);
  else if (first !== undefined && (value.kind === 'location' || value.kind === 'ticket'))
    setConstraint(
      store,
      item,
      replaceInSets(value, id, members),
      `now refers to ${members.join(', ')} instead of ${id}`,
    );
  else setConstraint(store, item, removeFrom(value, id), `no longer refers to ${id}`);
}

function setConstraint(
  store: ItemStore,
  item: ItemOf<'constraint'>,
  edited: Constraint | undefined,
  what: string,
): void {
  const value = edited && reduced(edited);
  if (value === undefined) {
    store.remarks.push(`${item.value.kind} ${item.id} is deleted: it has nothing left to constrain`);
    removeOne(store, item);
    return;
  }
  store.remarks.push(`${item.value.kind} ${item.id} ${what}`);
  store.put({ ...item, value });
}

function untag(store: ItemStore, item: ItemOf<'tag'>, id: string): void {
  if (!item.value.members.includes(id)) return;
  const members = item.value.members.filter((member) => member !== id);
  if (members.length === 0) {
    store.remarks.push(`tag ${item.id} is deleted: it has no members left`);
    removeOne(store, item);
  } else {
    store.remarks.push(`tag ${item.id} no longer includes ${id}`);
    store.put({ ...item, value: { ...item.value, members } });
  }
}

function withoutDevice(store: ItemStore, item: ItemOf<'fencing'>, id: string): void {
  if (!item.value.some((level) => level.devices.includes(id))) return;
  const levels = item.value
    .map((level) => ({ ...level, devices: level.devices.filter((device) => device !== id) }))
    .filter((level) => level.devices.length > 0);
  store.remarks.push(`fencing_topology no longer uses ${id}`);
  if (levels.length === 0) store.drop(FENCING);
  else store.put({ ...item, value: levels });
}

function withoutPermissions(store: ItemStore, item: ItemOf<'aclRole'>, id: string): void {
  const permissions = item.value.permissions.filter((permission) => permission.reference !== id);
  if (permissions.length === item.value.permissions.length) return;
  store.remarks.push(`role ${item.id} no longer has permissions for ${id}`);
  store.put({ ...item, value: { ...item.value, permissions } });
}

/**
 * Removes all items that are not in `kept`. Constraints go first, so that they are not rewritten only to be deleted.
 */
export function removeOthers(store: ItemStore, kept: ReadonlySet<string>): void {
  const others = store.items.filter((item) => item.kind !== 'node' && !kept.has(keyOf(item.kind, item.id)));
  for (const item of others)
    if (item.kind === 'constraint' || item.kind === 'tag') store.drop(keyOf(item.kind, item.id));
  for (const item of others) {
    if (store.get(item.id) !== undefined && item.kind !== 'constraint' && item.kind !== 'tag')
      removeWithContainer(store, item);
  }
}

/** Transfers the constraints of `member` to `container`. */
export function redirect(store: ItemStore, member: string, container: string): void {
  for (const item of store.items) {
    if (item.kind !== 'constraint' || !namedResources(item.value).includes(member)) continue;
    setConstraint(
      store,
      item,
      renameIn(item.value, member, container),
      `now refers to ${container} instead of ${member}`,
    );
  }
}
