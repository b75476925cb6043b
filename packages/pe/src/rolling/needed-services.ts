/**
 * Finds the services that a resource needs in order to start, and that are down. An asymmetric order leaves a running
 * instance alone in that case, so nothing else may stop it either: it could not start again.
 */
import { servicesOfConfiguration } from '@systole/cib';
import type { OrderRelation, Relations } from '../constraints/relations.ts';
import { type ClusterState, type Instance, primitivesOf, topOf } from '../observe/cluster-state.ts';

function isUp(instance: Instance, mustBePromoted: boolean): boolean {
  const isChildUp = (child: Instance): boolean => isUp(child, mustBePromoted);
  if (instance.kind === 'group') return instance.children.every(isChildUp);
  if (instance.kind !== 'primitive') return instance.children.some(isChildUp);
  return (
    instance.targetRole !== 'Stopped' &&
    instance.copies.some(
      ({ node, role, failure, pending }) =>
        !node.isUnclean &&
        failure === undefined &&
        !['start', 'stop'].includes(pending?.operation ?? '') &&
        (!mustBePromoted || role === 'Promoted'),
    )
  );
}

function awaitedBy({ first, firstAction, quorum = first.length }: OrderRelation): readonly Instance[] {
  if (firstAction !== 'start' && firstAction !== 'promote') return [];
  const down = first.filter((one) => !isUp(one, firstAction === 'promote'));
  return first.length - down.length < quorum ? down : [];
}

/** Returns the names of the services. An order on another member of a resource's group does not count. */
export function neededServicesDown(
  { cib }: ClusterState,
  { orders }: Relations,
  resources: readonly Instance[],
): readonly string[] {
  const tops = resources.map((one) => topOf(one, true));
  const primitives = new Set(resources.flatMap(primitivesOf));
  const isOwn = (one: Instance): boolean => tops.includes(topOf(one, true));
  const awaited = orders
    .filter(({ kind, isSymmetric, thenAction }) => kind === 'mandatory' && !isSymmetric && thenAction === 'start')
    .filter((order) => order.then.flatMap(primitivesOf).some((one) => primitives.has(one)))
    .flatMap(awaitedBy)
    .filter((one) => !isOwn(one))
    .map((one) => topOf(one, true).configId);
  if (awaited.length === 0) return [];
  const services = servicesOfConfiguration(cib.configuration);
  return [...new Set(awaited.map((id) => services.find(({ ids }) => ids.includes(id))?.name ?? id))];
}
