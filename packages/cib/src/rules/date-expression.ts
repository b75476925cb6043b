/** Date expressions in rules. Each of `gt`, `lt` and `in_range` is a time window with an opening and a closing edge. */
import type { DateExpression } from '../model/attributes.ts';
import { addDuration, parseDateTime } from './calendar.ts';
import { evaluateSpecification, type SpecificationOutcome } from './date-specification.ts';

interface Edge {
  readonly isPassed: (now: number) => boolean;
  /** The first whole second at which the edge is passed. */
  readonly second: number;
}

const at = (time: number): Edge => ({ isPassed: (now) => now >= time, second: time });
const after = (time: number): Edge => ({ isPassed: (now) => now > time, second: time + 1 });

/** An absent bound is infinite. */
type Window = (start: number, end: number) => readonly [opening: Edge, closing: Edge];

const windows: Readonly<Record<'gt' | 'lt' | 'in_range', Window>> = {
  gt: (start) => [after(start), at(Infinity)],
  lt: (_start, end) => [at(-Infinity), at(end)],
  in_range: (start, end) => [at(start), after(end)],
};

/** Returns undefined if a date or the duration is invalid, or if the window is unbounded on both sides. */
export function dateOutcome(
  expression: DateExpression,
  now: number,
  timeZone: string,
): SpecificationOutcome | undefined {
  const start = expression.start === undefined ? -Infinity : parseDateTime(expression.start, timeZone);
  const end = start === undefined ? undefined : endOf(expression, start, timeZone);
  if (start === undefined || end === undefined) return undefined;
  const { operation, dateSpec } = expression;
  if (operation === 'date_spec') return dateSpec && evaluateSpecification(dateSpec, now, timeZone);
  const edges = windows[operation](start, end);
  if (!edges.some(({ second }) => Number.isFinite(second))) return undefined;
  const next = edges.find(({ isPassed }) => !isPassed(now));
  return { holds: next === edges[1], changeAt: next?.second ?? Infinity };
}

function endOf({ operation, end, duration }: DateExpression, start: number, timeZone: string): number | undefined {
  if (end !== undefined) return parseDateTime(end, timeZone);
  const hasLength = operation === 'in_range' && duration !== undefined && Number.isFinite(start);
  return hasLength ? addDuration(start, duration, timeZone) : Infinity;
}
