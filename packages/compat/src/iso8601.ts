/** `iso8601`: parses dates, durations and periods as rules do. `pcs` runs it to validate the dates in a rule. */
import { addDuration, dateFields, parseDateTime } from '@systole/cib';
import type { Arguments } from './call/arguments.ts';
import { type CommandContext, type CommandOutput, exitCodes, failure, success } from './call/command-context.ts';
import { type Call, defineProgram } from './call/program.ts';

const options = {
  now: ['flag', '-n', '--now'],
  date: ['value', '-d', '--date'],
  period: ['value', '-p', '--period'],
  duration: ['value', '-D', '--duration'],
  expected: ['value', '-E', '--expected'],
  seconds: ['flag', '-s', '--seconds'],
  epoch: ['flag', '-S', '--epoch'],
  local: ['flag', '-L', '--local'],
  ordinal: ['flag', '-O', '--ordinal'],
  week: ['flag', '-W', '--week'],
} as const;

/** Seconds from 0001-01-01, where `--seconds` starts counting, to the Unix epoch. */
const epochSeconds = 62_135_596_800;

/** A point in time, in seconds since the Unix epoch, with the time zone or offset in which it was given. */
interface Moment {
  readonly at: number;
  readonly zone: string;
}

type Duration = Readonly<Record<'years' | 'months' | 'days' | 'seconds', number>>;

function run({ args }: Call<keyof typeof options>, context: CommandContext): CommandOutput {
  const now = { at: Math.floor(context.wall / 1000), zone: context.timeZone };
  const style = styleOf(args);
  const invalid = (what: string, text: string): CommandOutput =>
    failure(exitCodes.invalidArgument, `invalid ISO 8601 ${what}: "${text}"`);
  const lines: string[] = [];

  const dateText = args.last(['now', 'date']) === 'now' ? 'now' : args.value('date');
  const isNow = dateText?.toLowerCase() === 'now';
  const date = dateText === undefined ? undefined : isNow ? now : parseMoment(dateText, now);
  if (dateText !== undefined && date === undefined) return invalid('date', dateText);
  if (date !== undefined) lines.push(`${isNow ? 'Current date/time' : 'Date'}: ${formatMoment(date, style)}`);

  const durationText = args.value('duration');
  const duration = durationText === undefined ? undefined : parseDuration(durationText);
  if (durationText !== undefined && duration === undefined) return invalid('duration', durationText);
  if (duration !== undefined) lines.push(`Duration: ${formatDuration(duration)}`);

  const periodText = args.value('period');
  if (periodText !== undefined) {
    const period = parsePeriod(periodText, now);
    if (period === undefined) return invalid('period', periodText);
    lines.push(`Period: ${period.map((moment) => formatMoment(moment, style)).join(' to ')}`);
  }

  const result = date === undefined || duration === undefined ? date : add(date, duration);
  if (date !== undefined && duration !== undefined) {
    if (result === undefined) return invalid('duration', durationText ?? '');
    lines.push(`Duration ends at: ${formatMoment(result, { ...style, isLocal: true })}`);
  }
  const expected = args.value('expected');
  const isUnexpected =
    result !== undefined &&
    expected !== undefined &&
    formatMoment(result, style).toLowerCase() !== expected.toLowerCase();
  return { ...success(...lines), code: isUnexpected ? exitCodes.error : exitCodes.ok };
}

/** A date without a time is midnight UTC, a time without a date is today's, and a time without an offset is local. */
function parseMoment(text: string, now: Moment): Moment | undefined {
  const today = formatMoment(now, { form: 'calendar', isLocal: true }).split(' ')[0];
  const full = /^(?:T\d|\d\d:)/.test(text) ? `${today}T${text.replace(/^T/, '')}` : text.trim();
  const time = /\d[T ](\d.*)$/.exec(full)?.[1];
  const offset = /([+-])(\d{1,2}):?(\d{2})?$/.exec(time ?? '');
  const [, sign, hours = '', minutes = '00'] = offset ?? [];
  if (Number(hours) > 23 || Number(minutes) > 59) return undefined;
  const isUtc = time === undefined || time.endsWith('Z');
  const zone = isUtc ? 'UTC' : offset === null ? now.zone : `${sign}${hours.padStart(2, '0')}:${minutes}`;
  const at = parseDateTime(full, zone);
  return at === undefined ? undefined : { at, zone };
}

/** Like Pacemaker, accepts negative amounts, and hours and seconds without a preceding `T`. */
function parseDuration(text: string): Duration | undefined {
  if (!/^P(?:T?-?\d{1,9}[YMWDHS])+$/.test(text)) return undefined;
  const duration = { years: 0, months: 0, days: 0, seconds: 0 };
  for (const { 1: amount, 2: letter, index } of text.matchAll(/(-?\d+)(\D)/g)) {
    const isMinutes = letter === 'M' && text.slice(0, index).includes('T');
    const [unit, factor] = isMinutes ? (['seconds', 60] as const) : durationUnits[letter as keyof typeof durationUnits];
    duration[unit] += Number(amount) * factor;
  }
  return duration;
}

const durationUnits = {
  Y: ['years', 1],
  M: ['months', 1],
  W: ['days', 7],
  D: ['days', 1],
  H: ['seconds', 3600],
  S: ['seconds', 1],
} as const;

/** `START/END`, `START/DURATION`, `DURATION/END`, or a duration that starts now. */
function parsePeriod(text: string, now: Moment): readonly [Moment, Moment] | undefined {
  const [first = '', second, ...rest] = text.split('/');
  if (rest.length > 0) return undefined;
  const leading = parseDuration(first);
  const trailing = second === undefined ? leading : parseDuration(second);
  const givenStart = second === undefined ? now : parseMoment(first, now);
  const givenEnd = second === undefined ? undefined : parseMoment(second, now);
  const start = givenStart ?? (givenEnd && leading && add(givenEnd, leading, -1));
  const end = givenEnd ?? (givenStart && trailing && add(givenStart, trailing));
  return start === undefined || end === undefined ? undefined : [start, end];
}

/** Undefined if the result is outside the calendar's range. */
function add({ at, zone }: Moment, duration: Duration, sign = 1): Moment | undefined {
  const amounts = Object.fromEntries(Object.entries(duration).map(([unit, amount]) => [unit, String(amount * sign)]));
  try {
    const end = addDuration(at, amounts, zone);
    return end === undefined ? undefined : { at: end, zone };
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

interface Style {
  readonly form: 'seconds' | 'epoch' | 'week' | 'ordinal' | 'calendar';
  readonly isLocal: boolean;
}

const styleOf = (args: Arguments<keyof typeof options>): Style => ({
  form: (['seconds', 'epoch', 'week', 'ordinal'] as const).find((form) => args.has(form)) ?? 'calendar',
  isLocal: args.has('local'),
});

function formatMoment({ at, zone }: Moment, { form, isLocal }: Style): string {
  if (form === 'seconds' || form === 'epoch') return String(form === 'epoch' ? at : at + epochSeconds);
  const fields = dateFields(at, isLocal ? zone : 'UTC');
  const field = (name: string, width = 2): string => String(fields[name]).padStart(width, '0');
  const dates = {
    week: `${field('weekyears', 1)}-W${field('weeks')}-${field('weekdays', 1)}`,
    ordinal: `${field('years', 1)}-${field('yeardays', 3)}`,
    calendar: `${field('years', 4)}-${field('months')}-${field('monthdays')}`,
  };
  const time = `${field('hours')}:${field('minutes')}:${field('seconds')}`;
  const offsetMinutes = ((parseDateTime(`${dates.calendar} ${time}Z`, 'UTC') ?? at) - at) / 60;
  const [hours, minutes] = [Math.abs(offsetMinutes) / 60, Math.abs(offsetMinutes) % 60].map((part) =>
    String(Math.floor(part)).padStart(2, '0'),
  );
  return `${dates[form]} ${time}${offsetMinutes === 0 ? 'Z' : ` ${offsetMinutes < 0 ? '-' : '+'}${hours}:${minutes}`}`;
}

function formatDuration({ years, months, days, seconds }: Duration): string {
  const counted = (amount: number, unit: string, width = 0): string =>
    amount === 0 ? '' : `${String(amount).padStart(width)} ${unit}${amount === 1 ? '' : 's'} `;
  const calendar = counted(years, 'year', 4) + counted(months, 'month', 2) + counted(days, 'day', 2);
  const length = Math.abs(seconds);
  if (length === 0) return calendar === '' ? '0 seconds' : calendar;
  const clock =
    counted(Math.floor(length / 3600), 'hour') +
    counted(Math.floor(length / 60) % 60, 'minute') +
    counted(length % 60, 'second');
  return `${calendar}${counted(seconds, 'second')}${length < 60 ? '' : `(${clock.trimEnd()})`}`.trimEnd();
}

export const iso8601 = defineProgram({ options, run });
