/** Text tables in which each column is as wide as its widest cell. */
import { printable } from '@systole/kernel';
import stringWidth from 'string-width';
import { betweenStyles } from './terminal-text.ts';

const width = (text: string): number => (/^[\x20-\x7e]*$/.test(text) ? text.length : stringWidth(text));

const pad = (text: string, columns: number): string => text + ' '.repeat(Math.max(0, columns - width(text)));

/** Formats rows with two spaces between columns and no trailing spaces. */
export function table(given: readonly (readonly string[])[], indent = ''): string {
  const rows = given.map((row) => row.map((cell) => betweenStyles(cell, printable)));
  const widths: number[] = [];
  for (const row of rows) {
    for (const [index, cell] of row.entries()) widths[index] = Math.max(widths[index] ?? 0, width(cell));
  }
  return rows
    .map((row) => (indent + row.map((cell, index) => pad(cell, widths[index] ?? 0)).join('  ')).trimEnd())
    .join('\n');
}
