/** Which constraints apply to a resource, and which nodes they make eligible for placement and for probes. */
import type { Constraints, LocationRelation } from '../constraints/relations.ts';
import {
  type ClusterState,
  type Instance,
  type Node,
  none,
  type PrimitiveInstance,
  topOf,
} from '../observe/cluster-state.ts';

type Locations = Pick<Constraints, 'locationsOf'>;

/** The relations of a resource and of its ancestors, outermost first. */
export function inherited<T>(relations: ReadonlyMap<Instance, readonly T[]>, instance: Instance): readonly T[] {
  const own = relations.get(instance) ?? none;
  const outer = instance.parent === undefined ? none : inherited(relations, instance.parent);
  if (outer.length === 0) return own;
  return own.length === 0 ? outer : [...outer, ...own];
}

/** The resource runs inside a bundle's containers. */
export function isBundled(instance: Instance): boolean {
  const top = topOf(instance, false);
  return top.kind === 'clone' && top.parent !== undefined;
}

export const isReplicaConnection = (instance: Instance): boolean =>
  instance.kind === 'primitive' && instance.replica?.remote === instance;

/** A bundle's locations choose hosts, so they do not apply to what runs in its containers or connects to them. */
export function locationsFor({ locationsOf }: Locations, instance: Instance): readonly LocationRelation[] {
  const all = inherited(locationsOf, instance);
  if (all.length === 0) return all;
  const ignoresBundle = isBundled(instance) || isReplicaConnection(instance);
  return all.filter(({ role, resource }) => role === undefined && !(ignoresBundle && resource.kind === 'bundle'));
}

const scoreIndexes = new WeakMap<LocationRelation, ReadonlyMap<Node, number>>();

/** Undefined if the location does not match the node. */
export function locationScore(location: LocationRelation, node: Node): number | undefined {
  const { scores } = location;
  if (scores.length <= 1) return scores[0]?.node === node ? scores[0].score : undefined;
  let index = scoreIndexes.get(location);
  if (index === undefined) scoreIndexes.set(location, (index = new Map(scores.map((one) => [one.node, one.score]))));
  return index.get(node);
}

/** A container's node belongs to its replica. In an opt-in cluster, any other node needs a location constraint. */
export function isAllowed(state: ClusterState, constraints: Locations, instance: Instance, node: Node): boolean {
  const replica = node.connection?.replica;
  if (replica !== undefined) return replica.child === instance || replica.child?.parent === instance;
  if (isBundled(instance) || node.connection?.isRemoved === true) return false;
  if (state.options.isSymmetric || (instance.kind === 'primitive' && instance.connectedNode?.kind === 'guest'))
    return true;
  return locationsFor(constraints, instance).some((location) => locationScore(location, node) !== undefined);
}

/** The nodes that notifications report as available to a clone. For a bundled clone, they include possible hosts. */
export function advertisedNodes(state: ClusterState, constraints: Constraints, clone: Instance): readonly Node[] {
  const locations = locationsFor(constraints, clone);
  return state.nodes.filter((node) => {
    if (node.connection?.isRemoved === true) return false;
    // The list ignores scores, so a ban names a node as any location does.
    if (clone.bans.some((ban) => (ban.node ?? node) === node)) return true;
    if (node.connection?.replica !== undefined) return isAllowed(state, constraints, clone, node);
    if (locations.some((location) => locationScore(location, node) !== undefined)) return true;
    return state.options.isSymmetric && !(node.isOnline && !node.isUnclean && isExcluded(locations, node));
  });
}

/** Whether `resource-discovery=exclusive` confines the resource to other nodes. */
export function isExcluded(locations: readonly LocationRelation[], node: Node): boolean {
  const exclusive = locations.filter(({ discovery }) => discovery === 'exclusive');
  return exclusive.length > 0 && exclusive.every((location) => locationScore(location, node) === undefined);
}

export function mayProbe(constraints: Constraints, instance: Instance, node: Node): boolean {
  const locations = locationsFor(constraints, instance);
  if (locations.some(({ discovery }) => discovery === 'exclusive')) return !isExcluded(locations, node);
  return !locations.some((location) => location.discovery === 'never' && locationScore(location, node) !== undefined);
}

/** The remote or guest node that the resource's `container` meta attribute refers to. */
export function enclosingNode({ launcher, isConnection }: PrimitiveInstance): Node | undefined {
  if (launcher === undefined || isConnection) return undefined;
  return launcher.connectedNode ?? launcher.launched.find((inner) => inner.isConnection)?.connectedNode;
}
