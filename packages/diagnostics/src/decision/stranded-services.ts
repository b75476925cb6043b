/** Predicts which running services the policy engine could not recover after the loss of a node. */
import { allPrimitives, type Cib, type Location, withClusterFacts } from '@systole/cib';
import { invariant } from '@systole/kernel';
import {
  applyTransition,
  type ClusterState,
  explain,
  inject,
  isPrimitive,
  readClusterState,
  schedule,
} from '@systole/pe';
import type { Present } from './plan.ts';

export interface StrandedServices {
  /** Resources that would run nowhere, or would be left without a promoted instance. */
  readonly resources: readonly string[];
  /** For the first of them: why each remaining node does not take it. */
  readonly reasons: readonly string[];
  /** For the first of them: the nodes on which its agent or software is not installed. */
  readonly missingOn: readonly string[];
}

/** Guest nodes and bundles need a further transition after their connection has started. */
const transitionsMax = 4;
const banScore = -1_000_000;
const [exitNotInstalled, statusNotInstalled] = [5, 7];

/** Assumes that quorum holds and that fencing succeeds; the caller checks both. */
export function strandedServices(given: Cib, lostNode: string, present: Present): StrandedServices {
  const cib = withClusterFacts(given);
  const state = readClusterState(cib, present.now, present);
  const before = servicesIn(state, undefined);
  const isMember = state.nodeByName.get(lostNode)?.kind === 'member';
  const bans = [...missingAgentBans(cib), ...(isMember ? [] : [ban(lostNode, { pattern: '.*' })])];
  const banned = {
    ...cib,
    configuration: { ...cib.configuration, constraints: [...cib.configuration.constraints, ...bans] },
  };
  const failed = inject(
    banned,
    { nodesFailed: isMember ? [lostNode] : [], hasWatchdog: true, hasQuorum: true },
    present.now,
  );
  invariant(failed.ok, 'the lost node is part of the cluster');

  let resources: readonly string[] = [];
  for (let [after, round] = [failed.value, 0]; round < transitionsMax; round++) {
    const next = afterTransition(after, present);
    const left = servicesIn(readClusterState(next, present.now, present), lostNode);
    resources = [...before]
      .filter(([id, role]) => left.get(id) !== 'promoted' && left.get(id) !== role)
      .map(([id]) => id);
    if (resources.length === 0 || next === after) break;
    after = next;
  }
  const [first] = resources;
  if (first === undefined) return { resources, reasons: [], missingOn: [] };
  const missingOn = bans.flatMap(({ resource, node }) => (resource === first && node !== undefined ? [node] : []));
  const reasons =
    missingOn.length > 0
      ? [`not installed on ${missingOn.join(', ')}`]
      : reasonsFor(first, failed.value, lostNode, present);
  return { resources, reasons, missingOn };
}

/** The CIB after the cluster has carried out everything that it has to do. */
export function settled(given: Cib, present: Present): Cib {
  let cib = withClusterFacts(given);
  for (let round = 0; round < transitionsMax; round++) {
    const next = afterTransition(cib, present);
    if (next === cib) break;
    cib = next;
  }
  return cib;
}

/** Returns the same object if there is nothing to do. */
function afterTransition(cib: Cib, present: Present): Cib {
  const { transition, clusterState } = schedule(cib, present);
  return transition.actions.length === 0 ? cib : applyTransition(cib, transition, { at: clusterState.now }).cib;
}

/** The highest role of each resource that is running. Fence devices are not services. */
function servicesIn(state: ClusterState, lostNode: string | undefined): ReadonlyMap<string, 'started' | 'promoted'> {
  const roles = new Map<string, 'started' | 'promoted'>();
  for (const instance of state.instances.filter(isPrimitive)) {
    const { configId, role, agent, activeNodes, isFailed, isRemoved } = instance;
    const isUp = !isFailed && activeNodes.some(({ name }) => name !== lostNode);
    if (!isUp || isRemoved || agent.class === 'stonith' || configId === lostNode) continue;
    if (roles.get(configId) !== 'promoted') roles.set(configId, role === 'Promoted' ? 'promoted' : 'started');
  }
  return roles;
}

/**
 * The policy engine treats a probe that reports "not installed" as "stopped", and finds out only when the start fails.
 * With a shared file system the software may be on a volume that is not mounted yet, so only a missing agent counts
 * there.
 */
function missingAgentBans({ configuration, status }: Cib): readonly Location[] {
  const primitives = allPrimitives(configuration.resources);
  const hasVolumes = primitives.some(({ agent }) => agent?.type === 'Filesystem');
  const configured = new Set(primitives.map(({ id }) => id));
  return status.nodes.flatMap(({ id: nodeId, name = nodeId, history }) =>
    history.flatMap(({ id: resource, operations }) => {
      const isMissing = operations.every(
        (record) => record.status === statusNotInstalled || (!hasVolumes && record.exitCode === exitNotInstalled),
      );
      return operations.length > 0 && isMissing && configured.has(resource) ? [ban(name, { resource })] : [];
    }),
  );
}

const ban = (node: string, subject: Pick<Location, 'resource' | 'pattern'>): Location => ({
  kind: 'location',
  id: `resilience-${subject.resource ?? 'all'}-on-${node}`,
  ...subject,
  node,
  score: banScore,
  rules: [],
});

function reasonsFor(resource: string, cib: Cib, lostNode: string, present: Present): readonly string[] {
  const instances = explain(schedule(cib, { ...present, explains: true }), resource)?.instances ?? [];
  const affected = instances.find(({ before }) => before.nodes.includes(lostNode)) ?? instances[0];
  if (affected === undefined) return [];
  if (affected.held.length > 0) return affected.held;
  if (affected.after.node !== undefined) return [];
  return affected.nodes.filter(({ node }) => node !== lostNode).map(({ node, sentence }) => `${node}: ${sentence}`);
}
