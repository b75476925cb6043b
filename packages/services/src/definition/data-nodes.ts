/**
 * Decides which `data-node` and `data-mounts` attributes one node writes. A service is bound to the node that runs it as soon as its data is known to
 * be local, because that node cannot report anything once it has failed.
 */
import {
  type Cib,
  type Configuration,
  conflictingProcedures,
  dataRecordsOf,
  resourceKey,
  resourcesWithin,
  servicesOfConfiguration,
} from '@systole/cib';
import { localDataIn } from '@systole/diagnostics/findings/local-data';
import type { Draft } from '@systole/language/draft/draft';
import { assign, edited } from './draft-edits.ts';
import { metaOf } from './layout.ts';
import { type DataMount, type ObservedData, storageOf } from '../state/service-data.ts';

export interface NodeKnowledge {
  readonly self: string;
  /** What this node has found during the latest run of each primitive. */
  readonly observed: readonly ObservedData[];
  /** The nodes on which a primitive is active. */
  readonly hostsOf: (primitive: string) => readonly string[];
  /** The mounts on which a primitive that is running here has its data. */
  readonly mountsOf: (primitive: string) => readonly DataMount[];
}

export interface DataNodeChange {
  readonly service: string;
  /** Undefined if the service is no longer bound to a node. */
  readonly node: string | undefined;
}

interface DataMountChange {
  readonly service: string;
  readonly primitive: string;
  readonly mounts: readonly string[];
}

export interface DataRecordChanges {
  readonly nodes: readonly DataNodeChange[];
  readonly mounts: readonly DataMountChange[];
}

export function dataRecordChanges(cib: Cib, knowledge: NodeKnowledge): DataRecordChanges {
  // A procedure that changes the service may have to restore the attributes as it has found them.
  const isFree = ({ service }: { readonly service: string }): boolean =>
    !conflictingProcedures(cib.status, {
      kind: 'service-set',
      scope: { service, keys: [resourceKey(service)] },
    }).some(({ kind }) => kind.startsWith('service-'));
  const nodes = dataNodeChanges(cib, knowledge).filter(isFree);
  return {
    nodes,
    mounts: dataMountChanges(withDataRecordChanges(cib.configuration, { nodes, mounts: [] }), knowledge).filter(isFree),
  };
}

/** Mounts are only added, and only those of the kind that holds the service's data: it may also write elsewhere, such as to a backup share. */
function dataMountChanges(
  configuration: Configuration,
  { self, observed, mountsOf }: NodeKnowledge,
): readonly DataMountChange[] {
  const records = dataRecordsOf(configuration);
  return servicesOfConfiguration(configuration).flatMap(({ name: service, servers }) =>
    servers.flatMap((primitive) => {
      const found = mountsOf(primitive);
      if (found.length === 0) return [];
      const { node, mounts = [] } = records.get(primitive) ?? {};
      const own = observed.filter(({ resource }) => servers.includes(resource));
      const isShared = node === undefined && storageOf(configuration, service, own)?.storage === 'shared';
      if (node !== self && !isShared) return [];
      const added = found.flatMap((one) => (one.isShared === isShared && !mounts.includes(one.point) ? one.point : []));
      return added.length === 0 ? [] : { service, primitive, mounts: [...mounts, ...added].toSorted() };
    }),
  );
}

function dataNodeChanges(cib: Cib, { self, observed, hostsOf }: NodeKnowledge): readonly DataNodeChange[] {
  const { configuration, status } = cib;
  const holders = localDataIn(cib);
  const areAllOnline = configuration.nodes.every(
    ({ name, type = 'member' }) =>
      type !== 'member' || status.nodes.some((one) => (one.name ?? one.id) === name && one.inCluster === 'true'),
  );
  const tops = new Map(configuration.resources.map((one) => [one.id, one]));
  return servicesOfConfiguration(configuration).flatMap(({ name: service, servers }): readonly DataNodeChange[] => {
    const top = tops.get(service);
    if (top?.kind !== 'primitive' && top?.kind !== 'group') return [];
    const [recorded] = resourcesWithin(top).flatMap((one) => metaOf(one, 'data-node') || []);
    const hosts = servers.flatMap(hostsOf);
    const isHere = hosts.length > 0 && hosts.every((host) => host === self);
    const own = isHere ? observed.filter(({ resource }) => servers.includes(resource)) : [];
    const { storage, isInferred = false } = storageOf(configuration, service, own) ?? {};
    if (recorded !== undefined) {
      // Finding nothing proves nothing, because a service may open its files only briefly.
      const hasMoved =
        (storage === 'shared' || storage === 'replicated') &&
        own.every(({ directories = [] }) => directories.every((one) => one.storage !== 'local'));
      const allowsDuplicates = storage === undefined && metaOf(top, 'data-storage') !== 'local';
      const isReleased = allowsDuplicates || (isInferred ? hasMoved : storage !== undefined && storage !== 'local');
      return isReleased ? [{ service, node: undefined }] : [];
    }
    if (isHere) return storage === 'local' ? [{ service, node: self }] : [];
    // A stopped service cannot be inspected. An offline node may have newer data.
    const marked = new Set(servers.flatMap((id) => holders.get(id) ?? []));
    const isOnlyHolder = hosts.length === 0 && areAllOnline && marked.size === 1 && marked.has(self);
    return isOnlyHolder && storage === 'unknown' ? [{ service, node: self }] : [];
  });
}

/** Only the top-level resource has the attribute, so that its addresses stay with it. */
export function assignDataNode(draft: Draft, ids: readonly string[], { service, node }: DataNodeChange): void {
  for (const id of ids) assign(draft, id, 'meta', 'data-node', id === service ? node : undefined);
}

export function withDataRecordChanges(
  configuration: Configuration,
  { nodes, mounts }: DataRecordChanges,
): Configuration {
  if (nodes.length + mounts.length === 0) return configuration;
  const ids = new Map(servicesOfConfiguration(configuration).map((one) => [one.name, one.ids]));
  return edited(configuration, (draft) => {
    for (const change of nodes) {
      const own = ids.get(change.service) ?? [];
      assignDataNode(draft, own, change);
      // The data has left the disks of that node.
      if (change.node === undefined) for (const id of own) assign(draft, id, 'meta', 'data-mounts', undefined);
    }
    for (const change of mounts) assign(draft, change.primitive, 'meta', 'data-mounts', change.mounts.join(':'));
  });
}
