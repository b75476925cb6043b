/** The settings of a service, as the options of `service add` name them. Its resources are their only store. */
import type { ServiceSurveyRequest } from '@systole/api';
import {
  allPrimitives,
  type Configuration,
  dataNodeOf,
  fastFailoversOf,
  healthChecks,
  hidden,
  maskValue,
  operationAttributes,
  optionValue,
  parseBoolean,
  type Primitive,
  type Resource,
  resourcesWithin,
  type ServiceParts,
  unconditionalValues,
} from '@systole/cib';
import { type Program, programOf } from '@systole/diagnostics/findings/programs';
import { defined, formatDuration } from '@systole/kernel';

export interface Address {
  readonly ip: string;
  readonly prefix?: number;
}

export interface Settings {
  /** In the order in which they start. */
  readonly programs: readonly Program[];
  readonly addresses: readonly Address[];
  readonly nic?: string | undefined;
  readonly check?: string | undefined;
  readonly checkTimeout?: string | undefined;
  readonly isStateless: boolean;
  /** At most one of these three is true. */
  readonly hasNoData?: boolean | undefined;
  readonly hasLocalData?: boolean | undefined;
  readonly hasSharedData?: boolean | undefined;
  /** The node that has the data, with `hasLocalData`. */
  readonly dataNode?: string | undefined;
  readonly fastFailoverMs?: number | undefined;
  readonly needs: readonly string[];
  readonly startTimeoutMs?: number | undefined;
  readonly stopTimeoutMs?: number | undefined;
  readonly standbyCheck?: string | undefined;
  readonly standbyFiles?: string | undefined;
  readonly user?: string | undefined;
  readonly directory?: string | undefined;
  /** `NAME=VALUE` in shell syntax. */
  readonly environment: readonly string[];
  readonly environmentFile?: string | undefined;
  readonly isForking?: boolean | undefined;
  readonly engine?: string | undefined;
}

export type Setting = keyof Settings;

export const noSettings: Settings = { programs: [], addresses: [], isStateless: false, needs: [], environment: [] };

/** The option of each setting that has one value. */
export const singleOptions = {
  nic: 'nic',
  check: 'check',
  checkTimeout: 'check-timeout',
  startTimeoutMs: 'start-timeout',
  stopTimeoutMs: 'stop-timeout',
  standbyCheck: 'standby-check',
  standbyFiles: 'standby-files',
  user: 'user',
  directory: 'directory',
  environmentFile: 'env-file',
  isForking: 'forking',
  engine: 'engine',
  hasNoData: 'no-data',
  hasLocalData: 'local-data',
  hasSharedData: 'shared-data',
  dataNode: 'data-from',
  fastFailoverMs: 'fast-failover',
} as const satisfies Partial<Record<Setting, string>>;

/** The value of `data-storage` that each flag declares. */
export const storageFlags = { hasNoData: 'none', hasLocalData: 'local', hasSharedData: 'shared' } as const;

export const declaredStorage = (settings: Settings): string | undefined =>
  Object.entries(storageFlags).find(([flag]) => settings[flag as keyof typeof storageFlags] === true)?.[1];

/** The cluster's stop timeout must expire after the unit's own. */
export const unitMarginMs = 10_000;
/** systemd's default of 90 s, and the margin. */
export const defaultTimeoutMs = 100_000;
/** A command gets at most three quarters of its stop timeout, and Compose two thirds. */
export const stopFactor = 1.5;

export const parameterOf = (resource: Resource | undefined, name: string): string | undefined =>
  unconditionalValues(resource?.parameters ?? []).get(name);

export const metaOf = (resource: Resource | undefined, name: string): string | undefined =>
  unconditionalValues(resource?.meta ?? []).get(name);

export const isSameProgram = (a: Program | undefined, b: Program): boolean => a?.kind === b.kind && a.value === b.value;

export const variableName = (word: string): string => word.replace(/=.*/s, '');

/** The resources of a service that hold its settings. */
export interface Layout {
  /** Its units, commands and Compose projects or, if it has none, its last server. */
  readonly own: readonly Primitive[];
  /** The one of them that has the health check, or else the last. */
  readonly main: Primitive | undefined;
  readonly addresses: readonly Primitive[];
  /** The clone and the group around the servers, from the inside out. */
  readonly containers: readonly Resource[];
  readonly check: string | undefined;
}

export function layoutOf(configuration: Configuration, service: ServiceParts): Layout {
  const primitives = new Map(allPrimitives(configuration.resources).map((one) => [one.id, one]));
  const servers = service.servers.flatMap((id) => primitives.get(id) ?? []);
  const programs = servers.filter((one) => programOf(one) !== undefined);
  const own = programs.length > 0 ? programs : servers.slice(-1);
  const checks = healthChecks(configuration, (sets) => unconditionalValues(sets).get('health-check'));
  const main = own.findLast(({ id }) => checks.has(id)) ?? own.at(-1);
  const containers = configuration.resources
    .filter(({ id }) => id === service.name)
    .flatMap(resourcesWithin)
    .filter(({ kind }) => kind !== 'primitive')
    .toReversed();
  // A group's check belongs to its last member, which may be an address.
  const inherited = containers.map((one) => metaOf(one, 'health-check')).find(Boolean);
  const addresses = service.addresses.flatMap(({ id }) => primitives.get(id) ?? []);
  return { own, main, addresses, containers, check: checks.get(main?.id ?? '') ?? inherited };
}

export function timeoutOf({ operations }: Primitive, action: 'start' | 'stop'): number | undefined {
  const timeout = operations.list.find(({ name }) => name === action)?.timeout;
  return timeout === undefined ? undefined : optionValue(operationAttributes.timeout, timeout);
}

/** The time that the program itself has for a graceful shutdown. */
function stopTimeOf(primitive: Primitive): number | undefined {
  const kind = programOf(primitive)?.kind;
  if (kind === 'command') return Number(parameterOf(primitive, 'kill_after')) * 1000 || undefined;
  const ms = timeoutOf(primitive, 'stop');
  if (ms === undefined) return undefined;
  return kind === 'compose' ? Math.floor(ms / stopFactor / 1000) * 1000 : ms - (ms > unitMarginMs ? unitMarginMs : 0);
}

/** The timeouts that these programs have instead of the defaults, whether an operator or a unit has asked for them. */
export function specialTimeouts(programs: readonly Primitive[]): Pick<Settings, 'startTimeoutMs' | 'stopTimeoutMs'> {
  const special = (action: 'start' | 'stop') => programs.filter((one) => timeoutOf(one, action) !== defaultTimeoutMs);
  const commands = programs.filter((one) => programOf(one)?.kind === 'command');
  return {
    startTimeoutMs: longest(special('start').map((one) => timeoutOf(one, 'start'))),
    stopTimeoutMs: longest([...special('stop'), ...commands].map(stopTimeOf)),
  };
}

const longest = (all: readonly (number | undefined)[]): number | undefined =>
  Math.max(0, ...all.map((ms) => ms ?? 0)) || undefined;

const shellWords = (text = ''): readonly string[] => text.match(/(?:[^\s'"\\]|\\.|'[^']*'|"(?:[^"\\]|\\.)*")+/gs) ?? [];

export function readSettings(configuration: Configuration, service: ServiceParts): Settings {
  const { own, main, addresses, containers, check } = layoutOf(configuration, service);
  const [command, compose] = ['command', 'compose'].map((kind) => own.find((one) => programOf(one)?.kind === kind));
  const joined = (name: string, separator: string): string | undefined =>
    [...new Set([...own, ...containers].flatMap((one) => metaOf(one, name) || []))].join(separator) || undefined;
  const isPromotable = containers.some((one) => parseBoolean(metaOf(one, 'promotable') ?? '') === true);
  const storage = [...containers, ...own].map((one) => metaOf(one, 'data-storage')).find(Boolean);
  return {
    programs: own.flatMap((one) => programOf(one) ?? []),
    addresses: service.addresses.map(({ ip }, index) => ({
      ip,
      ...defined({ prefix: Number(parameterOf(addresses[index], 'cidr_netmask')) || undefined }),
    })),
    nic: parameterOf(addresses[0], 'nic'),
    check,
    checkTimeout: [main ?? addresses.at(-1), ...containers]
      .map((one) => metaOf(one, 'health-check-timeout'))
      .find(Boolean),
    isStateless: service.isCloned && !isPromotable,
    hasNoData: storage === 'none' || undefined,
    hasLocalData: storage === 'local' || undefined,
    hasSharedData: storage === 'shared' || undefined,
    dataNode: storage === 'local' ? dataNodeOf(configuration, service.name) : undefined,
    fastFailoverMs: fastFailoversOf(configuration).find((one) => one.service.name === service.name)?.delayMs,
    needs: [...new Set(service.needs.flatMap((one) => (one.isSetting ? one.service : [])))],
    startTimeoutMs: longest(own.map((one) => timeoutOf(one, 'start'))),
    stopTimeoutMs: longest(own.map(stopTimeOf)),
    standbyCheck: joined('standby-check', ' && '),
    standbyFiles: joined('standby-files', ' '),
    user: parameterOf(command, 'user'),
    directory: parameterOf(command, 'directory'),
    environment: shellWords(parameterOf(command, 'environment')),
    environmentFile: parameterOf(command, 'environment_file'),
    isForking: parseBoolean(parameterOf(command, 'forking') ?? '') === true || undefined,
    engine: parameterOf(compose, 'engine'),
  };
}

export const formatAddress = ({ ip, prefix }: Address): string => (prefix === undefined ? ip : `${ip}/${prefix}`);

export function withoutSecretSettings(settings: Settings): Settings {
  const { programs, check, standbyCheck, environment } = settings;
  return {
    ...settings,
    programs: programs.map(({ kind, value }) => ({ kind, value: maskValue('command', value) })),
    check: check && maskValue('health-check', check),
    standbyCheck: standbyCheck && maskValue('standby-check', standbyCheck),
    environment: environment.map((word) => maskValue('environment', word)),
  };
}

export type Option = readonly [name: string, value: string];

/** The options that would create a service with these settings. A flag has the value `yes`. */
export function optionsOf(settings: Settings): readonly Option[] {
  const singles = Object.entries(singleOptions).flatMap(([setting, name]): readonly Option[] => {
    const value = settings[setting as keyof typeof singleOptions];
    if (value === undefined || value === false) return [];
    if (value === true) return [[name, 'yes']];
    return [[name, typeof value === 'number' ? formatDuration(value) : value]];
  });
  return [
    ...settings.programs.map(({ kind, value }): Option => [kind, value]),
    ...(settings.isStateless ? [['stateless', 'yes'] as const] : []),
    ...settings.addresses.map((one): Option => ['ip', formatAddress(one)]),
    ...settings.needs.map((other): Option => ['needs', other]),
    ...singles,
    ...settings.environment.map((word): Option => ['env', word]),
  ];
}

export interface Difference {
  readonly option: string;
  /** With secrets masked. */
  readonly before: readonly string[];
  readonly after: readonly string[];
}

export function differences(before: Settings, after: Settings): readonly Difference[] {
  const valuesOf = (settings: Settings, option: string): readonly string[] =>
    optionsOf(settings).flatMap(([name, value]) => (name === option ? value : []));
  // A unit and a command may only have changed places.
  const isReordered = before.programs.some((one, index) => !isSameProgram(after.programs[index], one));
  const isMixed = new Set(after.programs.map(({ kind }) => kind)).size > 1;
  const changed = [...new Set([before, after].flatMap(optionsOf).map(([name]) => name))].filter(
    (option) => valuesOf(before, option).join('\n') !== valuesOf(after, option).join('\n'),
  );
  const isUnexplained = isReordered && isMixed && !changed.includes('unit') && !changed.includes('command');
  return [...(isUnexplained ? ['unit', 'command'] : []), ...changed].map((option) => {
    const [old, now] = [valuesOf(before, option), valuesOf(after, option)];
    const shown = valuesOf(withoutSecretSettings(before), option);
    // A value in which only a secret has changed would look the same.
    const marked = (masked: string, index: number): string =>
      shown.includes(masked) && !old.includes(now[index] ?? '') ? masked.replaceAll(hidden, `${hidden}NEW`) : masked;
    return { option, before: shown, after: valuesOf(withoutSecretSettings(after), option).map(marked) };
  });
}

export const describeDifference = ({ option, before, after }: Difference): string =>
  `--${option}: ${before.join(', ') || '(none)'} → ${after.join(', ') || '(none)'}`;

export const unitsOf = ({ programs }: Settings): readonly string[] =>
  programs.flatMap(({ kind, value }) => (kind === 'unit' ? value : []));

/** The survey that asks a node about one of the programs. */
export function targetOf(name: string, settings: Settings, { kind, value }: Program): ServiceSurveyRequest {
  const { user, directory, environmentFile, engine } = settings;
  if (kind === 'unit') return { name, unit: value };
  if (kind === 'command') return { name, command: value, ...defined({ user, directory, environmentFile }) };
  return { name, compose: value, ...((engine === 'docker' || engine === 'podman') && { engine }) };
}
