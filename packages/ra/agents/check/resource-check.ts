/**
 * Runs the check in a resource's `health-check` attribute. It reads a job from standard input, and reports like an
 * agent, with an exit code and an exit reason.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { HealthCheckJob } from '../../src/health-check.ts';
import { parseHealthCheck } from '../../checks/attribute.ts';
import { checkExitCode } from '../../checks/exit-codes.ts';
import { perform } from '../../checks/perform.ts';
import { killPrograms, runProgram } from '../../checks/program.ts';
import { timeoutIn } from '../../checks/reasons.ts';
import { bad, type CheckResult, good } from '../../checks/result.ts';
import { isAwaitingSecondCopy, observeWritePause } from './write-pause.ts';
import { type ActivitySample, isWorking, sampleActivity } from './activity.ts';

/** The OCF exit codes of a running resource: plain or promoted, and their degraded forms. */
const runningCodes: ReadonlySet<number> = new Set([0, 8, 190, 191]);
/** How a command reports a problem that needs no recovery. The exit code alone is a failure, as every other one is. */
const degradedReport = { code: 190, prefix: /^(?:degraded: |(?=unavailable: ))/u };
/** The pause between attempts grows with the time waited, so a quick start is noticed quickly and a slow one is cheap. */
const pauseMinMs = 50;
const pauseMaxMs = 1000;
/** Time to report the reason before the executor kills this process. */
const reserveMaxMs = 1000;
/** A restart does not help while a volume's writes are paused. A longer pause may be a hung disk, which needs a recovery. */
const writePauseMaxMs = 30_000;
/** A command that fails after this time is assumed to have reached its own timeout, as with `curl -m 1`. */
const ownTimeoutMinMs = 1000;
/** How long the service's activity is measured after that. */
const activityPeriodMs = 500;
/** Recovery waits for this query, and systemd may not respond. */
const restartQueryMaxMs = 2000;

const job = JSON.parse(readFileSync(0, 'utf8')) as HealthCheckJob;
const parsed = parseHealthCheck(job.target);
const operationEnd = job.remainingMs - Math.min(reserveMaxMs, job.remainingMs / 10);
const deadline = Math.min(operationEnd, job.waitMs ?? Infinity);
const leftMs = (end = deadline): number => Math.max(1, Math.floor(end - performance.now()));

const attemptMs = (): number => Math.min(job.timeoutMs || Infinity, leftMs());

/** Tells the driver of a systemd unit whether the service is hung, so that a stop need not wait for it. */
function markHung(isHung: boolean): void {
  const path = process.env['SYSTOLE_HUNG_FILE'];
  if (path === undefined) return;
  try {
    if (!isHung) return rmSync(path, { force: true });
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, '');
  } catch (error) {
    // The check's result matters more.
    writeFileSync(2, `${String(error)}\n`);
  }
}

function exit(code: number, reason: string): never {
  killPrograms();
  writeFileSync(2, `ocf-exit-reason:${reason}\n`);
  process.exit(code);
}

async function checkCommand(timeoutMs: number): Promise<CheckResult> {
  // A cancelled monitor is killed without warning, so the command needs a timeout that outlives this process.
  const limit = ['timeout', '-s', 'KILL', String(Math.ceil(timeoutMs / 1000) + 1)];
  const environment = { _0: job.target, SYSTOLE_PROMOTED: String(job.isPromoted) };
  const {
    code,
    why,
    lastLine = '',
  } = await runProgram([...limit, '/bin/sh', '-c', 'eval "$_0"'], timeoutMs, environment);
  if (code === degradedReport.code && degradedReport.prefix.test(lastLine))
    exit(checkExitCode.degraded, lastLine.replace(degradedReport.prefix, ''));
  return code === 0 ? good : bad(why);
}

async function attempt(timeoutMs: number): Promise<CheckResult> {
  if (parsed.kind === 'invalid') exit(1, parsed.problem);
  if (parsed.kind === 'command') return checkCommand(timeoutMs);
  const result = await perform({ ...parsed.check, timeoutMs }, parsed.address);
  return result.ok ? result : bad(`${parsed.label}: ${result.reason}`);
}

/** Without this, a service that crashes during its startup would be awaited for the whole start timeout. */
function exitUnlessRunning(): void {
  const [program = '', ...args] = job.monitor;
  const { status, stderr } = spawnSync(program, args, {
    encoding: 'utf8',
    timeout: leftMs(operationEnd),
    killSignal: 'SIGKILL',
  });
  if (status === null || runningCodes.has(status)) return;
  writeFileSync(2, `${stderr}\n`);
  const reason = [...stderr.matchAll(/ocf-exit-reason:(.+)/gu)].at(-1)?.[1];
  exit(checkExitCode.exited, `the service failed during startup${reason === undefined ? '' : `: ${reason}`}`);
}

const hasTimedOut = ({ reason }: CheckResult): boolean => timeoutIn(reason) !== undefined;

const explained = (result: CheckResult, timeoutMs: number): string =>
  hasTimedOut(result) && timeoutMs === job.timeoutMs ? `${result.reason} (health-check-timeout)` : result.reason;

const isReloading = (): boolean =>
  job.reloadMarker !== undefined && (statSync(job.reloadMarker, { throwIfNoEntry: false })?.mtimeMs ?? 0) > Date.now();

const isRestarting = async (): Promise<boolean> =>
  job.restartQuery !== undefined &&
  (await runProgram(job.restartQuery, Math.min(restartQueryMaxMs, leftMs()))).code === 0;

/** Without an `earlier` sample, the period begins now, so that it excludes the work that the check itself has caused. */
async function isServiceWorking(earlier: ActivitySample | undefined): Promise<boolean> {
  const before = earlier ?? sampleActivity(job);
  if (earlier === undefined) await sleep(Math.min(activityPeriodMs, leftMs()));
  return isWorking(before, sampleActivity(job));
}

/** The second attempt ends with the first, so confirming a hang takes no extra time. Either one may pass the check. */
async function checkOnce(): Promise<void> {
  const timeoutMs = attemptMs();
  const beganMs = performance.now();
  const first = attempt(timeoutMs);
  const durationMs = first.then(() => performance.now() - beganMs);
  const wasWritePaused = observeWritePause(timeoutMs);
  const halfMs = Math.ceil(timeoutMs / 2);
  const activity = (await Promise.race([first, sleep(halfMs)])) === undefined ? sampleActivity(job) : undefined;
  const isSlow = job.confirmsHang === true && activity !== undefined;
  const attempts = isSlow ? [first, attempt(halfMs)] : [first];
  if ((await Promise.race(attempts)).ok || (await Promise.all(attempts)).some(({ ok }) => ok)) return;
  const isTimeout = hasTimedOut(await first);
  const isUnanswered = isTimeout || (parsed.kind === 'command' && (await durationMs) >= ownTimeoutMinMs);
  const reason = explained(await first, timeoutMs);
  if (isReloading()) exit(checkExitCode.degraded, `a reload is in progress: ${reason}`);
  if (isUnanswered && isAwaitingSecondCopy())
    exit(checkExitCode.degraded, `a strict volume is waiting for its second copy: ${reason}`);
  const mayRepeat = isUnanswered && performance.now() < writePauseMaxMs && leftMs() > pauseMaxMs;
  if (mayRepeat && (await (isTimeout ? wasWritePaused : observeWritePause(activityPeriodMs)))) return checkOnce();
  const isBusy = isUnanswered && (await isServiceWorking(isTimeout ? activity : undefined));
  markHung(job.confirmsHang === true && isTimeout && !isBusy);
  if (isBusy) exit(checkExitCode.busy, reason);
  if (await isRestarting()) exit(checkExitCode.restarting, reason);
  exit(isSlow ? checkExitCode.confirmed : checkExitCode.failed, reason);
}

async function waitUntilReady(): Promise<void> {
  const limit =
    deadline < operationEnd
      ? '(the start took far longer than usual)'
      : "(not ready within the operation's timeout) [code=not-ready]";
  for (let reason: string | undefined; ;) {
    const timeoutMs = attemptMs();
    const result = await attempt(timeoutMs);
    if (result.ok) return;
    // The last attempt may have had almost no time, which says less than the one before it.
    if (reason === undefined || timeoutMs === job.timeoutMs || !hasTimedOut(result))
      reason = explained(result, timeoutMs);
    exitUnlessRunning();
    const pauseMs = Math.min(pauseMaxMs, Math.max(pauseMinMs, performance.now() / 10));
    if (leftMs() < 2 * pauseMs) exit(checkExitCode.failed, `${reason} ${limit}`);
    await sleep(pauseMs);
  }
}

async function run(): Promise<never> {
  await (job.waits ? waitUntilReady() : checkOnce());
  markHung(false);
  killPrograms();
  process.exit(0);
}

// A check such as `pgrep node` must not find this process.
process.title = 'systole-check';
run().catch((error: unknown) => exit(1, String(error)));
