/** Turns the text of a stack file into its entries, or into all its errors. */
import { dirname, resolve } from 'node:path';
import { nearest } from '@systole/kernel';
import { type LanguageProblem, LanguageProblems } from '@systole/language/text/problem';
import { didYouMean } from '@systole/language/text/suggest';
import { type Definition, optionKeys, serviceOptions } from '@systole/services/definition/options';
import { awaitedServices, ipsOf, isSameIp } from '@systole/services/definition/programs';
import { nameProblem, parseDefinition, parseOptions, type Problem } from '@systole/services/definition/validation';
import { addressKeys, type DatabaseKind, databaseKinds, setupKeys, type SetupValues } from './databases.ts';
import { type Path, problemsMax, YamlSource } from './yaml-source.ts';

export interface Entry {
  readonly name: string;
  /** For a database: only its address. */
  readonly definition: Definition;
  readonly database?: { readonly key: string; readonly kind: DatabaseKind; readonly values: SetupValues };
}

export interface Stack {
  readonly entries: readonly Entry[];
  /** For errors that only a comparison with the cluster shows. */
  readonly source: YamlSource;
}

/** Each service is compared with all the others. */
export const servicesMax = 1000;

type Fields = Readonly<Record<string, unknown>>;
type Reject = (path: Path, message: string) => void;

const isFields = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** YAML 1.1 also reads `yes` and `off` as booleans, and YAML 1.2 does not. They stay text, and are refused. */
const asBoolean = (value: unknown): unknown =>
  typeof value === 'string' && /^(?:true|false)$/i.test(value) ? value.toLowerCase() === 'true' : value;

const booleanKeys: ReadonlySet<string> = new Set(
  optionKeys.filter((key) => ['flag', 'switch'].includes(serviceOptions[key].kind)),
);

function rejectAll(problems: readonly Problem[], reject: Reject): void {
  for (const { option, item, text, cause, nearest: near } of problems) {
    const meant = near ?? (cause === 'unknown option' ? nearest(option ?? '', Object.keys(databaseKinds)) : undefined);
    reject([option ?? [], item ?? []].flat(), `${text}${meant === undefined ? '' : `; did you mean "${meant}"?`}`);
  }
}

function readSetup(given: Fields, kind: DatabaseKind, reject: Reject): SetupValues {
  const keys = setupKeys(kind);
  const values = Object.entries(given).flatMap(([key, value]): readonly (readonly [string, SetupValues[string]])[] => {
    const { type } = keys.find((one) => one.key === key) ?? {};
    const [flag, list] = [asBoolean(value), [value].flat()];
    const texts = list.filter((one) => typeof one === 'string').filter(Boolean);
    if (type === 'flag' && typeof flag === 'boolean') return flag ? [[key, true]] : [];
    if (type === 'list' && texts.length === list.length) return [[key, texts]];
    if (type === 'text' && typeof value === 'string' && value !== '') return [[key, value]];
    if (type !== undefined)
      reject(
        [key],
        `${key}: expected ${{ flag: 'true or false', list: 'a value or a list', text: 'one value' }[type]}`,
      );
    else if (addressKeys.some((one) => one === key))
      reject([key], `${key} is an option of the service; move it up one level`);
    else
      reject(
        [key],
        `unknown option "${key}"${
          didYouMean(
            key,
            keys.map((one) => one.key),
          ) || `; the options are ${keys.map((one) => one.key).join(', ')}`
        }`,
      );
    return [];
  });
  const read = Object.fromEntries(values);
  for (const [key, cause] of Object.entries(kind.problems(read)))
    if (cause !== undefined) reject([key], `${key}: ${cause}`);
  return read;
}

function readDatabase(
  name: string,
  fields: Fields,
  [key, kind]: readonly [string, DatabaseKind],
  reject: Reject,
): Entry {
  const { [key]: given, ip, nic, ...others } = fields;
  for (const other of Object.keys(others))
    reject(
      [other],
      setupKeys(kind).some((one) => one.key === other)
        ? `${other} is an option of the setup; move it into ${key}: { … }`
        : `a database has no option "${other}"${didYouMean(other, addressKeys) || `; its options are ${[key, ...addressKeys].join(', ')}`}`,
    );
  const { definition, problems } = parseOptions({ ip, nic });
  rejectAll(problems, reject);
  const [address = '', second] = definition.ip ?? [];
  if (problems.length === 0 && (address === '' || second !== undefined))
    reject(['ip'], 'a database needs exactly one ip');
  if (given !== null && !isFields(given)) reject([key], `${key}: expected the options of its setup, or {}`);
  const setup = readSetup(isFields(given) ? given : {}, kind, (path, message) => reject([key, ...path], message));
  const values = { ip: address, ...(definition.nic !== undefined && { nic: definition.nic }), ...setup, name };
  return { name, definition, database: { key, kind, values } };
}

function readEntry(name: string, value: unknown, directory: string | undefined, reject: Reject): Entry {
  const problem = nameProblem(name);
  if (problem !== undefined) reject([], problem);
  const database = isFields(value) && Object.entries(databaseKinds).find(([key]) => Object.hasOwn(value, key));
  if (database) return readDatabase(name, value, database, reject);
  const typed = isFields(value)
    ? Object.fromEntries(Object.entries(value).map(([key, one]) => [key, booleanKeys.has(key) ? asBoolean(one) : one]))
    : value;
  const how = directory === undefined ? {} : { resolvePath: (path: string) => resolve(directory, path) };
  const { definition, problems } = parseDefinition(typed, how);
  rejectAll(problems, reject);
  return { name, definition };
}

/** The chain of needs from the service back to itself, if there is one. */
function cycleOf(name: string, needs: ReadonlyMap<string, readonly string[]>): readonly string[] | undefined {
  const chains = new Map<string, readonly string[]>([[name, [name]]]);
  for (const [reached, chain] of chains)
    for (const next of needs.get(reached) ?? []) {
      if (next === name) return [...chain, name];
      if (!chains.has(next)) chains.set(next, [...chain, next]);
    }
  return undefined;
}

function checkTogether(entries: readonly Entry[], reject: Reject): void {
  const needs = new Map(entries.map(({ name, definition }) => [name, awaitedServices(definition)]));
  for (const [index, { name, definition }] of entries.entries()) {
    const earlier = entries.slice(0, index);
    const cycle = cycleOf(name, needs);
    if (cycle !== undefined && !earlier.some((one) => cycle.includes(one.name)))
      reject([name, 'needs'], `${name}: the needs form a cycle: ${cycle.join(' → ')}`);
    for (const other of earlier) {
      const ip = ipsOf(definition).find((own) => ipsOf(other.definition).some((one) => isSameIp(one, own)));
      const unit = definition.units?.find((own) => other.definition.units?.includes(own));
      if (ip !== undefined) reject([name, 'ip'], `${name}: ${other.name} already has the address ${ip}`);
      if (unit !== undefined) reject([name, 'units'], `${name}: ${other.name} already has the unit ${unit}`);
    }
  }
}

export const byLine = (problems: readonly LanguageProblem[]): LanguageProblems =>
  new LanguageProblems(problems.toSorted((a, b) => (a.place?.line ?? 0) - (b.place?.line ?? 0)));

/** @param file Relative paths start in its directory. Standard input (`-`) has none. @throws LanguageProblems */
export function readStack(text: string, file: string): Stack {
  const source = new YamlSource(text, file === '-' ? 'standard input' : file);
  const problems: LanguageProblem[] = [];
  const reject: Reject = (path, message) => {
    if (problems.length < problemsMax) problems.push(source.problem(path, message));
  };
  const { services, ...others } = isFields(source.value) ? source.value : {};
  for (const key of Object.keys(others))
    reject([key], `unknown key "${key}"${didYouMean(key, ['services']) || '; a stack file has only "services"'}`);
  // An empty file is more likely a failed template than a request to remove everything.
  if (!isFields(services) && problems.length === 0)
    reject(['services'], 'expected "services:", followed by each name and its options; for none, write "services: {}"');
  if (isFields(services) && Object.keys(services).length > servicesMax)
    throw byLine([source.problem(['services'], `the file exceeds the limit of ${servicesMax} services`)]);
  const directory = file === '-' ? undefined : dirname(resolve(file));
  const entries = Object.entries(isFields(services) ? services : {}).map(([name, value]) =>
    readEntry(name, value, directory, (path, message) => reject(['services', name, ...path], `${name}: ${message}`)),
  );
  checkTogether(entries, (path, message) => reject(['services', ...path], message));
  if (problems.length > 0) throw byLine(problems);
  return { entries, source };
}
