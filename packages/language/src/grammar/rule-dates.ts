/**
 * Finds invalid dates and date specifications that can never match. Interactive input with such a date is rejected.
 * Loaded text is accepted, because it may have been stored long ago.
 */
import { addDuration, type DateExpression, parseDateTime, specificationProblem } from '@systole/cib';
import type { Item } from '../model/items.ts';
import { LanguageProblem } from '../text/problem.ts';
import { mapRules } from '../model/walk.ts';

/** @throws LanguageProblem */
export function refuseImpossibleDates(item: Item): void {
  const problem = dateProblems(item).find(({ isNever }) => isNever);
  if (problem === undefined) return;
  const place = item.locate?.(problem.word) ?? item.place;
  throw new LanguageProblem(`${problem.text}: the rule would never match`, { place });
}

interface DateProblem {
  readonly text: string;
  /** Whether the rule can never match. */
  readonly isNever: boolean;
  /** The offending word. */
  readonly word: string;
}

/** Returns the problems with the dates in an item's rules. */
export function dateProblems(item: Item): readonly DateProblem[] {
  const found: DateProblem[] = [];
  mapRules(item, (rule) => {
    for (const expression of rule.expressions) {
      const problem = expression.type === 'date' ? dateProblem(expression) : undefined;
      if (problem !== undefined) found.push(problem);
    }
    return rule;
  });
  return found;
}

function dateProblem({ start, end, duration, dateSpec, operation }: DateExpression): DateProblem | undefined {
  for (const date of [start, end]) {
    if (date !== undefined && parseDateTime(date, 'UTC') === undefined)
      return {
        text: `"${date}" is not a valid date; use a value such as 2026-07-01 or 2026-07-01T18:00`,
        isNever: true,
        word: date,
      };
  }
  const [from, to] = [start, end].map((date) => (date === undefined ? undefined : parseDateTime(date, 'UTC')));
  if (operation === 'in_range' && from !== undefined && to !== undefined && to < from)
    return { text: `the end (${end ?? ''}) is before the start (${start ?? ''})`, isNever: true, word: end ?? '' };
  if (duration !== undefined && addDuration(0, duration, 'UTC') === undefined) {
    const text = Object.entries(duration)
      .map(([unit, amount]) => `${unit}=${amount}`)
      .join(' ');
    return { text: `${text} is not a valid duration; use integers`, isNever: end === undefined, word: text };
  }
  for (const [unit, text] of Object.entries(dateSpec ?? {})) {
    const problem = unit === 'id' ? undefined : specificationProblem(unit, text);
    if (problem !== undefined) return { ...problem, word: `${unit}=${text}` };
  }
  return undefined;
}
