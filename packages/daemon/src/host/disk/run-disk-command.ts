/**
 * Runs a command on several disks concurrently, each in its own process, and collects the results that arrive in time.
 */
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { type RunFailure, runFile } from '@systole/machine/system/run-file';
import type { DiskCommand, DiskCommandResult, DiskResponse } from '@systole/stonith/disk';

/** Timeout for a disk command, the same as sbd's. */
const answerMs = 3000;
/** Separate timeout for starting the process, because a slow start indicates a busy machine, not a bad disk. */
const beginMs = 15_000;

/**
 * `program` is the URL of `disk-command-process`. The caller must resolve it, because its location depends on the
 * caller's bundle (rolldown.config.ts).
 */
export function runOnDisks(
  program: URL,
  disks: readonly string[],
  commandFor: DiskCommand | ((disk: string) => DiskCommand),
): Promise<readonly DiskResponse[]> {
  return Promise.all(
    disks.map((disk) => runOnDisk(program, disk, typeof commandFor === 'function' ? commandFor(disk) : commandFor)),
  );
}

function runOnDisk(program: URL, disk: string, command: DiskCommand): Promise<DiskResponse> {
  return new Promise((resolve) => {
    const giveUp = (problem: string): void => {
      // The process may be stuck in the kernel and ignore the signal, so do not wait for it.
      child.kill('SIGKILL');
      child.unref();
      resolve({ disk, problem });
    };
    let late = setTimeout(() => giveUp(`was not accessed within ${beginMs} ms: this machine is overloaded`), beginMs);
    const running = runFile(process.execPath, ['--', fileURLToPath(program), disk, JSON.stringify(command)]);
    const { child } = running;
    void running
      .then(({ stdout }) => resolve({ disk, found: JSON.parse(stdout) as DiskCommandResult }))
      .catch(({ stderr = '', message }: RunFailure) => resolve({ disk, problem: stderr.trim() || message }))
      .finally(() => clearTimeout(late));
    // The first output means that the process has started.
    child.stdout?.once('data', () => {
      clearTimeout(late);
      late = setTimeout(() => giveUp(`did not answer within ${answerMs} ms`), answerMs);
    });
  });
}
