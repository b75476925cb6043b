/** A stack file has the options of a database inside braces that are named after its kind. A definition has them beside all others. */
import { didYouMean } from '@systole/language/text/suggest';
import { type DatabaseName, databaseNames, hasOption } from '@systole/services/databases/kinds';
import { type OptionKey, optionKeys, serviceOptions } from '@systole/services/definition/options';
import { isRecord } from '@systole/services/definition/validation';
import type { Path } from './yaml-source.ts';

type Fields = Readonly<Record<string, unknown>>;

export const nestedKeys = (kind: DatabaseName): readonly OptionKey[] =>
  optionKeys.filter((key) => serviceOptions[key].isNested === true && hasOption(kind, key));

export const kindIn = (fields: Fields): DatabaseName | undefined =>
  databaseNames.find((one) => Object.hasOwn(fields, one));

/** `no-tls: true` means `tls: false`. */
export function flattened(fields: Fields, kind: DatabaseName, reject: (path: Path, message: string) => void): Fields {
  const { [kind]: given, ...beside } = fields;
  const keys: readonly string[] = nestedKeys(kind);
  if (given !== null && !isRecord(given)) reject([kind], `${kind}: expected the options of the database, or {}`);
  for (const key of Object.keys(beside)) {
    if (keys.includes(key)) reject([key], `${key} is an option of the database; move it into ${kind}: { … }`);
    if (key === 'database') reject([key], `database contradicts ${kind}`);
  }
  const inside = Object.entries(isRecord(given) ? given : {}).flatMap(
    ([key, value]): readonly (readonly [string, unknown])[] => {
      const isBoolean = /^(?:true|false)$/i.test(String(value));
      if (key === 'no-tls' && keys.includes('tls'))
        return [['tls', isBoolean ? /^false$/i.test(String(value)) : value]];
      if (keys.includes(key)) return [[key, value]];
      const isOfService = optionKeys.some((one) => one === key && serviceOptions[one].isNested !== true);
      reject(
        [kind, key],
        isOfService
          ? `${key} is an option of the service; move it up one level`
          : `unknown option "${key}"${didYouMean(key, keys) || `; the options are ${keys.join(', ')}`}`,
      );
      return [];
    },
  );
  return { ...beside, ...Object.fromEntries(inside), database: kind };
}

/** Where the file has the option at the beginning of this path. */
export const pathInFile = (path: Path, kind: DatabaseName | undefined): Path =>
  kind !== undefined && nestedKeys(kind).some((key) => key === path[0]) ? [kind, ...path] : path;

export function nested({ database, ...options }: Fields): Fields {
  const kind = databaseNames.find((one) => one === database);
  if (kind === undefined) return options;
  const keys: readonly string[] = nestedKeys(kind);
  const { inside = [], beside = [] } = Object.groupBy(Object.entries(options), ([key]) =>
    keys.includes(key) ? 'inside' : 'beside',
  );
  const spelled = inside.map(([key, value]) => (key === 'tls' ? ['no-tls', value === false] : [key, value]));
  return { [kind]: Object.fromEntries(spelled), ...Object.fromEntries(beside) };
}
