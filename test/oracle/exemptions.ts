/** The services that the configuration itself keeps from obeying their constraints. The laws still apply to all others. */
import type { PaperCluster } from './cluster.ts';
import { bothDirections, isActivation, isPerNode, type Order, type Service, servicesIn, type World } from './model.ts';
import { nodesOf, pinnedIn, roleAfter } from './reference.ts';

const mandatoryOrders = ({ relations }: PaperCluster): readonly Order[] =>
  relations.flatMap((one) => (one.kind === 'order' && one.isMandatory ? bothDirections(one) : []));

/** "Start A, then stop B" keeps B where it is while A cannot start, whatever else the configuration asks for. */
const holdsBack = (world: World, one: Order): boolean =>
  isActivation(one.firstVerb) &&
  !isActivation(one.laterVerb) &&
  nodesOf(world, one.later, one.laterVerb === 'demote' ? 'Promoted' : undefined, 'any').length > 0 &&
  nodesOf(world, one.first, roleAfter(one.firstVerb), 'whole').length < (isPerNode(one) ? Infinity : 1);

/** Adds the services whose actions wait for those of the given ones, or that are placed relative to them. */
function withWaiting(services: Iterable<Service>, cluster: PaperCluster): ReadonlySet<Service> {
  const found = new Set(services);
  const orders = mandatoryOrders(cluster);
  for (const service of found) {
    for (const { first, later } of orders) if (first === service) found.add(later);
    for (const one of cluster.relations)
      if (one.kind === 'colocation' && !Number.isFinite(one.score) && servicesIn(one).includes(service))
        for (const other of servicesIn(one)) found.add(other);
  }
  return found;
}

/** Those that an order holds back. So does an order that waits for an action of a service in maintenance that cannot stay. */
export function heldBackIn(cluster: PaperCluster): ReadonlySet<Service> {
  const { world } = cluster;
  const held = mandatoryOrders(cluster).filter((one) => holdsBack(world, one));
  const pinned = pinnedIn(world, cluster);
  const displaced = [...pinned].filter((one) => !cluster.inMaintenance.has(one) && cluster.mayHaveToLeave(one));
  return withWaiting([...held.map(({ later }) => later), ...displaced], cluster);
}

export const stuckIn = (cluster: PaperCluster): ReadonlySet<Service> =>
  heldBackIn(cluster).union(cluster.inMaintenance);
