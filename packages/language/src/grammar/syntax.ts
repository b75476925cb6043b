/**
 * The notation in which the grammar is written, and its interpreter.
 *
 * A syntax either matches at the current word, or declines without consuming anything. There is no backtracking, so
 * the terminals that declined the current word are exactly those that the grammar allows there. An error message lists
 * them, and completion asks them for candidates.
 */
import type { Item } from '../model/items.ts';
import { LanguageProblem, type Place } from '../text/problem.ts';
import { didYouMean } from '../text/suggest.ts';
import { placeOf, type Statement, type Word } from '../text/words.ts';

export interface ParseOptions {
  /** Typed statements are checked and normalized. Loaded ones may have been stored long ago, and are kept as written. */
  readonly mode: 'typed' | 'loaded';
  /** Returns the known node names. Called only if the statement needs them. */
  readonly nodes: () => readonly string[];
}

/** The line that is being completed, and the names that exist. */
export interface CompletionScope {
  /** The finished words, starting with the statement's keyword. */
  readonly words: readonly string[];
  readonly partial: string;
  readonly items: () => Promise<readonly Item[]>;
  readonly agents: () => Promise<readonly string[]>;
  readonly parameters: (agent: string) => Promise<readonly string[]>;
  readonly files: () => readonly string[];
}

export type Candidates = (scope: CompletionScope) => readonly string[] | Promise<readonly string[]>;

/** How a terminal is presented to the user. Deprecated spellings have none of these fields. */
export interface Expectation {
  /** Its name in error messages. */
  readonly label?: string;
  /** Fixed words, for completion and spelling suggestions. */
  readonly words?: readonly string[];
  readonly candidates?: Candidates;
}

/** The state of one parse. */
export class Input {
  readonly options: ParseOptions;
  readonly #statement: Statement;
  readonly #example: string | undefined;
  words: readonly Word[];
  /** The first word is the keyword that selected the syntax. */
  position = 1;
  /** Reused for every word, because most words are declined by several terminals. */
  readonly #declined: Expectation[] = [];
  declinedCount = 0;

  constructor(statement: Statement, options: ParseOptions, example?: string) {
    this.#statement = statement;
    this.#example = example;
    this.words = statement.words;
    this.options = options;
  }

  /** The terminals that have declined the current word. */
  get expected(): readonly Expectation[] {
    return this.#declined.slice(0, this.declinedCount);
  }

  decline(expectation: Expectation): void {
    this.#declined[this.declinedCount] = expectation;
    this.declinedCount += 1;
  }

  advance(): void {
    this.position += 1;
    this.declinedCount = 0;
  }

  peek(offset = 0): string | undefined {
    return this.words[this.position + offset]?.text;
  }

  /** The place of a word, or of the end of the statement if the position is past the last word. */
  place(position: number): Place {
    const { line = 1, column = 1, length = 0 } = this.words.at(-1) ?? {};
    const word = this.words[position] ?? { text: '', line, column: column + length, length: 1 };
    return placeOf(this.#statement.source, word);
  }

  reject(message: string, position = this.position): never {
    throw new LanguageProblem(message, { place: this.place(position) });
  }

  /** Reports that the current word is none of `wanted`. */
  mismatch(wanted: readonly Expectation[]): never {
    const labels = alternatives([...new Set(wanted.flatMap(({ label }) => label ?? []))]);
    const text = this.peek();
    const found = text === undefined ? 'but the statement ends here' : `found "${excerpt(text)}"${this.#nearest(text)}`;
    throw new LanguageProblem(`expected ${labels}, ${found}`, {
      place: this.place(this.position),
      hint: this.#example === undefined ? undefined : `Example: ${this.#example}`,
    });
  }

  #nearest(text: string): string {
    const known = this.expected.flatMap(({ words = [] }) => words.map(stem)).filter((word) => /^\p{L}/u.test(word));
    return known.includes(stem(text)) ? '' : didYouMean(stem(text), known);
  }
}

const stem = (text: string): string => text.split(/[=:]/, 1)[0] ?? '';

/** Maximum number of characters of an unexpected word in a message. */
const EXCERPT_LENGTH = 100;

const excerpt = (text: string): string => (text.length > EXCERPT_LENGTH ? `${text.slice(0, EXCERPT_LENGTH)}…` : text);

function alternatives(labels: readonly string[]): string {
  if (labels.length < 2) return labels.join('');
  const others = labels.slice(0, -1);
  return `${others.join(', ')}${others.at(-1)?.includes(',') === true ? ',' : ''} or ${labels.at(-1)}`;
}

const DECLINED = Symbol('declined');

export type Syntax<T> = (input: Input) => T | typeof DECLINED;

/** One word. `read` returns its value, returns undefined to decline it, or rejects it with a specific message. */
export function terminal<T>(expectation: Expectation, read: (text: string, input: Input) => T | undefined): Syntax<T> {
  return (input) => {
    const text = input.peek();
    const value = text === undefined ? undefined : read(text, input);
    if (value === undefined) {
      input.decline(expectation);
      return DECLINED;
    }
    input.advance();
    return value;
  };
}

/** All parts in order. Once a word has been consumed, a part that declines is a syntax error. */
export function sequence<T extends unknown[]>(...parts: { [K in keyof T]: Syntax<T[K]> }): Syntax<T> {
  return (input) => {
    const start = input.position;
    const values: unknown[] = [];
    for (const part of parts) {
      const value = input.position === start ? part(input) : demand(part, input);
      if (value === DECLINED) return DECLINED;
      values.push(value);
    }
    return values as T;
  };
}

/** The error names only what is missing, and not the optional words that could have preceded it. */
function demand<T>(syntax: Syntax<T>, input: Input): T {
  const optionalCount = input.declinedCount;
  const value = syntax(input);
  return value === DECLINED ? input.mismatch(input.expected.slice(optionalCount)) : value;
}

/** `body`, introduced by a word whose value does not matter. */
export function after<T>(introduction: Syntax<unknown>, body: Syntax<T>): Syntax<T> {
  return (input) => (introduction(input) === DECLINED ? DECLINED : demand(body, input));
}

/** The first alternative that matches. */
export function choice<T>(...options: readonly Syntax<T>[]): Syntax<T> {
  return (input) => {
    for (const option of options) {
      const value = option(input);
      if (value !== DECLINED) return value;
    }
    return DECLINED;
  };
}

/** Yields undefined unless `syntax` consumes a word. */
export function optional<T>(syntax: Syntax<T>): Syntax<T | undefined> {
  return (input) => {
    const start = input.position;
    const value = syntax(input);
    return value === DECLINED || input.position === start ? undefined : value;
  };
}

/** At least `minimum` repetitions of a syntax that consumes a word whenever it matches. */
export function repeated<T>(syntax: Syntax<T>, minimum: 0 | 1 = 0): Syntax<T[]> {
  return (input) => {
    const values: T[] = [];
    for (let value = syntax(input); value !== DECLINED; value = syntax(input)) values.push(value);
    return values.length < minimum ? DECLINED : values;
  };
}

/** Clauses in any order and number. Yields the list of values for each. */
export function clauses<T extends object>(table: { [K in keyof T]: Syntax<T[K]> }): Syntax<{ [K in keyof T]: T[K][] }> {
  const keys = Object.keys(table) as (keyof T)[];
  const list = repeated(choice(...keys.map((key) => map(table[key], (value) => ({ key, value })))));
  return map(list, (found) => {
    const lists = {} as { [K in keyof T]: T[K][] };
    for (const key of keys) lists[key] = [];
    for (const { key, value } of found) lists[key].push(value);
    return lists;
  });
}

/** Builds a value from a match that began at the position `start`. */
export function map<T, U>(syntax: Syntax<T>, build: (value: T, input: Input, start: number) => U): Syntax<U> {
  return (input) => {
    const start = input.position;
    const value = syntax(input);
    return value === DECLINED ? DECLINED : build(value, input, start);
  };
}

export interface Located<T> {
  readonly value: T;
  readonly position: number;
}

/** Keeps the position of a value that can only be checked later. */
export const located = <T>(syntax: Syntax<T>): Syntax<Located<T>> =>
  map(syntax, (value, _, position) => ({ value, position }));

/** Splits the remaining words before matching, for brackets that are written without spaces. */
export function splitting<T>(split: (words: readonly Word[]) => readonly Word[], syntax: Syntax<T>): Syntax<T> {
  return (input) => {
    input.words = input.words.slice(0, input.position).concat(split(input.words.slice(input.position)));
    return syntax(input);
  };
}

/** Matches a whole statement. @throws LanguageProblem */
export function matchAll<T>(syntax: Syntax<T>, input: Input): T {
  const value = demand(syntax, input);
  if (input.peek() !== undefined) input.mismatch([...input.expected, { label: 'the end of the statement' }]);
  return value;
}
