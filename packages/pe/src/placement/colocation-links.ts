/**
 * Determines which colocations apply to a resource, and in which order.
 *
 * A resource has its own colocations and inherits those of a parent that it represents. Group members follow each other
 * in a chain, so the first member represents the group as a dependent and the last member represents it as a primary.
 * Clone instances inherit the clone's colocations. A bundle's colocations apply to its containers and, once those are
 * placed, to the choice of roles in its promotable clone.
 */
import { byCodeUnit } from '@systole/kernel';
import { INFINITY } from '@systole/cib';
import { isInBundle, topSlot, type PlacementState, type ColocationLink, type Slot } from './placement-state.ts';

type Side = 'primary' | 'dependent';

const variants: Readonly<Record<Slot['kind'], number>> = { primitive: 0, group: 1, clone: 2, bundle: 3 };

/**
 * Orders colocations by the resource on the other side: by priority; then bundles, clones, groups, primitives; then
 * promotable clones first; then by id.
 */
function compareLinks(a: ColocationLink, b: ColocationLink, by: Side): number {
  const [left, right] = [a[by].instance, b[by].instance];
  if (left === right) return 0;
  const promotable = left.kind === 'clone' ? Number(right.isPromotable) - Number(left.isPromotable) : 0;
  return (
    right.priority - left.priority ||
    variants[right.kind] - variants[left.kind] ||
    promotable ||
    byCodeUnit(left.id, right.id)
  );
}

/** The colocations in which `slot`, or a parent that it represents, is the dependent. */
export const linksAsDependent = (slot: Slot): readonly ColocationLink[] => gather(slot, 'primary');

/** The colocations in which `slot`, or a parent that it represents, is the primary. */
export function linksAsPrimary(state: PlacementState, slot: Slot): readonly ColocationLink[] {
  const { knownLinks } = slot;
  if (knownLinks !== undefined && knownLinks.version === state.linksVersion) return knownLinks.links;
  const links = gather(slot, 'dependent');
  // Do not cache inside a bundle, where the result depends on what has been placed so far.
  if (!isInBundle(slot)) slot.knownLinks = { version: state.linksVersion, links };
  return links;
}

/** `by` names the other side: a dependent's colocations are sorted by their primaries. */
function gather(slot: Slot, by: Side): readonly ColocationLink[] {
  const { parent } = slot;
  // Fast path: a top-level resource or an instance of a top-level clone usually has only one list.
  if (slot.kind !== 'group' && slot.kind !== 'bundle') {
    if (parent === undefined) return own(slot, by);
    if (parent.kind === 'clone' && parent.parent === undefined && own(slot, by).length === 0) return own(parent, by);
  }
  const lists: (readonly ColocationLink[])[] = [];
  collect(slot, slot, by, lists);
  const filled = lists.filter((list) => list.length > 0);
  if (filled.length < 2) return filled[0] ?? [];
  const merged: ColocationLink[] = [...(filled[0] ?? [])];
  for (const list of filled.slice(1)) for (const link of list) insertLink(merged, link, by);
  return merged;
}

/** Inserts a colocation into a sorted list, before any that compare equal. */
export function insertLink(list: ColocationLink[], link: ColocationLink, by: Side): void {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    const other = list[middle];
    if (other !== undefined && compareLinks(link, other, by) > 0) low = middle + 1;
    else high = middle;
  }
  list.splice(low, 0, link);
}

const own = (slot: Slot, by: Side): readonly ColocationLink[] => (by === 'primary' ? slot.thisWith : slot.withThis);

/** Adds the colocations of `holder` that apply to `slot`. `holder` is `slot` itself, an ancestor or a sibling. */
function collect(holder: Slot, slot: Slot, by: Side, lists: (readonly ColocationLink[])[]): void {
  switch (holder.kind) {
    case 'primitive':
      if (holder === slot) {
        lists.push(own(holder, by));
        if (holder.parent !== undefined) collect(holder.parent, slot, by, lists);
      } else {
        lists.push(own(holder, by).filter((link) => link.isExplicit));
      }
      break;
    case 'group':
      collectGroup(holder, slot, by, lists);
      break;
    case 'clone':
      lists.push(own(holder, by));
      if (holder.parent !== undefined) collect(holder.parent, slot, by, lists);
      break;
    case 'bundle':
      if (countsForBundled(holder, slot)) lists.push(own(holder, by));
      break;
  }
}

function collectGroup(group: Slot, slot: Slot, by: Side, lists: (readonly ColocationLink[])[]): void {
  const representative = by === 'primary' ? group.children[0] : group.children.at(-1);
  if (representative === undefined) return;
  if (slot !== group && slot !== representative) {
    if (by === 'primary') collectBehindUnmanaged(group, slot, lists);
    return;
  }
  lists.push(own(group, by));
  if (group.parent !== undefined) collect(group.parent, slot, by, lists);
  if (group.instance.kind === 'group' && !group.instance.isColocated) return;
  for (const member of group.children) if (member !== slot) collect(member, slot, by, lists);
}

/** An unmanaged member breaks the group's chain, so later members get the group's mandatory colocations directly. */
function collectBehindUnmanaged(group: Slot, slot: Slot, lists: (readonly ColocationLink[])[]): void {
  for (const member of group.children) {
    if (member === slot) return;
    if (!member.isManaged) {
      lists.push(group.thisWith.filter((link) => link.score === INFINITY));
      return;
    }
  }
}

/**
 * A bundle's colocations always apply to the bundle and its containers, and to the inner clone only while roles are
 * chosen.
 */
function countsForBundled(bundle: Slot, slot: Slot): boolean {
  if (slot === bundle) return true;
  const { instance } = slot;
  if (instance.kind === 'primitive' && instance.isReplicaContainer) return true;
  const inner = bundle.children.find((child) => child.kind === 'clone');
  if (inner === undefined || !inner.instance.isPromotable || topSlot(slot, false) !== inner) return false;
  return slot === inner ? inner.isPromotionSorted : !slot.isProvisional;
}

/** Whether the dependent's preferences affect the primary or, for a clone, the given instance of it. */
export function hasInfluence(link: ColocationLink, primary: Slot = link.primary): boolean {
  const { instance } = link.dependent;
  // Do not move a container to suit its connection, which is cheap to move.
  if (
    instance.kind === 'primitive' &&
    instance.allowsNestedRemote &&
    !primary.instance.isFailed &&
    primary.instance.activeNodes.length === 1
  ) {
    return false;
  }
  return link.hasInfluence || primary.instance.activeNodes.length === 0;
}
