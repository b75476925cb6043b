/** The documented meaning of the mandatory constraints, and an exhaustive search for a way to run more. */
import {
  type Colocation,
  type Copy,
  isActivation,
  isPerNode,
  type Order,
  type Relation,
  type Role,
  type Service,
  servicesIn,
  type Verb,
  type World,
} from './model.ts';

/** What limits placement, apart from the relations between services. */
export interface Circumstances {
  readonly relations: readonly Relation[];
  readonly availableNodes: readonly string[];
  readonly stopped: ReadonlySet<Service>;
  readonly inMaintenance: ReadonlySet<Service>;
  /** `MEMBER@NODE` for the failures that rule out a node. */
  readonly failed: ReadonlySet<string>;
}

const hasRole = ({ isPromoted }: Copy, role: Role): boolean =>
  role === undefined || isPromoted === (role === 'Promoted');

/** The nodes on which a service has a role. As a prerequisite, a group counts only if it is `whole`. */
export const nodesOf = (world: World, service: Service, role: Role, part: 'whole' | 'any'): readonly string[] =>
  (world.get(service) ?? [])
    .filter((copy) => hasRole(copy, role) && (part === 'any' || copy.members === service.members.length))
    .map(({ node }) => node);

export const roleAfter = (verb: Verb): Role => (verb === 'promote' ? 'Promoted' : undefined);

/** A mandatory order between two activations makes the first a prerequisite of the second. */
export const isRequirement = (one: Relation): one is Order =>
  one.kind === 'order' && one.isMandatory && isActivation(one.firstVerb) && isActivation(one.laterVerb);

function meets(world: World, order: Order): boolean {
  const provided = nodesOf(world, order.first, roleAfter(order.firstVerb), 'whole');
  const users = nodesOf(world, order.later, roleAfter(order.laterVerb), 'any');
  return users.every((node) => (isPerNode(order) ? provided.includes(node) : provided.length > 0));
}

/** An asymmetric order says nothing about a service that is already running. */
export function holds(world: World, relation: Relation): boolean {
  if (relation.kind === 'order') return !isRequirement(relation) || !relation.isSymmetric || meets(world, relation);
  if (Number.isFinite(relation.score)) return true;
  if (relation.kind === 'location')
    return relation.score > 0 || !nodesOf(world, relation.service, relation.role, 'any').includes(relation.node);
  const { dependent, dependentRole, primary, primaryRole, score } = relation;
  const theirs = nodesOf(world, primary, primaryRole, score > 0 ? 'whole' : 'any');
  return nodesOf(world, dependent, dependentRole, 'any').every((node) => theirs.includes(node) === score > 0);
}

/** An interleaved instance runs only beside its partner, even if the constraint names only its promotion. */
function hasPartners(world: World, one: Relation): boolean {
  const isBeside = (service: Service, partner: Service): boolean =>
    nodesOf(world, service, undefined, 'any').every((node) => nodesOf(world, partner, undefined, 'any').includes(node));
  if (isRequirement(one)) return !one.isSymmetric || !isPerNode(one) || isBeside(one.later, one.first);
  if (one.kind !== 'colocation' || one.score !== Infinity || one.primaryRole !== undefined) return true;
  return !one.dependent.isInterleaved || one.primary.kind === 'single' || isBeside(one.dependent, one.primary);
}

/** Every state that the service could have by itself. Only a running instance has a promotion score. */
function statesOf(
  service: Service,
  world: World,
  { availableNodes, stopped, failed }: Circumstances,
): readonly (readonly Copy[])[] {
  let states: (readonly Copy[])[] = [[]];
  for (const node of stopped.has(service) ? [] : availableNodes) {
    const firstFailed = service.members.findIndex((member) => failed.has(`${member}@${node}`));
    const usable = firstFailed === -1 ? service.members.length : service.kind === 'single' ? firstFailed : 0;
    const copies = Array.from({ length: usable }, (_, index): Copy => ({
      node,
      members: index + 1,
      isPromoted: false,
    }));
    if (usable > 0 && service.kind === 'promotable' && nodesOf(world, service, undefined, 'any').includes(node))
      copies.push({ node, members: usable, isPromoted: true });
    states = states.flatMap((state) => [state, ...copies.map((copy) => [...state, copy])]);
  }
  return states.filter(
    (state) => state.length <= service.max && state.filter(({ isPromoted }) => isPromoted).length <= 1,
  );
}

/** The number of copies of each member, and then of promoted copies. */
const supplyOf = (service: Service, copies: readonly Copy[] = []): readonly number[] => [
  ...service.members.map((_, index) => copies.filter(({ members }) => members > index).length),
  ...(service.kind === 'promotable' ? [copies.filter(({ isPromoted }) => isPromoted).length] : []),
];

export const isDown = (world: World, service: Service): boolean => supplyOf(service, world.get(service)).includes(0);

const requiredColocations = (relations: readonly Relation[]): readonly Colocation[] =>
  relations.filter((one): one is Colocation => one.kind === 'colocation' && one.score === Infinity);

/**
 * What moves for a service without being displaced: the resources that it must run with, unless it is not critical.
 * The value says whether the promoted role may move, which it does only for what runs with it.
 */
function movableFor(
  service: Service,
  relations: readonly Relation[],
  isForPromotion: boolean,
): ReadonlyMap<Service, boolean> {
  const movable = new Map([[service, isForPromotion]]);
  for (const [one, needsPromotion] of movable)
    for (const { dependent, dependentRole, primary, primaryRole } of requiredColocations(relations))
      if (
        dependent === one &&
        one.isCritical &&
        primaryRole !== 'Unpromoted' &&
        (needsPromotion || dependentRole === undefined)
      )
        movable.set(primary, movable.get(primary) === true || primaryRole === 'Promoted');
  return movable;
}

/** The services in maintenance, and the running services on which they rely, directly or not. */
export function pinnedIn(world: World, { relations, inMaintenance }: Circumstances): ReadonlySet<Service> {
  const pinned = new Set(inMaintenance);
  for (const service of pinned) {
    for (const one of relations) {
      if (one.kind === 'colocation' && one.score === Infinity && one.dependent === service) {
        if (nodesOf(world, service, one.dependentRole, 'any').length > 0) pinned.add(one.primary);
      } else if (isRequirement(one) && one.isSymmetric && one.later === service) {
        if (nodesOf(world, service, roleAfter(one.laterVerb), 'any').length > 0) pinned.add(one.first);
      }
    }
  }
  return pinned;
}

/** A world in which something more of `service` runs, everything else still runs, and nothing is displaced. */
export function betterWorld(world: World, service: Service, circumstances: Circumstances): World | undefined {
  const { relations } = circumstances;
  const missing = supplyOf(service, world.get(service)).indexOf(0);
  const movable = movableFor(service, relations, missing === service.members.length);
  const services = [...world.keys()];
  const pinned = pinnedIn(world, circumstances);
  const choicesOf = (one: Service, partial: World): readonly (readonly Copy[])[] => {
    const now = world.get(one) ?? [];
    // Primaries are defined before their dependents, so they have chosen.
    const unchanged = new Map([...partial, [one, now]]);
    const mustFollow = requiredColocations(relations).some((link) => link.dependent === one && !holds(unchanged, link));
    if ((!movable.has(one) && !mustFollow) || circumstances.inMaintenance.has(one)) return [now];
    // The running members of a group that is not critical do not move for the others.
    const isPartial = one === service || now.some(({ members }) => members < one.members.length);
    const mustStay = pinned.has(one) || (isPartial && !one.isCritical && one.members.length > 1);
    const kept = now.filter(({ isPromoted }) => mustStay || (isPromoted && movable.get(one) === false));
    const needed = supplyOf(one, now).map((count, index) => (one === service && index === missing ? 1 : count));
    return statesOf(one, world, circumstances)
      .filter((state) =>
        kept.every(({ node, isPromoted }) =>
          state.some((copy) => copy.node === node && copy.isPromoted === isPromoted),
        ),
      )
      .filter((state) => supplyOf(one, state).every((count, index) => count >= (needed[index] ?? 0)));
  };
  const extend = (partial: World): World | undefined => {
    const next = services[partial.size];
    if (next === undefined) return partial;
    for (const state of choicesOf(next, partial)) {
      const extended = new Map([...partial, [next, state]]);
      const decided = relations.filter(
        (one) => servicesIn(one).includes(next) && servicesIn(one).every((each) => extended.has(each)),
      );
      // Whatever may have to start or restart needs its asymmetric prerequisites too.
      const isValid = decided.every((one) =>
        isRequirement(one) && extended.get(one.later)?.length !== 0 ? meets(extended, one) : holds(extended, one),
      );
      const found = isValid && decided.every((one) => hasPartners(extended, one)) ? extend(extended) : undefined;
      if (found !== undefined) return found;
    }
    return undefined;
  };
  return extend(new Map());
}
