/** Text tables in which each column is as wide as its widest cell. */
import { printable } from '@systole/kernel';
import stringWidth from 'string-width';
import { betweenStyles } from './terminal-text.ts';

const width = (text: string): number => (/^[\x20-\x7e]*$/.test(text) ? text.length : stringWidth(text));

const pad = (text: string, columns: number): string => text + ' '.repeat(Math.max(0, columns - width(text)));

/**
 * Formats rows with two spaces between columns and no trailing spaces. If they are wider than `columns`, the cells of the widest
 * columns continue on further lines. Words are never split.
 */
export function table(given: readonly (readonly string[])[], indent = '', columns = Infinity): string {
  const cells = given.map((row) => row.map((cell) => betweenStyles(cell, printable)));
  const rows = columns === Infinity ? cells : fitted(cells, columns - indent.length);
  const widths = widthsOf(rows);
  return rows
    .map((row) => (indent + row.map((cell, index) => pad(cell, widths[index] ?? 0)).join('  ')).trimEnd())
    .join('\n');
}

type Rows = readonly (readonly string[])[];

function widthsOf(rows: Rows, measure = width): number[] {
  const widths: number[] = [];
  for (const row of rows) {
    for (const [index, cell] of row.entries()) widths[index] = Math.max(widths[index] ?? 0, measure(cell));
  }
  return widths;
}

function fitted(rows: Rows, columns: number): Rows {
  const widths = widthsOf(rows);
  const least = widthsOf(rows, (cell) => Math.max(...cell.split(' ').map(width)));
  for (let excess = widths.reduce((sum, one) => sum + one + 2, -2) - columns; excess > 0; excess--) {
    const narrowable = widths.map((one, index) => (one > (least[index] ?? 0) ? one : 0));
    const widest = Math.max(...narrowable);
    if (widest === 0) break;
    widths[narrowable.indexOf(widest)] = widest - 1;
  }
  return rows.flatMap((row) => {
    const cells = row.map((cell, index) => linesOf(cell, widths[index] ?? 0));
    const length = Math.max(...cells.map((lines) => lines.length));
    return Array.from({ length }, (_, line) => cells.map((lines) => lines[line] ?? ''));
  });
}

function linesOf(cell: string, columns: number): readonly string[] {
  const lines: string[] = [];
  for (const word of cell.split(' ')) {
    const longer = `${lines.at(-1)} ${word}`;
    if (lines.length > 0 && width(longer) <= columns) lines[lines.length - 1] = longer;
    else lines.push(word);
  }
  return lines;
}
