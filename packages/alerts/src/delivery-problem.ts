/** Explains why a delivery program failed. Returns undefined if it succeeded. */
import { type ProcessEnded, describeStuck } from '@systole/kernel';

export function problemOf(ended: ProcessEnded, timeoutMs: number): string | undefined {
  const { outcome, stdout, stderr } = ended;
  const lastLine = (stderr.trim() === '' ? stdout : stderr).trim().split('\n').at(-1) ?? '';
  const last = lastLine === '' ? '' : ` (${lastLine})`;
  switch (outcome.type) {
    case 'exited':
      return outcome.code === 0 ? undefined : `the program exited with code ${outcome.code}${last}`;
    case 'signalled':
      return `the program was killed by ${outcome.signal}${last}`;
    case 'timedOut':
      return `the program timed out after ${timeoutMs / 1000} s${last}${describeStuck(ended)}`;
    case 'notStarted':
      return outcome.message;
  }
}
