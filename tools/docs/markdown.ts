/** Markdown building blocks for the generated reference. */

export type Row = readonly string[];

/** Generated Markdown by the name of the section that it fills. */
export type Sections = Readonly<Record<string, string>>;

export const code = (text: string): string => `\`${text}\``;

export const codeBlock = (lines: readonly string[]): string => `\`\`\`\n${lines.join('\n')}\n\`\`\``;

export const table = (head: Row, rows: readonly Row[]): string =>
  [head, head.map(() => '---'), ...rows]
    .map((cells) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|').replaceAll(/\s*\n\s*/gu, ' ')).join(' | ')} |`)
    .join('\n');

/** Joins the blocks that are not empty. */
export const blocks = (...parts: readonly string[]): string => parts.filter((part) => part !== '').join('\n\n');

/** Escapes text that was written for a terminal, so that it renders literally. */
export const plain = (text: string): string => text.replaceAll(/[\\<*`]|(?<!\w)_|_(?!\w)/gu, '\\$&');

/** Turns a help fragment into a sentence. A first word that looks like an identifier keeps its case. */
export function sentence(fragment: string): string {
  const text = fragment.trim().replace(/^[a-z]+(?=[ ,]|$)/u, (word) => word.charAt(0).toUpperCase() + word.slice(1));
  return text === '' || /[.!?]$/u.test(text) ? text : `${text}.`;
}
