/**
 * Escapes untrusted text, such as agent output and user-chosen names, before it reaches a terminal, log or web page.
 * Control characters could otherwise clear the screen, hide or forge a line, or reverse the text direction. They are
 * written as source-code escapes, such as `\x1b` and `\u202e`.
 */

/** C0 and C1 control characters, line and paragraph separators, and bidirectional formatting characters. */
const obeyed = /[\p{Cc}\u2028\u2029\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu;

const short: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

function escaped(character: string): string {
  const code = character.charCodeAt(0).toString(16);
  return short[character] ?? (code.length <= 2 ? `\\x${code.padStart(2, '0')}` : `\\u${code.padStart(4, '0')}`);
}

/** Escapes all such characters, producing a single line. */
export const printable = (text: string): string => text.replace(obeyed, escaped);

/** Like `printable`, but preserves newlines and tabs. */
export const printableLines = (text: string): string =>
  text.replace(obeyed, (character) => (character === '\n' || character === '\t' ? character : escaped(character)));

/** Applies `printable` to every string in a JSON value. */
export const printableValues = <Data>(data: Data): Data =>
  JSON.parse(JSON.stringify(data), (_, value: unknown) =>
    typeof value === 'string' ? printable(value) : value,
  ) as Data;

/**
 * Makes JSON text safe to display without changing its value. Any raw C0 characters are whitespace between tokens, and
 * are kept.
 */
export const printableJson = (json: string): string =>
  json.replace(obeyed, (character) =>
    character < ' ' ? character : `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
