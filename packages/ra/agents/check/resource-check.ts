/**
 * Runs the check in a resource's `health-check` attribute. It reads a job from standard input, and reports like an
 * agent, with an exit code and an exit reason.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { HealthCheckJob, unhealthyExitCode } from '../../src/health-check.ts';
import { parseHealthCheck } from '../../checks/attribute.ts';
import { perform } from '../../checks/perform.ts';
import { runProgram } from '../../checks/program.ts';
import { bad, type CheckResult, good } from '../../checks/result.ts';

const unhealthy: typeof unhealthyExitCode = 100;
/** The OCF exit codes of a running resource: plain or promoted, and their degraded forms. */
const runningCodes: ReadonlySet<number> = new Set([0, 8, 190, 191]);
/** The pause between attempts grows with the time waited, so a quick start is noticed quickly and a slow one is cheap. */
const pauseMinMs = 50;
const pauseMaxMs = 1000;
/** Time to report the reason before the executor kills this process. */
const reserveMaxMs = 1000;

const job = JSON.parse(readFileSync(0, 'utf8')) as HealthCheckJob;
const parsed = parseHealthCheck(job.target);
const deadline = job.remainingMs - Math.min(reserveMaxMs, job.remainingMs / 10);
const leftMs = (): number => Math.max(1, Math.floor(deadline - performance.now()));

function exit(code: number, reason: string): never {
  writeFileSync(2, `ocf-exit-reason:${reason}\n`);
  process.exit(code);
}

async function checkCommand(timeoutMs: number): Promise<CheckResult> {
  // A cancelled monitor is killed without warning, so the command needs a timeout that outlives this process.
  const limit = ['timeout', '-s', 'KILL', String(Math.ceil(timeoutMs / 1000) + 1)];
  const environment = { _0: job.target, SYSTOLE_PROMOTED: String(job.isPromoted) };
  const { code, why } = await runProgram([...limit, '/bin/sh', '-c', 'eval "$_0"'], timeoutMs, environment);
  return code === 0 ? good : bad(why);
}

async function attempt(): Promise<CheckResult> {
  const timeoutMs = Math.min(job.timeoutMs || Infinity, leftMs());
  if (parsed.kind === 'invalid') exit(1, parsed.problem);
  if (parsed.kind === 'command') return checkCommand(timeoutMs);
  const result = await perform({ ...parsed.check, timeoutMs }, parsed.address);
  return result.ok ? result : bad(`${parsed.label}: ${result.reason}`);
}

/** Without this, a service that crashes during its startup would be awaited for the whole start timeout. */
function exitUnlessRunning(): void {
  const [program = '', ...args] = job.monitor;
  const { status, stderr } = spawnSync(program, args, { encoding: 'utf8', timeout: leftMs(), killSignal: 'SIGKILL' });
  if (status === null || runningCodes.has(status)) return;
  writeFileSync(2, `${stderr}\n`);
  const reason = [...stderr.matchAll(/ocf-exit-reason:(.+)/gu)].at(-1)?.[1];
  exit(unhealthy, `the service failed during startup${reason === undefined ? '' : `: ${reason}`}`);
}

async function run(): Promise<never> {
  for (let result = await attempt(); !result.ok; result = await attempt()) {
    if (!job.waits) exit(unhealthy, result.reason);
    exitUnlessRunning();
    const pauseMs = Math.min(pauseMaxMs, Math.max(pauseMinMs, performance.now() / 10));
    if (leftMs() < 2 * pauseMs) exit(unhealthy, `${result.reason} (not ready within the operation's timeout)`);
    await sleep(pauseMs);
  }
  process.exit(0);
}

// A check such as `pgrep node` must not find this process.
process.title = 'systole-check';
run().catch((error: unknown) => exit(1, String(error)));
