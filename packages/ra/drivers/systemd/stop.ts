/** Stops a unit and its followers, and confirms that nothing is left of them. */
import { existsSync, rmSync } from 'node:fs';
import { constants } from 'node:os';
import { exitCode } from '@systole/kernel';
import { extendStopTimeouts, isBetweenRuns, mark, remove, removeDropIns } from './drop-ins.ts';
import { showJournal } from './failure-causes.ts';
import { forgetRestarts } from './health.ts';
import type { Operation } from './operation.ts';
import { ownSettings } from './own-settings.ts';
import { diskCounters, processesOf } from './processes.ts';
import { findFollowers, findParts, ownedUnits } from './relations.ts';
import { mayKillEarly } from './rules.ts';
import { refuseStarts } from './start-locks.ts';
import { StopJobs } from './stop-jobs.ts';
import { isDown, isLauncher, isService, isUp, leavesProcesses, namesOf, runsContainer, type Unit } from './unit.ts';
import { forgetStarts, hasWorkers, recordFoundStart, signalWorkers } from './workers.ts';

/** How long a hung service may take to stop without reading from or writing to a disk. */
const hungIdleMs = 10_000;
/** A failed stop gets the node fenced, so at most this much of the timeout is kept for killing the processes. */
const killMaxMs = 6000;

const { SIGKILL, SIGCONT } = constants.signals;

/** With `SendSIGKILL=no`, or if SIGKILL has no effect, systemd gives up on a unit's processes and calls it failed. */
async function hasStopped(op: Operation, unit: Unit): Promise<boolean> {
  if (!isDown(unit)) return false;
  if (leavesProcesses(unit)) return !(await hasWorkers(op, unit));
  const ownsProcesses =
    isService(unit) || (unit.result === 'timeout' && ['control-group', 'mixed'].includes(unit.killMode));
  return !ownsProcesses || processesOf(unit).length === 0;
}

/** Kills the processes of a unit, if that ends its service. It does not if they only control something that runs elsewhere. */
async function killUnit(op: Operation, unit: Unit): Promise<void> {
  if (!isService(unit) || runsContainer(unit)) return;
  if (leavesProcesses(unit) && isDown(unit)) return signalWorkers(op, unit, 'SIGKILL');
  if (isLauncher(unit)) return;
  op.call.log(`${unit.name} has not stopped: sending SIGKILL to its processes`);
  for (const whom of leavesProcesses(unit) ? (['control', 'main'] as const) : (['all'] as const))
    await op.signal(unit.name, whom, SIGKILL);
}

/** The disk counters of the units' processes. Undefined if there are none, or if a unit could not be killed instead. */
function diskActivity(units: readonly Unit[]): string | undefined {
  const counters: string[] = [];
  for (const unit of units) {
    const pids = processesOf(unit);
    if (pids.length === 0) continue;
    const own = isLauncher(unit) || runsContainer(unit) ? undefined : diskCounters(pids);
    if (own === undefined) return undefined;
    counters.push(own);
  }
  return counters.join();
}

/** Whether a triggered unit does work that ends by itself, and is doing it or waits for an earlier step. */
function isRunningJob(unit: Unit, isStep: boolean): boolean {
  if (!isService(unit) || isBetweenRuns(unit)) return false;
  if (isDown(unit)) return unit.hasJob;
  if (isStep) return true;
  const isJob =
    (unit.type === 'oneshot' && unit.active === 'activating') ||
    (['simple', 'exec'].includes(unit.type) && unit.triggeredBy.some((name) => name.endsWith('.timer')));
  return isJob && !(isLauncher(unit) && isUp(unit));
}

/** The units as they were before the stop. */
interface Service {
  readonly unit: Unit;
  readonly parts: readonly Unit[];
  readonly followers: readonly Unit[];
  readonly triggered: readonly Unit[];
  readonly steps: readonly Unit[];
}

class Stop {
  readonly #op: Operation;
  readonly #service: Service;
  readonly #all: readonly Unit[];
  readonly #name: string;
  readonly #triggered: readonly string[];
  readonly #jobs: StopJobs;
  /** With `on-fail=block`, nothing is killed. */
  readonly #mayKill: boolean;
  #deadlineMs: number;
  /** The latest snapshots of `#all`, and those of them that have not stopped. */
  #current: readonly Unit[];
  #remaining: readonly Unit[] = [];
  /** When the workers of each unit got SIGTERM. */
  readonly #terminatedMs = new Map<string, number>();
  /** A unit whose workers needed SIGKILL, and a job that could not finish. */
  #killed: string | undefined;
  #interrupted: string | undefined;
  #killCause = 'did not stop in time';

  constructor(op: Operation, service: Service) {
    this.#op = op;
    this.#service = service;
    this.#all = [service.unit, ...service.followers];
    this.#current = this.#all;
    this.#name = service.unit.name;
    this.#triggered = namesOf(service.triggered);
    this.#jobs = new StopJobs(op, this.#all);
    this.#mayKill = op.call.environment['SYSTOLE_ON_FAIL'] !== 'block';
    this.#deadlineMs = op.deadlineMs - (this.#mayKill ? Math.min(killMaxMs, op.timeoutMs / 6) : 0);
  }

  /** Returns whether the service has stopped. */
  async run(): Promise<boolean> {
    const op = this.#op;
    const { unit, followers, parts } = this.#service;
    if (followers.length === 0 && (await hasStopped(op, unit))) {
      if (unit.load === 'not-found' && unit.active === 'inactive') return true;
      // The stop cancels a queued start. If it succeeds, no query is needed.
      if (unit.load === 'loaded' && (await this.#jobs.run([this.#name], this.#deadlineMs))) return true;
    }
    const busy = this.#all.filter((one) => !isDown(one));
    await extendStopTimeouts(op, busy);
    if (await this.#stopAndWait()) {
      const timedOut = this.#current.find(({ name, result }) => result === 'timeout' && namesOf(busy).includes(name));
      const overdue = timedOut?.name ?? this.#killed;
      if (overdue !== undefined)
        this.#forced(`${overdue} did not stop within its TimeoutStopSec, so its processes were killed`);
      else if (this.#interrupted !== undefined)
        this.#forced(
          `the job ${this.#interrupted} had not finished after ${Math.floor(op.timeoutMs / 2000)} s, so it was terminated`,
        );
    } else if (this.#mayKill && (await this.#killAndWait())) {
      this.#forced(`${this.#name} ${this.#killCause}, so its processes were killed`);
    } else {
      const { problem } = this.#jobs;
      return this.#fail(
        `still running after the stop: ${namesOf(this.#remaining).join(' ')}${problem === undefined ? '' : `: ${problem}`}`,
      );
    }
    const [after = unit] = this.#current;
    if (isUp(unit) && after.result === 'timeout' && parts.length === 0 && isLauncher(after))
      return this.#fail(`the stop command of ${this.#name} timed out, so whatever it started may still be running`);
    return true;
  }

  /** The stop succeeds, but the command that asked for it fails. */
  #forced(cause: string): void {
    this.#op.reason = `forced stop: ${cause}`;
  }

  async #fail(reason: string): Promise<false> {
    await showJournal(this.#op, this.#name);
    this.#op.reason = reason;
    return false;
  }

  async #hasAllStopped(): Promise<boolean> {
    this.#current = await this.#op.units(namesOf(this.#all));
    const stopped = await Promise.all(this.#current.map((unit) => hasStopped(this.#op, unit)));
    this.#remaining = this.#current.filter((_unit, index) => stopped[index] !== true);
    return this.#remaining.length === 0;
  }

  async #pause(): Promise<boolean> {
    await this.#jobs.release();
    return this.#op.pause(this.#deadlineMs);
  }

  async #stopAndWait(): Promise<boolean> {
    if (this.#takeHungMark() && this.#mayKill && !(await this.#waitUnlessIdle())) return false;
    await this.#jobs.run([this.#name], this.#deadlineMs);
    if (this.#triggered.length > 0) {
      // A job that runs without its trigger is a second copy.
      if (isUp(this.#service.unit)) await this.#waitForJobs();
      // Until now, the guard would have skipped the remaining steps.
      refuseStarts(this.#op, this.#triggered);
      await this.#jobs.run(this.#triggered, this.#deadlineMs);
    }
    while (!(await this.#hasAllStopped())) {
      await this.#stopWorkers();
      const [unit = this.#service.unit] = this.#current;
      // A socket with a waiting connection starts its service again immediately.
      if (unit.active !== 'deactivating' && !isDown(unit) && (await this.#suspendTriggers(unit)))
        await this.#jobs.run([this.#name], this.#deadlineMs);
      else if (!(await this.#pause())) return false;
    }
    return true;
  }

  /** The file exists if the last health check of a self-healing resource got no response. */
  #takeHungMark(): boolean {
    const path = this.#op.call.environment['SYSTOLE_HUNG_FILE'];
    if (path === undefined || !existsSync(path)) return false;
    rmSync(path, { force: true });
    return true;
  }

  /** A hung service may never react to the stop. Returns false once it makes no progress, unless that cannot be observed. */
  async #waitUnlessIdle(): Promise<boolean> {
    const op = this.#op;
    await this.#jobs.queue([this.#name, ...this.#triggered]);
    for (const unit of this.#all.filter(isService)) {
      if (mayKillEarly(unit.sendsSigkill, (await ownSettings(unit))('TimeoutStopSec'), op.timeoutMs)) continue;
      // A suspended process could not react to the stop command. systemd resumes it only after that has timed out.
      for (const { name } of this.#all) await op.signal(name, 'all', SIGCONT);
      return true;
    }
    let earlier: string | undefined;
    let activeMs = 0;
    while (!(await this.#hasAllStopped())) {
      await this.#stopWorkers();
      const activity = diskActivity(this.#current);
      if (activity === undefined) return true;
      if (activity !== earlier) [earlier, activeMs] = [activity, performance.now()];
      if (performance.now() - activeMs >= hungIdleMs) {
        this.#killCause = `did not respond to its health check, and then showed no disk activity for ${hungIdleMs / 1000} s while stopping`;
        return false;
      }
      if (!(await this.#pause())) return false;
    }
    return true;
  }

  /** Gives running jobs half of the time to finish. The other half is for their stop. */
  async #waitForJobs(): Promise<void> {
    const op = this.#op;
    const steps = namesOf(this.#service.steps);
    // The end of one step can start a unit that has already been queried, so two rounds in a row must find nothing.
    for (let quietRounds = 0; quietRounds < 2;) {
      const job = (await op.units(this.#triggered)).find((unit) => isRunningJob(unit, steps.includes(unit.name)));
      quietRounds = job === undefined ? quietRounds + 1 : 0;
      if (job === undefined || (performance.now() - op.beganMs < op.timeoutMs / 2 && (await this.#pause()))) continue;
      this.#interrupted = job.name;
      return;
    }
  }

  /** Does for the remaining units what `KillMode=control-group` would do: SIGTERM once, and SIGKILL after `TimeoutStopSec`. */
  async #stopWorkers(): Promise<void> {
    for (const unit of this.#remaining) {
      const terminatedMs = this.#terminatedMs.get(unit.name);
      if (terminatedMs === undefined) {
        if (!isDown(unit) || !leavesProcesses(unit)) continue;
        await signalWorkers(this.#op, unit, 'SIGTERM', 'SIGCONT');
        this.#terminatedMs.set(unit.name, performance.now());
        continue;
      }
      const isOverdue = unit.stopTimeoutMs > 0 && performance.now() - terminatedMs >= unit.stopTimeoutMs;
      if (!isOverdue || !unit.sendsSigkill || runsContainer(unit)) continue;
      await signalWorkers(this.#op, unit, 'SIGKILL');
      this.#killed = unit.name;
    }
  }

  /** Stops the sockets, timers and paths that keep starting the unit. Returns false if none was stopped. */
  async #suspendTriggers({ triggeredBy }: Unit): Promise<boolean> {
    const triggers = (await this.#op.units(triggeredBy)).filter(({ active }) => active === 'active');
    for (const { name } of triggers) {
      this.#op.call.log(`stopping ${name}, which has started ${this.#name} again`);
      this.#op.attempt(`record the stop of ${name}`, () => mark(name, 'suspended'));
    }
    return (
      triggers.length > 0 &&
      new StopJobs(this.#op, [...triggers, ...this.#all]).run(namesOf(triggers), this.#deadlineMs)
    );
  }

  async #killAndWait(): Promise<boolean> {
    this.#deadlineMs = this.#op.deadlineMs;
    this.#op.resetPause();
    refuseStarts(this.#op, this.#triggered);
    while (!(await this.#hasAllStopped())) {
      for (const unit of this.#remaining) await killUnit(this.#op, unit);
      await this.#jobs.queue([this.#name, ...this.#triggered]);
      if (!(await this.#pause())) return false;
    }
    return true;
  }
}

export async function stop(op: Operation, name: string): Promise<number> {
  const unit = await op.unit(name);
  const parts = await findParts(op, unit);
  const found = await findFollowers(op, unit);
  const all = [unit, ...found.followers];
  refuseStarts(op, namesOf(ownedUnits(unit, parts)));
  for (const one of all) {
    await recordFoundStart(op, one);
    remove(one.name, 'started');
  }
  if (!(await new Stop(op, { unit, parts, ...found }).run())) return exitCode.generic;
  for (const one of all) {
    // A concurrent `prepare` may have marked it again.
    remove(one.name, 'started');
    forgetStarts(op, one.name);
    forgetRestarts(op, one.name);
  }
  await removeDropIns(op, namesOf(all)).catch((error: unknown) => {
    // The service has stopped, so this is no reason to fence the node.
    op.call.log(`cannot remove the cluster's drop-ins for ${name}: ${(error as Error).message}`);
  });
  return exitCode.ok;
}
