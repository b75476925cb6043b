/** The laws that say which services an event may interrupt. */
import type { TransitionAction } from '@systole/pe';
import type { PaperCluster } from './cluster.ts';
import { describeAction, describeWorld, isOf, type Violation } from './laws.ts';
import {
  type Event,
  type Experiment,
  isPerNode,
  memberOf,
  type Relation,
  type Service,
  servicesIn,
  type World,
} from './model.ts';
import { holds, isDown, isRequirement, nodesOf, pinnedIn } from './reference.ts';

/** An event, and what the cluster did about it. */
export interface Reaction {
  readonly experiment: Experiment;
  readonly event: Event;
  readonly before: World;
  /** The services that were stuck before or after the event, and those with a failure at either time. */
  readonly stuck: ReadonlySet<Service>;
  readonly troubled: ReadonlySet<Service>;
  readonly done: readonly TransitionAction[];
}

export const troubledIn = ({ world, failed }: PaperCluster): ReadonlySet<Service> =>
  new Set(world.keys().filter(({ members }) => failed.values().some((key) => members.includes(memberOf(key)))));

/** Adds the services to which a chain of constraints leads. */
function reachedFrom(services: Iterable<Service>, relations: readonly Relation[]): ReadonlySet<Service> {
  const reached = new Set(services);
  for (const service of reached) {
    for (const one of relations) {
      if (one.kind === 'colocation' && servicesIn(one).includes(service))
        for (const other of servicesIn(one)) reached.add(other);
      if (isRequirement(one) && one.first === service) reached.add(one.later);
    }
  }
  return reached;
}

/** Whether something is gained if the service uses a node that has returned. Another instance of a clone moves nothing. */
function isDrawnTo(
  node: string,
  service: Service,
  { experiment, before }: Reaction,
  { relations }: PaperCluster,
): boolean {
  const scoreOn = (one: string): number => experiment.promotionScores[experiment.nodes.indexOf(one)] ?? 0;
  const rivals = nodesOf(before, service, service.max < experiment.nodes.length ? undefined : 'Promoted', 'any');
  if (isDown(before, service) || (service.kind === 'promotable' && rivals.some((one) => scoreOn(node) > scoreOn(one))))
    return true;
  // Without interleaving, a clone is restarted whenever an instance of its prerequisite starts.
  const restartsWith = (one: Relation): boolean =>
    isRequirement(one) && one.later === service && one.first.kind !== 'single' && !service.isInterleaved;
  if (service.kind !== 'single' && relations.some(restartsWith)) return true;
  return relations.some((one) =>
    one.kind === 'location'
      ? one.service === service && one.node === node && one.score > 0
      : one.kind === 'colocation' && one.score !== Infinity && one.dependent === service,
  );
}

/** The services that an event affects directly. */
function affectedBy(reaction: Reaction, cluster: PaperCluster): readonly Service[] {
  const { event, before, troubled } = reaction;
  const services = [...before.keys()];
  switch (event.type) {
    case 'quorum loss':
      return services;
    case 'wait':
    case 'faults end':
      return [...troubled];
    case 'end maintenance':
      return [...reaction.stuck];
    case 'start':
      return services.filter((one) => before.get(one)?.length === 0 && cluster.world.get(one)?.length !== 0);
    case 'return': {
      const node = cluster.returned;
      return services.filter((one) => troubled.has(one) || isDrawnTo(node, one, reaction, cluster));
    }
    case 'power cut':
    case 'standby':
      return services.filter(
        (one) => one.kind !== 'single' || nodesOf(before, one, undefined, 'any').includes(event.node),
      );
    default:
      return [event.service];
  }
}

const changesIn = (done: readonly TransitionAction[]): readonly TransitionAction[] =>
  done.filter(({ operation }) => ['start', 'stop', 'promote', 'demote', 'migrate_to'].includes(operation));

const firstInterruption = (service: Service, { before, done }: Reaction): TransitionAction | undefined =>
  changesIn(done).find(
    (one) =>
      isOf(service, one) &&
      !['start', 'promote'].includes(one.operation) &&
      nodesOf(before, service, undefined, 'any').includes(one.node ?? ''),
  );

/**
 * A healthy resource is interrupted only if a chain of constraints leads from the event to it, or if it has no
 * stickiness. It restarts where it is only if it has failed, or if an order, a colocation or its group says so.
 */
export function* interruptionsHaveReasons(reaction: Reaction, cluster: PaperCluster): Iterable<Violation> {
  const { experiment, event, before, done, stuck, troubled } = reaction;
  const { relations, world } = cluster;
  // A retry may become due at any time, and a stuck service may be released by any event.
  const pending = [...(experiment.isSelfHealing ? troubled : []), ...stuck.difference(cluster.inMaintenance)];
  const reached = reachedFrom([...affectedBy(reaction, cluster), ...pending], relations);
  const hasChanged = (service: Service): boolean => changesIn(done).some((one) => isOf(service, one));
  const isRetried = (one: TransitionAction): boolean =>
    (one.operation === 'start' || one.operation === 'migrate_from') &&
    cluster.failed.has(`${one.resource}@${one.node}`);
  // An asymmetric prerequisite may have to visit a node, so that its dependent can start or be promoted there.
  const isDetour = (one: Relation, service: Service): boolean =>
    isRequirement(one) &&
    !one.isSymmetric &&
    isPerNode(one) &&
    done.some((action) => isOf(one.later, action) && action.operation === one.laterVerb) &&
    reachedFrom([one.first], relations).has(service);
  for (const [service, copies] of before) {
    const first = firstInterruption(service, reaction);
    if (first === undefined || stuck.has(service)) continue;
    if (!reached.has(service) && experiment.stickiness > 0)
      yield ['unrelated service interrupted', describeAction(first)];
    const isUnmoved =
      describeWorld(new Map([[service, copies]])) === describeWorld(new Map([[service, world.get(service) ?? []]]));
    const hasReason =
      ('service' in event && event.service === service) ||
      done.some(isRetried) ||
      relations.some(
        (one) =>
          (isRequirement(one) && one.isSymmetric && one.later === service && hasChanged(one.first)) ||
          (one.kind === 'colocation' &&
            Math.abs(one.score) >= experiment.stickiness &&
            one.dependent === service &&
            hasChanged(one.primary)) ||
          isDetour(one, service),
      );
    if (isUnmoved && !hasReason) yield ['needless restart', describeAction(first)];
  }
}

/** The cluster does nothing to a service in maintenance. Its prerequisites stay, unless one of them has to leave. */
export function* maintenanceIsRespected(reaction: Reaction, cluster: PaperCluster): Iterable<Violation> {
  const { event, before, done } = reaction;
  const { inMaintenance, relations, availableNodes, stopped, failed } = cluster;
  for (const service of inMaintenance) {
    const touch = changesIn(done).find((one) => isOf(service, one));
    if (touch !== undefined) yield ['maintenance ignored', describeAction(touch)];
    const circumstances = { relations, availableNodes, stopped, failed, inMaintenance: new Set([service]) };
    const pinned = [...pinnedIn(before, circumstances)];
    const isForced = (one: Service): boolean =>
      cluster.mayHaveToLeave(one, before) || ('member' in event && event.service === one) || reaction.troubled.has(one);
    if (!cluster.hasQuorum || pinned.some(isForced)) continue;
    const own = relations.filter(
      (one) => one.kind !== 'location' && servicesIn(one).every((each) => pinned.includes(each)),
    );
    if (!own.every((one) => holds(before, one))) continue;
    if (!own.every((one) => holds(cluster.world, one)))
      yield ['prerequisite taken from a service in maintenance', service.id];
  }
}
