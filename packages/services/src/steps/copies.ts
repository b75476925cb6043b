/** The state of a service on each node, as far as its procedures need it. */
import {
  configuredNames,
  failsClients,
  healthOf,
  isCheckFailure,
  type OperationRecord,
  reachabilityIn,
  reasonCodeOf,
  reasonCodes,
  type ServiceParts,
} from '@systole/cib';
import {
  type ClusterState,
  describeCause,
  isPrimitive,
  nodesAwaitingRestart,
  originOf,
  passesCheck,
  type PrimitiveInstance,
} from '@systole/pe';

export interface Copy {
  readonly node: string;
  /** The node is online, and not in standby. */
  readonly isAvailable: boolean;
  /** It is running, starting, stopping, or has failed and is not stopped yet. */
  readonly isActive: boolean;
  /** It is running, and has passed its last health check. */
  readonly isServing: boolean;
  readonly hasFailed: boolean;
  /** Identifies the successful start of the running copy. Absent if a probe has found it running. */
  readonly start: string | undefined;
  /** The call id of the operation since which it has been running. A verdict with a lower one is about an earlier run. */
  readonly callId: number;
  /** Identifies each recorded failure. */
  readonly failures: readonly string[];
}

const instancesOf = ({ instancesByConfigId }: ClusterState, id: string): readonly PrimitiveInstance[] =>
  (instancesByConfigId.get(id) ?? []).filter(isPrimitive);

const keyOf = (node: string, { callId, transitionKey }: OperationRecord): string =>
  `${node} ${callId} ${transitionKey}`;

export function copiesOf(state: ClusterState, { servers }: ServiceParts): readonly Copy[] {
  return state.nodes.map((node) => {
    const histories = servers.map((id) =>
      instancesOf(state, id)
        .flatMap((one) => one.histories)
        .find((history) => history.node === node),
    );
    const observations = histories.flatMap((history) => history?.observation ?? []);
    const last = histories.at(-1)?.observation;
    const start = last?.current.find(
      ({ operation, callId, exitCode }) => operation === 'start' && callId >= 0 && exitCode === 0,
    );
    const failures = observations.flatMap((one) => one.failures.map(({ record }) => keyOf(node.name, record)));
    return {
      node: node.name,
      isAvailable: node.isOnline && !node.isStandby,
      isActive:
        node.isOnline &&
        (servers.some((id) => instancesOf(state, id).some(({ activeNodes }) => activeNodes.includes(node))) ||
          observations.some(({ pending }) => pending.some(({ operation }) => operation === 'start'))),
      isServing: node.isOnline && histories.every((history) => history !== undefined && passesCheck(history)),
      hasFailed: failures.length > 0,
      start: start && keyOf(node.name, start),
      callId: Math.max(...histories.map((history) => (history && originOf(history)?.callId) ?? Infinity)),
      failures,
    };
  });
}

/** The transition keys of the monitors on a node. A program that is started again gets new ones. */
export const monitorsOn = (state: ClusterState, { servers }: ServiceParts, node: string): readonly string[] =>
  servers
    .flatMap((id) => instancesOf(state, id))
    .flatMap(({ histories }) => histories.filter((history) => history.node.name === node))
    .flatMap(({ observation }) => observation.current.filter(({ intervalMs }) => intervalMs > 0))
    .flatMap(({ transitionKey }) => transitionKey ?? []);

/** The other nodes that could serve the clients of `node`. An unreachable instance cannot replace a reachable one. */
export function successorsOf(state: ClusterState, service: ServiceParts, node: string): readonly string[] {
  const unreachable = new Set(
    reachabilityIn(state.cib).flatMap((one) => (one.service === service.name && failsClients(one) ? one.node : [])),
  );
  return copiesOf(state, service)
    .flatMap((one) => (one.isServing && one.node !== node ? one.node : []))
    .filter((other) => unreachable.has(node) || !unreachable.has(other));
}

/** The nodes whose copy the policy engine has yet to restart for a request. */
export const awaitingRestart = (state: ClusterState, { servers }: ServiceParts): readonly string[] => [
  ...new Set(servers.flatMap((id) => instancesOf(state, id).flatMap(nodesAwaitingRestart)).map(({ name }) => name)),
];

/** The nodes whose running copy is newer than these starts. */
export const startedSince = (
  state: ClusterState,
  service: ServiceParts,
  starts: readonly string[],
): readonly string[] =>
  copiesOf(state, service).flatMap(({ node, start }) => (start === undefined || starts.includes(start) ? [] : node));

/** The node of each running resource that follows the service, such as its address. */
export const holdersOf = ({ instancesByConfigId }: ClusterState, { followers }: ServiceParts): readonly string[] =>
  followers
    .flatMap((id) => instancesByConfigId.get(id) ?? [])
    .flatMap(({ activeNodes }) => activeNodes.map(({ name }) => name));

export const nodesOf = (state: ClusterState, primitive: string): readonly string[] =>
  instancesOf(state, primitive).flatMap(({ activeNodes }) => activeNodes.map(({ name }) => name));

/** The node that clients are connected to. */
export const activeNodeOf = (state: ClusterState, service: ServiceParts): string | undefined =>
  [...service.addresses.flatMap(({ id }) => nodesOf(state, id)), ...holdersOf(state, service)][0];

export interface Problem {
  /** The same as in `Copy.failures`. */
  readonly key: string;
  /** That of the operation which has failed. */
  readonly transitionKey?: string | undefined;
  readonly resource: string;
  readonly node: string;
  /** A verb phrase, such as "failed to start". */
  readonly what: string;
  readonly reason: string;
  readonly reasonCode?: string | undefined;
  /** It has a fail count, which only a cleanup removes. */
  readonly isFailure: boolean;
}

const isAboutCheck = (record: OperationRecord): boolean =>
  healthOf(record) !== undefined ||
  reasonCodeOf(record) === reasonCodes.checkFailing ||
  isCheckFailure(reasonCodeOf(record));

/** The recorded failures of these primitives, their failing health checks, and the probes that found them not installed. */
export const problemsOf = (state: ClusterState, primitives: readonly string[]): readonly Problem[] =>
  primitives.flatMap((resource) =>
    instancesOf(state, resource)
      .flatMap(({ histories }) => histories)
      .flatMap(({ node: { name: node }, observation: { role, failures, warnings, current } }) => [
        ...failures.map(({ record, reason }) => ({
          key: keyOf(node, record),
          transitionKey: record.transitionKey,
          resource,
          node,
          what: record.operation === 'monitor' ? 'failed after its start' : `failed to ${record.operation}`,
          reason: record.exitReason || describeCause(reason, configuredNames(state.cib.configuration)),
          reasonCode: reasonCodeOf(record),
          isFailure: true,
        })),
        ...warnings
          .filter((record) => current.includes(record) && (role === 'Stopped' || isAboutCheck(record)))
          .map((record) => ({
            key: keyOf(node, record),
            resource,
            node,
            what: 'fails',
            reason: record.exitReason || 'it is not installed',
            isFailure: false,
          })),
      ]),
  );
