/** Helpers for resource names: matching them to status rows, and grouping them into findings. */

export { rowsNamed } from '@systole/language/edits/find';

/** Up to this many names each get their own finding and remedy; more share one finding. */
const ALONE = 3;

/** Groups names into those that share a finding. */
export const groupNames = (names: readonly string[]): readonly (readonly string[])[] =>
  names.length <= ALONE ? names.map((name) => [name]) : [names];
