/**
 * Finds the services that a resource needs in order to start, and that are down. An asymmetric order leaves a running
 * instance alone in that case, so nothing else may stop it either: it could not start again.
 */
import { servicesOfConfiguration } from '@systole/cib';
import type { OrderRelation, Relations } from '../constraints/relations.ts';
import { type ClusterState, type Instance, topOf } from '../observe/cluster-state.ts';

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

/** Returns the names of the services. `tops` are top-level resources. */
export function neededServicesDown(
  { cib }: ClusterState,
  { orders }: Relations,
  tops: readonly Instance[],
): readonly string[] {
  const isOwn = (one: Instance): boolean => tops.includes(topOf(one, true));
  const awaited = orders
    .filter(({ kind, isSymmetric, thenAction }) => kind === 'mandatory' && !isSymmetric && thenAction === 'start')
    .filter((order) => order.then.some(isOwn))
    .flatMap(awaitedBy)
    .filter((one) => !isOwn(one))
    .map((one) => topOf(one, true).configId);
  if (awaited.length === 0) return [];
  const services = servicesOfConfiguration(cib.configuration);
  return [...new Set(awaited.map((id) => services.find(({ ids }) => ids.includes(id))?.name ?? id))];
}
