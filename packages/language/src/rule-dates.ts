/**
 * Dates in rules that are none, and specifications that never hold. What is typed is refused; what is loaded may have been stored
 * long ago, and stays as it is.
 */
import { addDuration, type DateExpression, parseDateTime, specificationProblem } from '@systole/cib';
import type { Item } from './items.ts';
import { LanguageProblem } from './problem.ts';
import { mapRules } from './walk.ts';

/** @throws LanguageProblem */
export function refuseImpossibleDates(item: Item): void {
  const problem = dateProblems(item).find(({ isNever }) => isNever);
  if (problem === undefined) return;
  const place = item.locate?.(problem.word) ?? item.place;
  throw new LanguageProblem(`${problem.text}: the rule would never hold`, { place });
}

interface DateProblem {
  readonly text: string;
  /** The rule can never hold. */
  readonly isNever: boolean;
  /** The word that is wrong. */
  readonly word: string;
}

/** What is wrong with the dates in an item's rules. */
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
        text: `"${date}" is no date; write for example 2026-07-01 or 2026-07-01T18:00`,
        isNever: true,
        word: date,
      };
  }
  const [from, to] = [start, end].map((date) => (date === undefined ? undefined : parseDateTime(date, 'UTC')));
  if (operation === 'in_range' && from !== undefined && to !== undefined && to < from)
    return { text: `it ends (${end ?? ''}) before it begins (${start ?? ''})`, isNever: true, word: end ?? '' };
  if (duration !== undefined && addDuration(0, duration, 'UTC') === undefined) {
    const text = Object.entries(duration)
      .map(([unit, amount]) => `${unit}=${amount}`)
      .join(' ');
    return { text: `${text} is no duration; write whole numbers`, isNever: end === undefined, word: text };
  }
  for (const [unit, text] of Object.entries(dateSpec ?? {})) {
    const problem = unit === 'id' ? undefined : specificationProblem(unit, text);
    if (problem !== undefined) return { ...problem, word: `${unit}=${text}` };
  }
  return undefined;
}
