/** The constraints with which DRBD's fence-peer handlers keep an outdated replica from being promoted. */
import type { Item } from './items.ts';
import { readValue } from './values.ts';

export const isDrbdFence = ({ kind, id }: Item): boolean => kind === 'constraint' && id.startsWith('drbd-fence-by-');

/**
 * The handlers find their constraint by ids that end with the name of the clone. These must follow a rename, or the
 * constraint would stay after the replica has caught up.
 */
export function withFenceIdsRenamed(item: Item, from: string, to: string): Item {
  if (!isDrbdFence(item)) return item;
  const rename = (field: string, value: unknown): unknown =>
    field === 'id' && typeof value === 'string' && value.endsWith(`-${from}`)
      ? value.slice(0, -from.length) + to
      : value;
  return { ...item, ...(JSON.parse(JSON.stringify({ id: item.id, value: item.value }), rename) as object) };
}

/** The DRBD resource that a primitive manages. It identifies the data, whatever the primitive is called. */
export const drbdResourceOf = (item: Item | undefined): string | undefined =>
  item?.kind === 'primitive' ? readValue(item, 'parameters', 'drbd_resource') : undefined;
