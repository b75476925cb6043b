/** Nested lists as `crm_mon` prints them: a heading, then bullets that are indented by two spaces for each level. */
import { printableLines } from '@systole/kernel';

export interface Item {
  readonly text: string;
  /** If present, `text` is the heading of these items. An empty heading is not printed. */
  readonly items?: readonly Item[];
  /** The heading has no colon. */
  readonly isBare?: boolean;
}

export const item = (text: string): Item => ({ text });
export const heading = (text: string, items: readonly Item[]): Item => ({ text, items });

function linesOf({ text, items, isBare }: Item, indent: string): readonly string[] {
  const own = `${indent}* ${printableLines(text)}`;
  const headingLines = text === '' ? [] : [isBare === true ? own : `${own}:`];
  return items === undefined ? [own] : [...headingLines, ...items.flatMap((one) => linesOf(one, `${indent}  `))];
}

/** A titled list. It is omitted if it has no items. */
export const section = (title: string, items: readonly Item[]): readonly string[] =>
  items.length === 0 ? [] : [`${title}:`, ...items.flatMap((one) => linesOf(one, '  '))];

/** The labels whose condition is true, in the order given. */
export const labelsOf = (conditions: Readonly<Record<string, boolean>>): readonly string[] =>
  Object.keys(conditions).filter((label) => conditions[label] === true);

/** A template for an optional part of a line. The result is empty if any value is undefined or empty. */
export const optional = (texts: TemplateStringsArray, ...values: readonly (string | undefined)[]): string =>
  values.some((value) => value === undefined || value === '') ? '' : String.raw({ raw: texts }, ...values);
