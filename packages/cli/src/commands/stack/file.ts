/** Turns the text of a stack file into its entries, or into all its errors. */
import { dirname, resolve } from 'node:path';
import { nearest } from '@systole/kernel';
import { type LanguageProblem, LanguageProblems } from '@systole/language/text/problem';
import { didYouMean } from '@systole/language/text/suggest';
import { databaseNames } from '@systole/services/databases/kinds';
import { type AlertDefinitions, readAlerts } from '@systole/services/definition/alerts';
import { type Definition, flagOf, optionKeys, serviceOptions } from '@systole/services/definition/options';
import { awaitedServices, ipsOf, isSameIp } from '@systole/services/definition/programs';
import { isRecord, nameProblem, parseDefinition, type Problem } from '@systole/services/definition/validation';
import { flattened, kindIn, pathInFile } from './database-entry.ts';
import { type Path, problemsMax, YamlSource } from './yaml-source.ts';

export interface Entry {
  readonly name: string;
  readonly definition: Definition;
}

export interface Stack {
  readonly entries: readonly Entry[];
  /** Undefined if the file leaves the alerts alone. */
  readonly alerts?: AlertDefinitions | undefined;
  /** For errors that only a comparison with the cluster shows. */
  readonly source: YamlSource;
}

/** Each service is compared with all the others. */
export const servicesMax = 1000;

type Reject = (path: Path, message: string) => void;

/** YAML 1.1 also reads `yes` and `off` as booleans, and YAML 1.2 does not. They stay text, and are refused. */
const asBoolean = (value: unknown): unknown =>
  typeof value === 'string' && /^(?:true|false)$/i.test(value) ? value.toLowerCase() === 'true' : value;

const booleanKeys: ReadonlySet<string> = new Set(
  optionKeys.filter((key) => ['flag', 'switch'].includes(serviceOptions[key].kind)),
);

function rejectAll(problems: readonly Problem[], reject: Reject): void {
  for (const { option, item, text, cause, nearest: near } of problems) {
    const meant = near ?? (cause === 'unknown option' ? nearest(option ?? '', databaseNames) : undefined);
    reject([option ?? [], item ?? []].flat(), `${text}${meant === undefined ? '' : `; did you mean "${meant}"?`}`);
  }
}

/** The shell's names for two options, which a file may use too. */
export const singularKeys: ReadonlyMap<string, 'commands' | 'units'> = new Map(
  (['units', 'commands'] as const).map((key) => [flagOf(key), key]),
);

/** An entry with the names of the table, and a function that reports a problem under the name that the file has. */
function withPluralKeys(entry: unknown, reject: Reject): readonly [unknown, Reject] {
  if (!isRecord(entry)) return [entry, reject];
  const written = new Map<unknown, string>();
  for (const [singular, plural] of singularKeys) {
    if (!Object.hasOwn(entry, singular)) continue;
    if (Object.hasOwn(entry, plural)) reject([singular], `specify either ${singular} or ${plural}`);
    written.set(plural, singular);
  }
  return [
    Object.fromEntries(Object.entries(entry).map(([key, value]) => [singularKeys.get(key) ?? key, value])),
    (path, message) =>
      reject(
        path.map((step, depth) => (depth === 0 ? (written.get(step) ?? step) : step)),
        message,
      ),
  ];
}

function readEntry(name: string, entry: unknown, directory: string | undefined, rejectInFile: Reject): Entry {
  const [given, reject] = withPluralKeys(entry, rejectInFile);
  const problem = nameProblem(name);
  if (problem !== undefined) reject([], problem);
  const kind = isRecord(given) ? kindIn(given) : undefined;
  const value = isRecord(given) && kind !== undefined ? flattened(given, kind, reject) : given;
  const typed = isRecord(value)
    ? Object.fromEntries(Object.entries(value).map(([key, one]) => [key, booleanKeys.has(key) ? asBoolean(one) : one]))
    : value;
  const how = directory === undefined ? {} : { resolvePath: (path: string) => resolve(directory, path) };
  const { definition, problems } = parseDefinition(typed, how);
  rejectAll(problems, (path, message) => reject(pathInFile(path, kind), message));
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
  const { services, alerts: givenAlerts, ...others } = isRecord(source.value) ? source.value : {};
  for (const key of Object.keys(others))
    reject(
      [key],
      `unknown key "${key}"${didYouMean(key, ['services', 'alerts']) || '; a stack file has only "services" and "alerts"'}`,
    );
  // An empty file is more likely a failed template than a request to remove everything.
  if (!isRecord(services) && problems.length === 0)
    reject(['services'], 'expected "services:", followed by each name and its options; for none, write "services: {}"');
  if (isRecord(services) && Object.keys(services).length > servicesMax)
    throw byLine([source.problem(['services'], `the file exceeds the limit of ${servicesMax} services`)]);
  const directory = file === '-' ? undefined : dirname(resolve(file));
  const entries = Object.entries(isRecord(services) ? services : {}).map(([name, value]) =>
    readEntry(name, value, directory, (path, message) => reject(['services', name, ...path], `${name}: ${message}`)),
  );
  checkTogether(entries, (path, message) => reject(['services', ...path], message));
  const alerts =
    givenAlerts === undefined ? undefined : readAlerts(givenAlerts, (path, text) => reject(['alerts', ...path], text));
  for (const { name } of entries)
    if (alerts?.has(name) === true)
      reject(['alerts', name], `${name} is the name of a service; give the alert another name`);
  if (problems.length > 0) throw byLine(problems);
  return { entries, alerts, source };
}
