/** Recognizes a new resource that manages the same service as a removed one, so that the two never run together. */
import { resourceIdOf } from '@systole/cib';
import { append } from '../../graph/lists.ts';
import type { ClusterState, PrimitiveInstance } from '../../observe/cluster-state.ts';
import { startDigest } from '../../operations/changes.ts';
import { type Dependency, dependency } from './dependency.ts';
import type { Situation } from './situation.ts';

export interface Rename {
  readonly before: readonly PrimitiveInstance[];
  readonly after: readonly PrimitiveInstance[];
}

/** The services that still run although they are no longer configured. */
export const removedServices = ({ primitives }: ClusterState): readonly PrimitiveInstance[] =>
  primitives.filter((one) => one.isRemoved && one.parent === undefined && !one.isFenceDevice && one.copies.length > 0);

/** For each active copy, the digest of the parameters with which it runs, if that was recorded. */
export const runningDigests = ({ histories, activeNodes }: PrimitiveInstance): readonly (string | undefined)[] =>
  histories
    .filter(({ node }) => activeNodes.includes(node))
    .map(({ observation }) => observation.current.findLast((one) => one.intervalMs === 0 && one.digest !== undefined))
    .map((record) => record?.digest);

/** An OCF service is identified by its parameters, and any other by the name of its unit or script. */
function identities(instance: PrimitiveInstance, digests: readonly (string | undefined)[]): ReadonlySet<string> {
  const { agent, id } = instance;
  const services =
    agent.class === 'ocf' ? digests.filter((one) => one !== undefined) : [`${agent.class}:${agent.type}`];
  return new Set([`name ${resourceIdOf(id)}`, ...services]);
}

export function findRenames(situation: Situation): readonly Rename[] {
  const { state } = situation;
  const removed = removedServices(state);
  if (removed.length === 0) return [];
  const before = new Map<string, PrimitiveInstance[]>();
  for (const one of removed) for (const identity of identities(one, runningDigests(one))) append(before, identity, one);
  const nodes = [...new Set(removed.flatMap(({ activeNodes }) => activeNodes))];
  const after = new Map<string, PrimitiveInstance[]>();
  for (const one of state.primitives) {
    if (one.isRemoved || one.copies.length > 0) continue;
    const digests = nodes.map((node) => startDigest(situation, one, node));
    for (const identity of identities(one, digests)) if (before.has(identity)) append(after, identity, one);
  }
  return [...after].map(([identity, instances]) => ({ before: before.get(identity) ?? [], after: instances }));
}

export function renameDependency({ before, after }: Rename): Dependency {
  const handover = dependency([before, 'stop'], [after, 'start'], 'precondition', 'essential');
  const other = before.find(({ isManaged }) => !isManaged);
  return other === undefined ? handover : { ...handover, defect: { type: 'lacks', other, verb: 'stop' } };
}
