/**
 * Remote and guest nodes that may still run resources although they were removed from the configuration. Only the status
 * records them, so no probe would find those resources after a restart of the cluster.
 */
import { type Cib, clusterOption, type Configuration, machineName, nodesOutside, type NodeState } from '@systole/cib';
import { mayRun } from './may-run.ts';
import { editNodeState } from './node-state.ts';

const definitionsByResources = new WeakMap<Configuration['resources'], ReadonlyMap<string, string>>();

/** Maps each configured remote or guest node to the resource that defines it. */
function definitionsIn(configuration: Configuration): ReadonlyMap<string, string> {
  const definitions =
    definitionsByResources.get(configuration.resources) ??
    new Map(nodesOutside(configuration).map(({ name, resource }) => [name, resource]));
  definitionsByResources.set(configuration.resources, definitions);
  return definitions;
}

/** Whether resources may be running on a remote or guest node. Without fencing, a lost remote node counts as empty. */
export const isOccupied = ({ configuration }: Cib, { isRemote, other, history }: NodeState): boolean =>
  isRemote === true &&
  history.some(mayRun) &&
  (other?.[machineName] !== undefined || clusterOption(configuration, 'fencing-enabled'));

function isConfigured({ configuration }: Cib, { id, name = id, other }: NodeState): boolean {
  const resource = definitionsIn(configuration).get(name);
  return resource !== undefined && resource === (other?.[machineName] ?? resource);
}

/**
 * Records the machine that each guest had in the `previous` configuration, which the new one may no longer name. The name
 * recorded when the guest was connected is outdated if the machine was renamed since, unless that resource still runs.
 */
export function withCurrentMachines(cib: Cib, previous: Configuration): Cib {
  if (cib.configuration.resources === previous.resources) return cib;
  const counts = ({ inCluster }: NodeState): boolean =>
    inCluster === 'true' || clusterOption(previous, 'fencing-enabled');
  const runs = (resource: string): boolean =>
    cib.status.nodes.some((host) => counts(host) && host.history.some((one) => one.id === resource && mayRun(one)));
  return cib.status.nodes.reduce((after, { id, name = id, other }) => {
    const recorded = other?.[machineName];
    const machine = recorded === undefined ? undefined : definitionsIn(previous).get(name);
    if (recorded === undefined || machine === undefined || [recorded, name].includes(machine) || runs(recorded))
      return after;
    return editNodeState(after, name, (state) => ({ ...state, other: { ...other, [machineName]: machine } }));
  }, cib);
}

export const removedNodes = (cib: Cib): readonly NodeState[] =>
  cib.status.nodes.filter((state) => state.isRemote === true && !isConfigured(cib, state) && isOccupied(cib, state));
