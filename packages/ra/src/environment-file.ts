/**
 * The parser for files of `NAME=value` lines. It follows the rules for `EnvironmentFile=` in systemd.exec(5): nothing is expanded,
 * quoted values may span lines, a backslash continues a line, and `#` starts a comment only at the start of a line.
 *
 * It differs so that existing files keep their meaning: a byte order mark and `export` are allowed, a value with unbalanced quotes
 * is taken literally, and a backslash in an unquoted value is kept before a character that never needs escaping, as in `C:\temp`.
 */

export interface Assignment {
  /** The number of its first line, starting at 1. */
  readonly line: number;
  readonly name: string;
  readonly value: string;
  /** The value as it is written, with its quotes and backslashes. */
  readonly source: string;
  /** `partial`: a `#` follows the closing quote. `unbalanced`: that quote is missing, or other text follows it. */
  readonly quoting: 'none' | 'single' | 'double' | 'partial' | 'unbalanced';
}

export interface ParsedEnvironment {
  /** In the order of the file, including those that a later one overrides. */
  readonly assignments: readonly Assignment[];
  /** The lines that are neither comments nor assignments to a valid name. They may contain secrets. */
  readonly ignored: readonly { readonly line: number; readonly text: string }[];
}

type Value = Pick<Assignment, 'value' | 'source' | 'quoting'>;

const emptyLine = /[^\S\n]*(?:[#;][^\n]*)?(?:\n|$)/y;
const nameAndEquals = /[^\S\n]*(?:export[ \t]+)?([^=\n]*)=[ \t]*/y;
const restOfLine = /([^\n]*)\n?/y;
const singleQuoted = /('[^']*')[ \t]*(?=[#\n]|$)/y;
const doubleQuoted = /("(?:[^"\\]|\\.)*")[ \t]*(?=[#\n]|$)/sy;
const unquoted = /((?:[ \t]*(?:[^\\ \t\n]|\\.|\\$))*)[ \t]*\n?/sy;
/** The same, but a backslash does not join a line that is blank, a comment or an assignment. */
const unquotedForCommand =
  /((?:[ \t]*(?:\\\\|\\\n(?![ \t]*(?:[#;\n]|$|(?:export[ \t]+)?[A-Za-z_]\w*=))|[^ \t\n]))*)[ \t]*\n?/y;

export const parseEnvironment = (file: string): ParsedEnvironment => parse(file, unquoted);

/** For the `command` agent, whose existing files may have a password that ends with a backslash. */
export const parseCommandEnvironment = (file: string): ParsedEnvironment => parse(file, unquotedForCommand);

function parse(file: string, unquotedValue: RegExp): ParsedEnvironment {
  const text = file.replaceAll(/\r\n?/g, '\n');
  let position = 0;
  let nextLine = 1;
  /** Consumes the pattern if it matches here, and returns its group. */
  const take = (pattern: RegExp): string | undefined => {
    pattern.lastIndex = position;
    const match = pattern.exec(text);
    if (match === null) return undefined;
    position = pattern.lastIndex;
    nextLine += match[0].split('\n').length - 1;
    return match[1] ?? '';
  };
  const assignments: Assignment[] = [];
  const ignored: { line: number; text: string }[] = [];
  while (position < text.length) {
    const [line, start] = [nextLine, position];
    if (take(emptyLine) !== undefined) continue;
    const name = take(nameAndEquals)?.trimEnd();
    if (name === undefined) take(restOfLine);
    const value = name === undefined ? undefined : readValue(text.charAt(position), take, unquotedValue);
    if (name !== undefined && value !== undefined && /^[A-Za-z_]\w*$/.test(name) && !value.source.includes('\0'))
      assignments.push({ line, name, ...value });
    else ignored.push({ line, text: text.slice(start, position).trim() });
  }
  return { assignments, ignored };
}

function readValue(first: string, take: (pattern: RegExp) => string | undefined, unquotedValue: RegExp): Value {
  const unescape = (escape: string): string => (escape === '\\\n' ? '' : escape.slice(1));
  if (first !== '"' && first !== "'") {
    const source = take(unquotedValue) ?? '';
    return { source, quoting: 'none', value: source.replaceAll(/\\(?:[\t\n -$&-*;<>?[-^`{-~]|$)/g, unescape) };
  }
  const source = take(first === '"' ? doubleQuoted : singleQuoted);
  if (source === undefined) {
    const line = (take(restOfLine) ?? '').replace(/[ \t]+$/, '');
    return { source: line, quoting: 'unbalanced', value: line.replace(/^(["'])(.*)\1$/s, '$2') };
  }
  const inner = source.slice(1, -1);
  const value = first === "'" ? inner : inner.replaceAll(/\\["\\$`\n]/g, unescape);
  const rest = take(unquoted) ?? '';
  if (rest === '') return { source, quoting: first === "'" ? 'single' : 'double', value };
  return { source: `${source} ${rest}`, quoting: 'partial', value: value + rest.replaceAll(/\\.?/gs, unescape) };
}

/** The value with the backslashes of a single line kept, because existing passwords may contain them. */
export function literalValue({ quoting, source, value }: Assignment): string {
  if (source.includes('\n') || quoting === 'partial' || quoting === 'unbalanced') return value;
  return quoting === 'none' ? source : source.slice(1, -1);
}

/** For settings, where a probable mistake is reported instead of being passed on. */
export function checkedEnvironment(text: string): {
  readonly variables: Readonly<Record<string, string>>;
  readonly invalidLines: readonly number[];
} {
  const { assignments, ignored } = parseEnvironment(text);
  const isMisquoted = ({ quoting, source }: Assignment): boolean =>
    quoting === 'partial' || quoting === 'unbalanced' || /^[“‘]/.test(source);
  const valueOf = (one: Assignment): string => (one.quoting === 'none' ? literalValue(one).trim() : one.value);
  return {
    variables: Object.fromEntries(
      assignments.filter((one) => !isMisquoted(one)).map((one) => [one.name, valueOf(one)]),
    ),
    invalidLines: [...ignored, ...assignments.filter(isMisquoted)].map(({ line }) => line).toSorted((a, b) => a - b),
  };
}

/**
 * Every value that a service may have received from the file, for masking. systemd, Compose and the `command`
 * agent disagree about backslashes, stray quotes, trailing comments and valid names, and a log shows each line of a value separately.
 */
export function possibleValues(text: string): readonly { readonly name: string; readonly value: string }[] {
  const { assignments, ignored } = parseEnvironment(text);
  const others = ignored.flatMap(({ text: line }) => {
    const [, name = '', rest = line] = /^([\w.-]+)[ \t]*[=:](.*)$/s.exec(line) ?? [];
    return parseEnvironment(`_=${rest}`).assignments.map((one) => ({ ...one, name }));
  });
  const forCommand = parseCommandEnvironment(text).assignments.filter(({ line, source }) =>
    assignments.every((one) => one.line !== line || one.source !== source),
  );
  return [...assignments, ...forCommand, ...others].flatMap(({ name, value, source, quoting }) => {
    const unwrapped = (written: string): string => written.replace(/^(["'])(.*)\1$/s, '$2');
    const readings = [
      value,
      unwrapped(source),
      unwrapped(source).replaceAll(/\\\n|\\(.)/g, '$1'),
      ...(quoting === 'double' ? [value.replaceAll(String.raw`\n`, '\n')] : []),
      ...(quoting === 'none' || quoting === 'partial' || quoting === 'unbalanced'
        ? [unwrapped(source.replace(/[ \t]+#.*/, ''))]
        : []),
      ...(quoting === 'partial' || quoting === 'unbalanced' ? source.split(/["']/) : []),
    ];
    const lines = readings.flatMap((reading) => reading.split(/\\?\n/)).map((part) => part.trim());
    return [...new Set([value, ...lines])].filter((one) => one !== '').map((one) => ({ name, value: one }));
  });
}

export const formatEnvironment = (variables: Readonly<Record<string, string>>): string =>
  Object.entries(variables)
    .map(([name, value]) => `${name}="${value.replaceAll(/["\\$`]/g, String.raw`\$&`)}"\n`)
    .join('');
