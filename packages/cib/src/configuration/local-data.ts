/** A service that keeps its data on one node's own disk runs only on that node, which the meta attribute `data-node` names. */
import type { Configuration } from '../model/configuration.ts';
import type { Resource } from '../model/resources.ts';
import { metaAttribute, unconditionalValues } from '../options/read.ts';
import { withAssignment } from '../options/write.ts';
import { allPrimitives } from './primitives.ts';

/**
 * Followed by the id of a primitive, the transient attribute of a node that has found its data. The value is the Unix time in
 * milliseconds of its latest start there. It stands in for `data-node` until that has been recorded.
 */
export const localDataPrefix = '#local-data-';

/** Whether these effective meta attributes allow that a resource has local data. */
export const mayHaveLocalData = (meta: ReadonlyMap<string, string>): boolean =>
  ['auto', 'local'].includes(metaAttribute(meta, 'data-storage'));

export interface DataNode {
  /** The top-level resource. */
  readonly service: string;
  readonly node: string;
  /** The operator has said that the data is local. Otherwise the cluster has found it. */
  readonly isDeclared: boolean;
}

/** By primitive, the only node on which it may run. Each instance of a clone or bundle has its own data. */
export function dataNodesOf({ resources, resourceDefaults }: Configuration): ReadonlyMap<string, DataNode> {
  const found = new Map<string, DataNode>();
  const visit = (resource: Resource, service: string, inherited: ReadonlyMap<string, string>): void => {
    const meta =
      resource.meta.length === 0 ? inherited : new Map([...inherited, ...unconditionalValues(resource.meta)]);
    if (resource.kind === 'group') for (const member of resource.members) visit(member, service, meta);
    const node = meta.get('data-node');
    if (resource.kind === 'primitive' && node !== undefined && node !== '' && mayHaveLocalData(meta))
      found.set(resource.id, { service, node, isDeclared: meta.get('data-storage') === 'local' });
  };
  const defaults = unconditionalValues(resourceDefaults);
  for (const top of resources) visit(top, top.id, defaults);
  return found;
}

/** The node that has the local data of a service. */
export const dataNodeOf = (configuration: Configuration, service: string): string | undefined =>
  dataNodesOf(configuration)
    .values()
    .find((one) => one.service === service)?.node;

/** Gives an earlier configuration the records of `live`, because going back to it does not bring the data back. */
export function withLiveDataNodes(earlier: Configuration, live: Configuration): Configuration {
  const [homes, given] = [dataNodesOf(live), dataNodesOf(earlier)];
  const bound = <R extends Resource>(resource: R, home?: DataNode): R => ({
    ...resource,
    meta: [
      { name: 'data-node', value: home?.node },
      { name: 'data-storage', value: home?.isDeclared === true ? 'local' : undefined },
    ].reduce((sets, assignment) => withAssignment(sets, assignment), resource.meta),
  });
  const resources = earlier.resources.map((top): Resource => {
    const ids = allPrimitives([top]).map(({ id }) => id);
    const [home] = ids.flatMap((id) => homes.get(id) ?? []);
    if (home === undefined || ids.some((id) => given.get(id)?.node === home.node)) return top;
    if (top.kind === 'primitive') return bound(top, home);
    return top.kind === 'group' ? { ...bound(top, home), members: top.members.map((one) => bound(one)) } : top;
  });
  return resources.every((top, index) => top === earlier.resources[index]) ? earlier : { ...earlier, resources };
}
