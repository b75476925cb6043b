/**
 * Decides whether a change only operates existing resources: starts, stops, moves or unmanages them. Anyone who can
 * change a resource's definition can run programs as root on all nodes, so the console is limited to such changes
 * unless it has the `configure` permission.
 */
import { type AttributeSet, type Configuration, isTemporary, restartRequestName, traitsOf } from '@systole/cib';
import { fromConfiguration, type Item, keyOf } from '../model/items.ts';
import { mapSets, type SetKind } from '../model/walk.ts';

const free: Readonly<Partial<Record<SetKind, readonly string[]>>> = {
  meta: ['target-role', 'is-managed', 'maintenance', restartRequestName],
  attributes: ['standby', 'maintenance'],
  options: ['maintenance-mode', 'stop-all-resources'],
};

/**
 * The IPVS agent's `drain` parameter takes real servers out of service, which is operating, as long as it only lists
 * addresses.
 */
const isDrainList = ({ kind, value: resource }: Item, { name, value = '' }: AttributeSet['pairs'][number]): boolean =>
  kind === 'primitive' &&
  traitsOf(resource.agent).feature === 'load-balancer' &&
  name === 'drain' &&
  /^[\da-f.:[\] ,]*$/i.test(value);

/** Returns the ID of the first item whose change goes beyond operating, or undefined if there is none. */
export function beyondOperating(before: Configuration, after: Configuration): string | undefined {
  const [old, now] = [before, after].map(definitions) as [Map<string, Definition>, Map<string, Definition>];
  for (const [key, { id, text }] of now) if (old.get(key)?.text !== text) return id;
  for (const [key, { id }] of old) if (!now.has(key)) return id;
  return undefined;
}

interface Definition {
  readonly id: string;
  readonly text: string;
}

/** Serializes the parts of a configuration that require the `configure` permission. */
const definitions = (configuration: Configuration): Map<string, Definition> =>
  new Map(
    fromConfiguration(configuration).flatMap((item) => {
      if (item.kind === 'constraint' && isTemporary(item.id) && item.value.kind === 'location') return [];
      const text = JSON.stringify(withoutFree(item));
      return text === undefined ? [] : [[keyOf(item.kind, item.id), { id: item.id, text }]];
    }),
  );

/** Strips the operational attributes from an item. Returns undefined if nothing else is left. */
function withoutFree(item: Item): unknown {
  const isOperation = (owner: string): boolean => owner !== item.id && item.kind !== 'node';
  const { value } = mapSets(item, (set, kind, owner) => {
    if (kind === 'parameters' && !isOperation(owner))
      return { ...set, pairs: set.pairs.filter((pair) => !isDrainList(item, pair)) };
    const names = free[kind];
    if (names === undefined || (kind === 'meta' && isOperation(owner))) return set;
    const pairs = set.pairs.filter(({ name, idRef }) => idRef !== undefined || !names.includes(name ?? ''));
    return pairs.length === set.pairs.length ? set : { ...set, pairs };
  });
  const rest = withoutEmptySets(value);
  if (item.kind === 'options') return (rest as AttributeSet).pairs.length === 0 ? undefined : rest;
  // Setting the first attribute of a node that has just joined also creates its entry.
  if (item.kind === 'node') {
    const { attributes, utilization, ...others } = rest as { attributes: unknown[]; utilization: unknown[] };
    const isBare =
      attributes.length + utilization.length === 0 && Object.keys(others).every((key) => /^(?:id|name)$/.test(key));
    if (isBare) return undefined;
  }
  return rest;
}

function withoutEmptySets(value: unknown): unknown {
  const fields = Object.entries(value as object).map(([name, field]: [string, unknown]) => {
    if (!['meta', 'attributes', 'parameters'].includes(name) || !Array.isArray(field)) return [name, field] as const;
    return [
      name,
      (field as AttributeSet[]).filter(({ pairs, idRef }) => pairs.length > 0 || idRef !== undefined),
    ] as const;
  });
  return Object.fromEntries(fields);
}
