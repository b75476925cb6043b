/**
 * Gives the calling thread real-time scheduling, so that it runs on time on a busy machine. This requires permission
 * (LimitRTPRIO or root). A cluster also works without it, but takes longer to
 * distinguish a busy peer from a dead one, because every node announces its own stalls.
 *
 * Children inherit neither the real-time class (SCHED_RESET_ON_FORK) nor the niceness that the unit file gives the
 * daemon (`resetChildPriority`). Agents run at normal priority, and the daemon takes precedence when many start at once. Existing
 * threads are not affected.
 *
 * A real-time thread must not wait for ordinary threads. By default V8 collects garbage and compiles in helper threads
 * and waits for them, and on a saturated machine they are scheduled last. With 64 busy loops on two cores, the
 * messaging thread repeatedly stalled for 0.7 to 2 s and healthy nodes were evicted. `systoled` therefore starts Node
 * with `--single-threaded`, which removes these stalls. Setting the flag at run time crashes V8.
 *
 * The unit file prevents swapping with MemorySwapMax=0. `mlockall` does not work: V8 unmaps and protects pages in ways
 * that the kernel refuses for locked memory, and Node.js then aborts ("Check failed: 0 == ret",
 * also with MCL_ONFAULT).
 */
import os from 'node:os';
import { callC } from './library.ts';

/** From <linux/sched.h>. */
const other = 0;
const roundRobin = 2;
const resetOnFork = 0x40000000;
/** The lowest real-time priority: above all ordinary processes, below the kernel's own threads. */
const priority = 1;
/** The fallback if real-time scheduling is unavailable. */
const niceness = -20;

/** Sets the calling thread's scheduling policy. Returns why that failed, or undefined on success. */
async function schedule(policy: number, atPriority: number): Promise<string | undefined> {
  const setScheduler = await callC((c) => c.func('int sched_setscheduler(int, int, void *)'));
  const result: unknown = setScheduler(0, policy | resetOnFork, new Int32Array([atPriority]));
  return result === 0
    ? undefined
    : 'the kernel refused SCHED_RR (check LimitRTPRIO; on RHEL 8, also CPUWeight, CPUQuota and CPUAccounting in any unit)';
}

/**
 * Prevents processes and threads that the calling thread starts from inheriting its raised priority. Returns whether
 * that succeeded.
 */
export const resetChildPriority = async (): Promise<boolean> => (await schedule(other, 0)) === undefined;

/**
 * Requests real-time scheduling for the calling thread. Never throws. Returns a description of the result for the log.
 */
export async function becomeRealtime(): Promise<string> {
  const problem = await schedule(roundRobin, priority);
  if (problem === undefined) return `real-time, priority ${priority}`;
  try {
    os.setPriority(niceness);
    return `ordinary with niceness ${niceness}: ${problem}`;
  } catch {
    return `ordinary: ${problem}, and niceness ${niceness} was refused too`;
  }
}
