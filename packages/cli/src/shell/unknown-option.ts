/** The error for an option that a command does not have. */
import { nearest } from '@systole/kernel';
import { optionHelp } from '../options/global.ts';
import { UsageError } from './failure.ts';

type Table = readonly (readonly [syntax: string, ...unknown[]])[];

const namesIn = (table: Table): readonly string[] =>
  table.flatMap(([syntax]) => /^--([a-z\d-]+)/.exec(syntax)?.[1] ?? []);

/** It quotes no value, which may be a secret. */
export function unknownOption(argument: string, table: Table = []): UsageError {
  const [given = ''] = argument.split('=');
  const word = given.replace(/^-+/, '');
  const own = namesIn(table);
  const all = [...own, ...namesIn(optionHelp), 'json'];
  const near = word.length < 2 ? undefined : (nearest(word, all) ?? all.find((name) => name.startsWith(word)));
  if (near !== undefined && `--${near}` !== given)
    return new UsageError(`unknown option "${given}"; did you mean "--${near}"?`);
  const list = own.map((name) => `--${name}`).join(', ');
  return new UsageError(`unknown option "${given}"`, list === '' ? undefined : `  options: ${list}`);
}
