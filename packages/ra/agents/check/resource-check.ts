/** Runs the check in a resource's `health-check` attribute. Its input is a `HealthCheckJob`, and it answers like an agent. */
import { existsSync, mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { HealthCheckJob } from '../../src/health-check.ts';
import type { AgentAnswer, AgentCall, ResidentAgent } from '../../src/resident.ts';
import { type ParsedHealthCheck, parseHealthCheck } from '../../checks/attribute.ts';
import { checkExitCode } from '../../checks/exit-codes.ts';
import { keepOutput } from '../../checks/kept-output.ts';
import { perform } from '../../checks/perform.ts';
import { exitOf } from '../../checks/program.ts';
import { bad, type CheckResult, good, timedOut } from '../../checks/result.ts';
import { queryAgent } from './query-agent.ts';
import { isAwaitingSecondCopy, observeWritePause } from './write-pause.ts';
import { type ActivitySample, isWorking, sampleActivity } from './activity.ts';
import { hasBacklog, listSockets } from './backlog.ts';

/** The OCF exit codes of a running resource: plain or promoted, and their degraded forms. */
const runningCodes: ReadonlySet<number> = new Set([0, 8, 190, 191]);
/** How a command reports a problem that needs no recovery. The exit code alone is a failure, as every other one is. */
const degradedReport = { code: 190, prefix: /^(?:degraded: |(?=unavailable: ))/u };
/** A built-in check that is a resident agent. A shell would start Node.js for it. */
const residentCommand = /^check-nfs(?: [\w./-]+)?$/u;
/** The pause between attempts grows with the time waited, so a quick start is noticed quickly and a slow one is cheap. */
const pauseMinMs = 50;
const pauseMaxMs = 1000;
/** Time to report the reason before the operation times out. */
const reserveMaxMs = 1000;
/** A restart does not help while a volume's writes are paused. A longer pause may be a hung disk, which needs a recovery. */
const writePauseMaxMs = 30_000;
/** A command that fails after this time is assumed to have reached its own timeout, as with `curl -m 1`. */
const ownTimeoutMinMs = 1000;
/** How long the service's activity is measured after that. */
const activityPeriodMs = 500;
/** Recovery waits for this query, and systemd may not respond. */
const restartQueryMaxMs = 2000;
/** The same holds for the list of sockets. */
const socketQueryMaxMs = 2000;
/** Parsing costs a tenth of a check. A node has far fewer distinct checks than this, unless they keep changing. */
const parsedMax = 1000;

const passed: AgentAnswer = { code: 0 };

interface Attempt extends CheckResult {
  /** A command's report of a problem that needs no recovery. It ends the check as a pass does. */
  readonly degraded?: string;
  /** How long a command took to fail. */
  readonly commandMs?: number;
}

const hasTimedOut = (result: CheckResult): boolean => result.hasTimedOut === true;

/** Undefined if `work` takes longer. */
function within<T>(timeoutMs: number, work: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, timeoutMs, undefined);
    work.finally(() => clearTimeout(timer)).then(resolve, reject);
  });
}

class ResourceCheck {
  readonly #call: AgentCall;
  readonly #job: HealthCheckJob;
  readonly #parsed: Exclude<ParsedHealthCheck, { kind: 'invalid' }>;
  readonly #began = performance.now();
  /** In milliseconds after `#began`. */
  readonly #operationEnd: number;
  readonly #deadline: number;
  #sockets: Socket[] = [];
  /** The last line that a failing command has printed. */
  #output = '';

  constructor(call: AgentCall, job: HealthCheckJob, parsed: Exclude<ParsedHealthCheck, { kind: 'invalid' }>) {
    this.#call = call;
    this.#job = job;
    this.#parsed = parsed;
    const remainingMs = Math.min(job.remainingMs, call.remainingMs());
    this.#operationEnd = remainingMs - Math.min(reserveMaxMs, remainingMs / 10);
    this.#deadline = Math.min(this.#operationEnd, job.waitMs ?? Infinity);
  }

  async run(): Promise<AgentAnswer> {
    // An open request could delay the service's stop.
    const close = (): void => {
      for (const socket of this.#sockets) if (!socket.destroyed) socket.destroy(new Error('the check has ended'));
    };
    this.#call.signal.addEventListener('abort', close);
    try {
      const answer = await (this.#job.waits ? this.#waitUntilReady() : this.#checkOnce());
      const output = answer.code === 0 ? '' : this.#output;
      if (output !== '') this.#call.log(output);
      if (this.#parsed.kind === 'command') keepOutput(this.#call.environment, output, this.#call.log);
      return answer;
    } finally {
      close();
    }
  }

  #elapsedMs(): number {
    return performance.now() - this.#began;
  }

  #leftMs(end = this.#deadline): number {
    return Math.max(1, Math.floor(end - this.#elapsedMs()));
  }

  #attemptMs(): number {
    return Math.min(this.#job.timeoutMs || Infinity, this.#leftMs());
  }

  #sleep(durationMs: number): Promise<void> {
    return sleep(durationMs, undefined, { signal: this.#call.signal });
  }

  /** Tells the driver of a systemd unit whether the service is hung, so that a stop need not wait for it. */
  #markHung(isHung: boolean, isBackendHung = false): void {
    this.#call.signal.throwIfAborted();
    this.#mark(this.#call.environment['SYSTOLE_HUNG_FILE'], isHung);
    this.#mark(this.#job.backend?.hungFile, isHung && isBackendHung);
  }

  #mark(path: string | undefined, isHung: boolean): void {
    if (path === undefined || !(isHung || existsSync(path))) return;
    try {
      if (!isHung) return rmSync(path, { force: true });
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, '');
    } catch (error) {
      // The check's result matters more.
      this.#call.log(String(error));
    }
  }

  #pass({ degraded }: Attempt): AgentAnswer {
    if (degraded !== undefined) return { code: checkExitCode.degraded, reason: degraded };
    this.#markHung(false);
    return passed;
  }

  async #checkCommand(timeoutMs: number): Promise<Attempt> {
    // As an argument, the command would be found by a check such as `pgrep -f NAME`.
    const environment = { _0: this.#job.target, SYSTOLE_PROMOTED: String(this.#job.isPromoted) };
    const { target } = this.#job;
    const argv = residentCommand.test(target) ? target.split(' ') : ['/bin/sh', '-c', 'eval "$_0"'];
    const beganMs = performance.now();
    const result = await this.#call.run(argv, { timeoutMs, environment, killsChildren: true });
    // That says nothing about the service, unless earlier runs of the command are stuck.
    if (result.outcome.type === 'notStarted' && result.outcome.code !== 'EBUSY')
      throw new Error(result.outcome.message);
    const { code, why, lastLine = '', hasTimedOut: isTimeout } = exitOf(result, timeoutMs);
    if (code === degradedReport.code && degradedReport.prefix.test(lastLine))
      return { ...good, degraded: lastLine.replace(degradedReport.prefix, '') };
    if (code !== 0 && lastLine !== '') this.#output = lastLine;
    return code === 0
      ? good
      : { ...(isTimeout === true ? timedOut : bad)(why), commandMs: performance.now() - beganMs };
  }

  async #attempt(timeoutMs: number): Promise<Attempt> {
    const parsed = this.#parsed;
    if (parsed.kind === 'command') return await this.#checkCommand(timeoutMs);
    this.#call.signal.throwIfAborted();
    const result = await perform({ ...parsed.check, timeoutMs }, parsed.address, '', (socket) => {
      this.#sockets = [...this.#sockets.filter(({ destroyed }) => !destroyed), socket];
    });
    this.#call.signal.throwIfAborted();
    return result.ok ? result : { ...result, reason: `${parsed.label}: ${result.reason}` };
  }

  /** Without this, a service that crashes during its startup would be awaited for the whole start timeout. */
  async #startupFailure(): Promise<AgentAnswer | undefined> {
    const { outcome, stderr } = await queryAgent(this.#call, this.#job.monitor, this.#leftMs(this.#operationEnd));
    if (outcome.type !== 'exited' || runningCodes.has(outcome.code)) return undefined;
    this.#call.log(stderr);
    const reason = [...stderr.matchAll(/ocf-exit-reason:(.+)/gu)].at(-1)?.[1];
    return {
      code: checkExitCode.exited,
      reason: `the service failed during startup${reason === undefined ? '' : `: ${reason}`}`,
    };
  }

  #explained(result: CheckResult, timeoutMs: number): string {
    const isConfigured = hasTimedOut(result) && timeoutMs === this.#job.timeoutMs;
    return isConfigured ? `${result.reason} (health-check-timeout)` : result.reason;
  }

  #isReloading(): boolean {
    const { reloadMarker } = this.#job;
    return reloadMarker !== undefined && (statSync(reloadMarker, { throwIfNoEntry: false })?.mtimeMs ?? 0) > Date.now();
  }

  async #isRestarting(): Promise<boolean> {
    const { restartQuery } = this.#job;
    if (restartQuery === undefined) return false;
    const { outcome } = await queryAgent(this.#call, restartQuery, Math.min(restartQueryMaxMs, this.#leftMs()));
    return outcome.type === 'exited' && outcome.code === 0;
  }

  /** Without an `earlier` sample, the period begins now, so that it excludes the work that the check itself has caused. */
  async #isServiceWorking(earlier: ActivitySample | undefined): Promise<boolean> {
    const before = earlier ?? (await sampleActivity(this.#job));
    if (earlier === undefined) await this.#sleep(Math.min(activityPeriodMs, this.#leftMs()));
    return isWorking(before, await sampleActivity(this.#job));
  }

  /** Undefined unless requests are waiting for the backend, in which case a restart of the checked program alone would not help. */
  async #awaitedBackend(): Promise<'busy' | 'hung' | undefined> {
    const { backend } = this.#job;
    if (backend === undefined) return undefined;
    const before = await sampleActivity(backend);
    const { stdout } = await this.#call.run(listSockets, { timeoutMs: Math.min(socketQueryMaxMs, this.#leftMs()) });
    if (!hasBacklog(stdout, (pid) => before.processes.has(pid))) return undefined;
    await this.#sleep(Math.min(activityPeriodMs, this.#leftMs()));
    return isWorking(before, await sampleActivity(backend)) ? 'busy' : 'hung';
  }

  /** The second attempt ends with the first, so confirming a hang takes no extra time. Either one may pass the check. */
  async #checkOnce(): Promise<AgentAnswer> {
    const timeoutMs = this.#attemptMs();
    const halfMs = Math.ceil(timeoutMs / 2);
    const first = this.#attempt(timeoutMs);
    const early = await within(halfMs, first);
    if (early?.ok === true) return this.#pass(early);
    const isSlow = early === undefined;
    const confirms = isSlow && this.#job.confirmsHang === true;
    const attempts = confirms ? [first, this.#attempt(halfMs)] : [first];
    const passing = async (): Promise<Attempt | undefined> => {
      const quickest = await Promise.race(attempts);
      return quickest.ok ? quickest : (await Promise.all(attempts)).find(({ ok }) => ok);
    };
    const wasWritePaused = isSlow ? observeWritePause(timeoutMs / 4) : undefined;
    const [pass, activity] = await Promise.all([passing(), isSlow ? sampleActivity(this.#job) : undefined]);
    if (pass !== undefined) return this.#pass(pass);
    const result = await first;
    const isTimeout = hasTimedOut(result);
    const isUnanswered = isTimeout || (result.commandMs ?? 0) >= ownTimeoutMinMs;
    const reason = this.#explained(result, timeoutMs);
    const degraded = (cause: string): AgentAnswer => ({ code: checkExitCode.degraded, reason: `${cause}: ${reason}` });
    if (this.#isReloading()) return degraded('a reload is in progress');
    if (isUnanswered && isAwaitingSecondCopy(this.#call.environment['HA_RSCTMP']))
      return degraded('a strict volume is waiting for its second copy');
    const mayRepeat = isUnanswered && this.#elapsedMs() < writePauseMaxMs && this.#leftMs() > pauseMaxMs;
    if (mayRepeat && (await (isTimeout ? wasWritePaused : this.#observeWritePause()))) return await this.#checkOnce();
    const isWorkingItself = isUnanswered && (await this.#isServiceWorking(isTimeout ? activity : undefined));
    const backend = isUnanswered ? await this.#awaitedBackend() : undefined;
    const isBusy = isWorkingItself || backend === 'busy';
    this.#markHung(this.#job.confirmsHang === true && isTimeout && !isBusy, backend === 'hung');
    const coded =
      backend === 'hung'
        ? `${this.#job.backend?.unit} is not accepting its connections: ${reason} [code=backend-hung]`
        : `${reason}${isTimeout ? ' [code=check-timed-out]' : ''}`;
    if (isBusy) return { code: checkExitCode.busy, reason: coded };
    if (await this.#isRestarting()) return { code: checkExitCode.restarting, reason: coded };
    return { code: confirms ? checkExitCode.confirmed : checkExitCode.failed, reason: coded };
  }

  async #observeWritePause(): Promise<boolean> {
    await this.#sleep(activityPeriodMs / 2);
    return await observeWritePause(activityPeriodMs / 4);
  }

  async #waitUntilReady(): Promise<AgentAnswer> {
    const limit = (isTimeout: boolean): string =>
      this.#deadline < this.#operationEnd
        ? `(the start took far longer than usual)${isTimeout ? ' [code=check-timed-out]' : ''}`
        : `(not ready within the operation's timeout) [code=${isTimeout ? 'not-answering' : 'not-ready'}]`;
    for (let reason: string | undefined; ;) {
      const timeoutMs = this.#attemptMs();
      const result = await this.#attempt(timeoutMs);
      if (result.ok) return this.#pass(result);
      // The last attempt may have had almost no time, which says less than the one before it.
      if (reason === undefined || timeoutMs === this.#job.timeoutMs || !hasTimedOut(result))
        reason = `${this.#explained(result, timeoutMs)} ${limit(hasTimedOut(result))}`;
      const failure = await this.#startupFailure();
      if (failure !== undefined) return failure;
      const pauseMs = Math.min(pauseMaxMs, Math.max(pauseMinMs, this.#elapsedMs() / 10));
      if (this.#leftMs() < 2 * pauseMs) return { code: checkExitCode.failed, reason };
      await this.#sleep(pauseMs);
    }
  }
}

const parsedChecks = new Map<string, ParsedHealthCheck>();

export const agent: ResidentAgent = async (call) => {
  const job = JSON.parse(call.input()) as HealthCheckJob;
  if (parsedChecks.size > parsedMax) parsedChecks.clear();
  const parsed = parsedChecks.getOrInsertComputed(job.target, parseHealthCheck);
  if (parsed.kind === 'invalid') return { code: 1, reason: parsed.problem };
  return await new ResourceCheck(call, job, parsed).run();
};
