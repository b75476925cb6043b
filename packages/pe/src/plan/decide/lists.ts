/** List helpers for the planning stage. */
import type { Instance, PrimitiveInstance } from '../../observe/cluster-state.ts';

export function append<Key, Value>(lists: Map<Key, Value[]>, key: Key, value: Value): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [value]);
  else list.push(value);
}

/** Each element paired with the next one. */
export const neighbors = <Item>(items: readonly Item[]): readonly (readonly [Item, Item])[] =>
  items.slice(1).map((item, index) => [items[index] as Item, item]);

/** A replica's address is not part of the service, so the bundle's dependencies do not apply to it. */
export const isReplicaAddress = (instance: PrimitiveInstance): boolean => instance.replica?.ip === instance;

/** The instance, followed by the group, clone and bundle that contain it. */
export function lineage(instance: Instance): readonly Instance[] {
  const found = [instance];
  for (let outer = instance.parent; outer !== undefined; outer = outer.parent) found.push(outer);
  return found;
}
