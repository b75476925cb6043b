import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ProcessEnded, StartProcess } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import { skipIf } from '../../../../test/support/needs.ts';
import { type Launch, launchByFork, notStarted } from '../../src/processes/launch.ts';
import { nativeLaunch } from '../../src/native/launch.ts';
import { ProcessRunner } from '../../src/processes/process-runner.ts';

const shell = (script: string, more: Partial<StartProcess> = {}): StartProcess => ({
  type: 'startProcess',
  id: 'one',
  argv: ['/bin/sh', '-c', script],
  environment: {},
  stdin: '',
  timeoutMs: 5000,
  killAfterMs: 200,
  outputLimitBytes: 10_000,
  ...more,
});

/** A process that has exited may remain as a zombie, which has no command line. */
function exists(pid: number): boolean {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8') !== '';
  } catch {
    return false;
  }
}

const launchNatively = await nativeLaunch();

/** Both launchers must behave identically. */
const ways: readonly (readonly [string, Launch])[] = [
  ['by fork', launchByFork],
  ['natively', launchNatively],
];

test('a natively started program has the usual open file limit, and can raise it', async () => {
  const { stdout } = await new Promise<ProcessEnded>((resolve) =>
    new ProcessRunner(resolve, undefined, launchNatively).start(shell('sleep 0.05; ulimit -Sn; ulimit -Hn')),
  );
  const [soft, hard] = stdout.trim().split('\n');
  expect(soft).toBe('1024');
  expect(Number(hard)).toBeGreaterThan(1024);
});

/** Runs a script as an agent of a separate daemon, which then exits. Returns the agent's output. */
function runInDaemon(script: string, isNative: boolean, environment: NodeJS.ProcessEnv = {}): string {
  const program = `const { ProcessRunner } = await import('${import.meta.resolve('../../src/processes/process-runner.ts')}');
    const { nativeLaunch } = await import('${import.meta.resolve('../../src/native/launch.ts')}');
    const launch = ${isNative} ? await nativeLaunch() : undefined;
    new ProcessRunner(({ stdout }) => process.stdout.write(stdout), undefined, launch).start(${JSON.stringify(shell(script))});`;
  const options = { encoding: 'utf8', env: { ...process.env, ...environment } } as const;
  return spawnSync(process.execPath, ['--input-type=module', '-e', program], options).stdout.trim();
}

test('agents get the open-file limit that the daemon was started with', () => {
  expect(runInDaemon('sleep 0.2; ulimit -Sn', true, { SYSTOLE_OPEN_FILES: '3000' })).toBe('3000');
});

test.each([true, false])(
  "a service can write to its agent's output after the daemon exits (native: %s)",
  async (isNative) => {
    const directory = mkdtempSync(join(tmpdir(), 'systole-output-'));
    const [hold, done] = [join(directory, 'hold'), join(directory, 'done')];
    try {
      writeFileSync(hold, '');
      const write = 'head -c 1000000 /dev/zero';
      runInDaemon(`(while [ -e ${hold} ]; do sleep 0.05; done; ${write} && ${write} >&2 && touch ${done}) &`, isNative);
      rmSync(hold);
      await expect.poll(() => existsSync(done), { timeout: 10_000 }).toBe(true);
    } finally {
      rmSync(directory, { recursive: true });
    }
  },
);

const spare = 'echo -500 >/proc/self/oom_score_adj';
const cannotSpare = spawnSync('sh', ['-c', spare]).status === 0 ? undefined : 'needs CAP_SYS_RESOURCE';

test("agents do not inherit the daemon's protection from the OOM killer", skipIf(cannotSpare), () => {
  const runner = import.meta.resolve('../../src/processes/process-runner.ts');
  const effect = JSON.stringify(shell('sleep 0.05; cat /proc/self/oom_score_adj'));
  const program = `const { ProcessRunner } = await import('${runner}');
    new ProcessRunner(({ stdout }) => process.stdout.write(stdout)).start(${effect});`;
  const script = `${spare} && exec "$0" --input-type=module -e "$1"`;
  const { stdout } = spawnSync('sh', ['-c', script, process.execPath, program], { encoding: 'utf8' });
  expect(stdout.trim()).toBe('0');
});

describe.each(ways)('the process runner, starting programs %s', (_, launch) => {
  function run(effect: StartProcess, then?: (runner: ProcessRunner) => void): Promise<ProcessEnded> {
    return new Promise((resolve) => {
      const runner = new ProcessRunner(resolve, undefined, launch);
      runner.start(effect);
      then?.(runner);
    });
  }

  test('reports exit code, output and duration', async () => {
    const ended = await run(shell('echo out; echo err >&2; exit 7'));
    expect(ended).toMatchObject({ outcome: { type: 'exited', code: 7 }, stdout: 'out\n', stderr: 'err\n' });
    expect(ended.durationMs).toBeLessThan(4000);
  });

  test("captures a process's output even if the runner is busy when it exits", async () => {
    // Another process holds the pipe open, and the exit is seen before the pipe is first read.
    const script = 'sleep 5 & echo $! >&2; echo why >&2; exit 1';
    const deaf: Launch = (program, ended) => {
      const launched = launch(program, () => undefined);
      setImmediate(() => {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
        ended({ type: 'exited', code: 1 });
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
      });
      return launched;
    };
    const ended = await new Promise<ProcessEnded>((resolve) =>
      new ProcessRunner(resolve, undefined, deaf).start(shell(script)),
    );
    expect(ended.stderr).toMatch(/^\d+\nwhy\n$/u);
    process.kill(Number.parseInt(ended.stderr, 10));
  });

  test('gives an agent only the specified environment, and /dev/null as standard input', async () => {
    const ended = await run(shell('cat; env | cut -d= -f1 | sort | tr "\\n" " "', { environment: { OCF_ROOT: '/x' } }));
    expect(ended.stdout.trim()).toBe('LC_ALL OCF_ROOT PATH PWD');
  });

  test('makes the agent a session leader with default signal dispositions', async () => {
    const script = 'cut -d" " -f1,5,6 /proc/$$/stat; grep -E "^Sig(Blk|Ign)" /proc/self/status';
    const ended = await run(shell(script));
    const [ids = '', blocked, ignored] = ended.stdout.split('\n');
    expect(new Set(ids.trim().split(/\s+/u)).size).toBe(1);
    expect([blocked, ignored]).toEqual(['SigBlk:\t0000000000000000', 'SigIgn:\t0000000000000000']);
  });

  test('leaks no file descriptors in either direction', async () => {
    const before = readdirSync('/proc/self/fd').length;
    const list = 'ls /proc/$$/fd';
    const ended = await run(shell(list, { stdin: 'told' }));
    // The test process may have inherited more than three.
    expect(ended.stdout).toBe(spawnSync('/bin/sh', ['-c', list], { encoding: 'utf8' }).stdout);
    await expect.poll(() => readdirSync('/proc/self/fd').length).toBeLessThanOrEqual(before);
  });

  test('runs a script without a shebang line, and searches the PATH', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'script-'));
    writeFileSync(join(directory, 'plain'), 'echo plain\n', { mode: 0o755 });
    expect((await run(shell('', { argv: [join(directory, 'plain')] }))).stdout).toBe('plain\n');
    const named = await run(shell('', { argv: ['plain'], environment: { PATH: `${directory}:/bin` } }));
    expect(named.stdout).toBe('plain\n');
    rmSync(directory, { recursive: true });
  });

  test('distinguishes many processes that exit at the same time', async () => {
    const codes = [...Array(40).keys()];
    const ended = await new Promise<ProcessEnded[]>((resolve) => {
      const all: ProcessEnded[] = [];
      const runner = new ProcessRunner(
        (one) => void (all.push(one) === codes.length && resolve(all)),
        undefined,
        launch,
      );
      for (const code of codes) runner.start(shell(`exit ${code}`, { id: `agent ${code}` }));
    });
    const told = new Map(ended.map(({ id, outcome }) => [id, outcome]));
    expect(told).toEqual(new Map(codes.map((code) => [`agent ${code}`, { type: 'exited', code }])));
  });

  test('passes standard input', async () => {
    const ended = await run(shell('cat', { stdin: 'action=off\n' }));
    expect(ended.stdout).toBe('action=off\n');
  });

  test("honours a timeout that exceeds the runtime's longest timer", async () => {
    const ended = await run(shell('sleep 0.2', { timeoutMs: 30 * 24 * 3_600_000 }));
    expect(ended.outcome).toEqual({ type: 'exited', code: 0 });
  });

  test('kills the whole process group of an agent that exceeds its timeout', async () => {
    const ended = await run(
      shell('trap "" TERM; (trap "" TERM; sleep 30) & echo $!; wait', { timeoutMs: 100, killAfterMs: 50 }),
    );
    expect(ended.outcome).toEqual({ type: 'timedOut' });
    await expect.poll(() => exists(Number(ended.stdout))).toBe(false);
  });

  test('kills what a check leaves in the background', async () => {
    const ended = await run(shell('sleep 30 & echo $!', { killsChildren: true }));
    expect(ended.outcome).toEqual({ type: 'exited', code: 0 });
    await expect.poll(() => exists(Number(ended.stdout))).toBe(false);
  });

  test('completes when the agent exits, even if its service holds the pipes, and leaves the service running', async () => {
    const ended = await run(shell('sleep 30 & echo $!'));
    expect(ended.outcome).toEqual({ type: 'exited', code: 0 });
    expect(ended.durationMs).toBeLessThan(3000);
    const pid = Number(ended.stdout);
    expect(exists(pid)).toBe(true);
    process.kill(pid, 'SIGKILL');
  });

  test('reports the signal that killed an agent', async () => {
    const ended = await run(shell('kill -SEGV $$'));
    expect(ended.outcome).toEqual({ type: 'signalled', signal: 'SIGSEGV' });
    const killed = await run(shell('sleep 30'), (runner) =>
      runner.kill({ type: 'killProcess', id: 'one', signal: 'SIGKILL' }),
    );
    expect(killed.outcome).toEqual({ type: 'signalled', signal: 'SIGKILL' });
  });

  test.for<[string, readonly string[], string]>([
    ['does not exist', ['/nowhere/agent'], 'ENOENT'],
    ['is not executable', [import.meta.filename], 'EACCES'],
    ['has an invalid argument', ['/bin/echo', 'a\0b'], 'ERR_INVALID_ARG_VALUE'],
  ])('reports an agent that %s', async ([, argv, code]) => {
    const ended = await run(shell('', { argv }));
    expect(ended.outcome).toMatchObject({ type: 'notStarted', code });
  });

  test('keeps the start and the end of very large output, and reports the truncation', async () => {
    const ended = await run(shell('echo first; head -c 5000000 /dev/zero; echo last', { outputLimitBytes: 1000 }));
    expect(ended.stdout.startsWith('first\n')).toBe(true);
    expect(ended.stdout.endsWith('last\n')).toBe(true);
    expect(ended.stdout).toContain('bytes left out');
    expect(ended.stdout.length).toBeLessThan(1200);
  });
});

describe('a machine that cannot fork', () => {
  function failing(times: number, code = 'EAGAIN') {
    const launches = { count: 0 };
    const launch: Launch = (program, ended) =>
      (launches.count += 1) <= times ? notStarted(ended, code, 'no processes') : launchByFork(program, ended);
    const { promise: result, resolve } = Promise.withResolvers<ProcessEnded>();
    return { runner: new ProcessRunner(resolve, undefined, launch), result, launches };
  }

  test('starts the agent as soon as it can', async () => {
    const { runner, result } = failing(3);
    const started: string[] = [];
    runner.started = (id) => started.push(id);
    runner.start(shell('exit 7', { timeoutMs: 60_000 }));
    expect((await result).outcome).toEqual({ type: 'exited', code: 7 });
    expect(started).toEqual(['one']);
  });

  test('reports the error once the timeout is used up', async () => {
    const { runner, result, launches } = failing(Infinity);
    runner.start(shell('true', { timeoutMs: 1000 }));
    expect((await result).outcome).toMatchObject({ type: 'notStarted', code: 'EAGAIN' });
    expect(launches.count).toBeGreaterThan(1);
  });

  test.for([0, 50])('does not retry a run that is cancelled after %i ms', async (afterMs) => {
    const { runner, result } = failing(Infinity);
    runner.start(shell('true', { timeoutMs: 3_600_000 }));
    if (afterMs > 0) await new Promise((resolve) => setTimeout(resolve, afterMs));
    runner.kill({ type: 'killProcess', id: 'one', signal: 'SIGKILL' });
    expect((await result).outcome.type).toBe('notStarted');
  });

  test('does not retry other errors', async () => {
    const { runner, result, launches } = failing(1, 'EACCES');
    runner.start(shell('true'));
    expect((await result).outcome).toMatchObject({ code: 'EACCES' });
    expect(launches.count).toBe(1);
  });
});
