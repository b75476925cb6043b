/** Runs one command with the daemon's process runner, and waits for it to exit. */
import type { ProcessEnded } from '@systole/kernel';
import type { AgentCommand } from '@systole/ra';
import { ProcessRunner } from '../../packages/linux/src/processes/process-runner.ts';

let count = 0;

export function runCommand(command: AgentCommand, timeoutMs: number): Promise<ProcessEnded> {
  return new Promise((resolve) => {
    const runner = new ProcessRunner(resolve);
    runner.start({
      type: 'startProcess',
      id: `run ${(count += 1)}`,
      ...command,
      timeoutMs,
      killAfterMs: 1000,
      outputLimitBytes: 256 * 1024,
    });
  });
}
