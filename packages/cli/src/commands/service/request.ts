/** Reads the command lines of `service add` and `service set`. The table of options decides how each is parsed. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { defined, sh, SystoleError } from '@systole/kernel';
import { didYouMean } from '@systole/language/text/suggest';
import { wordsOf } from '@systole/services/definition/differences';
import {
  type Definition,
  flagOf,
  isRepeatable,
  mapOptions,
  type OptionKey,
  optionKeys,
  type OptionValue,
  serviceOptions,
} from '@systole/services/definition/options';
import { newRequest, type Removal, shellName } from '@systole/services/definition/request';
import { nameProblem, type Parsed, parseDefinition, parseOptions } from '@systole/services/definition/validation';
import type { DefineCommand, SetCommand } from '@systole/services/planning/command';
import { addOptions, setOptions } from '../../options/service.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import { UsageError } from '../../shell/failure.ts';
import { commandLine } from './command.ts';

const example =
  '  For example: systole service add web --unit nginx --ip 10.0.0.100 --check http://localhost/ --stateless';
const setExample = '  For example: systole service set web --check http://localhost/health';

const source = { resolvePath: (path: string) => resolve(path), nameOf: shellName };

/** By the name of the shell's option. */
type Values = Readonly<Record<string, boolean | string | readonly string[] | undefined>>;

/** @throws UsageError */
export function readNewService(args: readonly string[]): DefineCommand {
  const { values, positionals } = readCommandOptions(args, addOptions, { allowPositionals: true });
  return newService(nameIn(positionals, 'service add', example), optionsIn(values, args), commandLine('add', args));
}

/** @throws UsageError */
export function newService(name: string, options: Definition, line: string): DefineCommand {
  const problem = nameProblem(name);
  if (problem !== undefined) throw new UsageError(problem);
  const definition = valid(parseDefinition(options, source));
  try {
    newRequest(name, definition);
  } catch (error) {
    throw error instanceof SystoleError && error.code === 'invalid' ? new UsageError(error.message) : error;
  }
  return { verb: 'add', name, definition, commandLine: line };
}

/** @throws UsageError */
export const readOptions = (values: Values, args: readonly string[]): Definition =>
  valid(parseOptions(optionsIn(values, args), source));

/** @throws UsageError */
export function readChange(args: readonly string[]): SetCommand {
  const { values, positionals } = readCommandOptions(args, setOptions, { allowPositionals: true });
  const name = nameIn(positionals, 'service set', setExample);
  if (Object.keys(values).length === 0) throw new UsageError('service set: specify the settings to change', setExample);
  const given = readOptions(values, args);
  const removals = (values.unset ?? []).map((word) => removalOf(word, given));
  return {
    verb: 'set',
    name,
    definition: given,
    removals,
    commandLine: commandLine('set', args),
    grows: values.grow === true,
  };
}

function nameIn([name, extra]: readonly string[], command: string, hint: string): string {
  if (name === undefined) throw new UsageError(`${command}: missing argument NAME`, hint);
  if (extra !== undefined)
    throw new UsageError(`${command}: unexpected argument "${extra}"; put a command with arguments in quotes`);
  return name;
}

function valid({ definition, problems: [problem] }: Parsed): Definition {
  if (problem === undefined) return definition;
  throw new UsageError(problem.text, problem.option === undefined ? example : undefined);
}

function valueIn(values: Values, key: OptionKey): OptionValue {
  const [{ kind }, value] = [serviceOptions[key], values[flagOf(key)]];
  if (kind === 'switch' && values[`no-${flagOf(key)}`] === true) {
    if (value === true) throw new UsageError(`${shellName(key)} contradicts --no-${flagOf(key)}`);
    return false;
  }
  if (typeof value !== 'object') return value;
  // A word without a value gets an invalid name.
  if (kind === 'variables')
    return Object.fromEntries(
      value.map((word) => (word.includes('=') ? word.split(/=(.*)/s, 2) : ['', word])),
    ) as Record<string, string>;
  // The shell would split a path with spaces.
  return value.map((word) => (key === 'commands' && /^\/.* /.test(word) && existsSync(word) ? sh`${word}` : word));
}

/** Units and commands start in the order of the command line, which the parsed options do not show. */
function optionsIn(values: Values, args: readonly string[]): Definition {
  const order = args.flatMap((arg) =>
    (['unit', 'command'] as const).filter((kind) => arg.split('=', 1)[0] === `--${kind}`),
  );
  return { ...mapOptions((key) => valueIn(values, key)), ...(new Set(order).size > 1 && { 'start-order': order }) };
}

function removalOf(word: string, given: Definition): Removal {
  const [flag = '', text] = word.replace(/^--/, '').split(/=(.*)/s);
  const key = optionKeys.find((one) => flagOf(one) === flag);
  if (key === undefined)
    throw new UsageError(`--unset: there is no option "${flag}"${didYouMean(flag, optionKeys.map(flagOf))}`);
  if (text === undefined && given[key] !== undefined) throw new UsageError(`--${flag} contradicts --unset ${flag}`);
  if (text === undefined || serviceOptions[key].kind === 'variables') return { key, ...defined({ value: text }) };
  if (!isRepeatable(key)) throw new UsageError(`--unset: ${flag} has only one value; use --unset ${flag}`);
  const [value] = wordsOf(valid(parseOptions({ [key]: valueIn({ [flag]: [text] }, key) }, source)), key);
  return { key, ...defined({ value }) };
}
