/** The dependencies that order and colocation constraints create. */
import { type Action, INFINITY } from '@systole/cib';
import type { ColocationRelation, OrderRelation, RoleFilter } from '../../constraints/relations.ts';
import { type Instance, isReplicated, type Node, primitivesOf, topOf } from '../../observe/cluster-state.ts';
import { tailOf } from '../../placement/links.ts';
import { type Dependency, dependency, type Strength } from './dependency.ts';
import type { Situation } from './situation.ts';
import { sparingStateless, withoutOptionalWaits } from './stateless-orders.ts';
import { isActivation } from './verbs.ts';

export function configuredDependencies(situation: Situation): readonly Dependency[] {
  const { orders, colocations } = situation.constraints;
  return [
    ...withoutOptionalWaits(situation.state, orders)
      .flatMap((order) => fromOrder(situation, isInsideOut(situation, order) ? { ...order, kind: 'optional' } : order))
      .flatMap((one) => sparingStateless(situation, one)),
    ...colocations.filter(({ dependent }) => dependent.isManaged).flatMap((one) => fromColocation(situation, one)),
  ];
}

/** A resource in a guest cannot start before the guest's own machine, or stop after it. Such an order is only reported. */
function isInsideOut({ targetOf }: Situation, { first, then, firstAction, thenAction }: OrderRelation): boolean {
  if (first.length !== 1 || then.length !== 1 || firstAction !== thenAction) return false;
  const [inner, outer] = isActivation(firstAction) ? [first[0], then[0]] : [then[0], first[0]];
  if (inner?.kind !== 'primitive') return false;
  const node = isActivation(firstAction) ? targetOf(inner) : inner.activeNodes[0];
  return node?.connection?.launcher === outer;
}

function strengthOf(order: OrderRelation): Strength {
  const { kind, isSymmetric, isInverse, quorum, first, firstAction, thenAction } = order;
  // `clone-min` is a requirement of the clone, whatever the kind of the constraint.
  const hasCloneMin = quorum !== undefined && first[0]?.parent?.kind === 'clone';
  if (kind !== 'mandatory' && !hasCloneMin) return 'none';
  // A constraint that was written about stops does not make one resource's start a condition for the other's.
  if (isInverse && isActivation(firstAction)) return 'none';
  // Only a running resource can be relied on, and only a running resource can rely on one. A stop is just an event.
  if (!isSymmetric || isInverse || !isActivation(firstAction) || !isActivation(thenAction)) return 'precondition';
  return quorum === undefined ? 'lifetime' : 'presence';
}

const isInterleaved = (instance: Instance): boolean =>
  instance.kind === 'clone'
    ? instance.isInterleaved
    : instance.kind === 'bundle' && instance.meta.get('interleave') === 'true';

function fromOrder(situation: Situation, order: OrderRelation): readonly Dependency[] {
  const { first, firstAction, then, thenAction, isInverse, quorum } = order;
  const firmness = order.kind === 'mandatory' ? 'configured' : 'optional';
  const whole = { ...dependency([first, firstAction], [then, thenAction], strengthOf(order), firmness), quorum };
  if (first[0] !== undefined && (quorum ?? 0) > first.length)
    return [{ ...whole, defect: { type: 'lacks', other: topOf(first[0], false), verb: firstAction } }];
  // Existing clusters rely on the dependents of a cloned group starting and running below its `clone-min`.
  if (quorum !== undefined && first[0]?.kind === 'group' && first[0].parent !== undefined)
    return [{ ...whole, strength: order.kind === 'mandatory' ? 'precondition' : 'none', quorum: 1 }];
  const mayInterleave = whole.strength !== 'none' && quorum === undefined && order.isClusterWide !== true;
  if (!mayInterleave || !(isInverse ? first : then).some(isInterleaved)) return [whole];
  // Interleaving narrows what an instance requires to its own node. The clones are still ordered as a whole.
  const requirements = first.flatMap((one) =>
    then.flatMap((other) => {
      const pair = dependency([one, firstAction], [other, thenAction], whole.strength);
      const isPerNode = isReplicated(one) && isReplicated(other) && isInterleaved(isInverse ? one : other);
      return isPerNode ? perNode(situation, pair, one, other) : [pair];
    }),
  );
  return [{ ...whole, strength: 'none' }, ...requirements];
}

function perNode(situation: Situation, pair: Dependency, first: Instance, then: Instance): readonly Dependency[] {
  const { firstVerb, thenVerb } = pair;
  const partners = Map.groupBy(unitsOf(first, firstVerb !== 'stop'), (unit) => hostOf(situation, unit, firstVerb));
  return unitsOf(then, thenVerb === 'promote' || thenVerb === 'demote').flatMap((unit): readonly Dependency[] => {
    const host = hostOf(situation, unit, thenVerb);
    if (host === undefined) return [];
    const local = partners.get(host);
    if (local !== undefined) return [{ ...pair, first: local, then: [unit], quorum: 1, isLocal: true }];
    if (!isActivation(firstVerb)) return [];
    // An asymmetric constraint does not tie an instance to a partner, so any instance of the other clone will do.
    if (pair.strength === 'precondition') return [{ ...pair, then: [unit] }];
    // An instance that could never be promoted for lack of a partner is not started either.
    const verb = thenVerb === 'promote' ? 'start' : thenVerb;
    return [{ ...pair, first: [], then: [unit], thenVerb: verb, defect: { type: 'partnerless', other: first } }];
  });
}

/** The parts of a clone or bundle that act independently. For a bundle, these are the services or their containers. */
function unitsOf(parent: Instance, isService: boolean): readonly Instance[] {
  if (parent.kind !== 'bundle') return parent.children;
  return parent.replicas.map(({ container, child }) => (isService ? (child ?? container) : container));
}

/** The node on which a unit would perform an operation. A bundled primitive counts as being on its container's node. */
export function hostOf({ targetOf }: Situation, unit: Instance, verb: Action): Node | undefined {
  for (const primitive of primitivesOf(unit)) {
    const outer = primitive.replica?.container ?? primitive;
    const host = isActivation(verb) ? targetOf(outer) : outer.activeNodes[0];
    if (host !== undefined) return host;
  }
  return undefined;
}

const verbFor = (role: RoleFilter): Action => (role === 'Promoted' ? 'promote' : 'start');

/** Placement has put the two together. That is worthless if the primary, or its instance on that node, cannot start. */
function fromColocation(situation: Situation, colocation: ColocationRelation): readonly Dependency[] {
  const { primary, primaryRole, dependent, dependentRole, score } = colocation;
  // To avoid unpromoted instances, a resource may join the one that is about to be promoted.
  if (score <= -INFINITY && primaryRole === 'Unpromoted') return onEachNode(situation, colocation, 'Promoted');
  if (score < INFINITY) return [];
  const parts = primary.kind === 'bundle' ? primary : primitivesOf(primary);
  const whole = dependency([parts, verbFor(primaryRole)], [dependent, verbFor(dependentRole)], 'presence');
  return [...onEachNode(situation, colocation, primaryRole), { ...whole, quorum: 1 }];
}

/** Each part of the dependent needs the instances of a cloned primary that have been given its node and the role. */
function onEachNode(
  { roleOf, targetOf }: Situation,
  colocation: ColocationRelation,
  role: RoleFilter,
): readonly Dependency[] {
  const { primary, dependent, dependentRole, nodeAttribute } = colocation;
  if (primary.kind !== 'clone' || nodeAttribute !== '#uname' || dependentRole === 'Unpromoted') return [];
  const tails = primary.children.map(tailOf).flatMap(primitivesOf);
  const partners = Map.groupBy(
    tails.filter((one) => role === undefined || roleOf(one) === role),
    targetOf,
  );
  return [...Map.groupBy(primitivesOf(dependent), targetOf)].flatMap(([node, parts]) => {
    const local = node && partners.get(node);
    if (local === undefined) return [];
    const pair = dependency([local, verbFor(role)], [parts, verbFor(dependentRole)], 'presence');
    return [{ ...pair, quorum: 1, isLocal: true }];
  });
}
