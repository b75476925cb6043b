/** Quotes values so that they parse back unchanged. */
import { isReservedWord } from './comments.ts';

/** Characters that need no quotes, anywhere in a word. */
const safe = /^[\p{L}\p{N}_.,:;/@%+=~^!?*$#&<>|-]+$/u;

/** Characters that other parsers of this language would misread without quotes. */
const wantsQuotes = /[;/*?<>|&$!~#]/;

/** Quotes a single word if necessary. The mask of a secret needs no quotes. */
export const quote = (text: string): string =>
  safe.test(text) && !wantsQuotes.test(text.replace(/^\*{6}/, '')) ? text : inQuotes(text);

export const inQuotes = (text: string): string => `"${text.replace(/["\\]/g, (character) => `\\${character}`)}"`;

/** `name=value` */
export const pairText = (name: string, value: string): string =>
  safe.test(name) && (!name.startsWith('#') || isReservedWord(name))
    ? `${name}=${quote(value)}`
    : inQuotes(`${name}=${value}`);
