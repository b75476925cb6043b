/** `--needs` orders a service after the address of a hot standby. That can start without an instance, so the order implies a second one. */
import { constraintPurpose, servicesOfConfiguration } from '@systole/cib';
import type { ClusterState } from '../observe/cluster-state.ts';
import { isHotStandby, isRunningOn } from '../observe/hot-standby.ts';
import type { OrderRelation } from './relations.ts';

/** The order exists only while no instance is running, so that a slow start on another node does not delay a failover. */
export function neededInstances(
  { cib, roots }: ClusterState,
  orders: readonly OrderRelation[],
): readonly OrderRelation[] {
  const standbys = roots
    .filter(isHotStandby)
    .filter((clone) => !clone.activeNodes.some((node) => !node.isUnclean && isRunningOn(clone, node)));
  if (standbys.length === 0) return [];
  const needs = new Set(
    cib.configuration.constraints.flatMap((one) => (constraintPurpose(one) === 'needs' ? one.id : [])),
  );
  if (needs.size === 0) return [];
  const services = servicesOfConfiguration(cib.configuration);
  return orders
    .filter(({ id, kind, isSymmetric }) => needs.has(id) && kind === 'mandatory' && !isSymmetric)
    .flatMap((order) => {
      const needed = services.find(({ addressTops }) => order.first.some(({ id }) => addressTops.includes(id)));
      const clone = standbys.find(({ id }) => id === needed?.name);
      return clone === undefined ? [] : { ...order, first: clone.children, quorum: 1 };
    });
}
