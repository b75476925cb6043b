/** Translates a cron expression to a calendar event of systemd, so that its refusal can say what to write instead. */

const weekdays = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat'];
const months = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];

const nicknames: ReadonlyMap<string, string> = new Map(
  Object.entries({
    '@hourly': 'hourly',
    '@daily': 'daily',
    '@midnight': 'daily',
    // systemd's week begins on Monday.
    '@weekly': 'Sun 00:00',
    '@monthly': 'monthly',
    '@yearly': 'yearly',
    '@annually': 'yearly',
  }),
);

interface Field {
  readonly first: number;
  readonly last: number;
  /** Those of the values from `first`. */
  readonly names?: readonly string[];
}

const fields: readonly Field[] = [
  { first: 0, last: 59 },
  { first: 0, last: 23 },
  { first: 1, last: 31 },
  { first: 1, last: 12, names: months },
  { first: 0, last: 7, names: weekdays.map((name) => name.toLowerCase()) },
];

/** The values that a field matches, in ascending order. Undefined if it is invalid. */
function valuesOf(text: string, { first, last, names = [] }: Field): readonly number[] | undefined {
  const numberOf = (word: string): number => (names.includes(word) ? names.indexOf(word) + first : Number(word));
  const values = new Set<number>();
  for (const item of text.toLowerCase().split(',')) {
    const [match, from, to, step] = /^(?:\*|(\w+)(?:-(\w+))?)(?:\/([1-9]\d*))?$/.exec(item) ?? [];
    const low = from === undefined ? first : numberOf(from);
    const high = to === undefined ? (from === undefined || step !== undefined ? last : low) : numberOf(to);
    if (match === undefined || !(first <= low && low <= high && high <= last)) return undefined;
    for (let value = low; value <= high; value += Number(step ?? 1)) values.add(value);
  }
  return [...values].toSorted((a, b) => a - b);
}

const twoDigits = (value: number): string => String(value).padStart(2, '0');

/** Keeps a wildcard with a step, because daylight saving treats it differently from a list. */
function component(text: string, values: readonly number[], { first }: Field): string {
  if (text === '*') return text;
  if (/^\*\/\d+$/.test(text) && values.length > 1) return `${first}${text.slice(1)}`;
  const [low = first, high = low] = [values[0], values.at(-1)];
  const isRange = values.length > 2 && high - low === values.length - 1;
  return isRange ? `${twoDigits(low)}..${twoDigits(high)}` : values.map(twoDigits).join(',');
}

/** The events that together match the expression. Empty if it is invalid. */
function eventsOf(words: readonly string[]): readonly string[] {
  const parsed = fields.flatMap((field, index) => {
    const text = words[index] ?? '';
    const values = valuesOf(text, field);
    return values === undefined ? [] : { text, values, written: component(text, values, field) };
  });
  const [minute, hour, day, month, weekday] = parsed;
  if (!minute || !hour || !day || !month || !weekday) return [];
  const names = weekdays.filter((_, index) => weekday.values.some((value) => value % 7 === index));
  const event = (days: string, weekdayNames: readonly string[]): string =>
    [
      ...(weekdayNames.length === weekdays.length ? [] : [weekdayNames.join(',')]),
      ...(days === '*' && month.text === '*' ? [] : [`*-${month.written}-${days}`]),
      `${hour.written}:${minute.written}`,
    ].join(' ');
  // If both kinds of day are restricted, cron needs only one of them to match, and systemd both.
  if (day.text.startsWith('*') || weekday.text.startsWith('*')) return [event(day.written, names)];
  return names.length === weekdays.length ? [event('*', names)] : [event(day.written, weekdays), event('*', names)];
}

/** Continues the name of the option. Undefined if the schedule is not in cron's syntax. */
export function cronProblem(schedule: string): string | undefined {
  const words = schedule.trim().split(/\s+/);
  const nickname = nicknames.get(words.join(' '));
  if (nickname === undefined && (words.length !== fields.length || schedule.includes(':'))) return undefined;
  const [event, second] = nickname === undefined ? eventsOf(words) : [nickname];
  const problem = 'takes a calendar event of systemd, not a cron expression';
  if (event === undefined) return `${problem}; use one such as 03:00, "Mon 04:30" or *:0/15`;
  return second === undefined
    ? `${problem}; use "${event}"`
    : `${problem}. This one needs two jobs, with "${event}" and "${second}", which both run on a day that matches both`;
}
