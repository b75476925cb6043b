/** What a reboot must not take away from services that stay up: their instances, and replicas that can be promoted. */
import { canTakeOver, isStale, isSwitchoverTarget, parseScore, resourceIdOf } from '@systole/cib';
import { describeReplicas, type Replica, replicasIn } from '@systole/diagnostics/findings/replicas';
import { type ClusterState, servicesIn } from '@systole/pe';
import { isKnownToRun } from '@systole/pe/services';

interface Instances {
  readonly name: string;
  readonly nodes: readonly string[];
  readonly isReplicated: boolean;
  /** Those that are promoted or have a positive promotion score, and can take over. */
  readonly promotable: number;
  readonly stale: readonly Replica[];
}

function instancesIn(state: ClusterState): readonly Instances[] {
  const wanted = [...servicesIn(state).values()].filter((one) => one.state !== 'unwanted' && !one.isFenceDevice);
  return wanted.map(({ name, rows }) => {
    const running = rows.filter(isKnownToRun);
    const replicated = running.filter(({ role }) => role === 'Promoted' || role === 'Unpromoted');
    const promotable = replicated.filter(({ id, role, replication, isPassive, nodes: [node = ''] }) => {
      const attributes = state.nodeByName.get(node)?.attributes;
      const score = attributes?.get(`master-${id}`) ?? attributes?.get(`master-${name}`);
      // A passive site promotes nothing, but its standbys must catch up all the same.
      const isFit = isPassive === true ? !isStale(replication) : canTakeOver(replication);
      return (role === 'Promoted' || (parseScore(score ?? '0') ?? 0) > 0) && isFit;
    });
    const nodes = running.flatMap((row) => row.nodes);
    return {
      name,
      nodes,
      isReplicated: replicated.length > 0,
      promotable: promotable.length,
      stale: replicasIn(rows).filter(({ replication }) => !isSwitchoverTarget(replication)),
    };
  });
}

/** Whether the node's departure would interrupt a service. */
export const isServing = (node: string, state: ClusterState): boolean =>
  [...servicesIn(state).values()].some(({ servers, isFenceDevice }) => !isFenceDevice && servers.join() === node);

/** For each clone on the node: `ID/INSTANCES/PROMOTABLE`, separated by spaces. */
export const redundancyOn = (node: string, state: ClusterState): string =>
  instancesIn(state)
    .filter(({ nodes }) => nodes.includes(node) && nodes.length > 1)
    .map(({ name, nodes, promotable }) => `${name}/${nodes.length}/${promotable}`)
    .join(' ');

interface Comparison extends Instances {
  readonly before: { readonly instances: number; readonly promotable: number };
}

function compare(recorded: string, state: ClusterState): readonly Comparison[] {
  const current = instancesIn(state);
  return recorded.split(' ').flatMap((entry) => {
    const [id, instances, promotable] = entry.split('/');
    const now = current.find(({ name }) => name === id);
    return now === undefined
      ? []
      : { ...now, before: { instances: Number(instances), promotable: Number(promotable) } };
  });
}

/**
 * Why the redundancy is still below the recorded one. Replicas are counted in the whole cluster, because a database may keep
 * only one of them synchronous.
 */
export function missingRedundancy(recorded: string, state: ClusterState): string | undefined {
  for (const { name, nodes, promotable, stale, before } of compare(recorded, state)) {
    if (nodes.length < before.instances) return `${name} runs on ${nodes.length} of ${before.instances} nodes`;
    if (promotable < before.promotable)
      return `a replica of ${name} cannot be promoted yet${stale.length === 0 ? '' : `: ${describeReplicas(stale)}`}`;
  }
  return undefined;
}

/** The services that were to keep a replica and have none. A synchronous database then looks healthy, but cannot commit. */
export const withoutReplica = (recorded: string, state: ClusterState): readonly string[] =>
  compare(recorded, state)
    .filter(({ isReplicated, nodes, before }) => isReplicated && nodes.length === 1 && before.instances > 2)
    .map(({ name }) => name);

/** Why the node's departure would lead to that. */
export function lastReplicaProblem(node: string, state: ClusterState): string | undefined {
  for (const { name, nodes, isReplicated } of instancesIn(state)) {
    if (!isReplicated || nodes.length !== 2 || !nodes.includes(node)) continue;
    const failed = state.nodes.find(
      (one) => !nodes.includes(one.name) && one.failures.get(name)?.some(({ count }) => count > 0),
    );
    if (failed !== undefined)
      return `without ${node}, ${name} would have no replica, because it has failed on ${failed.name}`;
  }
  return undefined;
}

/** The longest monitor interval of the replicated services on the node. */
export function replicaMonitorMs(node: string, state: ClusterState): number {
  const replicated = instancesIn(state).filter(({ isReplicated, nodes }) => isReplicated && nodes.includes(node));
  const intervals = state.cib.status.nodes
    .flatMap(({ history }) => history.filter(({ id }) => replicated.some(({ name }) => name === resourceIdOf(id))))
    .flatMap(({ operations }) => operations.map(({ intervalMs }) => intervalMs));
  return Math.max(0, ...intervals);
}
