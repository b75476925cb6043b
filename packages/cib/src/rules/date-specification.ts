/**
 * Date specifications in rules: numbers and ranges for each date unit. A range can be open (`20-`) or wrap around
 * (`hours=22-6`, `weekdays=6-1`), and a unit can have several (`weekdays=1,3,5`). Pacemaker supports only a single
 * ascending range; any other form never matches there.
 */
import { dateFields, nextBoundary } from './calendar.ts';

export type DateSpecification = Readonly<Record<string, string>>;

interface Range {
  readonly low: number;
  readonly high: number;
}

/** The valid values of each cyclic unit. Years are unbounded and do not wrap around. */
const limits: Readonly<Record<string, Range>> = {
  seconds: { low: 0, high: 59 },
  minutes: { low: 0, high: 59 },
  hours: { low: 0, high: 23 },
  monthdays: { low: 1, high: 31 },
  weekdays: { low: 1, high: 7 },
  yeardays: { low: 1, high: 366 },
  weeks: { low: 1, high: 53 },
  months: { low: 1, high: 12 },
};

const rangeForm = /^\s*(?:(\d+)\s*(?:(-)\s*(\d+)?)?|-\s*(\d+))\s*$/;

/** Parses a comma-separated list; undefined if any part is neither a number nor a range. */
function readRanges(text: string): readonly Range[] | undefined {
  const ranges = text.split(',').map((part): Range | undefined => {
    const match = rangeForm.exec(part);
    if (match === null) return undefined;
    const [, from, dash, to, until] = match;
    if (until !== undefined) return { low: -Infinity, high: Number(until) };
    const low = Number(from);
    return { low, high: to === undefined ? (dash === undefined ? low : Infinity) : Number(to) };
  });
  return ranges.includes(undefined) ? undefined : (ranges as readonly Range[]);
}

const isWithin = ({ low, high }: Range, value: number, unit: string): boolean =>
  low <= high ? value >= low && value <= high : Object.hasOwn(limits, unit) && (value >= low || value <= high);

const holdsFor = (unit: string, value: number, text: string): boolean =>
  readRanges(text)?.some((range) => isWithin(range, value, unit)) === true;

export interface SpecificationOutcome {
  readonly holds: boolean;
  /** The earliest time at which the outcome can change, in seconds since the Unix epoch. */
  readonly changeAt: number;
}

/** The last outcome of each specification. A rule is evaluated for every node and resource with the same time. */
const known = new WeakMap<
  DateSpecification,
  { readonly now: number; readonly timeZone: string; readonly outcome: SpecificationOutcome }
>();

export function evaluateSpecification(
  specification: DateSpecification,
  now: number,
  timeZone: string,
): SpecificationOutcome {
  const before = known.get(specification);
  if (before?.now === now && before.timeZone === timeZone) return before.outcome;
  const outcome = evaluate(specification, now, timeZone);
  known.set(specification, { now, timeZone, outcome });
  return outcome;
}

/**
 * Evaluates from days down to seconds. If a larger unit does not match, the smaller ones are irrelevant until it
 * changes. Days and hours are rechecked at each boundary, which is rare. Minutes and seconds are counted forward to the
 * next change, which is safe because daylight saving time never changes within an hour.
 */
function evaluate(specification: DateSpecification, now: number, timeZone: string): SpecificationOutcome {
  const fields = dateFields(now, timeZone);
  const { hours, minutes, seconds, ...days } = specification;
  const ofDay = Object.entries(days).filter(([unit]) => fields[unit] !== undefined);
  const { minutes: minute = 0, seconds: second = 0, hours: hour = 0 } = fields;
  let changeAt = Infinity;
  if (ofDay.length > 0) {
    changeAt = nextBoundary(now, 'days', timeZone);
    if (!ofDay.every(([unit, text]) => holdsFor(unit, fields[unit] ?? 0, text))) return { holds: false, changeAt };
  }
  if (hours !== undefined) {
    changeAt = Math.min(changeAt, nextBoundary(now, 'hours', timeZone));
    if (!holdsFor('hours', hour, hours)) return { holds: false, changeAt };
  }
  if (minutes !== undefined) {
    changeAt = Math.min(changeAt, now - second + 60 * stepsUntilChange('minutes', minute, minutes));
    if (!holdsFor('minutes', minute, minutes)) return { holds: false, changeAt };
  }
  if (seconds === undefined) return { holds: true, changeAt };
  changeAt = Math.min(changeAt, now + stepsUntilChange('seconds', second, seconds));
  return { holds: holdsFor('seconds', second, seconds), changeAt };
}

/** How many minutes or seconds remain until the outcome changes or the unit wraps around. */
function stepsUntilChange(unit: string, from: number, text: string): number {
  const holds = holdsFor(unit, from, text);
  let steps = 1;
  while (from + steps < 60 && holdsFor(unit, from + steps, text) === holds) steps += 1;
  return steps;
}

/** Describes what is wrong with one unit of a specification, and whether the rule can therefore never match. */
export function specificationProblem(
  unit: string,
  text: string,
): { readonly text: string; readonly isNever: boolean } | undefined {
  const ranges = readRanges(text);
  const example = unit === 'years' || unit === 'weekyears' ? '2026 or 2026-2028' : '2, 2-4 or 2,4';
  if (ranges === undefined)
    return { text: `${unit}=${text} is neither a number nor a range, as in ${example}`, isNever: true };
  const limit = Object.hasOwn(limits, unit) ? limits[unit] : undefined;
  if (limit === undefined) {
    const isNever = ranges.every(({ low, high }) => low > high);
    return isNever ? { text: `${unit}=${text} ends before it begins`, isNever } : undefined;
  }
  const isOutside = (value: number): boolean => Number.isFinite(value) && (value < limit.low || value > limit.high);
  // Accept 24 as the end of the last hour, which is a common way to write it.
  const isLoose = ({ low, high }: Range): boolean =>
    isOutside(low) || (isOutside(high) && !(unit === 'hours' && high === 24 && low < 24));
  if (!ranges.some(isLoose)) return undefined;
  const values = Array.from({ length: limit.high - limit.low + 1 }, (_, index) => limit.low + index);
  const isNever = !values.some((value) => ranges.some((range) => isWithin(range, value, unit)));
  const days = unit === 'weekdays' ? ' (Monday to Sunday)' : '';
  return { text: `${unit}=${text}: ${unit} are ${limit.low} to ${limit.high}${days}`, isNever };
}
