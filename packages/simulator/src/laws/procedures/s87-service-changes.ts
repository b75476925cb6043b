/** S87: the procedure of a service takes effect completely or not at all, whatever happens to its command and its node. */
import { type Cib, pendingOperations, resourceIdOf, soleCopyId, volumesOf, withoutOperations } from '@systole/cib';
import { progressOf } from '@systole/procedures/driven-record';
import type { Law } from '../shared/law.ts';

/**
 * A restart that has begun is finished by the cluster. The client's markers are tags. A volume's agent records at any time
 * that its copy is the only current one; L1 checks that this record is removed again.
 */
function definitionOf({ configuration }: Cib): string {
  const { resources, constraints } = withoutOperations(configuration, pendingOperations(configuration));
  const records = new Set(volumesOf(configuration).map(({ name }) => soleCopyId(name)));
  return JSON.stringify([resources, constraints.filter(({ id }) => !records.has(id))]);
}

export function serviceChangesAreAtomic(): Law {
  /** The units outside the cluster, by machine. */
  const units = new Map<number, { readonly isEnabled: boolean; readonly isRunning: boolean }>();
  /** The definition at the start of each run, or undefined once its end has been judged. */
  const runs = new Map<string, string | undefined>();
  let isUnreachable = false;
  let isUndisturbed = true;
  const see: Law['see'] = (event, world) => {
    if (event.type === 'unit') units.set(event.machine, event);
    // The cluster is shut down at the end of a run.
    if (event.type === 'quiet') isUndisturbed = false;
    if (event.type === 'fault') {
      const command = event.fault.kind === 'operator' ? event.fault.command : undefined;
      if (command?.type === 'service' || command?.type === 'deploy') isUnreachable = command.isUnreachable === true;
      else isUndisturbed = false;
    }
    if (
      event.type === 'service' &&
      isUnreachable &&
      isUndisturbed &&
      // A new service, which has units, loses its address in the rollback.
      units.size === 0 &&
      event.resource === 'address' &&
      event.after === 'stopping'
    )
      return `the address leaves ${world.nameOf(event.machine)} for an instance that clients cannot reach`;
    if (event.type === 'unit' || event.type === 'service') {
      const outside = [...units].find(([, { isEnabled, isRunning }]) => isEnabled || isRunning);
      const isManaged = (machine: number): boolean =>
        world.running(machine).some(({ instance }) => resourceIdOf(instance) === 'standby-p');
      if (outside !== undefined && [...units.keys()].some(isManaged))
        return `the cluster runs the service while its unit is enabled or running on ${world.nameOf(outside[0])}`;
    }
    const procedure = event.type === 'cib' ? event.cib.status.procedure : undefined;
    const progress = procedure?.kind.startsWith('service-') === true ? progressOf(procedure) : undefined;
    if (event.type !== 'cib' || procedure === undefined || progress === undefined) return undefined;
    const { runId, kind, command } = procedure;
    if (!runs.has(runId)) runs.set(runId, definitionOf(event.cib));
    const before = runs.get(runId);
    if (progress.hasEnded !== true || before === undefined) return undefined;
    runs.set(runId, undefined);
    const isSame = definitionOf(event.cib) === before;
    if (progress.rollback === undefined) {
      if (isUnreachable && isUndisturbed)
        return `"${command}" has succeeded, although clients cannot reach the service`;
      return isSame ? `"${command}" has succeeded without changing the configuration` : undefined;
    }
    if (!isSame) return `"${command}" was rolled back, but the configuration differs`;
    const warnings = (progress.warnings ?? []).join();
    const lost = [...units].find(
      ([machine, one]) => !(one.isEnabled && one.isRunning) && !warnings.includes(world.nameOf(machine)),
    );
    return kind === 'service-add' && lost !== undefined
      ? `"${command}" was rolled back, but the unit was not restored on ${world.nameOf(lost[0])}, and nothing says so`
      : undefined;
  };
  return { id: 'S87', statement: 'adding, changing or removing a service is finished or rolled back', see };
}
