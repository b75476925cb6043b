/**
 * `systole service add`, `set`, `deploy` and `remove`: starts the shipped procedures for the plan's clone. Their surveys reach
 * a model of the unit outside the cluster, which starts at boot if it is enabled.
 */
import type { ServiceSurveyRequest } from '@systole/api';
import { type Cib, type Configuration, diff, withQuorum } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { cancel } from '@systole/procedures/cancel';
import { awaitFreeTurn, store, watchOrCancel } from '@systole/procedures/driven-command';
import { type DrivenClaim, type Progress, progressOf } from '@systole/procedures/driven-record';
import type { NodeSurvey } from '@systole/procedures/driven-requests';
import { driveHere, driveHereWithTurn } from '@systole/procedures/driven/drive-here';
import type { Steps } from '@systole/procedures/host';
import type { Run } from '@systole/procedures/run';
import { stateOf } from '@systole/procedures/services';
import { serviceNamed } from '@systole/services/parts';
import { deployClaim, planRoll } from '@systole/services/steps/begin-deploy';
import { copiesOf } from '@systole/services/steps/copies';
import { kinds } from '@systole/services/steps/kinds';
import type { ServiceAddition, ServiceChange, ServiceRemoval } from '@systole/services/steps/steps';
import type { ResourceCommand, ServiceCommand } from '../plan/operator-command.ts';
import { runProcedure } from '../world/daemons/procedure.ts';
import type { Machine } from '../world/machines/machine.ts';
import { withCommand } from './configured-resources.ts';
import type { DrivenProcedures } from './driven-procedures.ts';
import { Terminal, type TerminalParts } from './terminal.ts';

interface Unit {
  isEnabled: boolean;
  /** The boot of the machine in which it was last started or stopped, and which of the two. */
  last: { readonly boots: number; readonly isRunning: boolean };
}

const UPTIME_MS = 1000;
const TIMEOUT_MS = 40_000;
const PORT = 80;
const ADDRESS = 'address';

export class ServiceCommands {
  readonly #parts: TerminalParts;
  readonly #units = new Map<number, Unit>();
  /** Whether the instance on a node runs a release that listens only on the loopback interface. */
  #isUnreachable: (node: string) => boolean = () => false;

  constructor(parts: TerminalParts) {
    this.#parts = parts;
  }

  command(command: ServiceCommand, driven: DrivenProcedures): void {
    const { type, resource, node, killedAfter, cancelledAfterMs, isDrivenByCommand } = command;
    const machine = this.#parts.machines.get(node);
    const text = `service ${type === 'deploy' ? type : command.verb} ${resource}`;
    const claimOf = (cib: Cib): DrivenClaim => ({
      ...this.#plan(command, withQuorum(cib, true), machine),
      node: machine.name,
      command: text,
    });
    function* steps(run: Run): Steps<Progress> {
      if (isDrivenByCommand === true)
        return yield* (type === 'deploy' ? driveHereWithTurn : driveHere)(
          run,
          claimOf((yield* run.observe()).cib),
          kinds,
        );
      for (;;) {
        const holder = yield* awaitFreeTurn(run, () => true);
        try {
          yield* store(run, claimOf((yield* run.observe()).cib));
          return yield* watchOrCancel(run, run.options.runId);
        } catch (error) {
          if (holder !== undefined || !(error instanceof SystoleError) || !('procedure' in error.details)) throw error;
        }
      }
    }
    function* reported(run: Run): Steps {
      const { rollback } = yield* steps(run);
      if (rollback !== undefined) throw new SystoleError('failed', rollback.cause);
    }
    driven.start();
    const host = { request: (request: Parameters<DrivenProcedures['fulfil']>[1]) => driven.fulfil(machine, request) };
    runProcedure(new Terminal(this.#parts, node).command(text, reported, { killedAfter, host }));
    if (cancelledAfterMs !== undefined) this.#parts.events.after(cancelledAfterMs, () => this.#cancel(node));
  }

  survey(machine: Machine, { orders = [], connect = [] }: ServiceSurveyRequest): NodeSurvey {
    const unit = this.#units.get(machine.id);
    for (const { node, action } of orders) {
      if (node !== machine.name || unit === undefined) continue;
      const wasRunning = unit.last.boots === machine.boots ? unit.last.isRunning : unit.isEnabled;
      unit.last = { boots: machine.boots, isRunning: action === 'restore' || (wasRunning && action !== 'stop') };
      unit.isEnabled = action === 'enable' || (unit.isEnabled && action !== 'disable');
      this.#report(machine, unit);
    }
    return {
      node: machine.name,
      isBusy: false,
      listeners: [{ address: this.#isUnreachable(machine.name) ? '127.0.0.1' : '*', port: PORT }],
      connections: connect.map((one) => ({ ...one, isOpen: !this.#isUnreachable(one.host) })),
    };
  }

  #report({ id }: Machine, { isEnabled, last }: Unit): void {
    this.#parts.see({ type: 'unit', machine: id, isEnabled, isRunning: last.isRunning });
  }

  #plan(command: ServiceCommand, cib: Cib, machine: Machine): Omit<DrivenClaim, 'node' | 'command'> {
    const { plan, machines, events } = this.#parts;
    const { resource: name } = command;
    const present = { now: machine.wall(), timeZone: 'UTC' };
    const after = (...commands: readonly ResourceCommand[]) => {
      const apply = (before: Configuration, one: ResourceCommand): Configuration =>
        withCommand(before, one, plan.settings);
      return diff(cib, { ...cib, configuration: commands.reduce(apply, cib.configuration) });
    };
    const verb = command.type === 'deploy' ? 'deploy' : command.verb;
    const tops = [name, ADDRESS];
    const primitives = [`${name}-p`, ADDRESS];
    const ids = [name, ...primitives];
    const endpoints = { name, addresses: [ADDRESS], ports: [PORT] };
    const startup = { name, primitives, stableMs: UPTIME_MS, timeoutMs: TIMEOUT_MS, endpoints };
    if (verb === 'remove') {
      const stop = after(...tops.map((resource) => ({ type: 'stop', resource }) as const));
      return { kind: 'service-remove', input: { name, ids, stop, timeoutMs: TIMEOUT_MS } satisfies ServiceRemoval };
    }
    if (verb === 'add') {
      for (const one of machines.all) {
        const unit = { isEnabled: true, last: { boots: one.boots, isRunning: true } };
        this.#units.set(one.id, unit);
        this.#report(one, unit);
      }
      this.#install(command, cib);
      const all = machines.all.map((one) => one.name);
      const outside = [{ target: { name, unit: name }, running: all, enabled: all, unused: [], problems: [] }];
      const change = after(...tops.map((resource) => ({ type: 'create', resource }) as const));
      return {
        kind: 'service-add',
        input: { ...startup, change, tops, ids, outside, canEnable: true } satisfies ServiceAddition,
      };
    }
    const roll = { ...planRoll(cib, present, { name, minUptimeMs: UPTIME_MS }), endpoints };
    this.#install(command, cib);
    if (verb === 'deploy') return deployClaim(cib, roll, machine.name);
    const change = after({ type: 'parameter', resource: `${name}-p`, value: Math.round(events.now) });
    const running = { before: startup, after: { ...startup, primitives: [ADDRESS] }, roll };
    return { kind: 'service-set', rolls: name, input: { name, change, outside: [], running } satisfies ServiceChange };
  }

  /** The instances that start from now on are unreachable, if the command says so. */
  #install({ resource, isUnreachable }: ServiceCommand, before: Cib): void {
    const startOn = (cib: Cib | undefined, node: string): string | undefined => {
      if (cib?.configuration.resources.some(({ id }) => id === resource) !== true) return undefined;
      const copies = copiesOf(stateOf(cib, { now: 0, timeZone: 'UTC' }), serviceNamed(cib.configuration, resource));
      return copies.find((one) => one.node === node)?.start;
    };
    this.#isUnreachable = (node) => {
      const cib = this.#parts.daemons.all.find(([id]) => this.#parts.machines.get(id).name === node)?.[1].cib;
      // The rollback of a change removes the cause.
      const procedure = cib?.status.procedure;
      if (procedure?.kind === 'service-set' && progressOf(procedure)?.rollback !== undefined) return false;
      return isUnreachable === true && startOn(cib, node) !== startOn(before, node);
    };
  }

  #cancel(node: number): void {
    const terminal = new Terminal(this.#parts, (node % this.#parts.machines.all.length) + 1);
    const procedure = terminal.seen?.cib.status.procedure;
    if (procedure !== undefined) runProcedure(terminal.command('cluster cancel', (run) => cancel(run, procedure)));
  }
}
