/** Helpers for resource names: matching them to status rows, and shortening long lists. */

export { rowsNamed } from '@systole/language/edits/find';

/** Maximum number of names listed in one line. */
const MAX_NAMES_SHOWN = 8;

export const listed = (names: readonly string[]): string =>
  names.length <= MAX_NAMES_SHOWN
    ? names.join(', ')
    : `${names.slice(0, MAX_NAMES_SHOWN).join(', ')} and ${names.length - MAX_NAMES_SHOWN} more`;

/** Up to this many names each get their own finding and remedy; more share one finding. */
const ALONE = 3;

/** Groups names into those that share a finding. */
export const groupNames = (names: readonly string[]): readonly (readonly string[])[] =>
  names.length <= ALONE ? names.map((name) => [name]) : [names];
