/** Finds dates in rules that are invalid or can never occur. */
import { dateProblems } from '@systole/language/grammar/rule-dates';
import type { Item } from '@systole/language/model/items';
import type { Finding } from './finding.ts';
import { warning } from './violation.ts';

export const dates = (items: readonly Item[]): readonly Finding[] =>
  items.flatMap((item) =>
    dateProblems(item).map(({ text, isNever }) =>
      warning(
        ['rule.neverMatches', item.id, text],
        `${item.id}: ${text}: ${isNever ? 'this can never match' : 'part of it can never match'}`,
        'correct the date in the rule',
      ),
    ),
  );
