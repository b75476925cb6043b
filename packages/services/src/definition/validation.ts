/** Validates and normalizes a definition from the shell, a file or the API. Problems are data, so that a file can add its lines. */
import { isLoopback } from '@systole/cib';
import { fail, formatDuration, nearest, ok, parseDuration, type Result } from '@systole/kernel';
import { unitName } from '@systole/ra';
import { parseHealthCheck } from '@systole/ra/health-check-attribute';
import { parseLocation } from '../backups/location.ts';
import { databaseKinds, hasOption } from '../databases/kinds.ts';
import { settingProblems } from '../databases/settings.ts';
import { isApplicationName } from '../preparation.ts';
import { cronProblem } from './cron.ts';
import {
  type Definition,
  flagOf,
  keysOf,
  mapOptions,
  type OptionKey,
  type OptionKind,
  optionKeys,
  type OptionValue,
  type ServiceOption,
  serviceOptions,
  withoutDefaults,
} from './options.ts';
import { ipsOf, isSameIp, programsOf, withPrograms } from './programs.ts';

export interface Problem {
  /** The key as it was written. Undefined if the definition as a whole is wrong. */
  readonly option: string | undefined;
  /** The index in a list, or the name of a variable. */
  readonly item?: number | string;
  /** It does not repeat the key, and never quotes a secret. */
  readonly cause: string;
  /** The nearest valid name, for an unknown key. */
  readonly nearest?: string;
  /** The option and the cause as one sentence. */
  readonly text: string;
}

export interface Source {
  /** Without it, a relative path is a problem. */
  readonly resolvePath?: (path: string) => string;
  /** How problems name an option. The default is its key. */
  readonly nameOf?: (key: OptionKey) => string;
}

export interface Parsed {
  /** Has the values that are valid. */
  readonly definition: Definition;
  readonly problems: readonly Problem[];
}

export const serviceNamePattern = /^[A-Za-z_][\w.-]{0,63}$/;

/** The names that an option of the kind `variables` takes. */
export const namePatternOf = ({ isNested }: ServiceOption): RegExp =>
  isNested === true ? /^[A-Za-z_][\w.-]*$/ : /^[A-Za-z_]\w*$/;

export const nameProblem = (name: string): string | undefined =>
  serviceNamePattern.test(name)
    ? undefined
    : `invalid name "${name}": start with a letter, and use letters, digits, dots and hyphens`;

type Parser = (text: string, row: ServiceOption, source: Source) => Result<string, string>;

const path: Parser = (text, _, { resolvePath }) => {
  if (resolvePath !== undefined) return ok(resolvePath(text));
  return text.startsWith('/') ? ok(text.replace(/(?<=.)\/+$/, '')) : fail(`expected an absolute path, not "${text}"`);
};

function isAddress(text: string): boolean {
  const [, ip = '', prefix = 0] = /^([\da-f.:]+)(?:\/([1-9]\d*))?$/i.exec(text) ?? [];
  if (ip.includes(':')) return URL.canParse(`http://[${ip}]`) && Number(prefix) <= 128;
  return /^[\d.]+$/.test(ip) && URL.parse(`http://${ip}`)?.hostname === ip && Number(prefix) <= 32;
}

/** Each gets one line of text that is not empty. */
const parsers: Readonly<Record<Exclude<OptionKind, 'flag' | 'switch' | 'variables'>, Parser>> = {
  text: ok,
  words: ok,
  service: ok,
  path,
  location: (text) => {
    const parsed = parseLocation(text);
    return parsed.ok ? ok(text.replace(/\/+$/, '')) : parsed;
  },
  project: (text, row, source) => path(text.replace(/[^/]*\bcompose\.ya?ml$/, '') || '.', row, source),
  duration: (text, { minimumMs = 0 }) => {
    const ms = parseDuration(text);
    if (!ms.ok) return ms;
    return ms.value < minimumMs ? fail(`must be at least ${formatDuration(minimumMs)}`) : ok(formatDuration(ms.value));
  },
  unit: (text) =>
    /^\w[\w:.\\@-]*$/.test(text)
      ? ok(unitName(text))
      : fail(`"${text}" is not the name of a unit, such as nginx or report.timer`),
  address: (text) =>
    isAddress(text) ? ok(text) : fail(`expected an IP address such as 10.0.0.100 or 10.0.0.100/24, not "${text}"`),
  disk: (text) =>
    /^(?:[^/=]+=)?\/dev\/[\w#+.:=@/-]+$/.test(text)
      ? ok(text)
      : fail(`expected a block device such as /dev/vdb, not "${text}"`),
  check: (text) => {
    const parsed = parseHealthCheck(text);
    if (parsed.kind === 'invalid') return fail(parsed.problem);
    return parsed.kind === 'command' && /^(?:localhost|[\d.]+)(?::\d+)?(?:\/\S*)?$/.test(text)
      ? fail(`"${text}" is neither a URL nor a command; did you mean http://${text}?`)
      : ok(text);
  },
};

export const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** A file may have a number or a boolean where text is meant. */
export const textOf = (value: unknown): string | undefined =>
  typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean' ? String(value) : undefined;

function parseText(value: unknown, row: ServiceOption, source: Source): Result<string, string> {
  const text = textOf(value)?.trim();
  if (text === '' && row.mayBeEmpty === true) return ok(text);
  if (text === undefined || !/^.+$/.test(text)) return fail('requires a value of one line');
  if (row.choices?.includes(text) === false) return fail(`expected ${row.choices.join(' or ')}, not "${text}"`);
  return parsers[row.kind as keyof typeof parsers](text, row, source);
}

type Reject = (cause: string, item?: number | string) => undefined;

function parseVariables(value: unknown, row: ServiceOption, reject: Reject): OptionValue {
  const isSetting = row.isNested === true;
  const example = isSetting
    ? 'settings by name, such as { max_connections: 200 }'
    : 'variables by name, such as { PORT: 8080 }';
  if (!isRecord(value)) return reject(`expected ${example}`);
  const entries = Object.entries(value).flatMap(([name, given]) => {
    const text = textOf(given);
    // Without a valid name, any part of the entry may be the secret.
    if (!namePatternOf(row).test(name))
      reject(`expected NAME=VALUE, with only letters, digits${isSetting ? ', dots, hyphens' : ''} and _ in the name`);
    else if (text === undefined) reject(`the value of ${name} must be text`, name);
    else if (/^.*$/.test(text)) return [[name, text] as const];
    else
      reject(
        `the value of ${name} has more than one line${isSetting ? '' : '; put it in a file, and use --env-file'}`,
        name,
      );
    return [];
  });
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

function parseValue(value: unknown, row: ServiceOption, source: Source, reject: Reject): OptionValue {
  if (row.kind === 'variables') return parseVariables(value, row, reject);
  if (row.kind === 'flag' || row.kind === 'switch') {
    if (typeof value !== 'boolean') return reject('expected true or false');
    return value || row.kind === 'switch' ? value : undefined;
  }
  const parse = (one: unknown, item?: number): string | undefined => {
    const parsed = parseText(one, row, source);
    return parsed.ok ? parsed.value : reject(parsed.error, item);
  };
  if (row.kind === 'words') {
    const words = [value].flat().flatMap((one) => textOf(one)?.split(/\s+/).filter(Boolean) ?? [one]);
    return words.flatMap((one) => parse(one) ?? []);
  }
  if (row.isList !== true) return Array.isArray(value) ? reject('takes one value, not a list') : parse(value);
  const all = [value].flat().flatMap((one, index) => parse(one, Array.isArray(value) ? index : undefined) ?? []);
  // The last mention of an address decides its prefix.
  const isLast = (one: string, index: number): boolean => all.findLastIndex((other) => isSameIp(one, other)) === index;
  const list = row.kind === 'address' ? all.filter(isLast) : [...new Set(all)];
  return list.length === 0 ? undefined : list;
}

/** Validates each option by itself. */
export function parseOptions(value: unknown, source: Source = {}): Parsed {
  const { nameOf = String } = source;
  if (!isRecord(value)) {
    const cause = 'expected the options of a service, such as { units: nginx }';
    return { definition: {}, problems: [{ option: undefined, cause, text: cause }] };
  }
  const problems = Object.keys(value).flatMap((option): readonly Problem[] => {
    if (Object.hasOwn(serviceOptions, option)) return [];
    const found = optionKeys.find((key) => flagOf(key) === option) ?? nearest(option, optionKeys);
    return [{ option, cause: 'unknown option', text: `unknown option "${option}"`, ...(found && { nearest: found }) }];
  });
  const definition = mapOptions((option) => {
    const reject: Reject = (cause, item) =>
      void problems.push({ option, ...(item !== undefined && { item }), cause, text: `${nameOf(option)}: ${cause}` });
    return value[option] === undefined ? undefined : parseValue(value[option], serviceOptions[option], source, reject);
  });
  return { definition, problems };
}

/** Empty for a check that is a command. */
const checkedHost = (check = ''): string => URL.parse(check.split(/\s/, 1)[0] ?? '')?.hostname ?? '';

export const checksAddressOf = ({ check }: Definition, addresses: Definition): string | undefined =>
  ipsOf(addresses).find((ip) => isSameIp(ip, checkedHost(check).replace(/^\[|\]$/g, '')));

export const meetsRequirement = (definition: Definition, key: OptionKey): boolean =>
  serviceOptions[key].requires?.some((other) => definition[other] !== undefined) ?? true;

/** A new data option replaces the one that it contradicts. These replace nothing. */
export const isExclusive = (key: OptionKey): boolean => key === 'schedule' || key === 'with' || key === 'database';

function scheduleProblems(definition: Definition): readonly string[] {
  const [program, other] = programsOf(definition);
  const cron = cronProblem(definition.schedule ?? '');
  if (cron !== undefined) return [cron];
  if (other !== undefined) return ['applies to one unit or one command; join several commands with &&'];
  if (program?.kind !== 'unit' || program.value.endsWith('.service')) return [];
  return [
    `requires a service unit, not ${program.value}${program.value.endsWith('.timer') ? ', which has its own schedule' : ''}`,
  ];
}

const isNetwork = (text: string): boolean =>
  text.includes('/') && (isAddress(text) || /^(?:0\.0\.0\.0|::)\/0$/.test(text));

function databaseProblem(definition: Definition, key: OptionKey): string | undefined {
  const { database, standby = [], allow = [], cluster = '' } = definition;
  if (database === undefined) return undefined;
  if (!hasOption(database, key)) return `does not apply to ${databaseKinds[database].title}`;
  if (key === 'settings') return settingProblems(database, definition.settings ?? {})[0];
  const shared = definition.ip?.find((ip) => isSameIp(ip, definition['read-ip'] ?? ''));
  if (shared !== undefined && (key === 'read-ip' || key === 'ip')) return `uses ${shared} for both writes and reads`;
  if (key === 'standby' && standby.includes(definition['data-from'] ?? ''))
    return 'must not list the node of data-from';
  if (key === 'cluster' && !/^\d+\/[^/]+$/.test(cluster)) return 'must have the form VERSION/NAME, such as 15/main';
  const unusable = key === 'databases' ? definition.databases?.find((one) => !isApplicationName(one)) : undefined;
  if (unusable !== undefined)
    return `takes names of up to 32 lowercase letters, digits and underscores that the server does not reserve; found "${unusable}"`;
  const wrong = allow.find((one) => !isNetwork(one) && one !== 'samenet' && (one !== 'none' || allow.length > 1));
  if (key !== 'allow' || wrong === undefined) return undefined;
  return `takes networks such as 10.0.0.0/24, samenet, or only none; found "${wrong}"`;
}

/** Checks the rules between options, for those in `given`. */
export function ruleProblems(
  definition: Definition,
  given: readonly OptionKey[],
  { nameOf = String }: Source = {},
): readonly Problem[] {
  const { check, stateless, disk = [] } = definition;
  const diskNodes = new Set(disk.map((one) => /^[^/=]+(?==)/.exec(one)?.[0]));
  const causesOf = (key: OptionKey): readonly string[] => {
    const { requires = [], contradicts = [] } = serviceOptions[key];
    return [
      ...(meetsRequirement(definition, key) ? [] : [`requires ${requires.map((one) => nameOf(one)).join(' or ')}`]),
      ...contradicts
        .filter((other) => given.includes(other) || (isExclusive(key) && definition[other] !== undefined))
        .map((other) => `contradicts ${nameOf(other)}`),
      ...(key === 'check' && stateless && checkedHost(check) !== '' && !isLoopback(checkedHost(check))
        ? [`must test each node's own instance, so use localhost instead of ${checkedHost(check)}`]
        : []),
      ...[databaseProblem(definition, key) ?? []].flat(),
      ...(key === 'schedule' ? scheduleProblems(definition) : []),
      ...(key === 'disk' && (disk.length > 2 || diskNodes.size < disk.length)
        ? ['must name one disk on each of two nodes: specify DEVICE once, or NODE=DEVICE for each of them']
        : []),
    ];
  };
  return given.flatMap((option) =>
    causesOf(option).map((cause) => ({ option, cause, text: `${nameOf(option)} ${cause}` })),
  );
}

/** Validates the whole definition of a service. */
export function parseDefinition(value: unknown, source: Source = {}): Parsed {
  const { nameOf = String } = source;
  const { definition, problems } = parseOptions(value, source);
  // An option with an invalid value is missing from the definition, so the rules would mislead.
  if (problems.length > 0) return { definition, problems };
  if (definition.database !== undefined) {
    const cause = 'is required for a database';
    const missing = definition.ip === undefined ? [{ option: 'ip', cause, text: `${nameOf('ip')} ${cause}` }] : [];
    return {
      definition: withoutDefaults(definition),
      problems: [...missing, ...ruleProblems(definition, keysOf(definition), source)],
    };
  }
  const cause = `specify ${nameOf('units')}, ${nameOf('commands')}, ${nameOf('compose')} or ${nameOf('database')}`;
  const programs = programsOf(definition);
  return {
    definition: withPrograms(definition, programs),
    problems:
      programs.length === 0
        ? [{ option: undefined, cause, text: cause }]
        : ruleProblems(definition, keysOf(definition), source),
  };
}
