/**
 * Converts between a calendar event, which matches readings of a wall clock, and instants. Daylight saving is handled as by cron.
 * All times are in seconds. A reading is counted as if the clock showed UTC.
 */

export interface WallCalendar {
  /** Its hour or its minute is a wildcard, so it describes an interval and not a time of day. */
  readonly isPeriodic: boolean;
  /** The first matching reading after this one. */
  readonly next: (reading: number) => Promise<number | undefined>;
}

const dayS = 86_400;

const zoned = (time: number, zone: string): Temporal.ZonedDateTime =>
  Temporal.Instant.fromEpochMilliseconds(time * 1000).toZonedDateTimeISO(zone);

const offsetAt = (time: number, zone: string): number => zoned(time, zone).offsetNanoseconds / 1e9;

/** When the offset changes next, after `time`. */
const changeAfter = (time: number, zone: string): number =>
  (zoned(time, zone).getTimeZoneTransition('next')?.epochMilliseconds ?? Infinity) / 1000;

/** The latest reading that the clock has shown. In a repeated hour, that is not the present one. */
function highestReading(time: number, zone: string): number {
  const beforeChange = Math.min(changeAfter(time - dayS, zone) - 1, time);
  return Math.max(...[beforeChange, time].map((one) => one + offsetAt(one, zone)));
}

/** When the clock first shows this reading, or jumps over it. */
function firstReaching(reading: number, zone: string): number {
  const change = changeAfter(reading - dayS, zone);
  const early = reading - offsetAt(reading - dayS, zone);
  return early < change ? early : Math.max(change, reading - offsetAt(change, zone));
}

/** Searches each period with a constant offset in turn. */
async function nextShown({ next }: WallCalendar, zone: string, after: number): Promise<number | undefined> {
  for (let from = after; ;) {
    const [offset, change] = [offsetAt(from + 1, zone), changeAfter(from + 1, zone)];
    const reading = await next(from + offset);
    if (reading === undefined) return undefined;
    if (reading - offset < change) return reading - offset;
    // Only a change that is near can bring back a reading that this search has not covered.
    from = change - from > dayS ? Math.max(change - 1, reading - offset - dayS) : change - 1;
  }
}

/**
 * The first due time after `after`. A periodic event is due whenever the clock shows a matching reading. A time of day is due once:
 * the first time if it is repeated, and right after the change if it is skipped.
 */
export async function dueAfter(calendar: WallCalendar, zone: string, after: number): Promise<number | undefined> {
  if (calendar.isPeriodic) return await nextShown(calendar, zone, after);
  const reading = await calendar.next(highestReading(after, zone));
  return reading === undefined ? undefined : firstReaching(reading, zone);
}
