/**
 * Fence agents left running by the previous run of this daemon. They are allowed to finish, because a machine that is
 * already off must be powered on again. They are killed if their target rejoins as a healthy member, since nothing else
 * could cancel them.
 */
import { sameName } from '@systole/kernel';

const job = 'fence/';
const process = `stonith/job/${job}`;

/** Builds a job id that encodes the target, so that no other state needs to be saved about the process. */
export const fencingJob = (target: string, rest: string): string => `${job}${encodeURIComponent(target)}/${rest}`;

/** The node that a process is fencing, or undefined if it is not a fencing job. */
export const targetOf = (processId: string): string | undefined =>
  processId.startsWith(process)
    ? decodeURIComponent(processId.slice(process.length).split('/', 1)[0] ?? '')
    : undefined;

export class OrphanedAgents {
  #processes: readonly string[] = [];

  restore(processes: readonly string[]): void {
    this.#processes = processes;
  }

  /** Removes and returns the processes that target `node`, so that they can be killed. */
  takeForTarget(node: string): readonly string[] {
    const against = this.#processes.filter((id) => sameName(targetOf(id) ?? '', node));
    this.#processes = this.#processes.filter((id) => !against.includes(id));
    return against;
  }
}
