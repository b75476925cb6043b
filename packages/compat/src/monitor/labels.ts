/** Pacemaker's wording for operation statuses and agent exit codes. Readers of `crm_mon` compare with it, so it must not change. */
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

/** The codes that Pacemaker describes differently from Systole. */
const exitCodes: Readonly<Record<number, string>> = {
  190: 'OCF_DEGRADED',
  191: 'promoted (degraded)',
};

export const exitLabel = (code: number): string => exitCodes[code] ?? exitCodeWord(code, 'unknown');
