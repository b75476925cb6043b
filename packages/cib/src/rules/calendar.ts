/**
 * Parses and computes the dates in rules. Accepts ISO 8601 as Pacemaker does: calendar, ordinal and week dates, `T` or
 * a space before the time, and an optional space before the offset. Times are whole seconds since the Unix epoch.
 * Calendar arithmetic uses Temporal.
 */

const calendarDate = ([, year, month, day]: RegExpExecArray): Temporal.PlainDate =>
  Temporal.PlainDate.from({ year: Number(year), month: Number(month), day: Number(day) }, { overflow: 'reject' });

const dateForms: readonly {
  readonly form: RegExp;
  readonly read: (match: RegExpExecArray) => Temporal.PlainDate;
}[] = [
  {
    form: /^(\d{4})-?W(\d{2})(?:-?([1-7]))?(?=$|[T ])/,
    read: ([, year, week, day]) => {
      // January 4 is always in ISO week 1.
      const first = Temporal.PlainDate.from({ year: Number(year), month: 1, day: 4 });
      const monday = first.subtract({ days: first.dayOfWeek - 1 });
      return monday.add({ weeks: Number(week) - 1, days: Number(day ?? 1) - 1 });
    },
  },
  {
    form: /^(\d{4})-?(\d{3})(?=$|[T ])/,
    read: ([, year, day]) =>
      Temporal.PlainDate.from({ year: Number(year), month: 1, day: 1 }).add({ days: Number(day) - 1 }),
  },
  { form: /^(\d{1,4})-(\d{1,2})-(\d{1,2})(?=$|[T ])/, read: calendarDate },
  { form: /^(\d{4})(\d{2})(\d{2})(?=$|[T ])/, read: calendarDate },
];

const timeForm = /^(\d{1,2})(?::?(\d{2}))?(?::?(\d{2})(?:[.,]\d+)?)?\s*(Z|[+-]?\d{1,2}(?::?\d{2})?)?$/;

/**
 * Parses a date into seconds since the Unix epoch; undefined if it is invalid. A time without an offset is in
 * `timeZone`.
 */
export function parseDateTime(text: string, timeZone: string): number | undefined {
  const trimmed = text.trim();
  if (/^epoch(?:\s|$)/i.test(trimmed)) return 0;
  for (const { form, read } of dateForms) {
    const match = form.exec(trimmed);
    if (match === null) continue;
    try {
      return withTime(read(match), trimmed.slice(match[0].length).replace(/^[T ]/, ''), timeZone);
    } catch (error) {
      if (error instanceof RangeError) return undefined; // such as February 31
      throw error;
    }
  }
  return undefined;
}

function withTime(date: Temporal.PlainDate, text: string, timeZone: string): number | undefined {
  const match = text === '' ? undefined : timeForm.exec(text);
  if (match === null) return undefined;
  const [hour = 0, minute = 0, second = 0] = (match?.slice(1, 4) ?? []).map((part) => Number(part ?? 0));
  if (hour > 24 || minute > 59 || second > 59 || (hour === 24 && minute + second > 0)) return undefined;
  const midnight = date.toZonedDateTime(match?.[4] === undefined ? timeZone : 'UTC');
  const local = midnight.add({ hours: hour, minutes: minute, seconds: second });
  return Math.floor(local.epochMilliseconds / 1000) - offsetSeconds(match?.[4]);
}

function offsetSeconds(text: string | undefined): number {
  const match = /^([+-]?)(\d{1,2}):?(\d{2})?$/.exec(text ?? 'Z');
  if (match === null) return 0;
  const seconds = Number(match[2]) * 3600 + Number(match[3] ?? 0) * 60;
  return match[1] === '-' ? -seconds : seconds;
}

const durationUnits = ['years', 'months', 'weeks', 'days', 'hours', 'minutes', 'seconds'] as const;

/** Adds a duration to `start`, from years down to seconds. Returns undefined if an amount is not an integer. */
export function addDuration(
  start: number,
  duration: Readonly<Record<string, string>>,
  timeZone: string,
): number | undefined {
  let end = atZone(start, timeZone);
  for (const unit of durationUnits) {
    const amount = duration[unit];
    if (amount === undefined) continue;
    if (!/^[+-]?\d{1,9}$/.test(amount.trim())) return undefined;
    end = end.add({ [unit]: Number(amount) });
  }
  return Math.floor(end.epochMilliseconds / 1000);
}

const atZone = (seconds: number, timeZone: string): Temporal.ZonedDateTime =>
  Temporal.Instant.fromEpochMilliseconds(seconds * 1000).toZonedDateTimeISO(timeZone);

/** The start of the next hour or day. */
export function nextBoundary(seconds: number, unit: 'hours' | 'days', timeZone: string): number {
  const at = atZone(seconds, timeZone);
  // Use calendar arithmetic, because daylight saving time can change in between.
  const next =
    unit === 'days'
      ? at.startOfDay().add({ days: 1 })
      : at.round({ smallestUnit: 'hour', roundingMode: 'floor' }).add({ hours: 1 });
  return Math.floor(next.epochMilliseconds / 1000);
}

/** The value of each date specification unit at the given time. */
export function dateFields(seconds: number, timeZone: string): Readonly<Record<string, number>> {
  const at = atZone(seconds, timeZone);
  return {
    years: at.year,
    months: at.month,
    monthdays: at.day,
    hours: at.hour,
    minutes: at.minute,
    seconds: at.second,
    yeardays: at.dayOfYear,
    weekyears: at.yearOfWeek ?? at.year,
    weeks: at.weekOfYear ?? 0,
    weekdays: at.dayOfWeek,
  };
}
