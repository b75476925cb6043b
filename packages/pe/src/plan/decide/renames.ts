/** Recognizes a new resource that manages the same service as a removed one, so that the two never run together. */
import { operationDigest, type OperationRecord, resourceIdOf } from '@systole/cib';
import type { Parameters } from '../../configuration/digests.ts';
import { append } from '../../graph/lists.ts';
import type { ClusterState, PrimitiveInstance } from '../../observe/cluster-state.ts';
import { resourceParameters } from '../../operations/agent-action.ts';
import { type Dependency, dependency } from './dependency.ts';
import type { Situation } from './situation.ts';

export interface Rename {
  readonly before: readonly PrimitiveInstance[];
  readonly after: readonly PrimitiveInstance[];
}

/** The services that still run although they are no longer configured. */
export const removedServices = ({ primitives }: ClusterState): readonly PrimitiveInstance[] =>
  primitives.filter((one) => one.isRemoved && one.parent === undefined && !one.isFenceDevice && one.copies.length > 0);

type Digests = Pick<OperationRecord, 'digest' | 'restartDigest' | 'forceRestart'>;

/** For each active copy, the digests of the parameters with which it runs, as far as they were recorded. */
const recordedDigests = ({ histories, activeNodes }: PrimitiveInstance): readonly Digests[] =>
  histories
    .filter(({ node }) => activeNodes.includes(node))
    .map(({ observation }) => observation.current.findLast((one) => one.intervalMs === 0 && one.digest !== undefined))
    .map((record) => record ?? {});

export const runningDigests = (instance: PrimitiveInstance): readonly (string | undefined)[] =>
  recordedDigests(instance).map(({ digest }) => digest);

/** What a start would record, given each list of parameters that force a restart. No parameters identify nothing. */
function startDigests(parameters: Parameters, restartLists: readonly (readonly string[])[]): readonly Digests[] {
  const pairs = Object.entries(parameters);
  const restartDigests = restartLists
    .map((names) => pairs.filter(([name]) => names.includes(name)))
    .filter((fixed) => fixed.length > 0)
    .map((fixed) => ({ restartDigest: operationDigest(Object.fromEntries(fixed)) }));
  return pairs.length === 0 ? [] : [{ digest: operationDigest(parameters) }, ...restartDigests];
}

/**
 * An OCF service is identified by all its parameters, or by its agent and the parameters that a reload cannot change.
 * Any other service is identified by the name of its unit or script.
 */
function identities({ agent, id }: PrimitiveInstance, digests: readonly Digests[]): ReadonlySet<string> {
  const services =
    agent.class === 'ocf'
      ? digests.flatMap(({ digest, restartDigest }) => [digest, restartDigest && `${agent.type} ${restartDigest}`])
      : [`${agent.class}:${agent.type}`];
  return new Set([`name ${resourceIdOf(id)}`, ...services.filter((one) => one !== undefined)]);
}

export function findRenames(situation: Situation): readonly Rename[] {
  const { state } = situation;
  const removed = removedServices(state);
  if (removed.length === 0) return [];
  const before = new Map<string, PrimitiveInstance[]>();
  for (const one of removed)
    for (const identity of identities(one, recordedDigests(one))) append(before, identity, one);
  const nodes = [...new Set(removed.flatMap(({ activeNodes }) => activeNodes))];
  const lists = new Set(removed.flatMap(recordedDigests).flatMap(({ forceRestart }) => forceRestart ?? []));
  const restartLists = [...lists].map((list) => list.split(' '));
  const after = new Map<string, PrimitiveInstance[]>();
  for (const one of state.primitives) {
    if (one.isRemoved || one.copies.length > 0) continue;
    const digests = nodes.flatMap((node) => startDigests(resourceParameters(situation, one, node), restartLists));
    for (const identity of identities(one, digests)) if (before.has(identity)) append(after, identity, one);
  }
  return [...after].map(([identity, instances]) => ({ before: before.get(identity) ?? [], after: instances }));
}

export function renameDependency({ before, after }: Rename): Dependency {
  const handover = dependency([before, 'stop'], [after, 'start'], 'precondition', 'essential');
  const other = before.find(({ isManaged }) => !isManaged);
  return other === undefined ? handover : { ...handover, defect: { type: 'lacks', other, verb: 'stop' } };
}
