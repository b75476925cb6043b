import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { until } from '../../../../test/lab/command.ts';
import { needs, skipIf } from '../../../../test/support/needs.ts';
import { mainProcesses, markedProcesses, withMark } from '../../src/processes/process-mark.ts';

const directory = mkdtempSync(join(tmpdir(), 'systole-mark-'));
afterAll(() => rmSync(directory, { recursive: true }));

/**
 * Calls clone(CLONE_VFORK | SIGCHLD), and so remains in state D until its standard input is closed. `dash` is briefly in
 * the same state whenever it runs a command.
 */
const waitInVfork = `syscall(${process.arch === 'arm64' ? 220 : 56}, 0x4011, 0, 0, 0, 0) or <STDIN>`;

const perl = () => execFileSync('perl', ['-e', 'print $^X'], { encoding: 'utf8' });

function writeAgent(name: string): string {
  const agent = join(directory, name);
  writeFileSync(agent, `#!${perl()}\n${waitInVfork}\n`, { mode: 0o755 });
  return agent;
}

/** Starts a program that enters state D, and scans for its processes. */
async function startBlocked(program: string, ...args: string[]) {
  const mark = 4330;
  const child = withMark(mark, () => spawn(program, args));
  const exited = once(child, 'exit');
  const stop = async () => {
    child.stdin.end();
    await exited;
  };
  onTestFinished(stop);
  const processes = await until('the program waits in vfork', async () => {
    const { marked } = await markedProcesses(new Map([[mark, undefined]]));
    const found = marked.get(mark)?.filter(({ pid, parent }) => pid === child.pid || parent === child.pid);
    return found?.length === 2 && found.some(({ pid, state }) => pid === child.pid && state === 'D') && found;
  });
  return { pid: child.pid, processes, stop };
}

const { unmet } = needs('CAP_SYS_NICE', 'perl');

describe('a process whose command line cannot be read', skipIf(unmet), () => {
  test.each(['IPaddr2', 'a-name-that-the-kernel-truncates'])('is not watched if it runs the agent %s', async (name) => {
    const program = writeAgent(name);
    const { processes } = await startBlocked(program);
    expect(mainProcesses(processes, { daemon: 0, program })).toEqual([]);
  });

  test('is not watched if it ran the agent and has just exited', async () => {
    const program = writeAgent('IPaddr2');
    const { processes, stop } = await startBlocked(program);
    await stop();
    expect(mainProcesses(processes, { daemon: 0, program })).toEqual([]);
  });

  test.each(['nginx', 'web'])('is watched if it is the service nginx of the agent %s', async (name) => {
    const service = join(mkdtempSync(join(directory, 'sbin-')), 'nginx');
    copyFileSync(perl(), service);
    const { pid, processes } = await startBlocked(service, '-e', waitInVfork);
    expect(mainProcesses(processes, { daemon: 0, program: writeAgent(name) })).toMatchObject([{ pid }]);
  });

  test("is watched if it has daemonized and its program is a symlink, like Debian's redis-server", async () => {
    const service = join(mkdtempSync(join(directory, 'bin-')), 'redis-server');
    symlinkSync(perl(), service);
    const { pid, processes } = await startBlocked(service, '-MPOSIX', '-e', `setsid; ${waitInVfork}`);
    expect(mainProcesses(processes, { daemon: 0, program: writeAgent('redis-server') })).toMatchObject([{ pid }]);
  });
});

test('a subshell and its commands are never watched as they start and exit', skipIf(unmet), async () => {
  const mark = 4331;
  const program = join(directory, 'busy');
  writeFileSync(program, '#!/bin/sh\nwhile :; do /bin/true; done\n', { mode: 0o755 });
  const child = withMark(mark, () => spawn(program));
  onTestFinished(() => void child.kill('SIGKILL'));
  for (let scan = 0; scan < 500; scan += 1) {
    const processes = (await markedProcesses(new Map([[mark, undefined]]))).marked.get(mark) ?? [];
    expect(processes.map(({ pid }) => pid)).toContain(child.pid);
    expect(mainProcesses(processes, { daemon: 0, program })).toEqual([]);
  }
});
