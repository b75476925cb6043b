/** Word wrapping for terminal output. */

/** The width of tables that are not written to a terminal. */
export const defaultColumns = 80;

/** With fewer usable columns than this, each line would hold a single word, so wrapping is left to the terminal. */
const LEAST_COLUMNS = 20;

/**
 * Wraps lines longer than `columns` at spaces. Continuation lines are indented by `hang`, or like the original line. A
 * word longer than a line is not split, so that it can be copied.
 */
export function wrap(text: string, columns: number | undefined, hang?: number): string {
  if (columns === undefined) return text;
  return text
    .split('\n')
    .map((line) => wrapLine(line, columns, hang ?? /^ */.exec(line)?.[0].length ?? 0))
    .join('\n');
}

function wrapLine(line: string, columns: number, hang: number): string {
  if (line.length <= columns || columns - hang < LEAST_COLUMNS) return line;
  const lines: string[] = [];
  let rest = line;
  let indent = /^ */.exec(line)?.[0].length ?? 0;
  while (rest.length > columns) {
    // Break at the last space that fits, or else at the first one past the margin, but never within indentation or
    // column padding.
    const from = Math.max(indent, lines.length === 0 ? hang : indent);
    const fitting = rest.lastIndexOf(' ', columns);
    const at = fitting > from ? fitting : rest.indexOf(' ', Math.max(columns, from));
    if (at === -1) break;
    lines.push(rest.slice(0, at).trimEnd());
    rest = ' '.repeat(hang) + rest.slice(at).trimStart();
    indent = hang;
  }
  return [...lines, rest].join('\n');
}
