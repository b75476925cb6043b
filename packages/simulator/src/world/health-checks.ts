/**
 * The simulated health checker. A service passes its check once it has warmed up, unless an agent fault for the
 * operation `health-check` applies. Such a fault on all machines represents a shared dependency that is down.
 */
import { reasonCodes, resourceIdOf } from '@systole/cib';
import type { StartProcess } from '@systole/kernel';
import { checkExitCode, type HealthCheckJob } from '@systole/ra';
import type { Program, RunningProcess } from './machines/machine.ts';
import type { Agents } from './services/agents.ts';
import { definitionIn } from './services/definitions.ts';
import type { Service, Services } from './services/services.ts';

const ATTEMPT_MS = 20;
const PAUSE_MS = 200;
/** The checker reports this long before its operation would time out. */
const RESERVE_MS = 300;

export const isHealthCheck = ({ argv }: StartProcess): boolean => argv[0]?.endsWith('/health-check') === true;

export class HealthChecks {
  readonly #services: Services;
  readonly #agents: Agents;
  readonly #now: () => number;
  /** A warm-up is counted from the first check, which follows the start immediately. */
  readonly #firstChecked = new WeakMap<Service, number>();

  constructor(services: Services, agents: Agents, now: () => number) {
    this.#services = services;
    this.#agents = agents;
    this.#now = now;
  }

  program(machine: number, { stdin, environment }: StartProcess): Program {
    const job = JSON.parse(stdin) as HealthCheckJob;
    const definition = definitionIn({ argv: job.monitor, environment });
    const deadline = this.#now() + Math.min(job.waitMs ?? Infinity, job.remainingMs - RESERVE_MS);
    const run = (process: RunningProcess): void => {
      const fault = this.#agents.faultOf({
        machine,
        resource: resourceIdOf(definition.instance),
        operation: 'health-check',
      });
      const hangs = fault?.kind === 'hangs';
      const durationMs = hangs ? Math.max(1, Math.min(job.timeoutMs, deadline - this.#now())) : ATTEMPT_MS;
      process.later(durationMs, () => {
        const fail = (code: number, reason: string): void => process.exit(code, '', `ocf-exit-reason:${reason}`);
        const service = this.#services.on(machine, definition);
        const reason = hangs ? `no answer in ${durationMs} ms [code=${reasonCodes.checkTimedOut}]` : 'status 503';
        if (service !== undefined && this.#isWarm(service, job) && fault === undefined) process.exit(0, '', '');
        else if (!job.waits)
          fail(hangs && job.confirmsHang === true ? checkExitCode.confirmed : checkExitCode.failed, reason);
        else if (service === undefined) fail(checkExitCode.exited, 'the service failed during startup');
        else if (this.#now() + PAUSE_MS >= deadline) fail(checkExitCode.failed, reason);
        else process.later(PAUSE_MS, () => run(process));
      });
    };
    return { ignoresTerm: false, interrupt: () => undefined, run };
  }

  #isWarm(service: Service, { target }: HealthCheckJob): boolean {
    const since = this.#firstChecked.get(service) ?? this.#now();
    this.#firstChecked.set(service, since);
    return this.#now() - since >= Number(/warm-up.(\d+)/.exec(target)?.[1]);
  }
}
