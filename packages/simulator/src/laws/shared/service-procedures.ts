/** Follows the operator's service commands through their procedures, also after a command has been killed. */
import { type Cib, type Procedure, proceduresIn } from '@systole/cib';
import { type Progress, progressOf } from '@systole/procedures/driven-record';
import type { ServiceCommand, VolumeCommand } from '../../plan/operator-command.ts';
import { commandLineOf } from '../../plan/services.ts';
import type { ClusterSettings } from '../../plan/settings.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';
import { machineName } from '../../world/machines/machine-names.ts';
import type { Law } from './law.ts';

export interface ServiceProcedure {
  readonly command: ServiceCommand | VolumeCommand;
  readonly runId: string;
  readonly cib: Cib;
  /** Present once the procedure has ended. */
  readonly result?: Progress;
}

export function serviceCommandIn(event: WorldEvent): ServiceCommand | VolumeCommand | undefined {
  const command = event.type === 'fault' && event.fault.kind === 'operator' ? event.fault.command : undefined;
  return command?.type === 'service' || command?.type === 'deploy' || command?.type === 'volume' ? command : undefined;
}

export class ServiceProcedures {
  /** By the node that runs the command, and its command line. */
  readonly #commands = new Map<string, ServiceCommand | VolumeCommand>();
  /** Undefined once the procedure has ended. */
  readonly #runs = new Map<string, ServiceProcedure['command'] | undefined>();

  /** Returns a procedure twice: when the first member has it, and when the first has its result. */
  see(event: WorldEvent): ServiceProcedure | undefined {
    const given = serviceCommandIn(event);
    if (given !== undefined) this.#commands.set(`${machineName(given.node)} ${commandLineOf(given)}`, given);
    if (event.type !== 'cib') return undefined;
    // One change begins or ends only one procedure.
    return proceduresIn(event.cib.status)
      .values()
      .map((one) => this.#changeOf(one, event.cib))
      .find((one) => one !== undefined);
  }

  #changeOf(procedure: Procedure, cib: Cib): ServiceProcedure | undefined {
    const { runId, holder } = procedure;
    const isNew = !this.#runs.has(runId);
    const command = isNew ? this.#commands.get(`${holder} ${procedure.command}`) : this.#runs.get(runId);
    const result = progressOf(procedure);
    if (command === undefined || (!isNew && result?.hasEnded !== true)) return undefined;
    this.#runs.set(runId, isNew ? command : undefined);
    return { command, runId, cib, ...(!isNew && result && { result }) };
  }
}

/** Applies the laws only while the service exists: from the end of its `add` until a `remove` is given. */
export function whileAdded(
  { resources }: ClusterSettings,
  name: string | undefined,
  laws: readonly Law[],
): readonly Law[] {
  return laws.map((law) => {
    const procedures = new ServiceProcedures();
    let exists = resources.find(({ id }) => id === name)?.service?.isAbsent !== true;
    const see: Law['see'] = (event, world) => {
      const { command, result } = procedures.see(event) ?? {};
      const isOwn = (one: typeof command, verb: string): boolean =>
        one?.type === 'service' && one.resource === name && one.verb === verb;
      if (isOwn(command, 'add') && result !== undefined && result.rollback === undefined) exists = true;
      if (isOwn(serviceCommandIn(event), 'remove')) exists = false;
      // The law still follows the cluster, so that its state is current when the service appears.
      const text = law.see(event, world);
      return exists ? text : undefined;
    };
    return { ...law, see };
  });
}
