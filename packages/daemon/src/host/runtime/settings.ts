/** Every setting of Node.js and V8 that the daemon changes, with its reason. */
import { setFlagsFromString } from 'node:v8';

/** The command that starts the daemon. A test keeps the first line of `bin/systoled.js` equal to it. */
export const launchCommand: readonly string[] = [
  // Otherwise glibc retains freed memory of twice the largest block's size: 3 MB after startup.
  'MALLOC_TRIM_THRESHOLD_=131072',
  // Enough for every write that a hung state disk can block, plus all DNS lookups.
  'UV_THREADPOOL_SIZE=32',
  'node',
  // The real-time messaging thread must not wait for V8's helper threads (linux/src/native/realtime.ts).
  '--single-threaded',
  // A thread that starts from a snapshot uses 5 MB more.
  '--no-node-snapshot',
  // Idle threads return memory (linux/src/system/free-memory.ts).
  '--expose-gc',
  // V8 would repeat that work about 90 s later, for 2 MB. Its collections block each thread in turn.
  '--no-memory-reducer',
  // By default, V8 sizes each heap by the machine's memory: a young generation of 128 MB, and an old one that may grow
  // fourfold between collections. These limits keep a DC with 1000 resources within the 256 MB that its unit reserves.
  '--max-semi-space-size=2',
  '--heap-growing-percent=15',
  // V8's top-tier compiler blocks the thread that needs it. At the default of 3000, it compiles code that runs too
  // rarely to repay that, at a cost of 6 MB.
  '--invocation-count-for-turbofan=30000',
  // Node.js would otherwise take some of the program's arguments, such as --env-file, for its own.
  '--',
];

/** Call it before starting the messaging thread. By default, V8 would take minutes to optimize an idle node's code. */
export const optimizeSooner = (): void =>
  setFlagsFromString('--invocation-count-for-maglev=150 --minimum-invocations-after-ic-update=100');

/** Ten times what messaging needs, so that a leak shows before it harms the machine. */
export const messagingHeap = { maxOldGenerationSizeMb: 128 } as const;

/** The thread that watches a fencing disk holds only a few sectors. */
export const diskWatchHeap = { maxOldGenerationSizeMb: 16 } as const;

/**
 * A decision creates many short-lived objects. With the small young generation of the daemon's other threads,
 * scheduling 1000 resources takes 50% longer. A larger value would push the DC past the memory that its unit reserves.
 */
export const policyHeap = { maxYoungGenerationSizeMb: 24 } as const;

/** Call it before starting the policy thread. The limit on the command line would override `policyHeap`. */
export const allowPolicyHeap = (): void => setFlagsFromString('--max-semi-space-size=0');
