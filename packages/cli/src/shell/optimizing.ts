/**
 * Delays V8's optimizing compilers, which are tuned for long-running programs. A process that runs the policy engine
 * once calls hundreds of functions a few thousand times each and exits before optimization pays off, wasting a fifth of
 * its CPU time.
 */
import process from 'node:process';
import { setFlagsFromString } from 'node:v8';

/** Calls or loop iterations before a function is optimized: ten to forty times V8's defaults. */
const counts = { maglev: 5000, 'maglev-osr': 1000, turbofan: 100_000, osr: 20_000 };

/**
 * Call this after all required modules are loaded. V8 rejects cached code that was compiled with different flags,
 * including Node's own, which is also why these flags are not set on the command line.
 */
export function optimizeLate(): void {
  process.getBuiltinModule('node:crypto'); // needed for parameter digests
  for (const [what, count] of Object.entries(counts)) setFlagsFromString(`--invocation-count-for-${what}=${count}`);
}
