/**
 * A recipe is a configuration template. `{name}` is replaced by a value; `{name? words {name}}` is included only if the
 * value is given. A placeholder may also be part of a string in double quotes.
 */
import { maskValue } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { quote } from '@systole/language/text/quote';
import { didYouMean } from '@systole/language/text/suggest';

export interface Recipe {
  readonly name: string;
  /** One line, without a full stop. */
  readonly summary: string;
  /** Prerequisites and caveats. */
  readonly details: string;
  readonly parameters: readonly Parameter[];
  /** Optional parameters of which exactly one must be given. */
  readonly oneOf?: readonly string[];
  readonly text: string;
}

export interface Parameter {
  readonly name: string;
  readonly meaning: string;
  /** The default value. A parameter without one is required unless `isOptional` is set. */
  readonly fallback?: string;
  /** The default of an optional parameter that follows from the parameters before it. */
  readonly derived?: (values: ReadonlyMap<string, string>) => string | undefined;
  readonly isOptional?: true;
  /** Another parameter, without which this one would have no effect. */
  readonly requires?: string;
  readonly kind?: keyof typeof kinds;
  readonly minimum?: number;
}

export const healthCheck: Parameter = {
  name: 'url',
  meaning: 'the health check, such as http://localhost:8080/health or tcp://localhost:5432',
  kind: 'words',
  isOptional: true,
};

/** The meta attributes that report a full file system. The long timeout keeps a busy node from failing the check. */
export const diskSpaceCheck = 'health-check=check-disk-space health-check-timeout=30s';

const kinds = {
  id: [/^[\p{L}_][\p{L}\p{N}_.-]*$/u, 'an ID (letters, digits, dots and hyphens)'],
  address: [/^(?:\d{1,3}(?:\.\d{1,3}){3}|[\da-f:]*:[\da-f:.]+)$/i, 'an IP address'],
  number: [/^\d+$/, 'a number'],
  boolean: [/^(?:true|false)$/, 'true or false'],
  duration: [/^\d+(?:ms|s|m|min|h)?$/, 'a duration, such as 90s'],
  path: [/^\/\S*$/, 'an absolute path'],
  /** Only for a value that is never part of a list or a command line without quotes. */
  pathWithSpaces: [/^\/.*$/, 'an absolute path'],
  name: [/^\S+$/, 'a word without spaces'],
  words: [/^\S(?:.*\S)?$/, 'words separated by spaces'],
} as const;

/** Parses `NAME=VALUE …`. @throws SystoleError listing all errors. */
export function readParameters(recipe: Recipe, words: readonly string[]): ReadonlyMap<string, string> {
  const given = new Map<string, string>();
  const problems: string[] = [];
  const names = recipe.parameters.map(({ name }) => name);
  for (const word of words) {
    const at = word.indexOf('=');
    const name = at < 1 ? word : word.slice(0, at);
    if (at < 1) problems.push(`expected NAME=VALUE, found "${word}"`);
    else if (!names.includes(name))
      problems.push(`${recipe.name} has no parameter "${name}"${didYouMean(name, names)}`);
    else given.set(name, word.slice(at + 1));
  }
  for (const { name, meaning, fallback, derived, isOptional, requires, kind, minimum } of recipe.parameters) {
    const value = given.get(name) ?? fallback ?? derived?.(given);
    if (value === undefined || value === '') {
      if (isOptional !== true) problems.push(`missing parameter ${name}: ${meaning}`);
      given.delete(name);
      continue;
    }
    given.set(name, value);
    if (requires !== undefined && !given.has(requires)) problems.push(`${name} can only be used with ${requires}`);
    const [pattern, expected] = kinds[kind ?? 'name'];
    if (!pattern.test(value)) problems.push(`${name} must be ${expected}, not "${maskValue(name, value)}"`);
    else if (minimum !== undefined && Number(value) < minimum) problems.push(`${name} must be at least ${minimum}`);
  }
  if (recipe.oneOf !== undefined && recipe.oneOf.filter((name) => given.has(name)).length !== 1)
    problems.push(`specify either ${recipe.oneOf.join(' or ')}`);
  if (problems.length > 0) throw new SystoleError('invalid', problems.join('\n'), { details: { problems } });
  return given;
}

/** Returns the recipe's configuration text with all placeholders replaced. */
export function fill(recipe: Recipe, values: ReadonlyMap<string, string>): string {
  const valueOf = (name: string): string => {
    const value = values.get(name);
    if (value === undefined) throw new Error(`recipe ${recipe.name} uses ${name}, which has no value`);
    return value;
  };
  // A quoted string is one word, whatever its placeholders contain.
  const substitute = (text: string): string =>
    text.replace(/"([^"]*)"|\{(\w+)\}/g, (_, quoted: string | undefined, name: string) =>
      quote(quoted?.replace(/\{(\w+)\}/g, (__, inner: string) => valueOf(inner)) ?? valueOf(name)),
    );
  // An IPv6 floating address would otherwise become the source of its node's own connections.
  const isSet = (name: string): boolean =>
    name === 'ipv6' ? values.get('ip')?.includes(':') === true : values.has(name);
  const chosen = recipe.text.replace(/\{(\w+)\?((?:[^{}]|\{\w+\})*)\}/g, (_, name: string, words: string) =>
    isSet(name) ? words : '',
  );
  // Each optional meta attribute has its own keyword, but they belong in one set.
  return substitute(chosen.replace(/(?<= meta (?:\S+=\S+ )+)meta /g, ''))
    .split('\n')
    .map((line) => line.trimEnd())
    .filter((line) => line !== '')
    .join('\n');
}
