/** Small pieces of English that the incidents share. */
import type { Remedy } from '@systole/api';

const namesMax = 4;

/** `a`, `a and b`, `a, b and c`, `a, b, c and 5 more`. */
export function inWords(names: readonly string[]): string {
  const parts =
    names.length > namesMax ? [...names.slice(0, namesMax - 1), `${names.length - namesMax + 1} more`] : names;
  return parts.length < 2 ? parts.join('') : `${parts.slice(0, -1).join(', ')} and ${parts.at(-1)}`;
}

/** `a is`, `a and b are`. */
export const are = (names: readonly string[]): string => `${inWords(names)} ${names.length === 1 ? 'is' : 'are'}`;

export const they = (names: readonly string[]): string => (names.length === 1 ? 'it' : 'they');

/** Capitalizes advice, which begins with a verb unless it is a command. */
export const instruction = (advice: string): string =>
  advice.startsWith('systole ') ? `Run: ${advice}` : `${advice.slice(0, 1).toUpperCase()}${advice.slice(1)}`;

/** A remedy that skips fencing is printed only together with its condition. */
export const remedyStep = ({ label, command, draft }: Remedy): string =>
  'act' in draft && draft.act === 'confirmDown'
    ? `If you are certain that ${draft.node} is powered off, run: ${command}`
    : `${label.replace(/…$/u, '')}: ${command}`;

export const distinct = <Item>(items: readonly (Item | undefined)[]): readonly Item[] => [
  ...new Set(items.filter((item) => item !== undefined)),
];
