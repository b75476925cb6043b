/** S87: the procedure of a service takes effect completely or not at all, whatever happens to its command and its node. */
import {
  type Cib,
  type Constraint,
  namedResources,
  pendingOperations,
  proceduresIn,
  resourceIdOf,
  isSoleCopyId,
  withoutOperations,
} from '@systole/cib';
import type { Progress } from '@systole/procedures/driven-record';
import { commandLineOf, serviceOf } from '../../plan/services.ts';
import { type ClusterSettings, serverOf } from '../../plan/settings.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';
import { type Law, servicesOnMembers, type TrueWorld } from '../shared/law.ts';
import { serviceCommandIn, type ServiceProcedure, ServiceProcedures } from '../shared/service-procedures.ts';

type Unit = Extract<WorldEvent, { type: 'unit' }>;

/**
 * A restart that has begun is finished by the cluster. The client's markers are tags. A volume's agent records at any time
 * that its copy is the only current one; L1 checks that this record is removed again.
 */
export function definitionOf({ configuration }: Cib, isIncluded: (id: string) => boolean): string {
  const { resources, constraints } = withoutOperations(configuration, pendingOperations(configuration));
  return JSON.stringify([
    resources.filter(({ id }) => isIncluded(id)),
    constraints.filter((one) => !isSoleCopyId(one.id) && isIncluded(dependentOf(one))),
  ]);
}

/** The resource whose definition a constraint is part of. */
const dependentOf = (constraint: Constraint): string =>
  (constraint.kind === 'order' ? constraint.then : namedResources(constraint)[0]) ?? '';

export const isPartOf = (service: string, id: string): boolean => id === service || id.startsWith(`${service}-`);

/** The time in which another command's edit reaches all members. */
const EDIT_MS = 1000;

export function serviceChangesAreAtomic({ resources }: ClusterSettings): Law {
  const procedures = new ServiceProcedures();
  /** The units outside the cluster, by machine and service. */
  const units = new Map<string, Unit>();
  const starts = new Map<string, { readonly at: number; readonly cib: Cib; readonly others: Set<string> }>();
  /** The services of the procedures, by run. */
  const running = new Map<string, string>();
  /** The address that must not move, because the other instances get a release that clients cannot reach. */
  let guarded: string | undefined;
  let isUndisturbed = true;
  let editedAt = -Infinity;

  const secondCopy = (world: TrueWorld): string | undefined => {
    const isManaged = ({ service }: Unit): boolean =>
      servicesOnMembers(world).some(({ instance }) => resourceIdOf(instance) === serverOf(resources, service));
    const unit = units.values().find((one) => (one.isEnabled || one.isRunning) && isManaged(one));
    return (
      unit && `the cluster runs ${unit.service} while its unit is enabled or running on ${world.nameOf(unit.machine)}`
    );
  };

  const wrongResult = ({ command, runId, cib }: ServiceProcedure, result: Progress, world: TrueWorld) => {
    const { at = 0, cib: before = cib, others = [] } = starts.get(runId) ?? {};
    // S115 judges the services that other procedures have changed meanwhile.
    const isIncluded = (id: string): boolean => ![...others].some((other) => isPartOf(other, id));
    const text = commandLineOf(command);
    const isSame = definitionOf(cib, isIncluded) === definitionOf(before, isIncluded);
    if (result.rollback === undefined) {
      if (command.type === 'service' && command.isUnreachable === true && isUndisturbed)
        return `"${text}" has succeeded, although clients cannot reach the service`;
      return isSame ? `"${text}" has succeeded without changing the configuration` : undefined;
    }
    if (!isSame && editedAt < at - EDIT_MS) return `"${text}" was rolled back, but the configuration differs`;
    const warnings = (result.warnings ?? []).join();
    const lost = units
      .values()
      .filter(({ service }) => service === serviceOf(command))
      .find((one) => !(one.isEnabled && one.isRunning) && !warnings.includes(world.nameOf(one.machine)));
    return command.type === 'service' && command.verb === 'add' && lost !== undefined
      ? `"${text}" was rolled back, but the unit was not restored on ${world.nameOf(lost.machine)}, and nothing says so`
      : undefined;
  };

  const see: Law['see'] = (event, world) => {
    if (event.type === 'unit') units.set(`${event.machine} ${event.service}`, event);
    // The cluster is shut down at the end of a run.
    if (event.type === 'quiet') isUndisturbed = false;
    if (event.type === 'fault') {
      const command = serviceCommandIn(event);
      if (command === undefined) isUndisturbed = false;
      else if (command.type !== 'volume') {
        // A new service loses its address in the rollback.
        const isGuarded = command.isUnreachable === true && !(command.type === 'service' && command.verb === 'add');
        guarded = isGuarded ? resources.find(({ follows }) => follows === command.resource)?.id : undefined;
      }
      if (command === undefined && event.fault.kind === 'operator') editedAt = world.now;
    }
    if (event.type === 'service' && isUndisturbed && event.resource === guarded && event.after === 'stopping')
      return `the address leaves ${world.nameOf(event.machine)} for an instance that clients cannot reach`;
    if (event.type === 'unit' || event.type === 'service') return secondCopy(world);
    const procedure = procedures.see(event);
    if (procedure === undefined) return undefined;
    const { command, runId, cib, result } = procedure;
    if (result !== undefined) return command.type === 'deploy' ? undefined : wrongResult(procedure, result, world);
    running.set(runId, serviceOf(command));
    const concurrent = proceduresIn(cib.status).flatMap((one) => (one.runId === runId ? [] : one.runId));
    for (const other of concurrent) starts.get(other)?.others.add(serviceOf(command));
    starts.set(runId, { at: world.now, cib, others: new Set(concurrent.flatMap((other) => running.get(other) ?? [])) });
    return undefined;
  };
  return { id: 'S87', statement: 'adding, changing or removing a service is finished or rolled back', see };
}
