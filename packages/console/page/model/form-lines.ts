/** Converts the input of the resource form and the text editor to command lines. */
import type { ConfigurationItem, PrimitiveValues } from '@systole/api/console';

/** Quotes text so that both the configuration parser and a POSIX shell read it as one word. */
export function quoted(text: string): string {
  if (/^[\w.,:/@%+-]+$/.test(text)) return text;
  return text.includes("'")
    ? `"${text.replace(/["\\$`]/g, (char) => (/[$`]/.test(char) ? `"'${char}'"` : `\\${char}`))}"`
    : `'${text}'`;
}

export function linesToAdd(id: string, { agent, parameters, operations }: PrimitiveValues): readonly string[] {
  const pairs = (all: PrimitiveValues['parameters']): readonly string[] =>
    all.flatMap(([name, value]) => (value === '' ? [] : [`${name}=${quoted(value)}`]));
  const given = pairs(parameters);
  const words = [
    ...(given.length === 0 ? [] : ['params', ...given]),
    ...operations.flatMap(({ name, ...times }) => ['op', name, ...pairs(Object.entries(times))]),
  ];
  return [['configure primitive', quoted(id), quoted(agent), ...words].join(' ')];
}

/** Sets only the fields that were edited, so that concurrent changes to other fields are kept. */
export function linesToChange(id: string, before: PrimitiveValues, after: PrimitiveValues): readonly string[] {
  const old = new Map(before.parameters);
  const parameters = after.parameters
    .filter(([name, value]) => value !== (old.get(name) ?? ''))
    .map(([name, value]) => ['resource', 'param', id, ...(value === '' ? ['delete', name] : ['set', name, value])]);
  // The interval identifies the operation, so it is changed last.
  const operations = before.operations.flatMap((was, place) =>
    (['timeout', 'interval'] as const).flatMap((field) => {
      const value = after.operations[place]?.[field] ?? was[field];
      return value === was[field] ? [] : [['configure', 'set', `${id}.${was.name}.${was.interval}.${field}`, value]];
    }),
  );
  return [...parameters, ...operations].map((words) => words.map(quoted).join(' '));
}

/** One line for each statement, with the comments above it. A statement continues after a backslash and inside quotes. */
export function linesOfText(text: string): readonly string[] {
  const statements = text.matchAll(/((?:\s*#[^\n]*\n)*)\s*((?:\\.|"(?:[^"\\]|\\.)*"|'[^']*'|[^\n])*)/gs);
  return [...statements].flatMap(([, comments = '', words = '']) =>
    words === '' || words.startsWith('#') ? [] : [`${comments.trimStart()}configure ${words}`],
  );
}

/** A statement only adds to a set of properties or defaults, so the set is deleted first. Otherwise a removed value would stay. */
export const linesToReplace = (item: ConfigurationItem | undefined, text: string): readonly string[] => [
  ...(item?.kind.startsWith('set of ') === true ? [`configure delete ${quoted(item.id)}`] : []),
  ...linesOfText(text),
];
