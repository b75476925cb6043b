/**
 * The tokenizer: splits text into statements, and statements into words.
 *
 * A statement ends at the end of its line, unless the line ends with a backslash; a quoted string may span lines.
 * Quoting works as in a shell: single quotes are literal, and a backslash escapes `"` and `\` inside double quotes and
 * any character outside quotes. An unquoted `#` at the start of a word begins a comment (see `comments.ts`); a
 * backslash at the end of the comment still continues the statement. After `xml`, the rest of the statement is one
 * literal word unless it is quoted.
 *
 * Text is often pasted from web pages, so Unicode spaces count as spaces and zero-width characters are ignored.
 * Typographic quotes are rejected where a quoted string would begin, because they would become part of the value.
 */
import { startsComment } from './comments.ts';
import { LanguageProblem, type Place } from './problem.ts';

export interface Word {
  readonly text: string;
  /** Starts at 1. */
  readonly line: number;
  readonly column: number;
  /** The length in the source, including quotes. Only the part on the first line counts. */
  readonly length: number;
}

export interface Statement {
  /** Never empty. */
  readonly words: readonly Word[];
  /** The comments directly before the statement, without `#`. */
  readonly comments: readonly string[];
  readonly source: Source;
}

export interface Text {
  readonly statements: readonly Statement[];
  /** The comments after the last statement. */
  readonly comments: readonly string[];
}

/** A named source text with access to its lines, for error messages. */
export class Source {
  readonly name: string;
  readonly text: string;
  /** The offsets at which lines start, up to the last line that was requested. */
  readonly #starts = [0];

  constructor(name: string, text: string) {
    this.name = name;
    this.text = text;
  }

  line(number: number): string {
    const starts = this.#starts;
    while (starts.length <= number) {
      const end = this.text.indexOf('\n', starts.at(-1));
      if (end === -1) return starts.length === number ? this.text.slice(starts.at(-1)) : '';
      starts.push(end + 1);
    }
    const line = this.text.slice(starts[number - 1], (starts[number] ?? 0) - 1);
    return line.endsWith('\r') ? line.slice(0, -1) : line;
  }
}

export const placeOf = (source: Source, word: Word): Place => ({
  source: source.name,
  line: word.line,
  column: word.column,
  length: word.length,
  text: source.line(word.line),
});

/** @throws LanguageProblem for an unclosed quote or an invalid character. */
export function readText(text: string, name = ''): Text {
  return new Reader(new Source(name, text)).read();
}

/** A distinct error type, because more input may still close the quote. */
class UnclosedQuote extends LanguageProblem {}

/** Whether a character is horizontal whitespace, including the Unicode spaces of web pages and word processors. */
const isBlank = (character: string | undefined): boolean =>
  character === ' ' ||
  character === '\t' ||
  character === '\r' ||
  (character !== undefined && character > '~' && /^\p{Zs}$/u.test(character));

/** Whether a character has zero width: a soft hyphen, zero-width space, word joiner or byte order mark. */
const isWidthless = (character: string | undefined): boolean =>
  character !== undefined && character > '~' && /^[\u00ad\u200b\u2060\ufeff]$/.test(character);

/** Detects a typographic quote at the start of a word or value. @returns the error message, if there is one. */
export function printedQuote(text: string): string | undefined {
  const quote = /(?:^|=)([\u2018-\u201f])/.exec(text)?.[1];
  return quote === undefined ? undefined : `${quote} is a typographic quote; use " or '`;
}

/** Characters that a configuration cannot contain. */
// oxlint-disable-next-line no-control-regex
const controlCharacter = /[\0-\u0008\u000b\u000c\u000e-\u001f\ufffe\uffff]/;

/** The characters that end a run of literal text. */
const specialInWord = /[\s'"\\\u00ad\u200b\u2060\u2018-\u201f]/g;
const specialInQuotes = /["\\]/g;

const typographicQuote = /[\u2018-\u201f]/;

class Reader {
  readonly #source: Source;
  readonly #text: string;
  #at = 0;
  #line = 1;
  #lineStart = 0;
  /** The end of the line that `#isComment` last looked at. A line can have any number of words that begin with `#`. */
  #lineEnd = -1;

  constructor(source: Source) {
    this.#source = source;
    this.#text = source.text;
  }

  read(): Text {
    this.#refuseControls();
    const statements: Statement[] = [];
    let comments: string[] = [];
    for (;;) {
      this.#skipBlank();
      if (this.#at >= this.#text.length) return { statements, comments };
      if (this.#text[this.#at] === '#') {
        comments.push(this.#restOfLine().slice(1).trim());
        continue;
      }
      const words = this.#readWords();
      if (words.length === 0) continue;
      statements.push({ words, comments, source: this.#source });
      comments = [];
    }
  }

  #skipBlank(): void {
    for (;;) {
      const character = this.#text[this.#at];
      if (character === '\n') this.#newLine();
      else if (isBlank(character) || isWidthless(character)) this.#at += 1;
      else if (this.#isContinuation()) this.#skipContinuation();
      else return;
    }
  }

  #newLine(): void {
    this.#at += 1;
    this.#line += 1;
    this.#lineStart = this.#at;
  }

  /** Whether the current character is a backslash followed only by whitespace up to the end of the line. */
  #isContinuation(): boolean {
    if (this.#text[this.#at] !== '\\') return false;
    let next = this.#at + 1;
    while (isBlank(this.#text[next])) next += 1;
    return next >= this.#text.length || this.#text[next] === '\n';
  }

  /** `\ # comment` */
  #isCommentedContinuation(): boolean {
    const pattern = /\\[ \t]+#\s/y;
    pattern.lastIndex = this.#at;
    return pattern.test(this.#text);
  }

  /** Whether a line continuation is inside a word, with no whitespace on either side of it. */
  #continuesWord(): boolean {
    if (this.#text[this.#at + 1] !== '\n') return false;
    const next = this.#text[this.#at + 2];
    return next !== undefined && !/\s/.test(next);
  }

  #skipContinuation(): void {
    this.#restOfLine();
    if (this.#at < this.#text.length) this.#newLine();
  }

  #restOfLine(): string {
    const end = this.#text.indexOf('\n', this.#at);
    const rest = this.#text.slice(this.#at, end === -1 ? undefined : end);
    this.#at += rest.length;
    return rest;
  }

  #readWords(): Word[] {
    const words: Word[] = [];
    let hasAttributes = false;
    for (;;) {
      hasAttributes ||= words.at(-1)?.text === 'attributes';
      const character = this.#text[this.#at];
      if (character === undefined) return words;
      if (character === '\n') {
        this.#newLine();
        return words;
      }
      if (isBlank(character) || isWidthless(character)) this.#at += 1;
      else if (this.#isContinuation() || this.#isCommentedContinuation()) this.#skipContinuation();
      else if (this.#isComment(words, hasAttributes)) this.#skipComment(words);
      else if (words.length === 1 && words[0]?.text.toLowerCase() === 'xml' && character === '<')
        words.push(this.#readRaw());
      else words.push(this.#readWord());
    }
  }

  #isComment(before: readonly Word[], hasAttributes: boolean): boolean {
    if (this.#text[this.#at] !== '#') return false;
    if (this.#lineEnd < this.#at) {
      const end = this.#text.indexOf('\n', this.#at);
      this.#lineEnd = end === -1 ? this.#text.length : end;
    }
    const rest = this.#text.slice(this.#at, this.#lineEnd);
    return startsComment({ rest, before, hasAttributes, startsLine: this.#startsLine() });
  }

  #startsLine(): boolean {
    let at = this.#at;
    while (at > this.#lineStart && /\s/.test(this.#text[at - 1] ?? '')) at -= 1;
    return at === this.#lineStart;
  }

  /** A line that is only a comment needs no backslash if the next line is indented as a continuation. */
  #skipComment(words: readonly Word[]): void {
    const isWholeLine = this.#startsLine();
    const comment = this.#restOfLine();
    if (this.#at >= this.#text.length) return;
    const next = /[ \t]*(?=\S)/y;
    next.lastIndex = this.#at + 1;
    const isIndented = (next.exec(this.#text)?.[0].length ?? 0) >= (words[0]?.column ?? 1);
    if (/\\\s*$/.test(comment) || (isWholeLine && isIndented)) this.#newLine();
  }

  #readWord(): Word {
    const { line, column, start } = this.#here();
    let text = '';
    for (;;) {
      const character = this.#text[this.#at];
      if (character === undefined || character === '\n' || isBlank(character)) break;
      if (character === "'") text += this.#readSingleQuoted();
      else if (character === '"') text += this.#readDoubleQuoted();
      else if (character === '\\') {
        if (this.#isContinuation()) {
          if (!this.#continuesWord()) break;
          this.#skipContinuation();
          continue;
        }
        text += this.#text[this.#at + 1] ?? '';
        this.#at += 2;
      } else {
        const wrong = typographicQuote.test(character) ? printedQuote(text.slice(-1) + character) : undefined;
        if (wrong !== undefined) throw this.#problemHere(wrong);
        if (isWidthless(character)) this.#at += 1;
        else text += this.#readUntil(specialInWord);
      }
    }
    return { text, line, column, length: this.#lengthFrom(start, line) };
  }

  /** Reads at least one character. Appending characters one by one would take about 40 bytes of memory for each. */
  #readUntil(special: RegExp): string {
    const start = this.#at;
    special.lastIndex = start + 1;
    this.#at = special.test(this.#text) ? special.lastIndex - 1 : this.#text.length;
    return this.#text.slice(start, this.#at);
  }

  #readSingleQuoted(): string {
    const here = this.#here();
    const end = this.#text.indexOf("'", this.#at + 1);
    if (end === -1) throw this.#unclosed(here);
    const text = this.#text.slice(this.#at + 1, end);
    this.#countLines(text, this.#at + 1);
    this.#at = end + 1;
    return text;
  }

  #readDoubleQuoted(): string {
    const here = this.#here();
    let text = '';
    this.#at += 1;
    for (;;) {
      const character = this.#text[this.#at];
      if (character === undefined) throw this.#unclosed(here);
      if (character === '"') {
        this.#at += 1;
        return text;
      }
      const next = this.#text[this.#at + 1];
      if (character === '\\' && (next === '"' || next === '\\')) {
        text += next;
        this.#at += 2;
      } else if (this.#isContinuation()) this.#skipContinuation();
      else {
        const start = this.#at;
        const literal = this.#readUntil(specialInQuotes);
        this.#countLines(literal, start);
        text += literal;
      }
    }
  }

  /** Reads the rest of the statement literally, joining continuation lines. */
  #readRaw(): Word {
    const { line, column, start } = this.#here();
    let text = '';
    for (;;) {
      const rest = this.#restOfLine();
      const joined = /^(.*)\\\s*$/.exec(rest);
      text += joined?.[1] ?? rest;
      if (joined === null || this.#at >= this.#text.length) break;
      this.#newLine();
    }
    return { text: text.trim(), line, column, length: this.#lengthFrom(start, line) };
  }

  #here(): { line: number; column: number; start: number } {
    return { line: this.#line, column: this.#at - this.#lineStart + 1, start: this.#at };
  }

  #lengthFrom(start: number, line: number): number {
    if (line === this.#line) return this.#at - start;
    const end = this.#text.indexOf('\n', start);
    return Math.max(1, end - start);
  }

  #countLines(text: string, from: number): void {
    for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) {
      this.#line += 1;
      this.#lineStart = from + at + 1;
    }
  }

  #unclosed(here: { line: number; column: number }): LanguageProblem {
    const word: Word = { text: '', line: here.line, column: here.column, length: 1 };
    return new UnclosedQuote('this quote is never closed', { place: placeOf(this.#source, word) });
  }

  #problemHere(message: string): LanguageProblem {
    const word: Word = { text: '', line: this.#line, column: this.#at - this.#lineStart + 1, length: 1 };
    return new LanguageProblem(message, { place: placeOf(this.#source, word) });
  }

  #refuseControls(): void {
    const found = controlCharacter.exec(this.#text);
    if (found === null) return;
    const before = this.#text.slice(0, found.index).split('\n');
    const column = (before.at(-1)?.length ?? 0) + 1;
    const code = (found[0].codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0');
    throw new LanguageProblem(`invalid control character U+${code}; delete it`, {
      place: placeOf(this.#source, { text: '', line: before.length, column, length: 1 }),
    });
  }
}

/**
 * Whether the text needs more input because it ends with a backslash or inside a quote. Used by the interactive prompt.
 */
export function isUnfinished(text: string): boolean {
  if (/\\\s*$/.test(text) && !/\n\s*$/.test(text)) return true;
  try {
    readText(text);
    return false;
  } catch (error) {
    if (error instanceof LanguageProblem) return error instanceof UnclosedQuote;
    throw error;
  }
}
