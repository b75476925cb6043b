/** Results of agents in the words that readers of `crm_mon` compare with; our own for people are in `kernel`. */
import { exitCodeWord } from '@systole/kernel';

const statuses: Readonly<Record<number, string>> = {
  [-1]: 'pending',
  0: 'complete',
  1: 'Cancelled',
  2: 'Timed Out',
  3: 'NOT SUPPORTED',
  4: 'Error',
  5: 'Hard error',
  6: 'Fatal error',
  7: 'Not installed',
  8: 'Internal communication failure',
  9: 'Cannot execute now',
  10: 'No fence device',
  11: 'CIB secrets unavailable',
};

export const statusLabel = (status: number): string => statuses[status] ?? 'UNKNOWN!';

const otherExits: Readonly<Record<number, string>> = { 190: 'OCF_DEGRADED', 191: 'promoted (degraded)' };

export function exitLabel(code: number): string {
  const word = exitCodeWord(code);
  return otherExits[code] ?? (word.startsWith('exit code') ? 'unknown' : word);
}
