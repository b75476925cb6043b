/**
 * Runs agents on this machine, for members and remote nodes alike. Records them for the daemon's next run, and watches
 * the processes, addresses and mounts of their resources.
 */
import { dirname } from 'node:path';
import { withoutEchoes } from '@systole/cib';
import {
  type EnvironmentSource,
  type ProcessEnded,
  type ProcessGone,
  type StartProcess,
  describeStuck,
  unreachable,
} from '@systole/kernel';
import {
  type Hint,
  isMonitor,
  type LrmEffect,
  readsDescription,
  type SavedResource,
  type SecretsRead,
} from '@systole/lrm';
import type { AgentCommand } from '@systole/ra';
import type { KernelEvents } from '@systole/linux/native/kernel-events';
import type { KilledProcess } from '@systole/linux/processes/killed-processes';
import type { Launch } from '@systole/linux/processes/launch';
import type { PreviousRun } from '@systole/linux/processes/previous-run';
import { ProcessRunner } from '@systole/linux/processes/process-runner';
import { ResourceCgroup } from '@systole/linux/processes/resource-cgroup';
import { type ReadSecrets, withSecrets } from '@systole/linux/processes/secrets';
import { unprivileged } from '@systole/linux/processes/unprivileged';
import type { Logger } from '@systole/linux/system/log';
import { EnvironmentSecrets } from './environment-secrets.ts';
import { ResidentProcess } from './resident-process.ts';
import { ResidentRunner } from './resident-runner.ts';
import { ResourceWatch } from './resource-watch.ts';
import { ServiceManager } from './service-manager.ts';
import { type BeforeAction, StartGate } from './start-gate.ts';

export interface AgentHostParts {
  readonly log: Logger;
  readonly previousRun: PreviousRun;
  readonly readSecrets: ReadSecrets;
  /** The directory of the helper programs that agents call. */
  readonly helpers: string;
  /** The launcher that starts agents. */
  readonly launch: Launch;
  /** Undefined if kernel events are unavailable, in which case resources are polled. */
  readonly kernelEvents: KernelEvents | undefined;
  /** Absent on a remote node, which has no CIB. */
  readonly beforeAction?: BeforeAction;
}

/** The agent-related effects other than starting a process. */
type AgentEffect =
  | Extract<LrmEffect, { readonly type: 'killProcess' | 'watchResource' | 'readSecrets' }>
  | { readonly type: 'saveResource'; readonly resource: string; readonly saved?: SavedResource };

/** The agent-related inputs for the node. */
export type AgentEvent = ProcessEnded | ProcessGone | SecretsRead | Hint;

/** Recovery waits for systemd to name a unit's environment files, so the query has a short timeout. */
const environmentTimeoutMs = 1000;

/** The resident process is recorded like an agent, so that the next run kills it if it has hung. */
const residentId = (pid: number): string => `lrm/resident/${pid}`;

const runPrefix = 'host/';
const runLimits = { killAfterMs: 1000, outputLimitBytes: 4096 } as const;

const quotesNothing = /^(?:ocf-exit-reason:\S+ is inactive)?\s*$/;

export class AgentHost {
  readonly cgroup: ResourceCgroup;
  readonly #parts: AgentHostParts;
  readonly #give: (event: AgentEvent) => void;
  readonly #counters: { processesStarted: number; savesFailed: number };
  readonly #runner: ProcessRunner;
  readonly #resident: ResidentRunner;
  readonly #watch: ResourceWatch;
  readonly #gate: StartGate;
  /** The callers of `run`, by process id. */
  readonly #waiting = new Map<string, (result: ProcessEnded) => void>();
  #runs = 0;
  /** The runs that may outlive the daemon, until they have a process. */
  readonly #unrecorded = new Set<string>();
  readonly #secrets: EnvironmentSecrets;
  /** The environment of the service behind each running agent. */
  readonly #environments = new Map<string, EnvironmentSource>();

  /** `counters` is updated in place, for metrics. */
  constructor(
    parts: AgentHostParts,
    give: (event: AgentEvent) => void,
    counters = { processesStarted: 0, savesFailed: 0 },
  ) {
    this.#parts = parts;
    this.#give = give;
    this.#counters = counters;
    this.#gate = new StartGate((effect) => parts.beforeAction?.(effect), give);
    const { log, launch, helpers, previousRun, kernelEvents: events } = parts;
    const cgroup = new ResourceCgroup((text) => log.warn({ event: 'cgroup.failed' }, text));
    this.cgroup = cgroup;
    const report = (result: ProcessEnded): void => {
      const waiting = this.#waiting.get(result.id);
      this.#waiting.delete(result.id);
      if (waiting === undefined) this.#mask(result, give);
      else waiting(result);
    };
    const ended = (result: ProcessEnded): void => {
      this.#unrecorded.delete(result.id);
      cgroup.agentEnded(result.id);
      if (result.stuckPids === undefined || !this.#blocksResource(result.id)) previousRun.processEnded(result.id);
      if (!this.#resident.programEnded(result)) report(result);
    };
    const gone = (id: string): void => {
      if (!id.startsWith(runPrefix)) give({ type: 'processGone', id });
    };
    const serviceManager = new ServiceManager(launch);
    this.#secrets = new EnvironmentSecrets((unit, names) => serviceManager.show([unit], names, environmentTimeoutMs));
    this.#runner = new ProcessRunner(ended, helpers, launch);
    this.#resident = new ResidentRunner({
      directory: dirname(helpers),
      openProcess: (environment, events) =>
        new ResidentProcess(
          {
            launch,
            log,
            program: `${dirname(helpers)}/resident/run`,
            environment,
            started: (pid) =>
              this.#note({ process: residentId(pid) }, () => previousRun.processStarted(residentId(pid), pid)),
            exited: (pid) => previousRun.processEnded(residentId(pid)),
          },
          events,
        ),
      start: (effect, changes, owner) => this.#startProgram(effect, changes, owner),
      programs: this.#runner,
      ended: report,
      gone,
    });
    this.#runner.started = (id, pid) => {
      if (!this.#unrecorded.delete(id)) return;
      this.#noteProcess(id);
      cgroup.agentStarted(id, pid);
    };
    // Record a monitor only once it has run for a while. A short one would be over before the daemon could restart.
    this.#runner.lasts = (id) => {
      if (isMonitor(id)) this.#noteProcess(id);
    };
    this.#runner.stuck = (id, processes) => {
      if (this.#blocksResource(id)) this.#noteStuck(id, processes);
    };
    this.#runner.gone = (id) => {
      previousRun.processEnded(id);
      log.info({ event: 'process.gone', process: id }, `the stuck processes of ${id} have exited`);
      if (!this.#resident.programGone(id)) gone(id);
    };
    this.#watch = new ResourceWatch({
      events,
      serviceManager,
      onLoss: (resource, what) => {
        log.debug({ event: 'resource.hint', resource }, `${resource}: ${what}`);
        give({ type: 'hint', resource, what });
      },
      problem: (text) => log.warn({ event: 'watch.failed' }, text),
    });
  }

  /** If `mayOutliveUs` is set, the process is recorded so that the next run finds it after a crash. */
  start(effect: StartProcess, mayOutliveUs: boolean): void {
    this.#gate.pass(effect, (passed) => this.#start(passed, mayOutliveUs));
  }

  #start(effect: StartProcess, mayOutliveUs: boolean): void {
    const program = withSecrets(effect, this.#parts.readSecrets);
    if (program.type === 'processEnded') {
      this.#give(program);
      return;
    }
    if (effect.environmentOf !== undefined) this.#environments.set(effect.id, effect.environmentOf);
    const command = unprivileged(program);
    if (!this.#resident.start(command, mayOutliveUs)) this.#startProgram(command, mayOutliveUs);
  }

  /** Runs a command that changes nothing, outside any operation of the LRM. */
  run(command: AgentCommand, timeoutMs: number): Promise<ProcessEnded> {
    this.#runs += 1;
    const id = `${runPrefix}${this.#runs}`;
    return new Promise((resolve) => {
      this.#waiting.set(id, resolve);
      this.start({ type: 'startProcess', id, ...command, timeoutMs, ...runLimits }, false);
    });
  }

  #startProgram(effect: StartProcess, mayOutliveUs: boolean, owner?: string): void {
    this.#counters.processesStarted += 1;
    if (mayOutliveUs) this.#unrecorded.add(effect.id);
    this.#runner.start(effect, owner);
  }

  /** Whether the process, if it cannot be killed, keeps other operations from starting. */
  #blocksResource(id: string): boolean {
    return !id.startsWith(runPrefix) && !this.#resident.isLeftToAgent(id);
  }

  /** Masks the secrets of the service's environment in the output of a failed agent. */
  #mask(result: ProcessEnded, report: (masked: ProcessEnded) => void): void {
    const { id, outcome, stdout, stderr } = result;
    const source = this.#environments.get(id);
    this.#environments.delete(id);
    const hasSucceeded = outcome.type === 'exited' && outcome.code === 0;
    // A stuck run must be reported before its processes are gone. Probes of inactive units are too frequent for a query each.
    if (source === undefined || hasSucceeded || result.stuckPids !== undefined || quotesNothing.test(stdout + stderr))
      return report(result);
    void this.#secrets
      .of(source)
      .then((secrets) =>
        report({ ...result, stdout: withoutEchoes(stdout, secrets), stderr: withoutEchoes(stderr, secrets) }),
      );
  }

  do(effect: AgentEffect): void {
    const { previousRun, readSecrets } = this.#parts;
    switch (effect.type) {
      case 'killProcess':
        if (previousRun.isSurvivor(effect.id))
          previousRun.killSurvivor(effect.id, effect.signal, this.#give, (left) => this.#noteStuck(effect.id, left));
        else if (!this.#gate.kill(effect) && !this.#resident.kill(effect)) this.#runner.kill(effect);
        break;
      case 'watchResource':
        this.#watch.watch(effect);
        break;
      case 'saveResource': {
        const { resource, saved } = effect;
        // Without this record, the next run knows only the resource's current configuration, not the one it was started
        // with.
        this.#note({ resource }, () => previousRun.saveResource(resource, saved));
        break;
      }
      case 'readSecrets': {
        const { id, resource, names } = effect;
        this.#give({ type: 'secretsRead', id, outcome: readSecrets(resource, names) });
        break;
      }
      default:
        unreachable(effect);
    }
  }

  close(): void {
    this.#watch.close();
    this.#resident.close();
  }

  #noteProcess(id: string): void {
    const pid = this.#runner.pidOf(id);
    if (pid !== undefined) this.#note({ process: id }, () => this.#parts.previousRun.processStarted(id, pid));
  }

  #noteStuck(id: string, processes: readonly KilledProcess[]): void {
    const { log, previousRun } = this.#parts;
    const stuckPids = processes.map(({ pid }) => pid);
    log.error(
      { event: 'process.stuck', process: id, pids: stuckPids },
      `${id} is stuck${describeStuck({ stuckPids })}`,
    );
    this.#note({ process: id }, () => previousRun.processStuck(id, processes));
  }

  /** Logs write errors and continues, so that a full run directory does not affect services. */
  #note(about: Readonly<Record<string, string>>, write: () => void): void {
    try {
      write();
    } catch (error) {
      this.#counters.savesFailed += 1;
      this.#parts.log.error({ event: 'run.failed', ...about, err: error }, 'could not write to the run directory');
    }
  }
}

/**
 * Whether a resource manager's process changes a resource. Read-only processes are recorded only after they have run
 * for a while.
 */
export const changesResource = (processId: string): boolean => !readsDescription(processId) && !isMonitor(processId);
