/**
 * Formats timestamps like date(1) in the C locale. `%N` takes a width from 1 to 6 for the number of fractional-second
 * digits, as in an alert's `timestamp-format`.
 */
import type { Epoch } from './brand.ts';

const days = ['Sunday', 'Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday', 'Saturday'];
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

const dayMs = 86_400_000;
const fractionDigitsMax = 6;

/** A conversion specifier. The flag changes padding or case; the width applies only to `%N`. */
const specifier = /%([-_0^]?)(\d*)([a-zA-Z%])/g;

export function formatDate(format: string, at: Epoch, timeZone: string): string {
  const local = localTime(at, timeZone);
  return format.replaceAll(specifier, (text, flag: string, width: string, name: string) => {
    if (name === 'N') {
      const digits = Math.min(Number(width || fractionDigitsMax) || fractionDigitsMax, fractionDigitsMax);
      return pad(local.getUTCMilliseconds(), 3).padEnd(fractionDigitsMax, '0').slice(0, digits);
    }
    const field = fields[name];
    if (field === undefined) return text;
    const value = field(local, at, timeZone);
    if (flag === '^') return value.toUpperCase();
    if (flag === '-') return value.replace(/^[0 ]+(?=\d)/, '');
    return flag === '_' ? value.replace(/^0+(?=\d)/, (zeros) => ' '.repeat(zeros.length)) : value;
  });
}

/** Formatters cached by time zone. Creating one costs more than all other work here, and a node uses a single zone. */
const clocks = new Map<string, Intl.DateTimeFormat>();

function clockIn(timeZone: string): Intl.DateTimeFormat {
  const known = clocks.get(timeZone);
  if (known !== undefined) return known;
  const clock = new Intl.DateTimeFormat('en-US', {
    timeZone,
    hourCycle: 'h23',
    year: 'numeric',
    month: 'numeric',
    day: 'numeric',
    hour: 'numeric',
    minute: 'numeric',
    second: 'numeric',
  });
  clocks.set(timeZone, clock);
  return clock;
}

/** Returns a date whose UTC fields hold the local time in `timeZone`. */
function localTime(at: Epoch, timeZone: string): Date {
  const parts = clockIn(timeZone).formatToParts(at);
  const [year = 0, month = 1, day, hour, minute, second] = ['year', 'month', 'day', 'hour', 'minute', 'second'].map(
    (type) => Number(parts.find((part) => part.type === type)?.value ?? 0),
  );
  return new Date(Date.UTC(year, month - 1, day, hour, minute, second, at % 1000));
}

const pad = (value: number, width = 2, fill = '0'): string => String(value).padStart(width, fill);
const dayOfYear = (date: Date): number =>
  Math.floor((date.getTime() - Date.UTC(date.getUTCFullYear(), 0, 1)) / dayMs) + 1;
/** The week of the year, for weeks that start on weekday `first`. Days before the first such weekday are in week 0. */
const weekFrom = (date: Date, first: number): number =>
  Math.floor((dayOfYear(date) - 1 + 7 - ((date.getUTCDay() - first + 7) % 7)) / 7);

/** The Thursday of the date's week, which determines its ISO 8601 year and week number. */
const thursday = (date: Date): Date => new Date(date.getTime() + (3 - ((date.getUTCDay() + 6) % 7)) * dayMs);

const hour12 = (date: Date): number => date.getUTCHours() % 12 || 12;
const year2 = (year: number): string => pad(year % 100);

function offset(date: Date, at: Epoch): string {
  const minutes = Math.round((date.getTime() - at) / 60_000);
  const size = Math.abs(minutes);
  return `${minutes < 0 ? '-' : '+'}${pad(Math.floor(size / 60))}${pad(size % 60)}`;
}

/** The zone's abbreviation, such as `CET`, if an English locale has one. */
function zoneName(at: Epoch, timeZone: string): string {
  const names = ['en-US', 'en-GB', 'en-IN', 'en-AU'].map(
    (locale) =>
      new Intl.DateTimeFormat(locale, { timeZone, timeZoneName: 'short' })
        .formatToParts(at)
        .find(({ type }) => type === 'timeZoneName')?.value ?? '',
  );
  return names.find((name) => /^[A-Z]+$/.test(name)) ?? names[0] ?? '';
}

type Field = (date: Date, at: Epoch, timeZone: string) => string;

const time: Field = (date) =>
  [date.getUTCHours(), date.getUTCMinutes(), date.getUTCSeconds()].map((n) => pad(n)).join(':');
const shortDay: Field = (date) => (days[date.getUTCDay()] ?? '').slice(0, 3);
const shortMonth: Field = (date) => (months[date.getUTCMonth()] ?? '').slice(0, 3);
const usDate: Field = (date) =>
  `${pad(date.getUTCMonth() + 1)}/${pad(date.getUTCDate())}/${year2(date.getUTCFullYear())}`;
const half: Field = (date) => (date.getUTCHours() < 12 ? 'AM' : 'PM');

const fields: Readonly<Record<string, Field>> = {
  a: shortDay,
  A: (date) => days[date.getUTCDay()] ?? '',
  b: shortMonth,
  B: (date) => months[date.getUTCMonth()] ?? '',
  c: (date, at, zone) =>
    `${shortDay(date, at, zone)} ${shortMonth(date, at, zone)} ${pad(date.getUTCDate(), 2, ' ')} ${time(date, at, zone)} ${date.getUTCFullYear()}`,
  C: (date) => pad(Math.floor(date.getUTCFullYear() / 100)),
  d: (date) => pad(date.getUTCDate()),
  D: usDate,
  e: (date) => pad(date.getUTCDate(), 2, ' '),
  F: (date) => date.toISOString().slice(0, 10),
  g: (date) => year2(thursday(date).getUTCFullYear()),
  G: (date) => String(thursday(date).getUTCFullYear()),
  h: shortMonth,
  H: (date) => pad(date.getUTCHours()),
  I: (date) => pad(hour12(date)),
  j: (date) => pad(dayOfYear(date), 3),
  k: (date) => pad(date.getUTCHours(), 2, ' '),
  l: (date) => pad(hour12(date), 2, ' '),
  m: (date) => pad(date.getUTCMonth() + 1),
  M: (date) => pad(date.getUTCMinutes()),
  n: () => '\n',
  p: half,
  P: (date, at, zone) => half(date, at, zone).toLowerCase(),
  r: (date, at, zone) =>
    `${pad(hour12(date))}:${pad(date.getUTCMinutes())}:${pad(date.getUTCSeconds())} ${half(date, at, zone)}`,
  R: (date) => `${pad(date.getUTCHours())}:${pad(date.getUTCMinutes())}`,
  s: (_date, at) => String(Math.floor(at / 1000)),
  S: (date) => pad(date.getUTCSeconds()),
  t: () => '\t',
  T: time,
  u: (date) => String(date.getUTCDay() || 7),
  U: (date) => pad(weekFrom(date, 0)),
  V: (date) => pad(Math.ceil(dayOfYear(thursday(date)) / 7)),
  w: (date) => String(date.getUTCDay()),
  W: (date) => pad(weekFrom(date, 1)),
  x: usDate,
  X: time,
  y: (date) => year2(date.getUTCFullYear()),
  Y: (date) => String(date.getUTCFullYear()),
  z: offset,
  Z: (_date, at, zone) => zoneName(at, zone),
  '%': () => '%',
};
