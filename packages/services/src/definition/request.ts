/** Turns what an operator asks of a service into its next definition: a whole one, as in a file, or the options of `service set`. */
import { commandWithKeptSecrets, hidden, type VolumeProtection } from '@systole/cib';
import type { Program } from '@systole/diagnostics/findings/programs';
import { defined, sh, SystoleError } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { databaseKinds, type Parameters } from '../databases/kinds.ts';
import { differingKeys, mapSecrets, withoutSecrets, wordsOf } from './differences.ts';
import { declarationKeys } from './effects.ts';
import {
  type Definition,
  flagOf,
  hasVariables,
  keysOf,
  mapOptions,
  type OptionKey,
  serviceOptions,
  withOptions,
  withoutDefaults,
} from './options.ts';
import { ipOf, isSameIp, programKeys, programsOf, withPrograms } from './programs.ts';
import type { LoadedService } from './stored.ts';
import { checksAddressOf, isExclusive, meetsRequirement, ruleProblems } from './validation.ts';

export interface StorageRequest {
  /** As they were typed, because a word may name a Compose volume. */
  readonly directories: readonly string[];
  /** A disk without a node applies to every node that has no other. */
  readonly disks: readonly { readonly node?: string; readonly path: string }[];
  /** The node whose data is replicated. */
  readonly source?: string;
}

export interface ServiceRequest {
  readonly name: string;
  /** All options that the service is to have. */
  readonly definition: Definition;
  /** Those that the request gives or removes. In a change, the options of the volume are in the fields below instead. */
  readonly named: ReadonlySet<OptionKey>;
  readonly storage?: StorageRequest;
  readonly protection?: VolumeProtection;
  /** For a database: the parameters that the inspection of its server has found. */
  readonly installation?: Parameters;
  /** It comes from a whole definition, so each list is complete. */
  readonly isWhole?: true;
  /** The volume is to fill its disks. */
  readonly grows?: boolean;
}

/** Removes an option or, with `value`, one of its values. */
export interface Removal {
  readonly key: OptionKey;
  readonly value?: string;
}

export const diskOn = ({ disks }: StorageRequest, node: string): string | undefined =>
  (disks.find((one) => one.node === node) ?? disks.find((one) => one.node === undefined))?.path;

export const shellName = (key: OptionKey): string => `--${flagOf(key)}`;

const nodeKeys = ['data-from', 'standby'] as const;

const invalid = (text: string): SystoleError => new SystoleError('invalid', text);

function volumeRequest(given: Definition): Pick<ServiceRequest, 'storage' | 'protection'> {
  if (given.database !== undefined) return {};
  const { data: directories, disk = [], 'data-from': source, encrypt, strict } = given;
  const disks = disk.map((word) => {
    const [, node, path = ''] = /^(?:([^/=]+)=)?(.*)$/s.exec(word) ?? [];
    return { ...defined({ node }), path };
  });
  return {
    ...(directories !== undefined && { storage: { directories, disks, ...defined({ source }) } }),
    ...((encrypt ?? strict) !== undefined && { protection: defined({ encrypt, strict }) }),
  };
}

/** A masked value stands for the secret that the service already has. @throws SystoleError `invalid` if it has none. */
function withKeptSecrets(name: string, definition: Definition, current: Definition): Definition {
  const masked = withoutSecrets(current);
  const missing: string[] = [];
  const result = mapSecrets(definition, (text, key, variable) => {
    if (!text.includes(hidden)) return text;
    const isNamed = variable !== undefined && hasVariables(key);
    const values = wordsOf(current, key);
    const kept = isNamed
      ? current[key]?.[variable]
      : (values[wordsOf(masked, key).indexOf(text)] ?? commandWithKeptSecrets(key, text, values));
    if (kept !== undefined && (!isNamed || text === hidden || text === masked[key]?.[variable])) return kept;
    missing.push(
      `${[shellName(key), variable ?? []].flat().join(' ')} of ${name} has the mask ${hidden} in place of a secret; enter the real value`,
    );
    return text;
  });
  if (missing.length > 0) throw invalid(missing.join('\n'));
  return result;
}

/** For a service that does not exist yet. `definition` has been validated. */
export const newRequest = (name: string, definition: Definition): ServiceRequest => ({
  name,
  definition: withKeptSecrets(name, definition, {}),
  named: new Set(keysOf(definition)),
  ...volumeRequest(definition),
});

const contradict = (a: OptionKey, b: OptionKey): boolean =>
  serviceOptions[a].contradicts?.includes(b) === true || serviceOptions[b].contradicts?.includes(a) === true;

function needRules(definition: Definition, given: readonly OptionKey[]): void {
  const [problem] = ruleProblems(definition, given, { nameOf: shellName });
  if (problem !== undefined) throw new SystoleError('invalid', problem.text, { details: { option: problem.option } });
}

/** @throws SystoleError if the service cannot get from the one definition to the other. */
function needPossible(name: string, current: Definition, wanted: Definition, named: readonly OptionKey[]): void {
  const given = named.filter((key) => wanted[key] !== undefined);
  if (wanted.database !== undefined && wanted.database !== current.database)
    throw refused(
      `${name} exists, and is no ${databaseKinds[wanted.database].title} database. Choose another name, or remove it first (${sh`systole service remove ${name}`})`,
    );
  // What a job or a companion cannot have is also refused if that is the part which the request names.
  needRules(wanted, [...new Set([...given, ...keysOf(wanted).filter(isExclusive)])]);
  for (const key of named.filter((one) => current[one] !== undefined && wanted[one] === undefined)) {
    const { insteadOfUnset, isRecord } = serviceOptions[key];
    const isReplaced = isRecord !== true && given.some((other) => contradict(key, other));
    if (insteadOfUnset !== undefined && !isReplaced) throw invalid(insteadOfUnset);
  }
  if (programsOf(wanted).length === 0 && programsOf(current).length > 0)
    throw invalid(
      `${name} needs a unit, a command or a Compose project; to delete it, run: ${sh`systole service remove ${name}`}`,
    );
  if (wanted.stateless !== current.stateless)
    throw refused(
      `${name} cannot be changed to ${wanted.stateless ? 'a stateless service' : 'run on one node at a time'} in place. Run ${sh`systole service remove ${name}`}, and add it again`,
    );
  const lost = checksAddressOf(wanted, current);
  if (lost !== undefined && checksAddressOf(wanted, wanted) === undefined)
    throw invalid(`the health check connects to ${lost}, which the service would lose; also specify --check`);
}

/** Takes the named options from `source`. An option that loses what it requires goes too. */
function changeRequest(
  name: string,
  current: Definition,
  source: Definition,
  keys: readonly OptionKey[],
): ServiceRequest {
  // Another spelling of an address would restart it.
  const ip = source.ip?.map((one) => one.replace(/^[^/]+/, ipOf(current.ip?.find((old) => isSameIp(old, one)) ?? one)));
  const wanted = withOptions(current, { ...source, ...defined({ ip }) }, keys);
  if (current.database !== undefined) {
    // An omitted switch has its default.
    const given = keys.filter((key) => wanted[key] !== undefined || serviceOptions[key].kind !== 'switch');
    needPossible(name, current, withOptions(wanted, {}, keys.includes('data-from') ? [] : ['data-from']), given);
    return { name, definition: withoutDefaults(wanted), named: new Set(keys) };
  }
  needPossible(name, current, wanted, keys);
  const orphans = keysOf(wanted).filter((key) => meetsRequirement(current, key) && !meetsRequirement(wanted, key));
  const hasStorage = keys.includes('data') || keys.includes('disk');
  const volumeKeys = keys.filter((key) => serviceOptions[key].isRecord && (key !== 'data-from' || hasStorage));
  return {
    name,
    definition: withOptions(withOptions(wanted, current, volumeKeys), {}, orphans),
    named: new Set([...keys.filter((key) => !volumeKeys.includes(key)), ...orphans]),
    ...volumeRequest(withOptions({}, wanted, hasStorage ? [...volumeKeys, 'data'] : volumeKeys)),
  };
}

/**
 * Makes a service match a whole definition, which has been validated. Only what differs from the stored one is applied, so that manual
 * edits survive. What the definition does not say about the data stays as it is.
 */
export function wholeRequest(name: string, { stored, current }: LoadedService, definition: Definition): ServiceRequest {
  const wanted = withKeptSecrets(name, definition, current);
  const hasStorage = [...declarationKeys, 'data' as const].some((key) => wanted[key] !== undefined);
  const isKept = (key: OptionKey): boolean =>
    wanted[key] === undefined &&
    (current.database === undefined
      ? serviceOptions[key].isRecord
        ? key !== 'data'
        : !hasStorage && declarationKeys.some((one) => one === key)
      : serviceOptions[key].isKeptIfOmitted === true);
  const keys = differingKeys(stored, wanted).filter((key) => !isKept(key));
  const hasPrograms = programKeys.some((key) => keys.includes(key));
  const named = hasPrograms ? [...new Set([...programKeys, ...keys])] : keys;
  if (current.database === undefined) return changeRequest(name, current, wanted, named);
  // The two options describe the nodes together.
  const hasNodes = nodeKeys.some((key) => keys.includes(key));
  const given = nodeKeys.filter((key) => hasNodes && wanted[key] !== undefined);
  return { ...changeRequest(name, current, wanted, [...new Set([...named, ...given])]), isWhole: true };
}

/** A deleted line must not make a job run continuously, or a command run as root. @throws SystoleError `refused` */
export function needNoHarmfulOmission(name: string, { stored }: LoadedService, definition: Definition): void {
  for (const key of keysOf(stored).filter(
    (one) => definition[one] === undefined && meetsRequirement(definition, one),
  )) {
    const { ifOmitted } = serviceOptions[key];
    if (ifOmitted !== undefined)
      throw refused(
        `without "${key}", ${name} would ${ifOmitted}. If you want that, first run: ${sh`systole service set ${name} --unset ${flagOf(key)}`}`,
      );
  }
}

/** In a service that has both, `--unit` alone keeps the commands, and `--command` alone keeps the units. */
function replacedPrograms(current: Definition, given: Definition): readonly Program[] {
  const [key, other] = (['units', 'commands', 'compose'] as const).filter((one) => given[one] !== undefined);
  if (key === undefined) return programsOf(current);
  if (other !== undefined || current[key] === undefined) return programsOf(given);
  return programsOf(withOptions(current, given, [key]));
}

/** Removing what a service does not have is no error, so that a script can repeat it. */
function without(definition: Definition, { key, value }: Removal): Definition {
  const { kind } = serviceOptions[key];
  const isUnwanted = (word: string): boolean => {
    if (value === undefined) return true;
    if (kind === 'address') return isSameIp(word, value);
    return kind === 'variables' ? word === value.replace(/=.*/s, '') : word === value;
  };
  if (key === 'units' || key === 'commands' || key === 'compose') {
    const kept = programsOf(definition).filter((one) => one.kind !== flagOf(key) || !isUnwanted(one.value));
    return withPrograms(definition, kept);
  }
  return mapOptions((each) => {
    const old = definition[each];
    if (each !== key || typeof old !== 'object') return each === key ? undefined : old;
    const entries = Object.entries<string>(old).filter(([name, word]) => !isUnwanted(Array.isArray(old) ? word : name));
    if (entries.length === 0) return undefined;
    return Array.isArray(old) ? entries.map(([, word]) => word) : Object.fromEntries(entries);
  });
}

/** `service set`: a list replaces the current one, but a variable only itself, and an address keeps its prefix. */
export function partialRequest(
  name: string,
  current: Definition,
  options: Definition,
  removals: readonly Removal[] = [],
): ServiceRequest {
  const given = withKeptSecrets(name, options, current);
  const ip = given.ip?.map(
    (one) => (one.includes('/') ? undefined : current.ip?.find((old) => isSameIp(old, one))) ?? one,
  );
  const variables = mapOptions((key) =>
    hasVariables(key) ? given[key] && { ...current[key], ...given[key] } : undefined,
  );
  const merged = { ...current, ...given, ...variables, ...defined({ ip }) };
  // The nodes of a database are chosen later, when its primary is known.
  needRules(
    withOptions(merged, given, current.database === undefined ? [] : nodeKeys),
    keysOf(given).filter((key) => !isExclusive(key)),
  );
  // One declaration about the data replaces the others.
  const declared = declarationKeys.some((key) => given[key]) ? declarationKeys : [];
  const changed = withPrograms(withOptions(merged, given, declared), replacedPrograms(current, given));
  const wanted = removals.reduce((definition, removal) => without(definition, removal), changed);
  // The file of a unit that is gone is no longer compared.
  const gone = current.units?.filter((unit) => wanted.units?.includes(unit) !== true) ?? [];
  const files =
    given['standby-files'] ??
    wanted['standby-files']?.filter((path) => !gone.some((unit) => path.endsWith(`/${unit}`)));
  const source = { ...wanted, ...defined({ 'standby-files': files }) };
  const keys = [...keysOf(given), ...removals.map(({ key }) => key), ...differingKeys(current, source)];
  return changeRequest(name, current, source, [...new Set(keys)]);
}
