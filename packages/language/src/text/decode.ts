/** Decodes a text file. It must be UTF-8, because guessing another encoding could silently change names. */
import { LanguageProblem } from './problem.ts';

/**
 * Drops a byte order mark, and converts CRLF and CR line endings.
 *
 * @param name The file name, for error messages.
 * @throws LanguageProblem
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  // Zero bytes are valid in UTF-8, but occur only in UTF-16 and in binary files.
  if (bytes.includes(0)) throw notUtf8(bytes, name);
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes).replaceAll(/\r\n?/gu, '\n');
  } catch (error) {
    throw error instanceof TypeError ? notUtf8(bytes, name) : error;
  }
}

function notUtf8(bytes: Uint8Array, name: string): LanguageProblem {
  const [valid = ''] = new TextDecoder().decode(bytes).replace('\0', '\ufffd').split('\ufffd', 1);
  return new LanguageProblem(`${name}:${valid.split(/\r\n?|\n/u).length}: the text is not UTF-8`, {
    hint: 'Save the file as UTF-8, or convert it from UTF-16, ISO-8859-1 or another encoding: iconv -f ENCODING -t UTF-8 FILE',
  });
}
