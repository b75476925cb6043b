/** Keeps the host's processors busy. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { sleep } from './command.ts';

export async function withBusyLoops(count: number, forMs: number): Promise<void> {
  const loops: ChildProcess[] = Array.from({ length: count }, () =>
    spawn('setpriv', ['--pdeathsig', 'KILL', 'sh', '-c', 'while :; do :; done'], { stdio: 'ignore' }),
  );
  await sleep(forMs);
  await Promise.all(
    loops.map(async (loop) => {
      const ended = once(loop, 'exit');
      loop.kill('SIGKILL');
      await ended;
    }),
  );
}
