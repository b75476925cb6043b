/** The state of a service on each node, as far as a deploy needs it. */
import type { ServiceParts } from '@systole/cib';
import { type ClusterState, isPrimitive, passesCheck, type PrimitiveInstance } from '@systole/pe';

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
  /** Identifies each recorded failure. */
  readonly failures: readonly string[];
}

const instancesOf = ({ instancesByConfigId }: ClusterState, id: string): readonly PrimitiveInstance[] =>
  (instancesByConfigId.get(id) ?? []).filter(isPrimitive);

export function copiesOf(state: ClusterState, { servers }: ServiceParts): readonly Copy[] {
  return state.nodes.map((node) => {
    const histories = servers.map((id) =>
      instancesOf(state, id)
        .flatMap((one) => one.histories)
        .find((history) => history.node === node),
    );
    const observations = histories.flatMap((history) => history?.observation ?? []);
    const keyOf = (record: { readonly callId: number; readonly transitionKey?: string | undefined }): string =>
      `${node.name} ${record.callId} ${record.transitionKey}`;
    const last = histories.at(-1)?.observation;
    const start = last?.current.find(
      ({ operation, callId, exitCode }) => operation === 'start' && callId >= 0 && exitCode === 0,
    );
    const failures = observations.flatMap((one) => one.failures.map(({ record }) => keyOf(record)));
    return {
      node: node.name,
      isAvailable: node.isOnline && !node.isStandby,
      isActive:
        node.isOnline &&
        (servers.some((id) => instancesOf(state, id).some(({ activeNodes }) => activeNodes.includes(node))) ||
          observations.some(({ pending }) => pending.some(({ operation }) => operation === 'start'))),
      isServing: node.isOnline && histories.every((history) => history !== undefined && passesCheck(history)),
      hasFailed: failures.length > 0,
      start: start && keyOf(start),
      failures,
    };
  });
}

/** The node of each running resource that follows the service, such as its address. */
export const holdersOf = ({ instancesByConfigId }: ClusterState, { followers }: ServiceParts): readonly string[] =>
  followers
    .flatMap((id) => instancesByConfigId.get(id) ?? [])
    .flatMap(({ activeNodes }) => activeNodes.map(({ name }) => name));
