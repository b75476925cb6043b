/** Names of resources: which rows of the status they mean, and many of which the same is to be said. */
import type { ResourceRow } from '@systole/api';

/** So many names are told in one line. */
const NAMES_TOLD = 8;

export const listed = (names: readonly string[]): string =>
  names.length <= NAMES_TOLD
    ? names.join(', ')
    : `${names.slice(0, NAMES_TOLD).join(', ')} and ${names.length - NAMES_TOLD} more`;

/** So many have a line and a cure of their own; more are told together. */
const ALONE = 3;

/** Names in groups that are told of together. */
export const told = (names: readonly string[]): readonly (readonly string[])[] =>
  names.length <= ALONE ? names.map((name) => [name]) : [names];

/** An instance's name without its number. */
export const baseOf = (id: string): string => id.replace(/:\d+$/, '');

/** The rows that are meant by a name: of that resource, of what is in that group, clone or bundle, or of replicas that have it. */
export const rowsNamed = (rows: readonly ResourceRow[], name: string): readonly ResourceRow[] =>
  rows.filter(({ id, within, group, inside, parts = [] }) =>
    [id, baseOf(id), within, group, inside, ...parts].includes(name),
  );
