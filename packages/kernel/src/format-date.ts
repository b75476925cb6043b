/**
 * Formats timestamps like date(1) in the C locale. `%N` takes a width from 1 to 6 for the number of fractional-second
 * digits, as in an alert's `timestamp-format`.
 */
import type { Epoch } from './brand.ts';

const days = ['Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday', 'Saturday', 'Sunday'];
const months = [
  'January',
  'February',
  'March',
  'April',
  'May',
  'June',
  'July',
  'August',
  'September',
  'October',
  'November',
  'December',
];

const fractionDigitsMax = 6;

/** A conversion specifier. The flag changes padding or case; the width applies only to `%N`. */
const specifier = /%([-_0^]?)(\d*)([a-zA-Z%])/g;

type Time = Temporal.ZonedDateTime;

export const formatDate = (format: string, at: Epoch, timeZone: string): string =>
  expand(format, Temporal.Instant.fromEpochMilliseconds(Math.floor(at)).toZonedDateTimeISO(timeZone));

const expand = (format: string, time: Time): string =>
  format.replaceAll(specifier, (text, flag: string, width: string, name: string) => {
    if (name === 'N') return `${pad(time.millisecond, 3)}000`.slice(0, Number(width) || fractionDigitsMax);
    const field = fields[name];
    if (field === undefined) return text;
    const value = typeof field === 'string' ? expand(field, time) : field(time);
    if (flag === '^') return value.toUpperCase();
    if (flag === '-') return value.replace(/^[0 ]+(?=\d)/, '');
    return flag === '_' ? value.replace(/^0+(?=\d)/, (zeros) => ' '.repeat(zeros.length)) : value;
  });

const pad = (value = 0, width = 2): string => String(value).padStart(width, '0');

/** The week of the year, for weeks that start on weekday `first`. Days before the first such weekday are in week 0. */
const weekFrom = ({ dayOfYear, dayOfWeek }: Time, first: number): string =>
  pad(Math.floor((dayOfYear + 6 - ((dayOfWeek - first + 7) % 7)) / 7));

/** The zone's abbreviation, such as `CET`, if an English locale has one. */
function zoneName({ epochMilliseconds, timeZoneId: timeZone }: Time): string {
  const names = ['en-US', 'en-GB', 'en-IN', 'en-AU'].map(
    (locale) =>
      new Intl.DateTimeFormat(locale, { timeZone, timeZoneName: 'short' })
        .formatToParts(epochMilliseconds)
        .find(({ type }) => type === 'timeZoneName')?.value ?? '',
  );
  return names.find((name) => /^[A-Z]+$/.test(name)) ?? names[0] ?? '';
}

/** A string is another format that the specifier stands for. */
const fields: Readonly<Record<string, string | ((time: Time) => string)>> = {
  a: (time) => expand('%A', time).slice(0, 3),
  A: ({ dayOfWeek }) => days[dayOfWeek - 1] ?? '',
  b: (time) => expand('%B', time).slice(0, 3),
  B: ({ month }) => months[month - 1] ?? '',
  c: '%a %b %e %T %Y',
  C: ({ year }) => pad(Math.floor(year / 100)),
  d: ({ day }) => pad(day),
  D: '%m/%d/%y',
  e: '%_d',
  F: '%Y-%m-%d',
  g: (time) => expand('%G', time).slice(-2),
  G: ({ yearOfWeek }) => pad(yearOfWeek),
  h: '%b',
  H: ({ hour }) => pad(hour),
  I: ({ hour }) => pad(hour % 12 || 12),
  j: ({ dayOfYear }) => pad(dayOfYear, 3),
  k: '%_H',
  l: '%_I',
  m: ({ month }) => pad(month),
  M: ({ minute }) => pad(minute),
  n: '\n',
  p: ({ hour }) => (hour < 12 ? 'AM' : 'PM'),
  P: ({ hour }) => (hour < 12 ? 'am' : 'pm'),
  r: '%I:%M:%S %p',
  R: '%H:%M',
  s: ({ epochMilliseconds }) => String(Math.floor(epochMilliseconds / 1000)),
  S: ({ second }) => pad(second),
  t: '\t',
  T: '%H:%M:%S',
  u: ({ dayOfWeek }) => String(dayOfWeek),
  U: (time) => weekFrom(time, 0),
  V: ({ weekOfYear }) => pad(weekOfYear),
  w: ({ dayOfWeek }) => String(dayOfWeek % 7),
  W: (time) => weekFrom(time, 1),
  x: '%D',
  X: '%T',
  y: ({ year }) => pad(year % 100),
  Y: ({ year }) => String(year),
  z: ({ offset }) => offset.replace(':', '').slice(0, 5),
  Z: zoneName,
  '%': () => '%',
};
