/** Executes the steps of `fence_disk`: each disk command in its own process, and each pause with a timer. */
import { setTimeout as pause } from 'node:timers/promises';
import { type FenceAnswer, fenceByDisk, type FenceOptions } from '@systole/stonith/disk';
import { runOnDisks } from './run-disk-command.ts';

const program = new URL('./disk-command-process.ts', import.meta.url);

export async function fence(action: string, options: FenceOptions): Promise<FenceAnswer> {
  const course = fenceByDisk(action, options);
  for (let at = course.next([]); ;) {
    if (at.done === true) return at.value;
    const step = at.value;
    if (step.type === 'commands') at = course.next(await runOnDisks(program, step.disks, step.commandFor));
    else at = course.next(await pause(step.ms, []));
  }
}
