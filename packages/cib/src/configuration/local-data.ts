/** Where a service's data is: on the own disk of the node that `data-node` names, and on the mounts that `data-mounts` names. */
import type { Configuration } from '../model/configuration.ts';
import type { Resource } from '../model/resources.ts';
import { metaAttribute, unconditionalValues } from '../options/read.ts';

/** Whether these effective meta attributes allow that a resource has local data. */
export const mayHaveLocalData = (meta: ReadonlyMap<string, string>): boolean =>
  ['auto', 'local'].includes(metaAttribute(meta, 'data-storage'));

/** The mounts without which a resource with these effective meta attributes must not start. */
export function dataMountsIn(meta: ReadonlyMap<string, string>): readonly string[] {
  const points = meta.get('data-mounts') ?? '';
  const hasData = mayHaveLocalData(meta) || metaAttribute(meta, 'data-storage') === 'shared';
  return points !== '' && hasData ? points.split(/:(?=\/)/u) : [];
}

export interface DataRecord {
  /** The top-level resource. */
  readonly service: string;
  /** The only node on which it may run. */
  readonly node: string | undefined;
  readonly mounts: readonly string[];
  /** The storage that the operator has declared. Undefined if the cluster has found the data. */
  readonly declared: 'local' | 'shared' | undefined;
}

interface Member {
  readonly id: string;
  /** The top-level resource. */
  readonly service: string;
  /** The effective meta attributes. */
  readonly meta: ReadonlyMap<string, string>;
}

/** The primitives outside clones and bundles, of which each instance has its own data. */
function singleCopiesOf({ resources, resourceDefaults }: Configuration): readonly Member[] {
  const visit = (resource: Resource, service: string, inherited: ReadonlyMap<string, string>): readonly Member[] => {
    const meta =
      resource.meta.length === 0 ? inherited : new Map([...inherited, ...unconditionalValues(resource.meta)]);
    if (resource.kind === 'group') return resource.members.flatMap((member) => visit(member, service, meta));
    return resource.kind === 'primitive' ? [{ id: resource.id, service, meta }] : [];
  };
  const defaults = unconditionalValues(resourceDefaults);
  return resources.flatMap((top) => visit(top, top.id, defaults));
}

/** By primitive, if it has a node or mounts. */
export function dataRecordsOf(configuration: Configuration): ReadonlyMap<string, DataRecord> {
  const found = new Map<string, DataRecord>();
  for (const { id, service, meta } of singleCopiesOf(configuration)) {
    if (!meta.has('data-node') && !meta.has('data-mounts')) continue;
    const [node, mounts] = [(mayHaveLocalData(meta) && meta.get('data-node')) || undefined, dataMountsIn(meta)];
    const declared = (['local', 'shared'] as const).find((one) => one === metaAttribute(meta, 'data-storage'));
    if (node !== undefined || mounts.length > 0) found.set(id, { service, node, mounts, declared });
  }
  return found;
}

/** Whether the operator has declared that this primitive keeps no data. */
export const declaresNoData = (configuration: Configuration, id: string): boolean =>
  singleCopiesOf(configuration).some((one) => one.id === id && metaAttribute(one.meta, 'data-storage') === 'none');

export type DataNode = Pick<DataRecord, 'service'> & { readonly node: string };

/** By primitive, the only node on which it may run. */
export const dataNodesOf = (configuration: Configuration): ReadonlyMap<string, DataNode> =>
  new Map(
    dataRecordsOf(configuration)
      .entries()
      .flatMap(([id, { service, node }]) => (node === undefined ? [] : [[id, { service, node }] as const])),
  );

/** The node that has the local data of a service. */
export const dataNodeOf = (configuration: Configuration, service: string): string | undefined =>
  dataNodesOf(configuration)
    .values()
    .find((one) => one.service === service)?.node;
