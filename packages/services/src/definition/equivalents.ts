/** Writes a definition as a command of the shell and as an entry of a stack file. Secrets are masked. */
import { type Configuration, servicesOfConfiguration } from '@systole/cib';
import { sh } from '@systole/kernel';
import { differingKeys, withoutSecrets, wordsOf } from './differences.ts';
import { type Definition, flagOf, hasVariables, type OptionKey, serviceOptions } from './options.ts';
import { programKeys, programsOf } from './programs.ts';
import { definitionOf } from './stored.ts';

/** The history accepts 4096 characters, including the step of the procedure. */
const commandLengthMax = 3000;

/** A command line for the status and the history. The words must have no secrets. */
export const commandLineOf = (words: readonly string[]): string =>
  words
    .map((word) => sh`${word}`)
    .join(' ')
    .slice(0, commandLengthMax);

/** The `service add` or `service set` that gives the service this definition, without `systole`. A mask keeps its secret. */
export function equivalentCommand(configuration: Configuration, name: string, definition: Definition): string {
  const exists = servicesOfConfiguration(configuration).some((one) => one.name === name);
  const current = exists ? definitionOf(configuration, name) : {};
  const [before, after] = [withoutSecrets(current), withoutSecrets(definition)];
  const unlike = differingKeys(current, definition);
  const keys = differingKeys(before, definition).filter((key) => unlike.includes(key));
  const isOfPrograms = (key: OptionKey): boolean => programKeys.some((one) => one === key);
  // The order of the options is that in which the programs start.
  const programs = keys.some(isOfPrograms) ? programsOf(after).flatMap(({ kind, value }) => [`--${kind}`, value]) : [];
  const options = keys.flatMap((key): readonly string[] => {
    const [flag, value, { kind }] = [flagOf(key), after[key], serviceOptions[key]];
    if (hasVariables(key)) return variableWords(flag, before[key], definition[key], after[key]);
    // A volume keeps a switch that is omitted, and a database resets it.
    const isKept = definition.database === undefined ? kind === 'switch' : serviceOptions[key].isKeptIfOmitted === true;
    if (value === undefined) return isKept || key === 'start-order' ? [] : ['--unset', flag];
    if (isOfPrograms(key)) return [];
    if (typeof value === 'boolean') return [value ? `--${flag}` : `--no-${flag}`];
    return wordsOf(after, key).flatMap((word) => [`--${flag}`, word]);
  });
  return commandLineOf(['service', exists ? 'set' : 'add', name, ...programs, ...options]);
}

type Variables = Definition['env'];

/** The command changes only the variables that it names. */
function variableWords(
  flag: string,
  before: Variables = {},
  given: Variables = {},
  masked: Variables = {},
): readonly string[] {
  return Object.keys({ ...before, ...given }).flatMap((name) => {
    if (given[name] === before[name]) return [];
    return given[name] === undefined ? ['--unset', `${flag}=${name}`] : [`--${flag}`, `${name}=${masked[name]}`];
  });
}

/** JSON values are valid YAML. */
export const stackEntry = (name: string, definition: Definition): string =>
  [
    'services:',
    `  ${name}:`,
    ...Object.entries(withoutSecrets(definition)).map(([key, value]) => `    ${key}: ${JSON.stringify(value)}`),
  ].join('\n');
