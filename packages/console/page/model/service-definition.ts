/** Converts between the fields of the service form and a definition, and writes the equivalent command and stack entry. */
import type { ServiceDefinition } from '@systole/api';
import type { OptionField } from '@systole/api/console';

/** The text of each field. A list has one value on each line, a flag is `true`, and a switch `true` or `false`. */
export type Texts = Readonly<Record<string, string>>;

/** Stands for the empty value with which an option turns its default off. */
const none = '""';

export const hasLines = ({ isList, kind }: OptionField): boolean => isList === true || kind === 'variables';

const linesOf = (text: string): readonly string[] => text.split('\n').filter((line) => line.trim() !== '');

function textOf({ kind }: OptionField, value: unknown): string {
  if (Array.isArray(value)) return value.join(kind === 'words' ? ' ' : '\n') || none;
  if (typeof value === 'object' && value !== null)
    return Object.entries(value as Texts)
      .map(([name, text]) => `${name}=${text}`)
      .join('\n');
  return typeof value === 'string' ? value || none : JSON.stringify(value);
}

export const textsOf = (options: readonly OptionField[], definition: ServiceDefinition): Texts =>
  Object.fromEntries(
    options.flatMap((one) => (one.key in definition ? [[one.key, textOf(one, definition[one.key])]] : [])),
  );

function valueOf(option: OptionField, text: string): unknown {
  if (option.kind === 'flag' || option.kind === 'switch') return text === 'true';
  // A line without a value gets an invalid name, which the daemon reports without quoting the line.
  if (option.kind === 'variables')
    return Object.fromEntries(linesOf(text).map((line) => (line.includes('=') ? line.split(/=(.*)/s, 2) : ['', ''])));
  if (option.isList === true) return linesOf(text);
  return text.trim() === none ? '' : text;
}

export const definitionOf = (options: readonly OptionField[], texts: Texts): ServiceDefinition =>
  Object.fromEntries(
    options.flatMap((one) =>
      (texts[one.key] ?? '').trim() === '' ? [] : [[one.key, valueOf(one, texts[one.key] ?? '')]],
    ),
  );

const shellWord = (text: string): string =>
  /^[\w.,:/@%+=-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;

/** `before` is undefined for a new service. The command cannot be written if it depends on an option that the shell does not have. */
export function commandOf(
  options: readonly OptionField[],
  name: string,
  texts: Texts,
  before?: Texts,
): string | undefined {
  if (options.some(({ key, flag }) => flag === false && (texts[key] ?? before?.[key] ?? '') !== '')) return undefined;
  const words = options.flatMap((option): readonly string[] => {
    const { key, kind } = option;
    const [flag, text, old] = [option.flag || key, texts[key]?.trim() ?? '', before?.[key] ?? ''];
    if (text === old) return [];
    if (text === '') return kind === 'switch' ? [] : ['--unset', flag];
    if (kind === 'flag' || kind === 'switch') return [text === 'true' ? `--${flag}` : `--no-${flag}`];
    if (kind !== 'variables') return linesOf(text).flatMap((line) => [`--${flag}`, line === none ? '' : line]);
    // The command changes only the variables that it names.
    const nameIn = (line: string): string => line.replace(/=.*/s, '');
    const [given, kept] = [linesOf(text), linesOf(old)];
    return [
      ...given.flatMap((line) => (kept.includes(line) ? [] : [`--${flag}`, line])),
      ...kept.map(nameIn).flatMap((one) => (given.map(nameIn).includes(one) ? [] : ['--unset', `${flag}=${one}`])),
    ];
  });
  return ['systole', 'service', before === undefined ? 'add' : 'set', name, ...words].map(shellWord).join(' ');
}

/** JSON values are valid YAML. */
export const stackEntryOf = (name: string, definition: ServiceDefinition): readonly string[] => [
  'services:',
  `  ${name}:`,
  ...Object.entries(definition).map(([key, value]) => `    ${key}: ${JSON.stringify(value)}`),
];
