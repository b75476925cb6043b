/** What a reboot must not take away: running services, their instances, and replicas that can be promoted. */
import { type Cib, parseScore, resourceIdOf, withClusterFacts } from '@systole/cib';
import { type ClusterState, isPrimitive, type PrimitiveInstance, readClusterState, topOf } from '@systole/pe';
import type { Present } from '@systole/diagnostics/decision/plan';

export interface Service {
  readonly nodes: readonly string[];
  /** Instances that are promoted, or have a positive promotion score. */
  readonly promotable: number;
  /** It runs nowhere, or has no promoted instance. */
  readonly isDown: boolean;
  readonly isPromotable: boolean;
  /** The nodes whose departure interrupts it. */
  readonly servers: readonly string[];
  /** The longest interval of its monitors. */
  readonly monitorMs: number;
}

export const stateOf = (cib: Cib, present: Present): ClusterState =>
  readClusterState(withClusterFacts(cib), present.now, present);

/** The primitives that the cluster is meant to keep running, by id. Fence devices are not services. */
export function servicesIn(state: ClusterState): ReadonlyMap<string, Service> {
  const wanted = state.instances
    .filter(isPrimitive)
    .filter((one) => !one.isRemoved && !one.isDisabled && !one.isFenceDevice && one.isManaged);
  return new Map(
    [...Map.groupBy(wanted, ({ configId }) => configId)].map(([id, all]) => [id, serviceOf(state, id, all)]),
  );
}

function serviceOf({ cib }: ClusterState, id: string, all: readonly PrimitiveInstance[]): Service {
  const active = all.filter(({ isFailed, activeNodes }) => !isFailed && activeNodes.length > 0);
  const promoted = active.filter(({ role }) => role === 'Promoted');
  const replicas = active.filter((one) => one.role !== 'Promoted' && topOf(one, false).isPromotable);
  const hasScore = (instance: PrimitiveInstance): boolean =>
    instance.activeNodes.some(({ attributes }) => {
      const score = attributes.get(`master-${instance.id}`) ?? attributes.get(`master-${id}`);
      return (parseScore(score ?? '0') ?? 0) > 0;
    });
  const isPromotable = promoted.length + replicas.length > 0;
  const namesOf = (instances: readonly PrimitiveInstance[]): readonly string[] =>
    instances.flatMap(({ activeNodes }) => activeNodes.map(({ name }) => name));
  const intervals = (isPromotable ? cib.status.nodes : [])
    .flatMap(({ history }) => history.filter((entry) => resourceIdOf(entry.id) === id))
    .flatMap(({ operations }) => operations.map(({ intervalMs }) => intervalMs));
  return {
    nodes: namesOf(active),
    promotable: promoted.length + replicas.filter(hasScore).length,
    isDown: (isPromotable ? promoted : active).length === 0,
    isPromotable,
    servers: namesOf(isPromotable ? promoted : active.length === 1 ? active : []),
    monitorMs: Math.max(0, ...intervals),
  };
}

export const downIn = (services: ReadonlyMap<string, Service>): readonly string[] =>
  [...services].filter(([, { isDown }]) => isDown).map(([id]) => id);

/** For each clone on the node: `ID/INSTANCES/PROMOTABLE`, separated by spaces. */
export const redundancyOn = (node: string, services: ReadonlyMap<string, Service>): string =>
  [...services]
    .filter(([, { nodes }]) => nodes.includes(node) && nodes.length > 1)
    .map(([id, { nodes, promotable }]) => `${id}/${nodes.length}/${promotable}`)
    .join(' ');

/**
 * Why the redundancy is still below the recorded one. Replicas are counted in the whole cluster, because a database may keep
 * only one of them synchronous.
 */
export function missingRedundancy(recorded: string, services: ReadonlyMap<string, Service>): string | undefined {
  for (const entry of recorded.split(' ')) {
    const [id = '', instances, promotable] = entry.split('/');
    const service = services.get(id);
    if (service === undefined) continue;
    if (service.nodes.length < Number(instances)) return `${id} runs on ${service.nodes.length} of ${instances} nodes`;
    if (service.promotable < Number(promotable)) return `a replica of ${id} cannot be promoted yet`;
  }
  return undefined;
}
