/** What must be true of each plan, of the way to a fixed point, and of that fixed point. Each law yields its violations. */
import type { Decision, TransitionAction } from '@systole/pe';
import { explainResource } from '../../packages/diagnostics/src/decision/explain.ts';
import type { PaperCluster } from './cluster.ts';
import { heldBackIn, stuckIn } from './exemptions.ts';
import {
  bothDirections,
  isPerNode,
  memberOf,
  type Relation,
  type Service,
  servicesIn,
  type Verb,
  type World,
} from './model.ts';
import { betterWorld, holds, isDown, isRequirement, nodesOf, pinnedIn, roleAfter } from './reference.ts';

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

export const isOf = ({ members }: Service, { resource = '' }: TransitionAction): boolean => members.includes(resource);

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

export function* constraintsHold(cluster: PaperCluster): Iterable<Violation> {
  const { world, availableNodes, stopped } = cluster;
  const stuck = stuckIn(cluster);
  for (const { id, relations } of cluster.constraints)
    for (const relation of relations)
      if (!holds(world, relation) && !servicesIn(relation).some((one) => stuck.has(one)))
        yield [`${relation.kind} violated`, id];
  for (const [service, copies] of world) {
    const limit = stopped.has(service) && !stuck.has(service) ? 0 : service.max;
    if (copies.length > limit || copies.filter(({ isPromoted }) => isPromoted).length > 1)
      yield ['too many copies', service.id];
    if (!stuck.has(service) && copies.some(({ node }) => !availableNodes.includes(node)))
      yield ['node unavailable', service.id];
  }
}

/** The services that are down, each with a world in which it would run if only these failures ruled out nodes. */
function* couldRun(cluster: PaperCluster, failed: ReadonlySet<string>): Iterable<readonly [Service, World]> {
  const { world, relations, availableNodes, stopped, inMaintenance, hasQuorum } = cluster;
  const held = heldBackIn(cluster);
  // What cannot be stopped is as immovable as what is in maintenance.
  const circumstances = { relations, availableNodes, stopped, failed, inMaintenance: inMaintenance.union(held) };
  for (const service of world.keys()) {
    const better = hasQuorum && isDown(world, service) ? betterWorld(world, service, circumstances) : undefined;
    if (better !== undefined && !circumstances.inMaintenance.has(service)) yield [service, better];
  }
}

export function* everythingRuns(cluster: PaperCluster): Iterable<Violation> {
  for (const [{ id }, better] of couldRun(cluster, cluster.failed))
    yield ['down, but could run', `${id}: ${describeWorld(better)}`];
}

/** With self-healing, no failure keeps a service down after its cause has ended. */
export function* everythingRecovers(cluster: PaperCluster): Iterable<Violation> {
  for (const [{ id }, better] of couldRun(cluster, new Set()))
    yield ['never recovers', `${id}: ${describeWorld(better)}`];
}

/** With self-healing, a service that has no constraints keeps running if it is only unhealthy, and is otherwise retried. */
export function* retriesContinue(done: readonly TransitionAction[], cluster: PaperCluster): Iterable<Violation> {
  const { world, relations, faults } = cluster;
  for (const [service] of couldRun(cluster, new Set())) {
    const dependsOnOthers = relations.some((one) => one.kind !== 'location' && servicesIn(one).includes(service));
    if (world.get(service)?.length !== 0 || dependsOnOthers) continue;
    if (!faults.entries().some(([key, fault]) => fault === 'broken' && service.members.includes(memberOf(key))))
      yield ['last copy stopped', service.id];
    else if (!done.some((one) => isOf(service, one) && one.operation === 'start')) yield ['never retried', service.id];
  }
}

/** A move succeeds if nothing else has a say in where the service runs. */
export function* moveIsObeyed(service: Service, node: string, cluster: PaperCluster): Iterable<Violation> {
  const { world, relations, failed } = cluster;
  const own = relations.filter((one) => servicesIn(one).includes(service));
  const hasRival =
    own.filter((one) =>
      one.kind === 'location'
        ? !Number.isFinite(one.score)
        : one.kind === 'colocation' || !one.isSymmetric || isPerNode(one) || !isRequirement(one),
    ).length > 1;
  const hasFailed = service.members.some((member) => failed.has(`${member}@${node}`));
  if (hasRival || hasFailed || isDown(world, service) || pinnedIn(world, cluster).has(service)) return;
  if (stuckIn(cluster).has(service) || service.max < (service.kind === 'single' ? 1 : cluster.availableNodes.length))
    return;
  if (!nodesOf(world, service, service.kind === 'promotable' ? 'Promoted' : undefined, 'whole').includes(node))
    yield ['move ignored', `${service.id} is not on ${node}`];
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
      if (/unmanaged|maintenance/u.test(sentence) && cluster.inMaintenance.size === 0)
        yield complain('explanation blames maintenance');
      if (/a colocation constraint|although/u.test(sentence)) yield complain('explanation names no cause');
      for (const [, kind, id] of sentence.matchAll(/\b(colocation|location)(?: constraint)? ((?:c|ban)\d+)/gu)) {
        const named = constraints.find((one) => one.id === id)?.relations ?? [];
        if (!named.some((one) => one.kind === kind && servicesIn(one).includes(service)))
          yield complain('explanation blames an unrelated constraint');
      }
      for (const [, id, participle] of sentence.matchAll(/(\w+) cannot be (started|promoted)(?! there)/gu)) {
        const other = [...world.keys()].find((one) => one.id === id || one.members.includes(id ?? ''));
        if (
          other !== undefined &&
          !stuckIn(cluster).has(other) &&
          !stuckIn(cluster).has(service) &&
          nodesOf(world, other, participle === 'promoted' ? 'Promoted' : undefined, 'whole').length > 0
        )
          yield complain('explanation blames a running service');
      }
      if (/\d ranked higher/u.test(sentence) && !copies.some(({ isPromoted }) => isPromoted))
        yield complain('explanation blames a missing primary');
    }
  }
}
