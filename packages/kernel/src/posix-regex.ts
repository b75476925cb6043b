/**
 * Regular expressions from the configuration: POSIX extended syntax with the GNU escapes, as Pacemaker accepts it, matched in
 * linear time by RE2. JavaScript's own engine backtracks, so one pattern could occupy a thread for hours. It is used only for simple
 * patterns that RE2 cannot express (`backtracking-regex.ts`).
 */
import { RE2JS, RE2JSException } from 're2js';
import { fail, ok, type Result } from './result.ts';
import { compileBacktracking } from './backtracking-regex.ts';

export interface PosixRegex {
  /** The leftmost longest match, followed by its groups. Unanchored and case-sensitive. */
  readonly match: (text: string) => readonly (string | undefined)[] | undefined;
}

export interface RegexOptions {
  /** Treat `\d` and `\D` as character classes. In POSIX they match the literal letters. */
  readonly hasDigitEscapes?: boolean;
}

/** Size of the pattern cache, which is cleared when full. Every scheduler run compiles the same few patterns. */
const cachedPatternsMax = 1000;
const cache = new Map<string, Result<PosixRegex, string>>();

/** The error explains what is wrong with the pattern, without repeating it. */
export function compilePosixRegex(pattern: string, options: RegexOptions = {}): Result<PosixRegex, string> {
  const key = `${options.hasDigitEscapes === true ? 'd' : '-'}${pattern}`;
  const cached = cache.get(key);
  if (cached !== undefined) return cached;
  const compiled = compile(pattern, options);
  if (cache.size >= cachedPatternsMax) cache.clear();
  cache.set(key, compiled);
  return compiled;
}

function compile(pattern: string, options: RegexOptions): Result<PosixRegex, string> {
  const translated = translate(pattern, options);
  if (!translated.ok && /\(\?<?[=!]|\\[1-9]/.test(pattern)) {
    const regex = compileBacktracking(pattern, options.hasDigitEscapes === true);
    return regex.ok ? ok({ match: (text) => regex.value.exec(text)?.slice() }) : regex;
  }
  if (!translated.ok) return translated;
  try {
    const regex = RE2JS.compile(translated.value, RE2JS.LONGEST_MATCH | RE2JS.DOTALL);
    return ok({
      match: (text) => {
        const matcher = regex.matcher(text);
        if (!matcher.find()) return undefined;
        return Array.from({ length: matcher.groupCount() + 1 }, (_, group) => matcher.group(group) ?? undefined);
      },
    });
  } catch (error) {
    // The fragment that RE2 quotes is from the translation, not from what the user wrote.
    if (error instanceof RE2JSException) return fail(error.message.replace(/^error parsing regexp: |: `.*$/gs, ''));
    throw error;
  }
}

const literal = (character: string): string => `\\x{${(character.codePointAt(0) ?? 0).toString(16)}}`;

const gnuEscapes: Readonly<Record<string, string>> = {
  w: '\\w',
  W: '\\W',
  s: '\\s',
  S: '\\S',
  b: '\\b',
  B: '\\B',
  '<': '\\b',
  '>': '\\b',
  '`': '^',
  "'": '$',
};

/** An escape, a whole bracket expression, an interval, the start of a group, or one character. */
const token = /\\.?|\[\^?\]?(?:\[:[a-z]*:\]|\[=.=\]|\[\..\.\]|[^\]])*\]?|\{\d*(?:,\d*)?\}|\(\?:?|./gsu;

/** Rewrites the pattern in RE2's syntax. */
function translate(pattern: string, { hasDigitEscapes = false }: RegexOptions): Result<string, string> {
  let text = '';
  /** Offset in `text` of the expression that a repetition operator would apply to; undefined if there is none. */
  let operand: number | undefined;
  let isRepeated = false;
  const openGroups: number[] = [];
  for (const [word] of pattern.matchAll(token)) {
    if (/^(?:[*+?]|\{[\d,]+\})$/.test(word)) {
      if (operand === undefined) return fail(`"${word}" has nothing to repeat; for any text, write ".*"`);
      // POSIX applies a second operator to the result of the first; RE2 would refuse it or read it as "non-greedy".
      if (isRepeated) text = `${text.slice(0, operand)}(?:${text.slice(operand)})`;
      text += word.replace('{,', '{0,');
      isRepeated = true;
      continue;
    }
    if (word === '(?') return fail('flags and named groups, which begin with "(?", are not supported');
    isRepeated = false;
    operand = text.length;
    if (word.startsWith('(')) {
      openGroups.push(text.length);
      operand = undefined;
      text += word;
    } else if (word === ')' && openGroups.length > 0) {
      operand = openGroups.pop();
      text += word;
    } else if (word === '|' || word === '^' || word === '$') {
      operand = undefined;
      text += word;
    } else {
      const atom = translateAtom(word, hasDigitEscapes);
      if (!atom.ok) return atom;
      text += atom.value;
    }
  }
  return openGroups.length === 0 ? ok(text) : fail('a "(" is not closed');
}

function translateAtom(word: string, hasDigitEscapes: boolean): Result<string, string> {
  if (word === '.') return ok(word);
  if (word.startsWith('[')) return translateBrackets(word, hasDigitEscapes);
  if (!word.startsWith('\\')) return ok(Array.from(word, literal).join(''));
  const escaped = word.slice(1);
  if (escaped === '') return fail('it ends with a backslash');
  if (/^[1-9]$/.test(escaped)) return fail(`back-references such as "${word}" are not supported`);
  if (hasDigitEscapes && /^[dD]$/.test(escaped)) return ok(word);
  return ok(gnuEscapes[escaped] ?? literal(escaped));
}

const bracketToken = /\[:[a-z]*:\]|\[=.=\]|\[\..\.\]|\\[-.wsd]|./gsu;

/**
 * Translates a bracket expression. POSIX has no escapes inside brackets, but `\w`, `\s`, `\-` and `\.` are given their
 * intended meaning. That is safe because the names being matched contain no backslash.
 */
function translateBrackets(word: string, hasDigitEscapes: boolean): Result<string, string> {
  const [, negation = '', content] = /^\[(\^?)(.+)\]$/su.exec(word) ?? [];
  if (content === undefined || word === '[^]') return fail('a "[" is not closed');
  const items = Array.from(content.matchAll(bracketToken), ([item]) => item);
  const translated = items.map((item, index) => {
    if (item.startsWith('[:') || item === '\\w' || item === '\\s') return item;
    if (item === '\\d') return hasDigitEscapes ? item : 'd';
    if (item === '-' && index > 0 && index < items.length - 1) return item;
    if (item.startsWith('\\') && item.length > 1) return literal(item.slice(1));
    return literal(item.startsWith('[') && item.length > 1 ? item.slice(2, -2) : item);
  });
  return ok(`[${negation}${translated.join('')}]`);
}
