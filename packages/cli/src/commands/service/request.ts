/** Reads the command lines of `service add` and `service set`. */
import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { dirname, resolve } from 'node:path';
import { fastFailoverMinMs, isLoopback } from '@systole/cib';
import type { Program } from '@systole/diagnostics/findings/programs';
import { defined, formatDuration, sh, SystoleError } from '@systole/kernel';
import { didYouMean } from '@systole/language/text/suggest';
import { unitName } from '@systole/ra';
import { parseHealthCheck } from '@systole/ra/health-check-attribute';
import { isSameIp, type ServiceRequest } from '@systole/services/definition/request';
import {
  type Address,
  isSameProgram,
  noSettings,
  type Setting,
  type Settings,
  singleOptions,
  variableName,
} from '@systole/services/definition/settings';
import { addOptions, setOptions } from '../../options/service.ts';
import { durationArgument } from '../../shell/arguments.ts';
import { type OptionValues, readCommandOptions } from '../../shell/command-options.ts';
import { UsageError } from '../../shell/failure.ts';
import { declaredData, readProtection, readStorage } from './volume-request.ts';

const example =
  '  For example: systole service add web --unit nginx --ip 10.0.0.100 --check http://localhost/ --stateless';
const setExample = '  For example: systole service set web --check http://localhost/health';

/** @throws UsageError */
export function readNewService(args: readonly string[]): ServiceRequest {
  const { values, positionals } = readCommandOptions(args, addOptions, { allowPositionals: true });
  const name = nameIn(positionals, 'service add', example);
  if (!/^[A-Za-z_][\w.-]{0,63}$/.test(name))
    throw new UsageError(`invalid name "${name}": start with a letter, and use letters, digits, dots and hyphens`);
  const given = givenSettings(values, args);
  if (given.programs === undefined) throw new UsageError('specify --unit, --command or --compose', example);
  const [storage, protection] = [readStorage(values), readProtection(values)];
  if (protection !== undefined && storage === undefined)
    throw new UsageError('the options for encryption and the strict mode require --data and --disk');
  return validated({
    name,
    settings: { ...noSettings, ...given },
    named: new Set(Object.keys(given) as Setting[]),
    ...defined({ storage, protection }),
  });
}

/** Returns the name, and a function that applies the options to the current settings. @throws UsageError */
export function readChange(args: readonly string[]): readonly [string, (current: Settings) => ServiceRequest] {
  const { values, positionals } = readCommandOptions(args, setOptions, { allowPositionals: true });
  const name = nameIn(positionals, 'service set', setExample);
  const { unset = [], grow: grows, ...options } = values;
  const storage = readStorage(options);
  const given = givenSettings(options, args);
  if (Object.keys(values).length === 0) throw new UsageError('service set: specify the settings to change', setExample);
  const apply = (current: Settings): ServiceRequest => {
    const named = new Set(Object.keys(given) as Setting[]);
    let settings: Settings = {
      ...current,
      ...given,
      programs: replacedPrograms(current.programs, given.programs),
      environment: withVariables(current.environment, given.environment ?? []),
      ...(given.hasLocalData === false && { dataNode: undefined }),
    };
    for (const word of unset) {
      const [option = '', value] = word.replace(/^--/, '').split(/=(.*)/s);
      if (option in options && value === undefined) throw new UsageError(`--${option} contradicts --unset ${option}`);
      const removal = without(settings, option, value);
      for (const key of Object.keys(removal)) named.add(key as Setting);
      settings = { ...settings, ...removal };
    }
    if (settings.programs.length === 0 && current.programs.length > 0)
      throw new UsageError(
        `${name} needs a unit, a command or a Compose project; to delete it, run: ${sh`systole service remove ${name}`}`,
      );
    if (settings.isStateless !== current.isStateless)
      throw new SystoleError(
        'refused',
        `${name} cannot be changed to ${settings.isStateless ? 'a stateless service' : 'run on one node at a time'} in place. Run ${sh`systole service remove ${name}`}, and add it again`,
      );
    refuseStaleCheck(current, settings);
    return validated({ name, settings, named, ...defined({ storage, grows, protection: readProtection(options) }) });
  };
  return [name, apply];
}

function nameIn([name, extra]: readonly string[], command: string, hint: string): string {
  if (name === undefined) throw new UsageError(`${command}: missing argument NAME`, hint);
  if (extra !== undefined)
    throw new UsageError(`${command}: unexpected argument "${extra}"; put a command with arguments in quotes`);
  return name;
}

function givenSettings(options: OptionValues<typeof addOptions>, args: readonly string[]): Partial<Settings> {
  for (const [option, values] of Object.entries(options))
    if (option !== 'standby-files' && option !== 'env' && [values].flat().some((one) => !/^.*\S.*$/.test(String(one))))
      throw new UsageError(`--${option} requires a value of one line`);
  const { engine } = options;
  if (engine !== undefined && engine !== 'docker' && engine !== 'podman')
    throw new UsageError(`--engine: expected docker or podman, not "${engine}"`);
  const duration = (
    option: `${'check' | 'start' | 'stop'}-timeout` | 'fast-failover',
    minMs = 1000,
  ): number | undefined => {
    const ms = options[option] === undefined ? undefined : durationArgument(options[option], `--${option}`);
    if (ms !== undefined && ms < minMs) throw new UsageError(`--${option} must be at least ${formatDuration(minMs)}`);
    return ms;
  };
  const checkTimeoutMs = duration('check-timeout');
  return defined({
    programs: programsIn(options, args),
    addresses: options.ip
      ?.map(readAddress)
      .filter((one, index, all) => all.findLastIndex(({ ip }) => isSameIp(ip, one.ip)) === index),
    nic: options.nic,
    check: options.check?.trim(),
    checkTimeout: checkTimeoutMs === undefined ? undefined : formatDuration(checkTimeoutMs),
    isStateless: options.stateless,
    ...declaredData(options),
    fastFailoverMs: duration('fast-failover', fastFailoverMinMs),
    needs: options.needs && [...new Set(options.needs)],
    startTimeoutMs: duration('start-timeout'),
    stopTimeoutMs: duration('stop-timeout'),
    standbyCheck: options['standby-check']?.trim(),
    standbyFiles: options['standby-files']?.trim(),
    user: options.user,
    directory: options.directory && resolve(options.directory),
    environment: options.env && withVariables([], options.env.map(variable)),
    environmentFile: options['env-file'] && resolve(options['env-file']),
    isForking: options.forking,
    engine,
  });
}

function program(kind: Program['kind'], text: string): Program {
  if (kind === 'compose') return { kind, value: resolve(/\bcompose\.ya?ml$/.test(text) ? dirname(text) : text) };
  // The shell would split a path with spaces.
  if (kind === 'command') return { kind, value: /^\/.* /.test(text) && existsSync(text) ? sh`${text}` : text.trim() };
  if (!/^\w[\w:.\\@-]*$/.test(text))
    throw new UsageError(`--unit: "${text}" is not the name of a unit, such as nginx or report.timer`);
  return { kind, value: unitName(text) };
}

/** Units and commands start in the order of the command line, which the parsed options do not show. */
function programsIn(options: OptionValues<typeof addOptions>, args: readonly string[]): readonly Program[] | undefined {
  const values = { unit: (options.unit ?? []).values(), command: (options.command ?? []).values() };
  const all = args
    .flatMap((arg) => (['unit', 'command'] as const).filter((kind) => arg.split('=', 1)[0] === `--${kind}`))
    .map((kind) => program(kind, values[kind].next().value ?? ''))
    .filter((one, index, list) => list.findIndex((other) => isSameProgram(other, one)) === index);
  if (options.compose === undefined) return all.length === 0 ? undefined : all;
  if (all.length > 0) throw new UsageError('--compose cannot be combined with --unit or --command', example);
  return [program('compose', options.compose)];
}

/** In a service that has both, `--unit` alone keeps the commands, and `--command` alone keeps the units. */
function replacedPrograms(current: readonly Program[], given: readonly Program[] | undefined): readonly Program[] {
  if (given === undefined) return current;
  const [kind, other] = new Set(given.map((one) => one.kind));
  if (other !== undefined || !current.some((one) => one.kind === kind)) return given;
  const slots = current.flatMap((one, index) => (one.kind === kind ? index : []));
  return current.flatMap((one, index) => {
    const slot = slots.indexOf(index);
    if (slot < 0) return [one];
    return given.slice(slot, slot === slots.length - 1 ? undefined : slot + 1);
  });
}

function readAddress(text: string): Address {
  const [, ip = '', prefix] = /^([^/%]+)(?:\/([1-9]\d*))?$/.exec(text) ?? [];
  if (isIP(ip) === 0 || Number(prefix ?? 0) > (isIP(ip) === 4 ? 32 : 128))
    throw new UsageError(`--ip: expected an IP address such as 10.0.0.100 or 10.0.0.100/24, not "${text}"`);
  return prefix === undefined ? { ip } : { ip, prefix: Number(prefix) };
}

function variable(word: string): string {
  const [, name, value = ''] = /^([A-Z_]\w*)=(.*)$/is.exec(word) ?? [];
  // Without a valid name, any part of the word may be the secret.
  if (name === undefined)
    throw new UsageError('--env: expected NAME=VALUE, with only letters, digits and _ in the name');
  if (!/^.*$/.test(value))
    throw new UsageError(`--env: the value of ${name} has more than one line; put it in a file, and use --env-file`);
  return `${name}=${sh`${value}`}`;
}

/** A variable that already exists keeps its place. */
const withVariables = (current: readonly string[], given: readonly string[]): readonly string[] => [
  ...new Map([...current, ...given].map((word) => [variableName(word), word])).values(),
];

/** Removing what a service does not have is no error, so that a script can repeat it. */
function without(settings: Settings, option: string, value: string | undefined): Partial<Settings> {
  const kept = <Each>(list: readonly Each[], matches: (one: Each, text: string) => boolean): readonly Each[] =>
    list.filter((one) => value !== undefined && !matches(one, value));
  switch (option) {
    case 'unit':
    case 'command':
    case 'compose': {
      const unwanted = value === undefined ? undefined : program(option, value);
      return {
        programs: settings.programs.filter((one) => (unwanted ? !isSameProgram(one, unwanted) : one.kind !== option)),
      };
    }
    case 'ip':
      return { addresses: kept(settings.addresses, ({ ip }, text) => isSameIp(ip, readAddress(text).ip)) };
    case 'needs':
      return { needs: kept(settings.needs, (other, text) => other === text) };
    case 'env':
      return { environment: kept(settings.environment, (word, text) => variableName(word) === variableName(text)) };
    case 'strict':
    case 'encrypt':
      throw new UsageError(`use --no-${option} instead of --unset ${option}`);
    case 'local-data':
    case 'data-from':
      throw new UsageError('specify where the data is instead: --no-data, --shared-data, or --data with --disk');
    case 'data':
    case 'disk':
      throw new UsageError(
        'to stop replicating, run "systole service remove", which copies the data back, and add the service again',
      );
    case 'stateless':
      return { isStateless: false };
    default: {
      const [setting] = Object.entries(singleOptions).find(([, name]) => name === option) ?? [];
      const names = addOptions.map(([syntax]) => syntax.slice(2).replace(/ .*/, ''));
      if (setting === undefined)
        throw new UsageError(`--unset: there is no option "${option}"${didYouMean(option, names)}`);
      if (value !== undefined) throw new UsageError(`--unset: ${option} has only one value; use --unset ${option}`);
      return { [setting]: undefined };
    }
  }
}

const hostOf = (check = ''): string => URL.parse(check.split(/\s/, 1)[0] ?? '')?.hostname ?? '';

function refuseStaleCheck(current: Settings, { check, addresses }: Settings): void {
  const host = hostOf(check).replace(/^\[|\]$/g, '');
  const has = (list: readonly Address[]): boolean => list.some(({ ip }) => isSameIp(ip, host));
  if (has(current.addresses) && !has(addresses))
    throw new UsageError(`the health check connects to ${host}, which the service would lose; also specify --check`);
}

function validated(request: ServiceRequest): ServiceRequest {
  const { settings, named } = request;
  const has = (kind: Program['kind']): boolean => settings.programs.some((one) => one.kind === kind);
  const requirements = [
    ['command', has('command'), ['user', 'directory', 'environmentFile', 'isForking']],
    ['compose', has('compose'), ['engine']],
    ['ip', settings.addresses.length > 0, ['nic']],
    ['check', settings.check !== undefined, ['checkTimeout']],
  ] as const;
  for (const [required, isMet, dependents] of requirements)
    for (const setting of dependents)
      if (!isMet && named.has(setting) && settings[setting] !== undefined)
        throw new UsageError(`--${singleOptions[setting]} requires --${required}`);
  if (!has('command') && named.has('environment') && settings.environment.length > 0)
    throw new UsageError('--env requires --command');
  if (settings.hasLocalData === true && settings.isStateless)
    throw new UsageError('--local-data contradicts --stateless, which runs the service on every node');
  if (named.has('check') && settings.check !== undefined) validateCheck(settings.check, settings.isStateless);
  return request;
}

function validateCheck(check: string, isStateless: boolean): void {
  const parsed = parseHealthCheck(check);
  if (parsed.kind === 'invalid') throw new UsageError(`--check: ${parsed.problem}`);
  if (parsed.kind === 'command') {
    if (!/^(?:localhost|[\d.]+)(?::\d+)?(?:\/\S*)?$/.test(check)) return;
    throw new UsageError(`--check: "${check}" is neither a URL nor a command; did you mean http://${check}?`);
  }
  if (isStateless && !isLoopback(hostOf(check)))
    throw new UsageError(
      `--check: each node must check its own instance, so use localhost instead of ${hostOf(check)}`,
    );
}
