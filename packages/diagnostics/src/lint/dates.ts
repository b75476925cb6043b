/** Dates in rules that are none, or that never come. */
import type { Item } from '@systole/language/items';
import { dateProblems } from '@systole/language/rule-dates';
import type { Finding } from './finding.ts';

export const dates = (items: readonly Item[]): readonly Finding[] =>
  items.flatMap((item) =>
    dateProblems(item).map(({ text, isNever }) => ({
      level: 'warning',
      id: item.id,
      text: `${item.id}: ${text}: ${isNever ? 'this never holds' : 'not all of it can hold'}`,
      advice: 'correct the date in the rule',
    })),
  );
