/** Why a program that was to tell a recipient has not done so; undefined if it has. */
import { type ProcessEnded, stuckInWords } from '@systole/kernel';

export function problemOf(ended: ProcessEnded, timeoutMs: number): string | undefined {
  const { outcome, stdout, stderr } = ended;
  const said = (stderr.trim() === '' ? stdout : stderr).trim().split('\n').at(-1) ?? '';
  const last = said === '' ? '' : ` (${said})`;
  switch (outcome.type) {
    case 'exited':
      return outcome.code === 0 ? undefined : `its program ended with exit code ${outcome.code}${last}`;
    case 'signalled':
      return `its program was ended by ${outcome.signal}${last}`;
    case 'timedOut':
      return `its program was not done after ${timeoutMs / 1000} s${last}${stuckInWords(ended)}`;
    case 'notStarted':
      return outcome.message;
  }
}
