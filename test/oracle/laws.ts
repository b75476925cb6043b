/** What must be true of each plan, of the way to a fixed point, and of that fixed point. Each law yields its violations. */
import type { Decision, TransitionAction } from '@systole/pe';
import { explainResource } from '../../packages/diagnostics/src/decision/explain.ts';
import type { PaperCluster } from './cluster.ts';
import {
  bothDirections,
  type Event,
  isActivation,
  isPerNode,
  type Order,
  type Relation,
  type Service,
  servicesIn,
  type Experiment,
  type Verb,
  type World,
} from './model.ts';
import { betterWorld, holds, isDown, isRequirement, nodesOf, roleAfter } from './reference.ts';

export type Violation = readonly [law: string, details: string];

export const describeWorld = (world: World): string =>
  [...world]
    .map(
      ([{ id, members }, copies]) =>
        `${id}(${copies.map((copy) => copy.node + (copy.isPromoted ? '*' : '') + (copy.members < members.length ? '/partly' : '')).join(' ')})`,
    )
    .join(' ');

export const describeAction = ({ operation, resource = '', node = '' }: TransitionAction): string =>
  `${operation} ${resource}@${node}`;

const isOf = ({ members }: Service, { resource = '' }: TransitionAction): boolean => members.includes(resource);

/** A live migration begins like a stop and a start. The stop has finished with its cleanup, and the start on arrival. */
const beginnings = (verb: Verb): readonly string[] =>
  verb === 'start' || verb === 'stop' ? [verb, 'migrate_to'] : [verb];
const ends = (verb: Verb): readonly string[] => (verb === 'start' ? [verb, 'migrate_from'] : [verb]);

/** If a plan has both actions of a mandatory order, the second waits for the first. */
export function* ordersHold(
  { transition: { actions, orderings } }: Decision,
  relations: readonly Relation[],
): Iterable<Violation> {
  const orders = relations.flatMap((one) => (one.kind === 'order' && one.isMandatory ? bothDirections(one) : []));
  const migrates = (service: Service): boolean =>
    actions.some((one) => isOf(service, one) && one.operation === 'migrate_to');
  for (const { first, firstVerb, later, laterVerb } of orders) {
    // Of two machines that both migrate, the prerequisite goes first, and neither of them stops.
    if (migrates(first) && migrates(later) && firstVerb === 'stop') continue;
    for (const [index, one] of actions.entries()) {
      if (one.kind === 'pseudo' || !isOf(first, one) || !ends(firstVerb).includes(one.operation)) continue;
      const reached = new Set([index]);
      for (const each of reached) for (const [from, to] of orderings) if (from === each) reached.add(to);
      for (const [at, other] of actions.entries())
        if (
          other.kind !== 'pseudo' &&
          isOf(later, other) &&
          beginnings(laterVerb).includes(other.operation) &&
          !reached.has(at)
        )
          yield ['order ignored', `${describeAction(other)} does not wait for ${describeAction(one)}`];
    }
  }
}

/** Nothing starts, or is promoted, without its prerequisites. */
export function* prerequisitesRun(action: TransitionAction, cluster: PaperCluster): Iterable<Violation> {
  for (const order of cluster.relations.filter(isRequirement)) {
    if (!isOf(order.later, action) || action.operation !== order.laterVerb) continue;
    const provided = nodesOf(cluster.world, order.first, roleAfter(order.firstVerb), 'whole');
    if (isPerNode(order) && order.isSymmetric ? !provided.includes(action.node ?? '') : provided.length === 0)
      yield ['prerequisite missing', `${describeAction(action)} without ${order.first.id}`];
  }
}

/** "Start A, then stop B" keeps B where it is while A cannot start, whatever else the configuration asks for. */
const holdsBack = (world: World, one: Relation): one is Order =>
  one.kind === 'order' &&
  one.isMandatory &&
  isActivation(one.firstVerb) &&
  !isActivation(one.laterVerb) &&
  nodesOf(world, one.first, roleAfter(one.firstVerb), 'whole').length < (isPerNode(one) ? Infinity : 1);

export const isHeldBack = (cluster: PaperCluster): boolean =>
  cluster.relations.some((one) => holdsBack(cluster.world, one));

export function* constraintsHold(cluster: PaperCluster): Iterable<Violation> {
  const { world, availableNodes, stopped } = cluster;
  for (const { id, relations } of cluster.constraints)
    for (const relation of relations) if (!holds(world, relation)) yield [`${relation.kind} violated`, id];
  for (const [service, copies] of world) {
    const limit = stopped.has(service) ? 0 : service.max;
    if (copies.length > limit || copies.filter(({ isPromoted }) => isPromoted).length > 1)
      yield ['too many copies', service.id];
    if (copies.some(({ node }) => !availableNodes.includes(node))) yield ['node unavailable', service.id];
  }
}

export function* everythingRuns(cluster: PaperCluster): Iterable<Violation> {
  const { world } = cluster;
  for (const service of world.keys()) {
    const better = cluster.hasQuorum && isDown(world, service) ? betterWorld(world, service, cluster) : undefined;
    if (better !== undefined) yield ['down, but could run', `${service.id}: ${describeWorld(better)}`];
  }
}

/** The services that an event affects directly. */
function affectedBy(event: Event, before: World, after: World): readonly Service[] {
  const services = [...before.keys()];
  if (event.type === 'quorum loss' || event.type === 'return') return services;
  if (event.type === 'start')
    return services.filter((one) => before.get(one)?.length === 0 && after.get(one)?.length !== 0);
  if ('service' in event) return [event.service];
  return services.filter((one) => one.kind !== 'single' || nodesOf(before, one, undefined, 'any').includes(event.node));
}

/**
 * A healthy resource is interrupted only if a chain of constraints leads from the event to it, or if it has no
 * stickiness. It restarts where it is only if it has failed, or if an order or its group says so.
 */
export function* interruptionsHaveReasons(
  experiment: Experiment,
  event: Event,
  before: World,
  done: readonly TransitionAction[],
  cluster: PaperCluster,
): Iterable<Violation> {
  const { relations, world } = cluster;
  const reached = new Set(affectedBy(event, before, world));
  for (const service of reached) {
    for (const one of relations) {
      if (one.kind === 'colocation' && servicesIn(one).includes(service))
        for (const other of servicesIn(one)) reached.add(other);
      if (isRequirement(one) && one.first === service) reached.add(one.later);
    }
  }
  const changes = done.filter(({ operation }) =>
    ['start', 'stop', 'promote', 'demote', 'migrate_to'].includes(operation),
  );
  const hasChanged = (service: Service): boolean => changes.some((one) => isOf(service, one));
  for (const [service, copies] of before) {
    const interruptions = changes.filter(
      (one) =>
        isOf(service, one) &&
        !['start', 'promote'].includes(one.operation) &&
        copies.some(({ node }) => node === one.node),
    );
    const [first] = interruptions;
    if (first === undefined) continue;
    if (!reached.has(service) && experiment.stickiness > 0)
      yield ['unrelated service interrupted', describeAction(first)];
    const isUnmoved =
      describeWorld(new Map([[service, copies]])) === describeWorld(new Map([[service, world.get(service) ?? []]]));
    const hasReason =
      ('service' in event && event.service === service) ||
      done.some((one) => one.operation === 'start' && cluster.failed.has(`${one.resource}@${one.node}`)) ||
      relations.some(
        (one) =>
          (isRequirement(one) && one.isSymmetric && one.later === service && hasChanged(one.first)) ||
          (one.kind === 'colocation' &&
            !Number.isFinite(one.score) &&
            one.dependent === service &&
            hasChanged(one.primary)),
      );
    if (isUnmoved && !hasReason) yield ['needless restart', describeAction(first)];
  }
}

/** Whatever is down has an explanation, and each cause that it names exists. */
export function* explanationsAreTrue(decision: Decision, cluster: PaperCluster): Iterable<Violation> {
  const { world, constraints } = cluster;
  for (const [service, copies] of world) {
    for (const { resource, sentence, obstacles, nodes, role } of explainResource(decision, service.id)) {
      const text = [sentence, ...obstacles].join('; ');
      const complain = (why: string): Violation => [why, `${resource}: ${text}`];
      if (nodes.length === 0 && sentence.includes('will run on')) yield complain('explanation promises a start');
      if (role !== 'Promoted' && sentence.includes('is chosen for promotion') && !sentence.includes(', but '))
        yield complain('explanation promises a promotion');
      if (/quorum/u.test(text) && cluster.hasQuorum) yield complain('explanation blames quorum');
      if (/target-role/u.test(text) && !cluster.stopped.has(service)) yield complain('explanation blames target-role');
      if (/a colocation constraint|although|unmanaged/u.test(sentence)) yield complain('explanation names no cause');
      for (const [, kind, id] of sentence.matchAll(/\b(colocation|location)(?: constraint)? ((?:c|ban)\d+)/gu)) {
        const named = constraints.find((one) => one.id === id)?.relations ?? [];
        if (!named.some((one) => one.kind === kind && servicesIn(one).includes(service)))
          yield complain('explanation blames an unrelated constraint');
      }
      for (const [, id, participle] of sentence.matchAll(/(\w+) cannot be (started|promoted)(?! there)/gu)) {
        const other = [...world.keys()].find((one) => one.id === id || one.members.includes(id ?? ''));
        if (
          other !== undefined &&
          !isHeldBack(cluster) &&
          nodesOf(world, other, participle === 'promoted' ? 'Promoted' : undefined, 'whole').length > 0
        )
          yield complain('explanation blames a running service');
      }
      if (/\d ranked higher/u.test(sentence) && !copies.some(({ isPromoted }) => isPromoted))
        yield complain('explanation blames a missing primary');
    }
  }
}
