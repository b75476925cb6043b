/**
 * Decodes the bytes of a file, as people save it: UTF-8 or UTF-16, with or without a byte-order mark, lines ended in any of
 * the three ways; XML also in the encoding that it declares. What is in another is refused with its line: guessing one would
 * change names silently.
 */
import { LanguageProblem } from './problem.ts';

/** `name` is of the file, for the message. @throws LanguageProblem */
export function decodeText(bytes: Uint8Array, name: string): string {
  const encoding = encodingOf(bytes);
  try {
    return decoderOf(encoding, name).decode(bytes).replace(/\r\n?/g, '\n');
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    const before = new TextDecoder(encoding).decode(bytes).split('\ufffd', 1)[0] ?? '';
    const line = before.split(/\r\n?|\n/).length;
    throw new LanguageProblem(`${name}:${line}: these bytes are no ${encoding.toUpperCase()}`, {
      hint: 'Save the text as UTF-8; for an old file: iconv -f ISO-8859-1 -t UTF-8 FILE',
    });
  }
}

function decoderOf(encoding: string, name: string): InstanceType<typeof TextDecoder> {
  try {
    return new TextDecoder(encoding, { fatal: true });
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new LanguageProblem(`${name}: its encoding "${encoding}" is not known here`, { hint: 'Save it as UTF-8.' });
  }
}

/** A declaration stands at the very beginning. */
const DECLARATION_BYTES = 200;

/** Without a mark, UTF-16 shows by its zeros: text begins with an ASCII character. */
function encodingOf(bytes: Uint8Array): string {
  const [first, second] = bytes;
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  const begin = new TextDecoder('latin1').decode(bytes.subarray(0, DECLARATION_BYTES));
  const declared = /^<\?xml[^>]*\sencoding=["']([^"']+)["']/.exec(begin)?.[1]?.toLowerCase();
  // Who saves a text that was UTF-16 in another form often leaves the declaration as it was.
  return declared === undefined || declared.startsWith('utf-16') ? 'utf-8' : declared;
}
