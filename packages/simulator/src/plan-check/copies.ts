/** Checks that nothing is started or promoted while another copy may be active, or is in an unknown state. */
import { clusterOption, type Configuration, metaAttribute, resourceIdOf } from '@systole/cib';
import type { TransitionAction } from '@systole/pe';
import { type ActionGraph, describeAction } from './action-graph.ts';
import {
  isSet,
  mayBeActive,
  type RecordedCluster,
  type RecordedNode,
  type Service,
  stateOn,
} from './recorded-cluster.ts';

export interface CheckedPlan extends RecordedCluster {
  readonly configuration: Configuration;
  readonly graph: ActionGraph;
}

export function* checkCopies(plan: CheckedPlan): Iterable<string> {
  for (const action of plan.graph.operations) {
    const service = plan.services.get(resourceIdOf(action.resource ?? ''));
    // The state of a resource with the meta attribute `container` follows from that of its container.
    if (service?.isExclusive !== true || service.meta.has('container')) continue;
    if (service.primitive.operations.list.some(({ name, onFail }) => name === 'stop' && onFail === 'ignore')) continue;
    const isAnonymous = action.resource === service.primitive.id && ['clone', 'bundle'].includes(service.top.kind);
    if (action.operation === 'start' && !isAnonymous) yield* checkStart(plan, service, action);
    if (action.operation === 'promote' && isAnonymous) yield* checkPromotion(plan, service, action);
  }
}

/** A plan repeats a start that is in flight. That adds no copy, and the controller makes its dependents wait. */
export const isInFlight = (
  { nodes }: CheckedPlan,
  { operation, node = '', resource = '' }: TransitionAction,
): boolean => operation === 'start' && nodes.get(node)?.copies.get(resource) === 'starting';

function* checkStart(plan: CheckedPlan, service: Service, start: TransitionAction): Iterable<string> {
  const { resource = '' } = start;
  if (plan.graph.find(resource, 'start').some(({ node }) => node !== start.node))
    yield `${resource} is started on several nodes`;
  if (isInFlight(plan, start)) return;
  const isReplacement = [...plan.nodes.values()].some(
    (node) => !['unknown', 'stopped'].includes(stateOn(node, resource)),
  );
  for (const node of plan.nodes.values()) {
    if (node.name === start.node) continue;
    const state = stateOn(node, resource);
    const isRival =
      mayBeActive(state) || (isUnknown(plan, service, node, resource) && !(isReplacement && isBeyondReach(plan, node)));
    // A failure may have expired, and a probe then shows what it has left behind.
    const remedies = state === 'unknown' || state === 'failed' ? ['stop', 'monitor'] : ['stop'];
    if (isRival && !isRuledOut(plan, service, start, node, remedies))
      yield `${describeAction(start)} can run while the state of ${resource} on ${node.name} is ${state}`;
  }
}

function* checkPromotion(plan: CheckedPlan, service: Service, promotion: TransitionAction): Iterable<string> {
  const {
    primitive: { id },
    top,
    meta,
  } = service;
  const limit =
    top.kind === 'bundle'
      ? Number(top.container['promoted-max'] ?? top.container['masters'])
      : metaAttribute(meta, 'promoted-max');
  const isReplacement =
    [...plan.nodes.values()].some((node) => stateOn(node, id) === 'promoted') ||
    plan.graph.find(id, 'demote').length > 0;
  const rivals = [...plan.nodes.values()].filter((node) => {
    if (node.name === promotion.node) return false;
    if (plan.graph.find(id, 'promote', node.name).length > 0) return true;
    if (stateOn(node, id) === 'promoted') return !isRuledOut(plan, service, promotion, node, ['demote', 'stop']);
    if (isReplacement && isBeyondReach(plan, node)) return false;
    return isUnknown(plan, service, node, id) && !isRuledOut(plan, service, promotion, node, ['monitor']);
  });
  if (rivals.length >= limit)
    yield `${describeAction(promotion)} can run while ${id} may be promoted on ${rivals.map(({ name }) => name).join(', ')}`;
}

/** The plan can neither probe nor fence the node. Replacing a known copy adds none, so it need not wait for such a node. */
const isBeyondReach = (plan: CheckedPlan, node: RecordedNode): boolean =>
  !isReachable(plan, node) && plan.graph.find(node.name, 'start').length + plan.graph.fencingOf(node.name).length === 0;

/** A failure may have expired, and a probe then shows what it has left behind. */
export const endingsOf = ({ graph }: CheckedPlan, resource: string, node: RecordedNode): readonly TransitionAction[] =>
  (stateOn(node, resource) === 'failed' ? ['stop', 'monitor'] : ['stop']).flatMap((operation) =>
    graph.find(resource, operation, node.name),
  );

/** Whether the resource could be running on a node that has no record of it. */
function isUnknown(
  plan: CheckedPlan,
  { top, meta, isNumbered }: Service,
  node: RecordedNode,
  resource: string,
): boolean {
  if (stateOn(node, resource) !== 'unknown') return false;
  // Old versions of Pacemaker numbered anonymous instances too.
  if (isNumbered && resourceIdOf(resource) === resource) return false;
  const { configuration } = plan;
  const isProbingLimited =
    !clusterOption(configuration, 'enable-startup-probes') ||
    !isSet(node.attributes.get('resource-discovery-enabled') ?? 'true') ||
    configuration.constraints.some((one) => one.kind === 'location' && (one.discovery ?? 'always') !== 'always');
  if (isProbingLimited || top.kind === 'bundle' || node.kind === 'replica') return false;
  if (node.kind === 'guest') return !meta.has('remote-node');
  return node.isLost || isReachable(plan, node);
}

export const hostsOf = ({ nodes }: CheckedPlan, resource: string): readonly RecordedNode[] =>
  [...nodes.values()].filter((node) => mayBeActive(stateOn(node, resource)));

const isReachable = (plan: CheckedPlan, node: RecordedNode): boolean =>
  node.kind === 'member'
    ? node.isUp
    : hostsOf(plan, node.name).some((host) => host.isUp && stateOn(host, node.name) === 'started') &&
      hostsOf(plan, node.name).every((host) => stateOn(host, node.name) !== 'failed');

/** Whether `action` waits until the copy on `node` is dealt with: by one of the `remedies`, or with its whole node. */
function isRuledOut(
  plan: CheckedPlan,
  service: Service,
  action: TransitionAction,
  node: RecordedNode,
  remedies: readonly string[],
): boolean {
  const { graph, configuration } = plan;
  const waitsForFencing =
    clusterOption(configuration, 'fencing-enabled') &&
    !['nothing', 'quorum'].includes(service.meta.get('requires') ?? '');
  const isGone = (one: RecordedNode): boolean => {
    const fencing = graph.fencingOf(one.name);
    return waitsForFencing ? graph.waitsForAny(action, fencing) : fencing.length > 0 || !isReachable(plan, one);
  };
  const remedy = remedies.flatMap((operation) => graph.find(action.resource ?? '', operation, node.name));
  if (graph.waitsForAny(action, remedy) || isGone(node)) return true;
  const { machine } = node;
  // After a live migration, the stop on the source leaves the guest running.
  if (machine === undefined || graph.find(machine, 'migrate_from').length > 0) return false;
  return hostsOf(plan, machine).every(
    (host) => isGone(host) || graph.waitsForAny(action, endingsOf(plan, machine, host)),
  );
}
