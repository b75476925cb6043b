/**
 * Guest nodes that still run resources although their virtual machine or container was removed from the configuration.
 * Only the status remembers them, so no probe would find those resources after a restart of the cluster.
 */
import { allPrimitives, type Cib, type Configuration, machineName, type NodeState, replicaNames } from '@systole/cib';
import { mayRun } from './may-run.ts';

const machinesByResources = new WeakMap<Configuration['resources'], ReadonlySet<string>>();

/** The ids of the resources that could host a guest. */
function machinesIn({ resources }: Configuration): ReadonlySet<string> {
  const machines =
    machinesByResources.get(resources) ??
    new Set([
      ...allPrimitives(resources).map(({ id }) => id),
      ...resources.flatMap((one) => (one.kind === 'bundle' ? replicaNames(one).map(({ container }) => container) : [])),
    ]);
  machinesByResources.set(resources, machines);
  return machines;
}

export const removedGuests = ({ configuration, status }: Cib): readonly NodeState[] =>
  status.nodes.filter(({ other, history }) => {
    const machine = other?.[machineName];
    return machine !== undefined && !machinesIn(configuration).has(machine) && history.some(mayRun);
  });
