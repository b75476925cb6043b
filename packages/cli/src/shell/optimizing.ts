/**
 * V8's optimizing compilers are set for programs that go on. A process that makes one decision calls hundreds of functions
 * some thousand times each, and ends before their compiling has paid: a fifth of its processor time.
 */
import process from 'node:process';
import { setFlagsFromString } from 'node:v8';

/** How often a function is called, or a loop gone through, before it is optimized: ten to forty times V8's own numbers. */
const counts = { maglev: 5000, 'maglev-osr': 1000, turbofan: 100_000, osr: 20_000 };

/**
 * Call it when what the work needs has been loaded. V8 takes nothing that was compiled under other options, be it ours or
 * Node's; which is why these are not options of the command line.
 */
export function optimizeLate(): void {
  process.getBuiltinModule('node:crypto'); // for digests of parameters
  for (const [what, count] of Object.entries(counts)) setFlagsFromString(`--invocation-count-for-${what}=${count}`);
}
