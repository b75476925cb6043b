/**
 * The regular expressions of checks. All checks share one thread, so one pattern that backtracks on a server's answer would stop
 * them all. The checker is installed without libraries; V8 has a linear-time engine of its own, to which it then switches.
 */
import { setFlagsFromString } from 'node:v8';

setFlagsFromString('--enable-experimental-regexp-engine-on-excessive-backtracks');

/** That engine has no Unicode mode, so the mode is used only for patterns that need it. */
const needsUnicode = /\\[pP]\{|\\u\{|[^\0-\uffff]/u;

/** @throws SyntaxError */
export const compilePattern = (pattern: string): RegExp => new RegExp(pattern, needsUnicode.test(pattern) ? 'u' : '');
