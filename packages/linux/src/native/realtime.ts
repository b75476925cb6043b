/**
 * Keeps the daemon's thread running on time on a busy machine: real-time scheduling for this thread alone. It needs the
 * system's permission (LimitRTPRIO or root) and the optional package koffi, which calls C. A cluster works without it; it
 * then takes longer to tell a busy peer from a dead one, since every node announces its own stalls.
 *
 * Children do not inherit the real-time class (SCHED_RESET_ON_FORK), nor the niceness that the unit file gives the daemon
 * (`keepRank`): agents run as they would anywhere, and where many start at once the daemon comes first. Threads that were
 * started before stay what they are.
 *
 * A real-time thread must not wait for ordinary ones. V8 lets helper threads collect garbage and compile, and waits for
 * them; where every core is busy they get their turn when everyone else has had theirs. With 64 busy loops on two cores
 * this thread stood still for 0.7 to 2 s again and again, and healthy nodes were expelled. So `systoled` starts Node with
 * `--single-threaded`: the same load then made no pause at all. (Set while running, the flags crash V8.)
 *
 * Memory is kept from swapping by the unit file (MemorySwapMax=0). Rejected: mlockall. V8 unmaps and protects pages that
 * it takes to be its own business, the kernel refuses that for locked ones, and Node 24 dies of it ("Check failed: 0 ==
 * ret" in FreePages, seen at exit, with MCL_ONFAULT too).
 */
import os from 'node:os';
import { callC } from './library.ts';

/** From <linux/sched.h>. */
const other = 0;
const roundRobin = 2;
const resetOnFork = 0x40000000;
/** The lowest real-time priority: above all ordinary work, below the kernel's own threads. */
const priority = 1;
/** Where real time is not to be had. */
const niceness = -20;

/** Why that is not to be had; undefined: the kernel has agreed. */
async function schedule(policy: number, atPriority: number): Promise<string | undefined> {
  const { calls: setScheduler, problem } = await callC((c) => c.func('int sched_setscheduler(int, int, void *)'));
  if (setScheduler === undefined) return `koffi cannot be used: ${problem}`;
  const result: unknown = setScheduler(0, policy | resetOnFork, new Int32Array([atPriority]));
  return result === 0
    ? undefined
    : 'the system refuses SCHED_RR (check LimitRTPRIO; on RHEL 8, also CPUWeight, CPUQuota and CPUAccounting in any unit)';
}

/**
 * What the calling thread starts from now on, programs and threads, gets no more than ordinary niceness, whatever its own
 * is. Answers with whether that is so; without koffi it is not.
 */
export const keepRank = async (): Promise<boolean> => (await schedule(other, 0)) === undefined;

/** Asks for real time for the calling thread. Never fails; says in words for the log what was reached. */
export async function becomeRealtime(): Promise<string> {
  const problem = await schedule(roundRobin, priority);
  if (problem === undefined) return `real-time, priority ${priority}`;
  try {
    os.setPriority(niceness);
    return `ordinary with niceness ${niceness}: ${problem}`;
  } catch {
    return `ordinary: ${problem}, and it refuses niceness ${niceness}`;
  }
}
