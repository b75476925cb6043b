/** The kinds of word that many statements share: keywords, IDs, scores and settings. */
import { parseBoolean, parseRole, parseScore, type Role, type Score } from '@systole/cib';
import { idPattern } from '../model/items.ts';
import { didYouMean } from '../text/suggest.ts';
import { choice, type Expectation, type Input, optional, type Syntax, terminal } from './syntax.ts';
import { readResourceName } from '../text/tokens.ts';

/** Converts the text of the word at `position`, or rejects it. */
export type Convert<T> = (text: string, input: Input, position?: number) => T;

/** A case-insensitive keyword. */
export const keyword = <const W extends string>(word: W, expectation?: Expectation): Syntax<W> =>
  terminal(expectation ?? { label: word, words: [word] }, (text) =>
    text.length === word.length && text.toLowerCase() === word ? word : undefined,
  );

export const keywords = <const W extends string>(...words: readonly W[]): Syntax<W> =>
  choice(...words.map((word) => keyword(word)));

export const anyWord = (expectation: Expectation): Syntax<string> => terminal(expectation, (text) => text);

export const asText: Convert<string> = (text) => text;

/** A word that matches a pattern. Converts the first capture group, or the whole word if there is none. */
export const matching = <T>(expectation: Expectation, pattern: RegExp, convert: Convert<T>): Syntax<T> =>
  terminal(expectation, (text, input) => {
    const match = pattern.exec(text);
    return match === null ? undefined : convert(match[1] ?? text, input);
  });

/** A word with several parts: the capture groups of a pattern. */
export const compound = (expectation: Expectation, pattern: RegExp): Syntax<readonly (string | undefined)[]> =>
  terminal(expectation, (text) => pattern.exec(text)?.slice(1));

/** A common mistake that deserves its own message. */
export const mistake = (pattern: RegExp, message: (text: string) => string): Syntax<never> =>
  matching({}, pattern, (text, input) => input.reject(message(text)));

/** `TEXT:` */
export const withColon = <T>(expectation: Expectation, convert: Convert<T>): Syntax<T> =>
  matching(expectation, /^([^:]+):$/, convert);

/** Presents `NAME=VALUE`, and completes the value once the name has been typed. */
export const settingOf = (name: string, values: readonly string[] = []): Expectation => ({
  label: `${name}=${values.length === 0 ? 'VALUE' : values.join('|')}`,
  words: [`${name}=`],
  candidates: ({ partial }) => (partial.includes('=') ? values.map((value) => `${name}=${value}`) : []),
});

/** `ID` or `id=ID` */
export const asId: Convert<string> = (text, input) => {
  const id = text.replace(/^id=/i, '');
  if (idPattern.test(id)) return id;
  return input.reject(`"${id}" is not a valid id; use letters, digits, ".", "_" and "-", and start with a letter`);
};

const roles: readonly Role[] = ['Started', 'Stopped', 'Promoted', 'Unpromoted'];

export const asRole: Convert<Role> = (text, input, position) =>
  parseRole(text) ??
  input.reject(
    `"${text}" is not a role; roles are Started, Stopped, Promoted and Unpromoted${didYouMean(text, roles)}`,
    position,
  );

export const asBoolean: Convert<boolean> = (text, input, position) =>
  parseBoolean(text) ?? input.reject(`"${text}" is neither true nor false`, position);

export const notAScore: Convert<never> = (text, input) =>
  input.reject(`"${text}" is not a score; use an integer, inf or -inf`);

export const asScore: Convert<Score> = (text, input) => parseScore(text) ?? notAScore(text, input);

/** Rules and colocations also accept the deprecated names of two scores. */
export const withoutScoreName = (text: string): string =>
  text.replace(/^mandatory$/i, 'inf').replace(/^advisory$/i, '0');

export const usualScores = ['inf:', '-inf:', '100:'];

export function asOneOf<const V extends string>(name: string, values: readonly V[]): Convert<V> {
  return (text, input, position) =>
    values.find((value) => value === text) ??
    input.reject(`${name} must be one of ${values.join(', ')}, not "${text}"${didYouMean(text, values)}`, position);
}

/** The ID that a statement defines. */
export const newId = (what: string): Syntax<string> => terminal({ label: `the id of the ${what}` }, asId);

/** Looser than an ID, because an imported resource may have any name. The draft checks that it exists. */
export const resourceName = (expectation: Expectation): Syntax<string> => terminal(expectation, readResourceName);

export const ownId = (expectation: Expectation = {}): Syntax<string> => matching(expectation, /^\$id=(.+)$/i, asText);

/** `$id=ID` or `ID:` */
export const optionalId = optional(choice(ownId(), matching({}, /^([\w.-]+):$/, asText)));

export const idReference = (expectation: Expectation = {}): Syntax<string> =>
  matching(expectation, /^\$id-ref=(.+)$/i, asText);

export const optionalDescription = optional(matching({}, /^description=(.+)$/is, asText));

export const roleSetting = matching(settingOf('role', roles), /^\$?role=(.+)$/i, asRole);
