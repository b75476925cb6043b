/**
 * The agents of the simulated world: what a started process does to the services of its machine, how long it takes, and
 * how it goes wrong when the plan says so.
 */
import type { StartProcess } from '@systole/kernel';
import { exitCode } from '@systole/ra';
import type { SimulatedAgent } from '../../plan/operator-command.ts';
import type { Hypervisors } from './hypervisors.ts';
import { between, share } from '../../determinism/random-choices.ts';
import { type Definition, type Parameters, resourceOf, type Service, type Services } from './services.ts';
import type { AgentFault } from '../../plan/fault.ts';
import type { AgentProcess } from './agent-process.ts';

interface Run {
  readonly machine: number;
  readonly definition: Definition;
  readonly resource: string;
  readonly operation: string;
  /** How many runs there were before, of this operation of this instance on this machine. */
  readonly count: number;
}

export class Agents {
  readonly #seed: number;
  readonly #services: Services;
  readonly #hypervisors: Hypervisors | undefined;
  readonly #faults = new Set<AgentFault>();
  readonly #counts = new Map<string, number>();
  #isHealed = false;

  /** Without hypervisors nothing migrates. */
  constructor(seed: number, services: Services, hypervisors?: Hypervisors) {
    this.#hypervisors = hypervisors;
    this.#seed = seed;
    this.#services = services;
  }

  add(fault: AgentFault): void {
    this.#faults.add(fault);
  }

  remove(fault: AgentFault): void {
    this.#faults.delete(fault);
  }

  heal(): void {
    this.#faults.clear();
    this.#isHealed = true;
  }

  /** A mistyped value. Its correction may be lost with a fault, so it is a good one when the faults have ended. */
  #refuses({ parameters }: Definition): boolean {
    return !this.#isHealed && Number(parameters.value) < 0;
  }

  /** Begins a run. What begins to start counts as running from here on. `target`: of a migration. */
  begin(machine: number, definition: Definition, operation: string, target?: string): AgentProcess {
    const { instance } = definition;
    const key = `${machine} ${instance} ${operation}`;
    const count = (this.#counts.get(key) ?? 0) + 1;
    this.#counts.set(key, count);
    const run: Run = { machine, definition, resource: resourceOf(instance), operation, count };
    const fault = this.#faultOf(run);
    const usual = this.#durationOf(run);
    const migration = this.#migration(run, target, fault);
    const process = migration ?? this.#processOf(run, fault);
    if (fault?.kind === 'unkillable')
      return { ...process, durationMs: undefined, ignoresTerm: true, isStuck: () => this.#faults.has(fault) };
    if (fault?.kind === 'hangs')
      return { ...process, durationMs: undefined, ignoresTerm: share(this.#seed, 'term', key, count) < 0.3 };
    const durationMs = migration?.durationMs ?? fault?.ms ?? usual;
    return { ...process, durationMs: fault?.kind === 'slow' ? durationMs * 20 : durationMs, ignoresTerm: false };
  }

  #migration(
    { machine, definition, operation, count }: Run,
    target: string | undefined,
    fault: AgentFault | undefined,
  ): AgentProcess | undefined {
    const run = { machine, definition, target, fails: fault?.kind === 'fails', count, copyMs: fault?.ms };
    if (operation === 'migrate_to') return this.#hypervisors?.send(run);
    return operation === 'migrate_from' ? this.#hypervisors?.receive(run) : undefined;
  }

  #faultOf(run: Run): AgentFault | undefined {
    for (const fault of this.#faults) {
      if (fault.resource !== run.resource) continue;
      if (fault.operation !== undefined && fault.operation !== run.operation) continue;
      if (fault.machine === undefined || fault.machine === run.machine) return fault;
    }
    return undefined;
  }

  #durationOf({ machine, definition, operation, count }: Run): number {
    const key = `${machine} ${definition.instance} ${operation}`;
    const isQuick = operation === 'monitor' || operation === 'meta-data' || operation === 'notify';
    return isQuick ? between(5, 30, this.#seed, 'quick', key, count) : between(20, 400, this.#seed, 'long', key, count);
  }

  #processOf(run: Run, fault: AgentFault | undefined): Pick<AgentProcess, 'end' | 'interrupt'> {
    const { machine, definition, operation } = run;
    const { instance } = definition;
    const services = this.#services;
    const here = (): Service | undefined => services.on(machine, definition);
    const set = (state: Service['state'] | 'stopped', why: string): void =>
      services.set(machine, definition, state, why);
    const fails = fault?.kind === 'fails';
    const halfDone = (): boolean => share(this.#seed, 'half', machine, instance, operation, run.count) < 0.5;
    const nothing = (): void => undefined;
    if (definition.parameters.address === undefined && needsAddress(definition, operation))
      return { end: () => result(exitCode.configured, 'address is mandatory'), interrupt: nothing };
    if (operation === 'start' && this.#refuses(definition) && here() === undefined)
      return { end: () => result(exitCode.arguments, 'value is negative'), interrupt: nothing };
    switch (operation) {
      case 'start': {
        const wasRunning = here() !== undefined;
        if (!wasRunning) set('starting', 'start begins');
        const giveUp = (why: string): void => {
          const service = here();
          if (service?.state !== 'starting') return;
          if (halfDone()) {
            set('started', why);
            service.isFailed = true;
          } else set('stopped', why);
        };
        return {
          end: () => {
            if (fails) {
              giveUp('start failed');
              return result(exitCode.generic, 'the plan says so');
            }
            if (here()?.state === 'starting') set('started', 'started');
            return result(exitCode.ok);
          },
          interrupt: () => giveUp('start interrupted'),
        };
      }
      case 'stop': {
        const before = here();
        if (before !== undefined && before.state !== 'stopping') set('stopping', 'stop begins');
        return {
          end: () => {
            if (fails) return result(exitCode.generic, 'the plan says so');
            if (fault?.kind === 'misconfigured') return result(exitCode.configured, 'the plan says so');
            set('stopped', 'stopped');
            return result(exitCode.ok);
          },
          interrupt: nothing, // it still counts as running
        };
      }
      case 'promote':
        if (here() !== undefined && here()?.state !== 'promoted') set('promoting', 'promote begins');
        return {
          end: () => {
            if (here() === undefined) return result(exitCode.notRunning);
            if (fails) {
              set(halfDone() ? 'promoted' : 'started', 'promote failed');
              return result(exitCode.generic, 'the plan says so');
            }
            set('promoted', 'promoted');
            return result(exitCode.ok);
          },
          interrupt: () => {
            if (here()?.state === 'promoting') set(halfDone() ? 'promoted' : 'started', 'promote interrupted');
          },
        };
      case 'demote':
        if (here()?.state === 'promoted' || here()?.state === 'promoting') set('demoting', 'demote begins');
        return {
          end: () => {
            if (here() === undefined) return result(exitCode.notRunning);
            if (fails) return result(exitCode.generic, 'the plan says so');
            set('started', 'demoted');
            return result(exitCode.ok);
          },
          interrupt: nothing,
        };
      case 'monitor':
      case 'status':
        return {
          end: () => {
            const service = here();
            if (service === undefined) return result(exitCode.notRunning);
            if (fails || fault?.kind === 'lies' || service.isFailed)
              return result(service.state === 'promoted' ? exitCode.failedPromoted : exitCode.generic, 'it is broken');
            return result(
              service.state === 'promoted' || service.state === 'demoting' ? exitCode.promoted : exitCode.ok,
            );
          },
          interrupt: nothing,
        };
      case 'reload-agent':
        return {
          end: () => {
            const service = here();
            if (service === undefined) return result(exitCode.notRunning);
            if (fails) return result(exitCode.generic, 'the plan says so');
            const { level } = definition.parameters;
            const { level: _before, ...others } = service.parameters;
            service.parameters = { ...others, ...(level === undefined ? {} : { level }) };
            return result(exitCode.ok);
          },
          interrupt: nothing,
        };
      case 'notify':
      case 'validate-all':
      case 'meta-data':
        return { end: () => result(exitCode.ok), interrupt: nothing };
      default:
        return { end: () => result(exitCode.unimplemented, `no operation ${operation}`), interrupt: nothing };
    }
  }
}

const result = (code: number, reason = ''): { readonly code: number; readonly reason: string } => ({ code, reason });

/** Its stop asks for the address too, as that of a file system does; others take a service without one for stopped. */
const strictAgent = 'sim:mount' satisfies SimulatedAgent;

const needsAddress = ({ agent }: Definition, operation: string): boolean =>
  agent === strictAgent || operation === 'start' || operation === 'monitor';

/** Of which service an agent is told, by the environment that it is given. */
export function definitionIn(environment: Readonly<Record<string, string>>): Definition {
  const read = (name: keyof Parameters): Parameters => {
    const value = environment[`OCF_RESKEY_${name}`];
    return value === undefined ? {} : { [name]: value };
  };
  const image = environment['OCF_RESKEY_image'];
  return {
    instance: environment['OCF_RESOURCE_INSTANCE'] ?? '',
    agent: `${environment['OCF_RESOURCE_PROVIDER']}:${environment['OCF_RESOURCE_TYPE']}`,
    // What a container is, its image says.
    parameters: image === undefined ? { ...read('address'), ...read('value'), ...read('level') } : { address: image },
  };
}

/** What an agent is started to do, and for which service; undefined: for none, or it is only asked for its description. */
export function operationIn({
  argv: [, operation],
  environment,
}: StartProcess): ({ readonly operation: string } & Definition) | undefined {
  if (environment['OCF_RESOURCE_INSTANCE'] === undefined) return undefined;
  return operation === undefined || operation === 'meta-data' ? undefined : { operation, ...definitionIn(environment) };
}

/** What the simulated OCF agents say of themselves. */
export const agentDescription = `<resource-agent name="service"><version>1.1</version>
<parameters>
<parameter name="address" required="1" unique="1"><content type="string"/></parameter>
<parameter name="value"><content type="string"/></parameter>
<parameter name="level" reloadable="1"><content type="string"/></parameter>
</parameters>
<actions>${[
  'start',
  'stop',
  'monitor',
  'promote',
  'demote',
  'notify',
  'reload-agent',
  'migrate_to',
  'migrate_from',
  'meta-data',
  'validate-all',
]
  .map((name) => `<action name="${name}" timeout="20s"/>`)
  .join('')}</actions></resource-agent>`;
