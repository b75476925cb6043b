/**
 * The record of where a service's data is: its `data-node` and `data-mounts`. It describes disks, which a change of the configuration
 * does not change, so only the `service` commands may drop or alter it. It follows a resource that is renamed, or removed and created again.
 */
import {
  allPrimitives,
  type Configuration,
  type DataRecord,
  dataRecordsOf,
  type Primitive,
  type Resource,
  resourcesWithin,
  rotationMetaName,
  traitsOf,
  unconditionalValues,
  unfinishedOnceMetaName,
  unfinishedOnceOf,
  versionKinds,
  versionMetaNames,
  versionsOf,
  withAssignment,
} from '@systole/cib';
import { identityOf } from '../model/identity.ts';

/** A record that a configuration omits or contradicts. */
export interface LostRecord {
  readonly top: Resource;
  readonly primitive: Primitive;
  readonly record: DataRecord;
  /** What the configuration has instead. */
  readonly given: DataRecord | undefined;
  /** The resource is not in the live configuration, and the record comes from the history. */
  readonly isRemoved: boolean;
}

/** @param earlier The configurations before `live`, newest first. */
export function lostRecords(
  live: Configuration,
  wanted: Configuration,
  earlier: Iterable<Configuration> = [],
): readonly LostRecord[] {
  const [current, records] = [dataRecordsOf(live), dataRecordsOf(wanted)];
  const existing = new Set(allPrimitives(live.resources).map(({ id }) => id));
  const all = allPrimitives(wanted.resources);
  const added = all.filter(({ id }) => !existing.has(id));
  const kept = new Set(all.flatMap(({ id }) => (existing.has(id) ? id : [])));
  const renamed = inheritedRecords(added, kept, [live]);
  const removed = inheritedRecords(
    added.filter(({ id }) => !renamed.has(id)),
    kept,
    earlier,
  );
  const isNode = (node: string): boolean => wanted.nodes.some(({ name }) => name === node);
  return wanted.resources.flatMap((top) =>
    allPrimitives([top]).flatMap((primitive) => {
      const { id } = primitive;
      const [record, given] = [current.get(id) ?? renamed.get(id) ?? removed.get(id), records.get(id)];
      if (record === undefined || traitsOf(primitive.agent).isAddress) return [];
      const { node, mounts } = record;
      const isRemoved = removed.has(id);
      // The data of a removed service leaves with its node, and each instance of a new clone has its own.
      if (isRemoved && node !== undefined && (!isNode(node) || top.kind === 'clone' || top.kind === 'bundle'))
        return [];
      const isKept = (node === undefined || given?.node === node) && mounts.every((one) => given?.mounts.includes(one));
      return isKept ? [] : { top, primitive, record, given, isRemoved };
    }),
  );
}

const keyOf = (primitive: Primitive): string => identityOf(primitive) ?? primitive.id;

/** By added primitive, the record of its latest predecessor, or undefined if that had none. One that is `kept` has no successor. */
function inheritedRecords(
  added: readonly Primitive[],
  kept: ReadonlySet<string>,
  configurations: Iterable<Configuration>,
): ReadonlyMap<string, DataRecord | undefined> {
  const found = new Map<string, DataRecord | undefined>();
  const pending = Map.groupBy(added, keyOf);
  if (pending.size === 0) return found;
  for (const configuration of configurations) {
    let records: ReadonlyMap<string, DataRecord> | undefined;
    for (const old of allPrimitives(configuration.resources).filter(({ id }) => !kept.has(id))) {
      const key = keyOf(old);
      for (const { id } of pending.get(key) ?? [])
        found.set(id, (records ??= dataRecordsOf(configuration)).get(old.id));
      pending.delete(key);
    }
    if (pending.size === 0) break;
  }
  return found;
}

/** Whether the operator declares other storage for data that the cluster has only found, or for a service that was removed. */
export const isCorrected = ({ top, record, isRemoved }: LostRecord, { resourceDefaults }: Configuration): boolean =>
  (record.declared === undefined || isRemoved) &&
  [...resourcesWithin(top).map(({ meta }) => meta), resourceDefaults].some((meta) =>
    ['none', 'shared', 'replicated'].includes(unconditionalValues(meta).get('data-storage') ?? ''),
  );

const withMeta = <R extends Resource>(resource: R, values: Readonly<Record<string, string | undefined>>): R => ({
  ...resource,
  meta: Object.entries(values).reduce((sets, [name, value]) => withAssignment(sets, { name, value }), resource.meta),
});

/** The current versions of a service describe the nodes' disks too. Only a publish or a deploy replaces them. */
function withVersions(live: Configuration, wanted: Configuration): Configuration {
  const versions = versionsOf(live);
  if (versions.size === 0 && versionsOf(wanted).size === 0) return wanted;
  const isRetired = (name: string, service: string): boolean =>
    name === versionMetaNames.release && live.resources.some(({ id }) => id === service);
  const resources = wanted.resources.map((top) => {
    const meta = unconditionalValues(top.meta);
    const lost = versionKinds
      .map((kind) => [versionMetaNames[kind], versions.get(top.id)?.[kind]] as const)
      .filter(([name, version]) => (version !== undefined || isRetired(name, top.id)) && meta.get(name) !== version);
    return lost.length === 0 ? top : withMeta(top, Object.fromEntries(lost));
  });
  return { ...wanted, resources };
}

/** So does the record of an interrupted migration, which an earlier configuration may also have after the operator has resolved it. */
function withUnfinishedOnce(live: Configuration, wanted: Configuration): Configuration {
  const records = new Map(live.resources.map((top) => [top.id, unfinishedOnceOf(top)]));
  const differs = (top: Resource): boolean => records.has(top.id) && records.get(top.id) !== unfinishedOnceOf(top);
  if (!wanted.resources.some(differs)) return wanted;
  const resources = wanted.resources.map((top) =>
    differs(top) ? withMeta(top, { [unfinishedOnceMetaName]: records.get(top.id) }) : top,
  );
  return { ...wanted, resources };
}

/** An undo must not bring back a revoked password. */
function withRotations({ resources: live }: Configuration, wanted: Configuration): Configuration {
  const rotationOf = (top: Resource | undefined): string | undefined =>
    unconditionalValues(top?.meta ?? []).get(rotationMetaName);
  const resources = wanted.resources.map((top) => {
    const rotation = top.kind === 'clone' ? rotationOf(live.find(({ id }) => id === top.id)) : undefined;
    return rotation === undefined || rotation === rotationOf(top)
      ? top
      : withMeta(top, { [rotationMetaName]: rotation });
  });
  return resources.every((top, index) => top === wanted.resources[index]) ? wanted : { ...wanted, resources };
}

/** Gives a configuration that replaces `live` the records that it would lose. */
export function withDataRecords(
  live: Configuration,
  replacement: Configuration,
  earlier?: Iterable<Configuration>,
): Configuration {
  const wanted = withUnfinishedOnce(live, withVersions(live, withRotations(live, replacement)));
  const lost = Map.groupBy(lostRecords(live, wanted, earlier), ({ top }) => top);
  if (lost.size === 0) return wanted;
  const resources = wanted.resources.map((top): Resource => {
    const own = lost.get(top) ?? [];
    const [first] = own;
    if (first === undefined) return top;
    const withMounts = (one: Primitive): Primitive => {
      const { record } = own.find(({ primitive }) => primitive === one) ?? {};
      return record === undefined ? one : withMeta(one, { 'data-mounts': record.mounts.join(':') || undefined });
    };
    const place = { 'data-node': first.record.node, 'data-storage': first.record.declared };
    if (top.kind === 'primitive') return withMeta(withMounts(top), place);
    if (top.kind !== 'group') return top;
    const inherited = { 'data-node': undefined, 'data-storage': undefined };
    return { ...withMeta(top, place), members: top.members.map((one) => withMeta(withMounts(one), inherited)) };
  });
  return { ...wanted, resources };
}
