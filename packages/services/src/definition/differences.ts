/** Compares definitions, and prints their values without secrets. */
import { hidden, isSecretName, maskSetting, maskValue, maskVariable } from '@systole/cib';
import { canonicalIp, sh } from '@systole/kernel';
import {
  type Definition,
  flagOf,
  mapOptions,
  type OptionKey,
  optionKeys,
  type OptionValue,
  serviceOptions,
} from './options.ts';
import { ipOf } from './programs.ts';

const isList = (value: OptionValue): value is readonly string[] => Array.isArray(value);

/** The values of an option as the shell shows them. A flag has the value `yes`. */
export function wordsOf(definition: Definition, key: OptionKey): readonly string[] {
  const value = definition[key];
  if (value === undefined) return [];
  if (typeof value === 'boolean') return [value ? 'yes' : 'no'];
  if (typeof value === 'string') return [value];
  if (!isList(value)) return Object.entries(value).map(([name, text]) => `${name}=${sh`${text}`}`);
  return serviceOptions[key].kind === 'words' ? [value.join(' ')] : value;
}

/** Addresses, services and variables have no order. */
export function comparableValue(definition: Definition, key: OptionKey): string {
  const { kind, isUnordered } = serviceOptions[key];
  const words = wordsOf(definition, key);
  if (kind === 'address')
    return JSON.stringify(words.map((one) => one.replace(/^[^/]+/, canonicalIp(ipOf(one)))).toSorted());
  return JSON.stringify(kind === 'service' || kind === 'variables' || isUnordered ? words.toSorted() : words);
}

export const isSameOption = (a: Definition, b: Definition, key: OptionKey): boolean =>
  comparableValue(a, key) === comparableValue(b, key);

export const differingKeys = (a: Definition, b: Definition): readonly OptionKey[] =>
  optionKeys.filter((key) => !isSameOption(a, b, key));

/** Replaces each text in the options that may contain secrets. `variable` is the name of a variable. */
export const mapSecrets = (
  definition: Definition,
  replace: (text: string, key: OptionKey, variable?: string) => string,
): Definition =>
  mapOptions((key) => {
    const value = definition[key];
    if (serviceOptions[key].isSecret !== true || value === undefined || typeof value === 'boolean') return value;
    if (typeof value === 'string') return replace(value, key);
    if (isList(value)) return value.map((one) => replace(one, key));
    return Object.fromEntries(Object.entries(value).map(([name, text]) => [name, replace(text, key, name)]));
  });

/** Those who may read a definition also see its paths. */
const isPath = (name: string, value: string): boolean =>
  !isSecretName(name) && /^(?:\/[a-z][a-z\d._-]{0,19})+\/?$/.test(value);

/** For every output of a definition. A user who may not read secrets gets a configuration in which all variables are already masked. */
export const withoutSecrets = (definition: Definition): Definition =>
  mapSecrets(definition, (text, key, variable) => {
    if (variable === undefined) return maskValue(key, text);
    if (key === 'settings') return maskSetting(`${variable}=${text}`).slice(variable.length + 1);
    return isPath(variable, text) ? text : maskVariable(`${variable}=${text}`).slice(variable.length + 1);
  });

/** The mask of a variable needs no quotes. */
export const shownWords = (definition: Definition, key: OptionKey): readonly string[] =>
  wordsOf(withoutSecrets(definition), key).map((word) => word.replace(/^([\w.-]+=)'(\*+)'$/, '$1$2') || '""');

export interface Difference {
  /** Its name in the shell. */
  readonly option: string;
  /** With secrets masked. */
  readonly before: readonly string[];
  readonly after: readonly string[];
}

export const differences = (before: Definition, after: Definition): readonly Difference[] =>
  differingKeys(before, after).map((key) => {
    const [old, now, shown] = [wordsOf(before, key), wordsOf(after, key), shownWords(before, key)];
    // A value in which only a secret has changed would look the same.
    const marked = (masked: string, index: number): string =>
      shown.includes(masked) && !old.includes(now[index] ?? '') ? masked.replaceAll(hidden, `${hidden}NEW`) : masked;
    return { option: flagOf(key), before: shown, after: shownWords(after, key).map(marked) };
  });

export const describeDifference = ({ option, before, after }: Difference): string =>
  `--${option}: ${before.join(', ') || '(none)'} → ${after.join(', ') || '(none)'}`;
