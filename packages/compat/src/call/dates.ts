/** Formats times as Pacemaker's tools do. */
import { epoch } from '@systole/kernel';
import { formatDate } from '@systole/kernel/format-date';

/** The format of C's `ctime`: `Wed Oct  2 13:07:16 2013`. */
export const calendarDate = (seconds: number, timeZone: string): string =>
  formatDate('%c', epoch(seconds * 1000), timeZone);

/** `2012-02-22 17:04:34Z`, `2012-02-22 18:04:34 +01:00`. */
export function dateWithOffset(seconds: number, timeZone: string): string {
  const [date = '', zone = ''] = formatDate('%F %T|%z', epoch(seconds * 1000), timeZone).split('|');
  return date + (zone === '+0000' ? 'Z' : ` ${zone.slice(0, 3)}:${zone.slice(3)}`);
}
