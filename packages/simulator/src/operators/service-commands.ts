/**
 * The `systole service` commands of the operator, which the production code plans and executes. Their surveys reach a model of the unit
 * outside the cluster, which starts at boot if it is enabled.
 */
import type { ServiceSurveyRequest } from '@systole/api';
import { proceduresIn } from '@systole/cib';
import { defined } from '@systole/kernel';
import { cancel } from '@systole/procedures/cancel';
import type { NodeSurvey } from '@systole/procedures/driven-requests';
import type { ServiceCommand as Request } from '@systole/services/planning/command';
import { definitionFor, programOptions } from '../configuration/service-configuration.ts';
import { spareDisk, storageSurvey, volumeOptions } from '../configuration/volume-configuration.ts';
import type { ServiceCommand, VolumeCommand } from '../plan/operator-command.ts';
import { commandLineOf, serviceOf } from '../plan/services.ts';
import { volumeIds } from '../plan/volumes.ts';
import { runProcedure } from '../world/daemons/procedure.ts';
import { machineName } from '../world/machines/machine-names.ts';
import type { Machine } from '../world/machines/machine.ts';
import type { ServicePorts } from '../world/network/service-ports.ts';
import { unreachableRelease } from '../world/services/definitions.ts';
import type { DrivenProcedures } from './driven-procedures.ts';
import { type Machines, serviceSteps } from './service-host.ts';
import { Terminal, type TerminalParts } from './terminal.ts';

/** `--min-uptime` of a deploy. */
const UPTIME_MS = 1000;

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
    const terminal = new Terminal(this.#parts, node);
    const [request, machines] = [this.#requestOf(command), this.#machinesFor(command, terminal)];
    driven.start();
    if (command.type === 'deploy') this.#ports.install(command.resource, command.isUnreachable === true);
    runProcedure(
      terminal.command(request.commandLine, (run) => serviceSteps(terminal, request, machines, run), { killedAfter }),
    );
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

  #requestOf(command: ServiceCommand | VolumeCommand): Request {
    const { plan, events } = this.#parts;
    const common = { name: serviceOf(command), commandLine: commandLineOf(command) };
    const resource = plan.settings.resources.find(({ id }) => id === common.name);
    const programFor = (release: string) =>
      programOptions(common.name, resource?.service?.program ?? 'command', release);
    const releaseFor = (isBroken: boolean): string => String(Math.round(isBroken ? -events.now : events.now));
    if (command.type === 'deploy') return { ...common, verb: 'deploy', minUptimeMs: UPTIME_MS };
    if (command.type === 'volume') {
      const program = command.release && programFor(releaseFor(command.release === 'broken'));
      if (command.replaces === undefined)
        return { ...common, verb: 'set', definition: { ...volumeOptions, ...program } };
      const node = machineName(command.replaces);
      return { ...common, verb: 'replace-copy', from: node, to: node, device: spareDisk };
    }
    const { verb, needs, isBroken = false, isUnreachable = false } = command;
    const release = isUnreachable ? unreachableRelease : releaseFor(isBroken);
    if (verb === 'remove') return { ...common, verb };
    if (verb === 'add' && resource !== undefined) {
      const definition = definitionFor(plan.settings, resource, release);
      const hasVolume = plan.settings.volume !== undefined && common.name === volumeIds.name;
      const isDeclared = definition.stateless ?? definition['local-data'] ?? definition['no-data'];
      return {
        ...common,
        verb,
        definition: { ...definition, ...(hasVolume ? volumeOptions : isDeclared ? {} : { 'no-data': true }) },
      };
    }
    if (needs?.length === 0) return { ...common, verb: 'set', definition: {}, removals: [{ key: 'needs' }] };
    return { ...common, verb: 'set', definition: needs === undefined ? programFor(release) : { needs } };
  }

  /** Every program is installed on every machine. */
  #machinesFor(command: ServiceCommand | VolumeCommand, terminal: Terminal): Machines {
    const { plan, events, machines } = this.#parts;
    const service = serviceOf(command);
    const resource = plan.settings.resources.find(({ id }) => id === service);
    const online = (): readonly Machine[] =>
      machines.all.filter(({ name }) =>
        terminal.report.nodes.some((row) => row.name === name && row.state === 'online'),
      );
    // A new service's unit runs outside the cluster: on all online machines if it is stateless, and otherwise on the first.
    const isNewUnit = command.type === 'service' && command.verb === 'add' && resource?.service?.program === 'unit';
    const hosts = (): readonly Machine[] =>
      isNewUnit ? online().slice(0, resource.kind === 'clone' ? undefined : 1) : [];
    const peers = Object.fromEntries(machines.all.map(({ id, name }) => [name, `10.0.0.${id}`]));
    const surveyOn = (machine: Machine, { isFull, storage }: ServiceSurveyRequest): NodeSurvey => {
      const isInUse = hosts().includes(machine);
      const networks = [{ nic: 'eth0', address: `10.0.0.${machine.id}`, prefix: 24 }];
      const installation = { problems: [], warnings: [], namedFiles: [], configuration: {}, networks };
      return {
        node: machine.name,
        isBusy: false,
        listeners: [],
        ...(isFull === true && { installation: { ...installation, isRunning: isInUse, isSetUp: isInUse } }),
        ...defined({ storage: storage && storageSurvey(storage), peers: storage && peers }),
      };
    };
    return {
      seed: Math.round(events.now),
      survey: (request) => online().map((machine) => surveyOn(machine, request)),
      planned: (result) => {
        for (const host of 'plan' in result && result.plan.work !== undefined ? hosts() : []) {
          const unit = { service, isEnabled: true, last: { boots: host.boots, isRunning: true } };
          this.#units.set(`${host.name} ${service}`, unit);
          this.#report(host, unit);
        }
      },
    };
  }

  #cancel(node: number, service: string): void {
    const terminal = new Terminal(this.#parts, (node % this.#parts.machines.all.length) + 1);
    const procedure = proceduresIn(terminal.seen?.cib.status ?? {}).find((one) => one.data?.['service'] === service);
    if (procedure !== undefined) runProcedure(terminal.command('cluster cancel', (run) => cancel(run, procedure)));
  }
}
