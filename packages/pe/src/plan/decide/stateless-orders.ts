/**
 * Orders between stateless resources and others. They apply in full, except while the others wait for fencing or quorum:
 * that wait must not take a stateless service down, or delay its failover.
 */
import { postponesActions } from '@systole/cib';
import { lacksFencing } from '../../configuration/options.ts';
import type { OrderRelation } from '../../constraints/relations.ts';
import { type ClusterState, type Instance, type Node, primitivesOf } from '../../observe/cluster-state.ts';
import type { Dependency } from './dependency.ts';
import type { Situation } from './situation.ts';

/** All parts of a group or clone are stateless, or none is. */
export const isStateless = (instance: Instance): boolean => primitivesOf(instance)[0]?.recoveryClass === 'stateless';

const hasState = (instance: Instance): boolean => !isStateless(instance);

const hasWaits = ({ nodes }: ClusterState): boolean =>
  nodes.some(({ isUnclean, status }) => isUnclean || status?.other?.[postponesActions] !== undefined);

/** While part of the plan has to wait, an optional order applies only among stateless resources, and among the others. */
export function withoutOptionalWaits(state: ClusterState, orders: readonly OrderRelation[]): readonly OrderRelation[] {
  if (!hasWaits(state)) return orders;
  return orders.flatMap((order) => {
    const { kind, quorum, first, then } = order;
    if (kind !== 'optional' || quorum !== undefined || ![...first, ...then].some(isStateless)) return order;
    return [isStateless, hasState]
      .map((belongs) => ({ ...order, first: first.filter(belongs), then: then.filter(belongs) }))
      .filter((part) => part.first.length > 0 && part.then.length > 0);
  });
}

/** An interleaved instance without a partner depends on the clone that should provide one. */
const prerequisitesOf = ({ first, defect }: Dependency): readonly Instance[] =>
  defect !== undefined && 'other' in defect ? [defect.other] : first;

/** The nodes on which the prerequisites have the role that the dependency requires. */
export const providersOf = (dependency: Dependency): readonly Node[] =>
  prerequisitesOf(dependency)
    .flatMap(primitivesOf)
    .flatMap(({ copies }) => copies)
    .filter(({ role }) => dependency.firstVerb !== 'promote' || role === 'Promoted')
    .map(({ node }) => node);

/** Whether a stateless resource stops with a prerequisite that has state. */
export const followsState = (dependency: Dependency): boolean =>
  (dependency.strength === 'lifetime' || dependency.strength === 'presence') &&
  dependency.then.some(isStateless) &&
  prerequisitesOf(dependency).some(hasState);

/**
 * A prerequisite that the cluster can neither stop nor recover, for lack of fencing or quorum, does not stop a stateless
 * resource. It still prevents its start.
 */
export function sparingStateless({ state }: Situation, dependency: Dependency): readonly Dependency[] {
  if (!followsState(dependency)) return [dependency];
  const lacksQuorum = !state.hasQuorum && state.options.noQuorumPolicy !== 'ignore';
  const isOutOfReach =
    lacksFencing(state.options) || (lacksQuorum && !providersOf(dependency).some(({ isOnline }) => isOnline));
  if (!isOutOfReach) return [dependency];
  const { then } = dependency;
  const spared: Dependency = { ...dependency, then: then.filter(isStateless), strength: 'precondition' };
  return then.every(isStateless) ? [spared] : [spared, { ...dependency, then: then.filter(hasState) }];
}
