/**
 * The regular expressions of checks. All checks share one thread, so one pattern that backtracks on a server's answer would stop
 * them all. The checker is installed without libraries; V8 has a linear-time engine of its own, to which it then switches.
 */
import { setFlagsFromString } from 'node:v8';
import { parsePattern } from './pattern-syntax.ts';

setFlagsFromString('--enable-experimental-regexp-engine-on-excessive-backtracks');

/** For matching. Importing it is what enables the fallback. @throws SyntaxError */
export const compilePattern = (pattern: string): RegExp => parsePattern(pattern);
