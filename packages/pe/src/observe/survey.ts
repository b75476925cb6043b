/**
 * Observes all histories, and draws the consequences for their nodes. Members come first, then remote nodes, then
 * guests, because each kind is reached through resources that run on the kinds before it.
 */
import { isRemoteAgent, reasonCodeOf, reasonCodes, whyNotFenced } from '@systole/cib';
import { executionStatus } from '@systole/kernel';
import type { Cause } from './cause.ts';
import { type Draft, type Failure, type History, isActiveRole, type Node, none } from './cluster-state.ts';
import { launcherOf, type Link, linkOf } from './connected-nodes.ts';
import { moreSevere } from './failure-policy.ts';
import { observeHistory, unknown } from './history.ts';
import { wasFenced } from './node-conditions.ts';
import { inStatusOrder } from './nodes.ts';
import { isPending } from './records.ts';
import type { Observer } from './observer.ts';
import type { ObservedResource } from './observed-resources.ts';

/** A history that shows more than a stopped resource. */
interface Finding extends History {
  readonly observed: ObservedResource;
}

export function survey(observer: Observer): void {
  const listed = inStatusOrder(observer).filter(({ whyUnsupported }) => whyUnsupported === undefined);
  let findings: readonly Finding[] = none;
  // A bundle's container may itself run in a guest.
  const layerOf = ({ kind, name }: Node): string =>
    kind === 'guest' && observer.observedResources.named(name)?.isBundled === true ? 'replica' : kind;
  for (const layer of ['member', 'remote', 'guest', 'replica']) {
    findings = findings.concat(
      listed.filter((node) => layerOf(node) === layer).flatMap((node) => surveyNode(observer, node)),
    );
    for (const { observed, observation } of findings) {
      const { failure } = observation;
      // A removed resource needs no recovery, so its machine restarts only if nothing else can stop it.
      if (failure?.response === 'restart-container' && (!observed.isRemoved || failure.record?.operation === 'stop'))
        fail(launcherOf(observer, observed), { reason: failure.reason, isHealthy: true });
    }
  }
}

function surveyNode(observer: Observer, node: Draft<Node>): readonly Finding[] {
  const link = node.kind === 'member' ? undefined : linkOf(observer, node);
  Object.assign(node, link?.condition);
  node.isUnclean ||= node.kind === 'remote' && link?.resetReason !== undefined;
  const findings = observeNode(observer, node, link);
  const requiring = (response: Failure['response']): Failure | undefined =>
    findings.find(({ observation }) => observation.failure?.response === response)?.observation.failure;
  if (requiring('standby') !== undefined) node.isStandby = node.isStandbyByFailure = true;

  const fault = requiring('fence')?.reason ?? link?.resetReason ?? hungDisk(observer, node, findings);
  // Without fencing, all that can be done about a remote node is to reconnect it.
  const isTrusted =
    node.isOnline || node.isMaintenance || (node.kind === 'remote' && !observer.options.isFencingEnabled);
  const stranded = isTrusted ? undefined : findings.find(isManagedCopy)?.observed.name;
  const doubt: Cause | undefined = stranded === undefined ? undefined : { type: 'mayStillRun', resource: stranded };
  if (link === undefined) node.uncleanReason ??= fault ?? doubt;
  else settleConnectedNode(observer, node, link, { fault, doubt, isCutOff: findings.some(wasNotDelivered) });
  node.isUnclean = node.uncleanReason !== undefined;
  return findings;
}

/**
 * The programs on a hung disk cannot exit, so their stops would time out before the node is fenced. The ordinary recovery applies if
 * fencing is not possible, or if the operator has taken control of something on the node.
 */
function hungDisk({ options, fencingFailures }: Observer, node: Node, findings: readonly Finding[]): Cause | undefined {
  const hung = findings.find(
    ({ observation: { failure } }) =>
      failure?.response === 'restart' && failure.record && reasonCodeOf(failure.record) === reasonCodes.diskHung,
  );
  if (hung === undefined || !options.isFencingEnabled || !node.isFenceable || node.isMaintenance) return undefined;
  const isAllowed =
    findings.every(({ observed }) => observed.definition.settings.isManaged) &&
    whyNotFenced(fencingFailures, hung.observed.name, node.name) === undefined;
  return isAllowed ? hung.observation.failure?.reason : undefined;
}

const isManagedCopy = ({ observed, observation }: Finding): boolean =>
  isActiveRole(observation.role) && observed.definition.settings.isManaged;

const wasNotDelivered = ({ observation }: Finding): boolean =>
  observation.failure?.record?.status === executionStatus.notConnected;

interface Evidence {
  /** A failure that requires fencing. */
  readonly fault: Cause | undefined;
  /** Something may be running there that the cluster cannot stop at present. */
  readonly doubt: Cause | undefined;
  /** An operation could not be sent to the node. */
  readonly isCutOff: boolean;
}

function settleConnectedNode(observer: Observer, node: Draft<Node>, link: Link, evidence: Evidence): void {
  const { observedResources } = observer;
  const connection = observedResources.named(node.name);
  if (evidence.isCutOff) fail(connection, { reason: { type: 'undelivered', node } });
  const doubt: Cause | undefined = evidence.doubt ?? (isUnseen(observer, node, link) ? { type: 'unseen' } : undefined);
  // Reconnecting resolves a doubt about a detached node, so it alone is no reason for a reset.
  const reason = evidence.fault ?? (link.state === 'detached' ? undefined : doubt);
  if (node.kind === 'remote') {
    node.needsRecovery = reason !== undefined;
    node.uncleanReason = reason ?? doubt;
    return;
  }
  const launcher = launcherOf(observer, connection);
  if (reason === undefined || launcher?.definition.settings.isManaged !== true) return;
  node.needsRecovery = true;
  if (doubt !== undefined || link.resetReason === undefined) fail(launcher, { reason });
}

/** Whether `startup-fencing` applies to a remote node. */
function isUnseen(
  { options, observedResources }: Observer,
  { kind, name, status, isOnline }: Node,
  link: Link,
): boolean {
  if (kind !== 'remote' || isOnline || !options.isFencingEnabled || !options.isStartupFencing) return false;
  const isRetired = observedResources.named(name)?.isRemoved !== false && link.state === 'detached';
  if (isRetired || wasFenced(status)) return false;
  return status?.inCluster === undefined;
}

/** A check that has found the previous member hung counts against that member until its next start. */
function failHungBackend({ observedResources }: Observer, { node, observed, observation }: Finding): void {
  const found = observation.failures.findLast(
    ({ response, record }) => response === 'restart' && reasonCodeOf(record) === reasonCodes.backendHung,
  );
  const backend = found && observedResources.named(observed.previous);
  if (found === undefined || backend === undefined || node.isUnclean || node.isMaintenance) return;
  if (![observed, backend].every(({ definition }) => definition.settings.isManaged)) return;
  backend.histories.forEach((history, index) => {
    const { role, failure, current } = history.observation;
    const isSameRun = current[0] !== undefined && !isPending(current[0]) && current[0].callId < found.record.callId;
    if (history.node !== node || !isActiveRole(role) || failure !== undefined || !isSameRun) return;
    const implied: Failure = { response: 'restart', record: undefined, reason: found.reason };
    backend.histories[index] = { ...history, observation: { ...history.observation, failure: implied } };
  });
}

/** Marks the copies of a resource as failed because of something that depends on it. */
function fail(observed: ObservedResource | undefined, cause: Pick<Failure, 'reason' | 'isHealthy'>): void {
  observed?.histories.forEach((history, index) => {
    const { observation } = history;
    if (!isActiveRole(observation.role)) return;
    const own = observation.failure;
    const implied: Failure = { response: 'restart', record: undefined, ...cause };
    const failure = own === undefined || own.isHealthy ? implied : moreSevere(implied, own);
    observed.histories[index] = { ...history, observation: { ...observation, failure } };
  });
}

/** Adds the node's histories to their resources. */
function observeNode(observer: Observer, node: Node, link: Link | undefined): readonly Finding[] {
  const { options, observedResources, nodeByName } = observer;
  const isGuest = node.kind === 'guest';
  // Without fencing, the cluster has to assume that an unreachable node runs nothing.
  const hasConnection =
    link !== undefined &&
    observedResources.named(node.name)?.histories.some(({ observation }) => isActiveRole(observation.role)) === true;
  const counts = node.isOnline || options.isFencingEnabled || hasConnection || (isGuest && link?.state === 'detached');
  const hasLostResources = isGuest && (link?.state === 'broken' || link?.state === 'down');
  const [findings, withFailures]: [Finding[], Finding[]] = [[], []];
  for (const source of node.status?.history ?? none) {
    if ((!counts || source.operations.length === 0) && source.shutdownLock === undefined) continue;
    if (isRemoteAgent(source.agent) && (options.connections.size === 0 || nodeByName.get(source.id)?.whyUnsupported))
      continue;
    const observed = observedResources.of(source);
    let observation = counts ? observeHistory(observer, observed, node, source) : unknown;
    const isActive = isActiveRole(observation.role);
    // Fencing replaces every other response.
    if (node.isUnclean && observation.failure !== undefined) observation = { ...observation, failure: undefined };
    if (hasLostResources && isActive && observed.definition.settings.isManaged && !node.isMaintenance) {
      const failure: Failure = { response: 'restart', record: undefined, reason: { type: 'nodeDown', node } };
      observation = { ...observation, failure: observation.failure ?? failure };
    }
    observed.histories.push({ node, source, observation });
    if (isActive || observation.failure !== undefined) findings.push({ node, source, observation, observed });
    if (observation.failures.length > 0) withFailures.push({ node, source, observation, observed });
  }
  for (const finding of withFailures) failHungBackend(observer, finding);
  return findings;
}
