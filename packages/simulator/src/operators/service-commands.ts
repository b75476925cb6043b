/**
 * The `systole service` commands: waits for the turn, plans with the production code, and runs the procedure. Its surveys reach a
 * model of the unit outside the cluster, which starts at boot if it is enabled.
 */
import type { ServiceSurveyRequest } from '@systole/api';
import { proceduresIn } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { cancel } from '@systole/procedures/cancel';
import { begin, watchOrCancel } from '@systole/procedures/driven-command';
import type { DrivenClaim, Progress } from '@systole/procedures/driven-record';
import type { NodeSurvey } from '@systole/procedures/driven-requests';
import type { Observation, Steps } from '@systole/procedures/host';
import type { Run } from '@systole/procedures/run';
import { ServiceTurn } from '@systole/services/steps/turn';
import type { ServiceCommand, VolumeCommand } from '../plan/operator-command.ts';
import { commandLineOf, serviceOf } from '../plan/services.ts';
import { runProcedure } from '../world/daemons/procedure.ts';
import type { Machine } from '../world/machines/machine.ts';
import type { ServicePorts } from '../world/network/service-ports.ts';
import { unreachableRelease } from '../world/services/definitions.ts';
import type { DrivenProcedures } from './driven-procedures.ts';
import { claimOf } from './service-plans.ts';
import { Terminal, type TerminalParts } from './terminal.ts';

interface Unit {
  readonly service: string;
  isEnabled: boolean;
  /** The boot of the machine in which it was last started or stopped, and which of the two. */
  last: { readonly boots: number; readonly isRunning: boolean };
}

export class ServiceCommands {
  readonly #parts: TerminalParts;
  readonly #ports: ServicePorts;
  /** By the names of the node and the service. */
  readonly #units = new Map<string, Unit>();

  constructor(parts: TerminalParts, ports: ServicePorts) {
    this.#parts = parts;
    this.#ports = ports;
  }

  command(command: ServiceCommand | VolumeCommand, driven: DrivenProcedures): void {
    const { node, killedAfter, cancelledAfterMs } = command;
    const plan = (seen: Observation): DrivenClaim => this.#plan(command, seen);
    function* steps(run: Run): Steps<Progress> {
      const turn = new ServiceTurn(
        command.type === 'service' ? `service-${command.verb}` : command.type,
        serviceOf(command),
      );
      for (;;) {
        const holder = yield* turn.wait(run);
        try {
          yield* begin(run, plan(yield* run.observe()));
          return yield* watchOrCancel(run, run.options.runId);
        } catch (error) {
          if (holder !== undefined || !turn.noteRefusal(error)) throw error;
        }
      }
    }
    function* reported(run: Run): Steps {
      const { rollback } = yield* steps(run);
      if (rollback !== undefined) throw new SystoleError('failed', rollback.cause);
    }
    driven.start();
    if (command.type === 'deploy') this.#ports.install(command.resource, command.isUnreachable === true);
    runProcedure(new Terminal(this.#parts, node).command(commandLineOf(command), reported, { killedAfter }));
    if (cancelledAfterMs !== undefined)
      this.#parts.events.after(cancelledAfterMs, () => this.#cancel(node, serviceOf(command)));
  }

  survey(machine: Machine, request: ServiceSurveyRequest): NodeSurvey {
    const unit = this.#units.get(`${machine.name} ${request.name}`);
    for (const { node, action } of request.orders ?? []) {
      if (node !== machine.name || unit === undefined) continue;
      const wasRunning = unit.last.boots === machine.boots ? unit.last.isRunning : unit.isEnabled;
      unit.last = { boots: machine.boots, isRunning: action === 'restore' || (wasRunning && action !== 'stop') };
      unit.isEnabled = action === 'enable' || (unit.isEnabled && action !== 'disable');
      this.#report(machine, unit);
    }
    return { node: machine.name, isBusy: false, listeners: [] };
  }

  #report({ id }: Machine, { service, isEnabled, last }: Unit): void {
    this.#parts.see({ type: 'unit', machine: id, service, isEnabled, isRunning: last.isRunning });
  }

  #plan(command: ServiceCommand | VolumeCommand, seen: Observation): DrivenClaim {
    const { plan, events } = this.#parts;
    const { isBroken = false, isUnreachable = false } = command.type === 'service' ? command : {};
    const release = isUnreachable ? unreachableRelease : String(Math.round(isBroken ? -events.now : events.now));
    const hosts = command.type === 'service' && command.verb === 'add' ? this.#hostsOf(command.resource, seen) : [];
    const isInUse = (node: string): boolean => hosts.some(({ name }) => name === node);
    const claim = claimOf(command, { cluster: plan.settings, seen, release, isInUse });
    for (const host of hosts) {
      const unit = { service: serviceOf(command), isEnabled: true, last: { boots: host.boots, isRunning: true } };
      this.#units.set(`${host.name} ${unit.service}`, unit);
      this.#report(host, unit);
    }
    return claim;
  }

  /** The online machines that run a new service's unit outside the cluster: all of them if it is stateless, otherwise the first. */
  #hostsOf(service: string, { status }: Observation): readonly Machine[] {
    const resource = this.#parts.plan.settings.resources.find(({ id }) => id === service);
    if (resource?.service?.program !== 'unit') return [];
    const online = this.#parts.machines.all.filter(({ name }) =>
      status.nodes.some((row) => row.name === name && row.state === 'online'),
    );
    return resource.kind === 'clone' ? online : online.slice(0, 1);
  }

  #cancel(node: number, service: string): void {
    const terminal = new Terminal(this.#parts, (node % this.#parts.machines.all.length) + 1);
    const procedure = proceduresIn(terminal.seen?.cib.status ?? {}).find((one) => one.data?.['service'] === service);
    if (procedure !== undefined) runProcedure(terminal.command('cluster cancel', (run) => cancel(run, procedure)));
  }
}
