/**
 * Selects items by ID, glob pattern, `type:primitive`, `tag:NAME`, `related:NAME` or `changed`. Several selectors form
 * a union; `and` between two forms their intersection.
 */
import { compilePosixRegex } from '@systole/kernel/posix-regex';
import type { Draft } from './draft.ts';
import { type Item, membersOf, wordOf } from './items.ts';
import { LanguageProblem } from './problem.ts';
import { namedResources } from '@systole/cib';
import { didYouMean } from './suggest.ts';

export function selectItems(draft: Draft, words: readonly string[], before: readonly Item[]): readonly Item[] { throw new Error('REWRITE'); }

export function changedItems(items: readonly Item[], before: readonly Item[]): readonly Item[] { throw new Error('REWRITE'); }
