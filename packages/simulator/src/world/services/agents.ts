/**
 * Simulated resource agents: their effect on the services of a machine, their duration, and the failures that the fault
 * plan injects.
 */
import { resourceIdOf } from '@systole/cib';
import type { StartProcess } from '@systole/kernel';
import { exitCode } from '@systole/ra';
import { between, share } from '../../determinism/random-choices.ts';
import type { AgentFault } from '../../plan/fault.ts';
import type { SimulatedAgent } from '../../plan/operator-command.ts';
import type { AgentProcess } from './agent-process.ts';
import { definitionIn } from './definitions.ts';
import type { Hypervisors } from './hypervisors.ts';
import type { Definition, Service, Services } from './services.ts';

interface Run {
  readonly machine: number;
  readonly definition: Definition;
  readonly resource: string;
  readonly operation: string;
  /** The sequence number of this run for this operation, instance and machine. */
  readonly count: number;
}

/** In a planned move, the source keeps a floating address until the target has started it. A stop follows. */
const addressMove: Readonly<Record<string, string>> = { migrate_to: 'notify', migrate_from: 'start' };

export class Agents {
  readonly #seed: number;
  readonly #services: Services;
  readonly #hypervisors: Hypervisors | undefined;
  readonly #faults = new Set<AgentFault>();
  readonly #counts = new Map<string, number>();
  #isHealed = false;

  /** Live migration requires `hypervisors`. */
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

  /**
   * Whether the agent rejects a mistyped value. A fault can lose the operator's correction, so the value is accepted
   * once the fault phase is over.
   */
  #refuses({ parameters }: Definition): boolean {
    return !this.#isHealed && Number(parameters.value) < 0;
  }

  /**
   * Begins an agent run. A service counts as running from the beginning of its start. `target` is the target of a
   * migration.
   */
  begin(machine: number, definition: Definition, asked: string, target?: string): AgentProcess {
    const { instance, agent } = definition;
    const operation = (agent === 'systole:vip' ? addressMove[asked] : undefined) ?? asked;
    const key = `${machine} ${instance} ${operation}`;
    const count = (this.#counts.get(key) ?? 0) + 1;
    this.#counts.set(key, count);
    const run: Run = { machine, definition, resource: resourceIdOf(instance), operation, count };
    const fault = this.faultOf(run);
    const normalMs = this.#durationOf(run);
    const migration = this.#migration(run, target, fault);
    const process = migration ?? this.#processOf(run, fault);
    if (fault?.kind === 'unkillable')
      return { ...process, durationMs: undefined, ignoresTerm: true, isStuck: () => this.#faults.has(fault) };
    if (fault?.kind === 'hangs')
      return { ...process, durationMs: undefined, ignoresTerm: share(this.#seed, 'term', key, count) < 0.3 };
    const durationMs = migration?.durationMs ?? fault?.ms ?? normalMs;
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

  faultOf(run: Pick<Run, 'machine' | 'resource' | 'operation'>): AgentFault | undefined {
    return this.#faults
      .values()
      .find(
        ({ resource, operation = run.operation, machine = run.machine }) =>
          resource === run.resource && operation === run.operation && machine === run.machine,
      );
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
        const abortStart = (why: string): void => {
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
              abortStart('start failed');
              return result(exitCode.generic, 'injected failure');
            }
            if (here()?.state === 'starting') set('started', 'started');
            return result(exitCode.ok);
          },
          interrupt: () => abortStart('start interrupted'),
        };
      }
      case 'stop': {
        const before = here();
        if (fault?.kind === 'refuses' && before !== undefined)
          return {
            end: () => result(exitCode.generic, 'ocf-exit-reason:the data cannot be saved [code=stop-refused]'),
            interrupt: nothing,
          };
        if (before !== undefined && before.state !== 'stopping') set('stopping', 'stop begins');
        return {
          end: () => {
            if (fails) return result(exitCode.generic, 'injected failure');
            if (fault?.kind === 'misconfigured') return result(exitCode.configured, 'injected failure');
            set('stopped', 'stopped');
            return result(exitCode.ok);
          },
          interrupt: nothing, // the service still counts as running
        };
      }
      case 'promote':
        if (here() !== undefined && here()?.state !== 'promoted') set('promoting', 'promote begins');
        return {
          end: () => {
            if (here() === undefined) return result(exitCode.notRunning);
            if (fails) {
              set(halfDone() ? 'promoted' : 'started', 'promote failed');
              return result(exitCode.generic, 'injected failure');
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
            if (fails) return result(exitCode.generic, 'injected failure');
            set('started', 'demoted');
            return result(exitCode.ok);
          },
          interrupt: nothing,
        };
      case 'monitor':
      case 'status':
        return {
          end: () => {
            if (fault?.kind === 'dies' && here() !== undefined) set('stopped', 'crashed');
            const service = here();
            if (service === undefined) return result(exitCode.notRunning);
            if (fails || fault?.kind === 'lies' || service.isFailed)
              return result(
                service.state === 'promoted' ? exitCode.failedPromoted : exitCode.generic,
                'the service has failed',
              );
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
            if (fails) return result(exitCode.generic, 'injected failure');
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
        return { end: () => result(exitCode.unimplemented, `unknown operation ${operation}`), interrupt: nothing };
    }
  }
}

const result = (code: number, reason = ''): { readonly code: number; readonly reason: string } => ({ code, reason });

/**
 * This agent also needs the address to stop, like a file system agent. The others treat a service without an address as
 * stopped.
 */
const strictAgent = 'sim:mount' satisfies SimulatedAgent;

const needsAddress = ({ agent }: Definition, operation: string): boolean =>
  agent === strictAgent || operation === 'start' || operation === 'monitor';

/** `world/databases` runs the production core of this agent. */
export const isDatabaseAgent = ({ argv }: Pick<StartProcess, 'argv'>): boolean => argv[0]?.endsWith('/redis') === true;

/** `world/volumes` has its own model of this agent. */
export const isVolumeAgent = ({ argv }: Pick<StartProcess, 'argv'>): boolean => argv[0]?.endsWith('/volume') === true;

/**
 * The operation and service that a process is started for; undefined if it is not a resource agent or only prints
 * metadata.
 */
export function operationIn(process: StartProcess): ({ readonly operation: string } & Definition) | undefined {
  const [definition, operation] = [definitionIn(process), process.argv[1]];
  if (definition.instance === '' || operation === undefined || operation === 'meta-data') return undefined;
  return { operation, ...definition };
}

const simulatedParameters = `<parameter name="address" required="1" unique="1"><content type="string"/></parameter>
<parameter name="value"><content type="string"/></parameter>
<parameter name="level" reloadable="1"><content type="string"/></parameter>`;

/** The parameters that `service add` gives Systole's own agents, by the name of their program. */
const ownParameters: Readonly<Record<string, readonly string[]>> = {
  vip: ['ip', 'cidr_netmask'],
  command: ['command', 'environment'],
  job: ['command', 'environment', 'schedule', 'repeat_interrupted'],
  systemd: [],
};

const parametersOf = (path: string): string =>
  ownParameters[path.replace(/^.*\//, '')]
    ?.map((name) => `<parameter name="${name}"><content type="string"/></parameter>`)
    .join('') ?? simulatedParameters;

/** The metadata of the simulated agent at this path. */
export const agentDescription = (path = ''): string => `<resource-agent name="service"><version>1.1</version>
<parameters>
${parametersOf(path)}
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
