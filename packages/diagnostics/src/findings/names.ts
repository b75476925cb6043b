/** Helpers for resource names: matching them to status rows, and shortening long lists. */
import type { ResourceRow } from '@systole/api';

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

/** Strips the instance number from an ID. */
export const baseOf = (id: string): string => id.replace(/:\d+$/, '');

/**
 * Returns the rows that a name refers to: the resource itself, the members of a group, clone or bundle, or the replicas
 * that contain it.
 */
export const rowsNamed = (rows: readonly ResourceRow[], name: string): readonly ResourceRow[] =>
  rows.filter(({ id, within, group, inside, parts = [] }) =>
    [id, baseOf(id), within, group, inside, ...parts].includes(name),
  );
