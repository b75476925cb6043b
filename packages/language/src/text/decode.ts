/**
 * Decodes a text file: UTF-8 or UTF-16, with or without a byte order mark, with LF, CRLF or CR line endings. XML may
 * also use the encoding that it declares. Invalid bytes are rejected with their line number, because guessing an
 * encoding could silently change names.
 */
import { LanguageProblem } from './problem.ts';

/**
 * @param name The file name, for error messages.
 * @throws LanguageProblem
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  const encoding = encodingOf(bytes);
  try {
    return decoderOf(encoding, name).decode(bytes).replace(/\r\n?/g, '\n');
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    const before = new TextDecoder(encoding).decode(bytes).split('\ufffd', 1)[0] ?? '';
    const line = before.split(/\r\n?|\n/).length;
    throw new LanguageProblem(`${name}:${line}: invalid ${encoding.toUpperCase()}`, {
      hint: 'Save the file as UTF-8, or convert it: iconv -f ISO-8859-1 -t UTF-8 FILE',
    });
  }
}

function decoderOf(encoding: string, name: string): InstanceType<typeof TextDecoder> {
  try {
    return new TextDecoder(encoding, { fatal: true });
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new LanguageProblem(`${name}: unsupported encoding "${encoding}"`, { hint: 'Save it as UTF-8.' });
  }
}

/** An XML declaration must be at the start of the file, so only this many bytes are examined. */
const DECLARATION_BYTES = 200;

/** Without a byte order mark, UTF-16 is recognized by a zero byte, because the text starts with an ASCII character. */
function encodingOf(bytes: Uint8Array): string {
  const [first, second] = bytes;
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  const begin = new TextDecoder('latin1').decode(bytes.subarray(0, DECLARATION_BYTES));
  const declared = /^<\?xml[^>]*\sencoding=["']([^"']+)["']/.exec(begin)?.[1]?.toLowerCase();
  // A file that was converted from UTF-16 often keeps its old declaration.
  return declared === undefined || declared.startsWith('utf-16') ? 'utf-8' : declared;
}
