/** Whether a node has the current files and release of a service. */
import { type Fitness, fitnessOf, nodeFacts, readFact, readFacts, versionsOf } from '@systole/cib';
import type { ClusterState, Instance, Node } from './cluster-state.ts';

/** A first version is on trial before the configuration names it, so the reports count too. */
const versionedServices = new WeakMap<ClusterState, ReadonlySet<string>>();

function versionedIn({ cib, nodes }: ClusterState): ReadonlySet<string> {
  const reported = nodes.flatMap(({ attributes }) => readFacts(attributes, nodeFacts.versions).map(([name]) => name));
  return new Set([...versionsOf(cib.configuration).keys(), ...reported]);
}

/** The nodes on which a deploy is replacing the release of the running instance. */
export const keepersOf = ({ configId }: Instance, nodes: readonly Node[]): readonly Node[] =>
  nodes.filter(({ attributes }) => readFact(attributes, nodeFacts.versions, configId)?.release?.keepsInstance === true);

/** Whether a node that would be a last resort is in the middle of an installation. */
export const isInstallingOn = ({ attributes }: Node, { configId }: Instance): boolean =>
  Object.values(readFact(attributes, nodeFacts.versions, configId) ?? {}).some(({ isInstalling }) => isInstalling);

/** Undefined if the service has no versions. A remote node never gets any. */
export function fitnessIn(state: ClusterState, { configId }: Instance): ((node: Node) => Fitness) | undefined {
  if (!versionedServices.getOrInsertComputed(state, versionedIn).has(configId)) return undefined;
  const current = versionsOf(state.cib.configuration).get(configId) ?? {};
  const all = state.nodes.map(({ kind, attributes }) => {
    const fitness = fitnessOf(current, readFact(attributes, nodeFacts.versions, configId));
    return kind !== 'member' && fitness === 'unknown' ? 'overdue' : fitness;
  });
  return ({ index }) => all[index] ?? 'unknown';
}
