/** Describes what can be restored. Times are seconds since the Unix epoch, and are shown in the form that `--at` accepts. */
import type { BackupRow } from '@systole/api';
import { epoch } from '@systole/kernel';
import { formatDate } from '@systole/kernel/format-date';

export const describeTime = (seconds: number, timeZone: string): string =>
  formatDate('%Y-%m-%d %H:%M:%S', epoch(seconds * 1000), timeZone);

export const describePeriods = (periods: BackupRow['periods'], timeZone: string): string =>
  periods.map(({ from, to }) => `from ${describeTime(from, timeZone)} to ${describeTime(to, timeZone)}`).join(', or ');

/** An interrupted test says nothing about the backups. */
const hasFailedTest = ({ tests }: Pick<BackupRow, 'tests'>): boolean =>
  tests.find(({ result }) => result === 'succeeded' || result === 'failed')?.result === 'failed';

export function describeBackups(row: BackupRow, timeZone: string): string {
  const { periods, lastTestAt, suspectBefore, runs, node } = row;
  if (periods.length > 0) {
    const span = describePeriods(periods, timeZone);
    if (hasFailedTest(row)) return `saved ${span}, but may not be restorable: the last restore test has failed`;
    return [
      `restorable ${span}`,
      ...(suspectBefore === undefined ? [] : [`times before ${describeTime(suspectBefore, timeZone)} may be damaged`]),
      lastTestAt === undefined ? 'not tested yet' : `tested ${describeTime(lastTestAt, timeZone)}`,
    ].join('; ');
  }
  if (node === undefined) return 'paused, because the service is not running';
  return runs[0] !== undefined && runs[0].result === undefined
    ? 'the first backup is in progress'
    : 'nothing is known to be restorable';
}

/** For example `20270301T135900Z`. `time` is in milliseconds. */
export const timeId = (time: number): string => new Date(time).toISOString().replaceAll(/[-:]|\.\d+/gu, '');

/** Returns Unix milliseconds. Undefined if the text is invalid, or if a change of the clocks skips or repeats that local time. */
export function parseTime(text: string, timeZone: string): number | undefined {
  try {
    const hasOffset = /:\d\d(?:\.\d+)?(?:Z|[+-][\d:]+)$/u.test(text);
    return (
      hasOffset
        ? Temporal.Instant.from(text)
        : Temporal.PlainDateTime.from(text).toZonedDateTime(timeZone, { disambiguation: 'reject' })
    ).epochMilliseconds;
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}
