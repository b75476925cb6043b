/** The effect of each option on the resources of a service. The compiler requires one for every row of the table. */
import {
  formatServerSettings,
  isJobAgent,
  parseBoolean,
  parseServerSettings,
  type Primitive,
  publishedPathsMetaName,
  settingsMetaName,
  shellWords,
  versionMetaNames,
} from '@systole/cib';
import { type Program, programOf } from '@systole/diagnostics/findings/programs';
import { defined, formatDuration, parseDuration, sh } from '@systole/kernel';
import { databaseKinds } from '../databases/kinds.ts';
import { databaseOf } from './database-layout.ts';
import { defaultTimeoutMs, type Defaults, knownChecks, unitMarginMs } from './defaults.ts';
import { type Layout, metaOf, parameterOf, timeoutOf } from './layout.ts';
import { type Definition, mapOptions, type OptionKey, type OptionValue } from './options.ts';

/** One resource of a service. `service` is the one that has its name. A `server` has an agent that no option names. */
export interface Part {
  readonly kind: Program['kind'] | 'server' | 'address' | 'service';
  readonly program?: Program | undefined;
  /** It has the checks of the whole service. */
  readonly isChecked?: boolean;
  readonly defaults?: Defaults;
}

type Pairs = Readonly<Record<string, string | undefined>>;

/** Undefined stands for a value that must be absent. */
export interface Values {
  readonly parameters?: Pairs;
  readonly meta?: Pairs;
  /** In milliseconds, by operation. */
  readonly timeouts?: Readonly<Record<string, number>>;
}

interface Effect<Value> {
  /** It is also called if the definition does not have the option. */
  write(value: Value | undefined, part: Part, definition: Definition): Values | false;
  /** The value that resources have, whoever wrote them. It is required only for a secret, and to adopt hand-written resources. */
  read?(layout: Layout): Value | undefined;
}

/** The options that decide which resources and constraints exist, in `resources.ts`, and those of the volume, in `volume/`. */
type Structural =
  | 'units'
  | 'commands'
  | 'start-order'
  | 'compose'
  | 'database'
  | 'standby'
  | 'ip'
  | 'read-ip'
  | 'stateless'
  | 'needs'
  | 'with';
type OfVolume = 'data' | 'disk' | 'encrypt';

const isServer = ({ kind }: Part): boolean => kind !== 'address' && kind !== 'service';

const firstOf = ({ own, addresses }: Layout, kind: Part['kind']): Primitive | undefined =>
  kind === 'address' ? addresses[0] : own.find((one) => programOf(one)?.kind === kind);

/** The option is a parameter of every part of a kind. */
const parameter = <Value extends string>(kind: Part['kind'], name: string): Effect<Value> => ({
  write: (value, part) => part.kind === kind && { parameters: { [name]: value } },
  read: (layout) => (parameterOf(firstOf(layout, kind), name) || undefined) as Value | undefined,
});

export function durationMs(text: string | undefined): number | undefined {
  const ms = text === undefined ? undefined : parseDuration(text);
  return ms?.ok === true ? ms.value : undefined;
}

const durationText = (ms: number | undefined): string | undefined => (ms ? formatDuration(ms) : undefined);

const longest = (all: readonly (number | undefined)[]): string | undefined =>
  durationText(Math.max(0, ...all.map((ms) => ms ?? 0)));

const wholeSeconds = (ms: number): number => Math.ceil(ms / 1000) * 1000;

/** The drivers take these two timeouts for defaults, and do not pass them on to the program. */
const chosen = (ms: number): number =>
  wholeSeconds(ms) + ([20_000, defaultTimeoutMs].includes(wholeSeconds(ms)) ? 1000 : 0);

/** A command gets at most three quarters of its stop timeout, and Compose two thirds. */
const stopFactor = 1.5;
/** After the containers' time, Compose and the engine need the remaining third. */
const composeStopMinMs = 45_000;

/** The values that give a program this much time for a graceful shutdown. */
function stopValues(ms: number | undefined, { kind, defaults }: Part): Values {
  const parameters = kind === 'command' ? { kill_after: ms === undefined ? ms : `${Math.ceil(ms / 1000)}` } : {};
  if (ms === undefined) return { parameters, timeouts: { stop: defaults?.stop ?? defaultTimeoutMs } };
  if (kind === 'command')
    return { parameters, timeouts: { stop: wholeSeconds(Math.max(ms * stopFactor, defaultTimeoutMs)) } };
  const stop = kind === 'compose' ? Math.max(ms * stopFactor, composeStopMinMs) : ms + unitMarginMs;
  return { timeouts: { stop: chosen(stop) } };
}

function shutdownMs(primitive: Primitive): number | undefined {
  const kind = programOf(primitive)?.kind;
  if (kind === 'command') return Number(parameterOf(primitive, 'kill_after')) * 1000 || undefined;
  const ms = timeoutOf(primitive, 'stop');
  if (ms === undefined) return undefined;
  return kind === 'compose' ? Math.floor(ms / stopFactor / 1000) * 1000 : ms - (ms > unitMarginMs ? unitMarginMs : 0);
}

const declarations = { 'local-data': 'local', 'shared-data': 'shared', 'no-data': 'none' } as const;

/** The options that say where the data of a service without a volume is. It has at most one of them. */
export const declarationKeys = Object.keys(declarations) as readonly (keyof typeof declarations)[];

/** The value of `data-storage`. */
export const declaredStorage = (definition: Definition): string | undefined =>
  declarationKeys.map((key) => definition[key] && declarations[key]).find(Boolean);

const serviceMeta = ({ containers, own }: Layout, name: string): string | undefined =>
  [...containers, ...own].map((one) => metaOf(one, name)).find(Boolean);

const declaration = (key: keyof typeof declarations): Effect<true> => ({
  write: (_, { kind }, definition) => kind === 'service' && { meta: { 'data-storage': declaredStorage(definition) } },
  read: (layout) => serviceMeta(layout, 'data-storage') === declarations[key] || undefined,
});

/** An option that replaces the defaults of all programs is written to one of them. */
const replacing = (given: string | undefined, { isChecked }: Part, fallback: string | undefined): string | undefined =>
  given === undefined ? fallback : (isChecked === true && given) || undefined;

const joined = ({ own, containers }: Layout, name: string, separator: string): string | undefined =>
  own.length === 0
    ? undefined
    : [...new Set([...own, ...containers].flatMap((one) => metaOf(one, name) || []))].join(separator);

function defaultStandbyCheck({ program }: Part, { engine }: Definition): string | undefined {
  if (program?.kind !== 'compose') return knownChecks(program)?.check;
  return `$SYSTOLE_AGENTS/compose/compose check ${sh`${program.value}`}${engine === undefined ? '' : ` ${engine}`}`;
}

/** The option is a parameter of a job, which has one program. */
const ofJob = <Value>(
  name: string,
  encode: (value: Value) => string,
  decode: (text: string) => Value | undefined,
): Effect<Value> => ({
  write: (value, { program }) =>
    program !== undefined && { parameters: { [name]: value === undefined ? undefined : encode(value) } },
  read: ({ own }) =>
    decode(
      parameterOf(
        // The schedule of a timer is not an option.
        own.find((one) => one.agent !== undefined && isJobAgent(one.agent) && !parameterOf(one, 'timer')),
        name,
      ) ?? '',
    ),
});

/** The option is the parameter that its kind of database names. Both functions also get an absent value. */
const ofDatabase = <Value>(
  key: OptionKey,
  encode: (value: Value | undefined) => string | undefined,
  decode: (text: string) => Value | undefined,
): Effect<Value> => ({
  write: (value, { kind }, { database }) => {
    const name = database && databaseKinds[database].options[key];
    return kind === 'server' && typeof name === 'string' && { parameters: { [name]: encode(value) } };
  },
  read: (layout) => {
    const database = databaseOf(layout);
    const name = database && databaseKinds[database].options[key];
    return typeof name === 'string' ? decode(parameterOf(layout.main, name) ?? '') : undefined;
  },
});

const effects: { readonly [Key in Exclude<OptionKey, Structural | OfVolume>]: Effect<NonNullable<Definition[Key]>> } = {
  nic: parameter('address', 'nic'),
  check: {
    write: (check, { isChecked }) => isChecked === true && { meta: { 'health-check': check } },
    read: ({ check }) => check,
  },
  'check-timeout': {
    write: (timeout, { isChecked }) => isChecked === true && { meta: { 'health-check-timeout': timeout } },
    read: ({ main, containers }) =>
      durationText(durationMs([main, ...containers].map((one) => metaOf(one, 'health-check-timeout')).find(Boolean))),
  },
  'fast-failover': {
    write: (delay, { kind }) => kind === 'service' && { meta: { 'fast-failover': delay && `${durationMs(delay)}ms` } },
    read: ({ top }) => durationText(durationMs(metaOf(top, 'fast-failover'))),
  },
  'local-data': declaration('local-data'),
  'shared-data': declaration('shared-data'),
  'no-data': declaration('no-data'),
  backup: {
    write: (location, { kind }) => kind === 'service' && { meta: { backup: location } },
    read: ({ top }) => metaOf(top, 'backup'),
  },
  'backup-keep': {
    write: (duration, { kind }) => kind === 'service' && { meta: { 'backup-keep': duration } },
    read: ({ top }) => durationText(durationMs(metaOf(top, 'backup-keep'))),
  },
  'backup-path': {
    write: (paths, { kind }) =>
      kind === 'service' && { meta: { 'backup-paths': paths?.map((path) => sh`${path}`).join(' ') } },
    read: ({ top }) => {
      const paths = metaOf(top, 'backup-paths');
      return paths ? shellWords(paths) : undefined;
    },
  },
  // `resources.ts` combines it with the mounts that were found.
  'data-mount': { write: () => false },
  'data-from': {
    write: (node, { kind }, definition) =>
      kind === 'service' && { meta: { 'data-node': definition['local-data'] && node } },
    read: (layout) => (serviceMeta(layout, 'data-storage') === 'local' ? serviceMeta(layout, 'data-node') : undefined),
  },
  'start-timeout': {
    write: (timeout, part) => {
      const ms = durationMs(timeout);
      const start = ms === undefined ? (part.defaults?.start ?? defaultTimeoutMs) : chosen(ms);
      return isServer(part) && { timeouts: { start } };
    },
    read: ({ own }) => longest(own.map((one) => timeoutOf(one, 'start'))),
  },
  'stop-timeout': {
    write: (timeout, part) => isServer(part) && stopValues(durationMs(timeout), part),
    // A command has a time of its own only from this option, so it tells the option from a unit's default.
    read: (layout) => {
      const command = firstOf(layout, 'command');
      return longest((command === undefined ? layout.own : [command]).map(shutdownMs));
    },
  },
  files: {
    write: (paths, { kind }) =>
      kind === 'service' && {
        meta: {
          [publishedPathsMetaName]: paths?.map((path) => sh`${path}`).join(' '),
          ...(paths === undefined && { [versionMetaNames.files]: undefined }),
        },
      },
    read: ({ top }) => {
      const paths = metaOf(top, publishedPathsMetaName);
      return paths ? shellWords(paths) : undefined;
    },
  },
  'standby-files': {
    write: (paths, part) => {
      const { files, excluded } = part.defaults ?? {};
      const meta = {
        'standby-files': replacing(paths?.join(' '), part, knownChecks(part.program)?.files ?? files),
        ...defined({ 'standby-files-exclude': paths === undefined ? excluded : undefined }),
      };
      return isServer(part) && { meta };
    },
    read: (layout) => joined(layout, 'standby-files', ' ')?.split(/\s+/).filter(Boolean),
  },
  'standby-check': {
    write: (command, part, definition) =>
      isServer(part) && { meta: { 'standby-check': replacing(command, part, defaultStandbyCheck(part, definition)) } },
    read: (layout) => joined(layout, 'standby-check', ' && '),
  },
  user: parameter('command', 'user'),
  directory: parameter('command', 'directory'),
  env: {
    write: (variables = {}, { kind }) => {
      const words = Object.entries(variables).map(([name, value]) => `${name}=${sh`${value}`}`);
      return kind === 'command' && { parameters: { environment: words.join(' ') || undefined } };
    },
    read: (layout) => {
      const entries = shellWords(parameterOf(firstOf(layout, 'command'), 'environment') ?? '').flatMap((word) => {
        const [, name, value = ''] = /^(\w+)=(.*)$/s.exec(word) ?? [];
        return name === undefined ? [] : [[name, value] as const];
      });
      return entries.length === 0 ? undefined : Object.fromEntries(entries);
    },
  },
  'env-file': parameter('command', 'environment_file'),
  forking: {
    write: (isForking, { kind }) => kind === 'command' && { parameters: { forking: isForking && 'true' } },
    read: (layout) => parseBoolean(parameterOf(firstOf(layout, 'command'), 'forking') ?? '') === true || undefined,
  },
  schedule: ofJob('schedule', String, (text) => text || undefined),
  'run-timeout': ofJob(
    'run_timeout',
    (timeout) => `${wholeSeconds(durationMs(timeout) ?? 0) / 1000}`,
    (text) => durationText(Number(text) * 1000),
  ),
  'repeat-interrupted': ofJob('repeat_interrupted', String, (text) => parseBoolean(text) === true || undefined),
  engine: parameter('compose', 'engine'),
  tls: ofDatabase<boolean>(
    'tls',
    (isOn = true) => String(isOn),
    (text) => (parseBoolean(text) === true ? undefined : false),
  ),
  // That of a volume is in `volume/`.
  strict: ofDatabase<boolean>(
    'strict',
    (isOn) => (isOn ? 'true' : undefined),
    (text) => parseBoolean(text) === true || undefined,
  ),
  allow: {
    write: (networks, { kind }) => kind === 'server' && { meta: { allow: networks?.join(' ') } },
    read: ({ main }) => metaOf(main, 'allow')?.match(/\S+/g) ?? undefined,
  },
  databases: {
    write: (names, { kind }) => kind === 'server' && { meta: { databases: names?.join(' ') } },
    read: ({ main }) => metaOf(main, 'databases')?.match(/\S+/g) ?? undefined,
  },
  settings: {
    write: (settings, { kind }) =>
      kind === 'server' && { meta: { [settingsMetaName]: settings && formatServerSettings(settings) } },
    read: ({ main }) => {
      const settings = parseServerSettings(metaOf(main, settingsMetaName));
      return Object.keys(settings).length === 0 ? undefined : settings;
    },
  },
  // These select the installation that is inspected, which then supplies the parameters.
  cluster: { write: () => false },
  'server-config': { write: () => false },
};

const effectOf = (key: OptionKey): Effect<OptionValue> | undefined =>
  (effects as Partial<Record<OptionKey, Effect<OptionValue>>>)[key];

/** What these options, or their absence, write to one part. */
export function valuesOf(
  definition: Definition,
  part: Part,
  keys = Object.keys(effects) as readonly OptionKey[],
): Required<Values> {
  const all = keys.flatMap((key) => effectOf(key)?.write(definition[key], part, definition) || []);
  const collected = <Value>(field: (values: Values) => Readonly<Record<string, Value>> | undefined) =>
    Object.fromEntries(all.flatMap((one) => Object.entries(field(one) ?? {})));
  return {
    parameters: collected((one) => one.parameters),
    meta: collected((one) => one.meta),
    timeouts: collected((one) => one.timeouts),
  };
}

/** The options that the values in these resources amount to, including their defaults. */
export const readValues = (layout: Layout): Definition => mapOptions((key) => effectOf(key)?.read?.(layout));

export const hasEffectOnValues = (key: OptionKey): boolean => effectOf(key) !== undefined;

export const isReadable = (key: OptionKey): boolean => effectOf(key)?.read !== undefined;
