/** Runs the commands of a release on this machine. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { defined, formatDuration } from '@systole/kernel';
import type { ReleaseCommand } from '@systole/procedures/task';
import { parseHealthCheck } from '@systole/ra/health-check-attribute';
import { releaseCommandTimeoutMs, releaseLogName } from '@systole/services/versions/rollouts';
import { type RunFailure, runFile } from '../system/run-file.ts';
import { needArchive } from './archives.ts';
import { recordingChanges } from './drift.ts';

/** For one attempt of a test. */
const testTimeoutMs = 120_000;
/** A service without a health check may need a moment after its start, so a test is repeated for this long. */
const warmUpMs = 10_000;
const testEveryMs = 1000;
/** The exit status of `timeout`. */
const timedOut = 124;
/** A shell adds the number of the signal that has killed a command to this exit status. */
const signalBase = 128;

interface CommandFailure {
  readonly text: string;
  readonly wasKilled: boolean;
}

/**
 * Returns why the command has failed, without its output, which may contain secrets. The lock makes it wait for one that an earlier daemon has left running. The output goes to a
 * file, because a process that the command leaves behind would keep a pipe open.
 */
async function failureOf(state: string, { service, step }: ReleaseCommand, command: string, timeoutMs: number) {
  const path = join(state, releaseLogName(service, step));
  await using log = await open(path, 'w', 0o600);
  // Every user can read the arguments of a process. A release that counts as installed must survive a power cut.
  const script = `(umask 022; eval "$_0")${step === 'test' ? '' : ' && sync'}`;
  const limited = ['timeout', '--kill-after=5', `${timeoutMs / 1000}`, '/bin/sh', '-c', script];
  const child = spawn('flock', ['--close', join(state, `deploy-${service}.lock`), ...limited], {
    cwd: '/',
    env: { PATH: process.env['PATH'], HOME: '/root', SYSTOLE_SERVICE: service, _0: command },
    stdio: ['ignore', log.fd, log.fd],
  });
  const [code, signal] = (await once(child, 'exit')) as [number | null, string | null];
  if (code === 0) return undefined;
  const ending =
    code === timedOut
      ? `timed out after ${formatDuration(timeoutMs)}`
      : `failed with ${signal ?? `exit status ${code}`}`;
  return {
    text: `--${step} ${ending} (see ${path})`,
    wasKilled: code === null || code === timedOut || code > signalBase,
  };
}

async function checkFailureOf({ healthCheck }: ReleaseCommand, target: string): Promise<string | undefined> {
  const env = { PATH: process.env['PATH'], SYSTOLE_NODE: process.execPath };
  const job = { target, timeoutMs: warmUpMs, remainingMs: testTimeoutMs, waits: false, monitor: [] };
  const running = runFile(healthCheck, [], { env, timeout: testTimeoutMs });
  running.child.stdin?.on('error', () => running.child.kill()).end(JSON.stringify(job));
  return await running.then(
    () => undefined,
    ({ stderr = '', message }: RunFailure) => `--test failed: ${/ocf-exit-reason:(.+)/.exec(stderr)?.[1] ?? message}`,
  );
}

async function testFailureOf(state: string, request: ReleaseCommand, test: string): Promise<string | undefined> {
  for (const end = performance.now() + warmUpMs; ; await sleep(testEveryMs)) {
    const failure =
      parseHealthCheck(test).kind === 'command'
        ? (await failureOf(state, request, test, testTimeoutMs))?.text
        : await checkFailureOf(request, test);
    if (failure === undefined || performance.now() > end) return failure;
  }
}

/** Returns the problem if the command has exited with an error. @throws Error if it was killed, so that its result is unknown. */
export async function runRelease(state: string, given: ReleaseCommand): Promise<{ readonly problem?: string }> {
  const { version, step, files, service, passed = [] } = given;
  const { [step]: command, services = [service], tested = services } = await needArchive(state, version, 'release');
  // The restart of a service that does not serve the URL may still break it, so an instance that has passed is tested again.
  const isTested = [service, ...passed].some((one) => tested.includes(one));
  if (command === undefined || (step === 'test' && !isTested)) return {};
  if (step === 'test') {
    const failure = await testFailureOf(state, given, command);
    return defined({
      problem: failure && (services.length > 1 ? `after the restart of ${service}, ${failure}` : failure),
    });
  }
  // The command runs once for all services, and the first one has its log.
  const request = { ...given, service: services[0] ?? service };
  let failure: CommandFailure | undefined;
  await recordingChanges(state, files, async () => {
    failure = await failureOf(state, request, command, releaseCommandTimeoutMs);
    return failure === undefined;
  });
  if (failure?.wasKilled === true) throw new Error(failure.text);
  return defined({ problem: failure?.text });
}
