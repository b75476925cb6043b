/** Nested lists as `crm_mon` prints them: a headline, then lines with a star, two blanks further in at each level. */
import { printableLines } from '@systole/kernel';

export interface Item {
  readonly text: string;
  /** Present: `text` is a headline for these. */
  readonly items?: readonly Item[];
  /** The heading has no colon. */
  readonly isBare?: boolean;
}

export const item = (text: string): Item => ({ text });
export const headline = (text: string, items: readonly Item[]): Item => ({ text, items });

function linesOf({ text, items, isBare }: Item, indent: string): readonly string[] {
  const own = `${indent}* ${printableLines(text)}`;
  const heading = text === '' ? [] : [isBare === true ? own : `${own}:`];
  return items === undefined ? [own] : [...heading, ...items.flatMap((one) => linesOf(one, `${indent}  `))];
}

/** A section with a headline of its own; nothing where it has no lines. */
export const section = (title: string, items: readonly Item[]): readonly string[] =>
  items.length === 0 ? [] : [`${title}:`, ...items.flatMap((one) => linesOf(one, '  '))];
