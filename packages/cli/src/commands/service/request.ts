/** Reads the command line of `service add`. */
import { isIP } from 'node:net';
import { dirname, resolve } from 'node:path';
import type { ServiceSurveyRequest } from '@systole/api';
import { defined, sh } from '@systole/kernel';
import { unitName } from '@systole/ra';
import { parseHealthCheck } from '@systole/ra/health-check-attribute';
import { addOptions } from '../../options/service.ts';
import { durationArgument, pairArgument } from '../../shell/arguments.ts';
import { type OptionValues, readCommandOptions } from '../../shell/command-options.ts';
import { UsageError } from '../../shell/failure.ts';

export interface NewService {
  /** What the nodes are asked about. */
  readonly target: ServiceSurveyRequest;
  readonly options: OptionValues<typeof addOptions>;
  readonly ip?: string;
  readonly prefix?: number;
  /** In shell syntax. */
  readonly environment?: string;
  /** The port of a health check that connects to the service's own node. */
  readonly port?: number;
  readonly startTimeoutMs?: number;
  readonly stopTimeoutMs?: number;
}

export const isLoopback = (host: string): boolean => /^(?:localhost$|127\.|\[::1\]$|\[::ffff:127\.)/.test(host);

const example = '  For example: systole service add web --unit nginx --ip 10.0.0.100 --check http://localhost/';
const requiredOptions = {
  user: 'command',
  directory: 'command',
  env: 'command',
  'env-file': 'command',
  forking: 'command',
  engine: 'compose',
  nic: 'ip',
  stateless: 'ip',
} as const;

/** @throws UsageError */
export function readNewService(args: readonly string[]): NewService {
  const { values: options, positionals } = readCommandOptions(args, addOptions, { allowPositionals: true });
  const [name, extra] = positionals;
  if (name === undefined) throw new UsageError('service add: missing argument NAME', example);
  if (extra !== undefined)
    throw new UsageError(`service add: unexpected argument "${extra}"; put a command with arguments in quotes`);
  if (!/^[A-Za-z_][\w.-]{0,63}$/.test(name))
    throw new UsageError(`invalid name "${name}": start with a letter, and use letters, digits, dots and hyphens`);
  for (const [option, value] of Object.entries(options))
    if (typeof value === 'string' && option !== 'standby-files' && !/^.*\S.*$/.test(value))
      throw new UsageError(`--${option} requires a value of one line`);
  const { unit, command, compose, engine, check } = options;
  if ([unit, command, compose].filter((one) => one !== undefined).length !== 1)
    throw new UsageError('specify exactly one of --unit, --command and --compose', example);
  for (const [option, required] of Object.entries(requiredOptions))
    if (option in options && !(required in options)) throw new UsageError(`--${option} requires --${required}`);
  if (unit !== undefined && !/^\w[\w:.\\@-]*$/.test(unit))
    throw new UsageError(`--unit: "${unit}" is not the name of a unit, such as nginx or report.timer`);
  if (engine !== undefined && engine !== 'docker' && engine !== 'podman')
    throw new UsageError(`--engine: expected docker or podman, not "${engine}"`);
  const address = options.ip === undefined ? undefined : readAddress(options.ip);
  const path = (text: string | undefined): string | undefined => text && resolve(text);
  const duration = (option: 'start-timeout' | 'stop-timeout'): number | undefined => {
    const ms = options[option] === undefined ? undefined : durationArgument(options[option], `--${option}`);
    if (ms !== undefined && ms < 1000) throw new UsageError(`--${option} must be at least 1s`);
    return ms;
  };
  return {
    options,
    ...address,
    target: {
      name,
      ...defined({
        unit: unit && unitName(unit),
        command: command?.trim(),
        compose: path(compose !== undefined && /\bcompose\.ya?ml$/.test(compose) ? dirname(compose) : compose),
        engine,
        user: options.user,
        directory: path(options.directory),
        environmentFile: path(options['env-file']),
      }),
    },
    ...defined({
      environment: options.env?.map(variable).join(' '),
      port: check === undefined ? undefined : checkedPort(check, address?.ip, options.stateless === true),
      startTimeoutMs: duration('start-timeout'),
      stopTimeoutMs: duration('stop-timeout'),
    }),
  };
}

function readAddress(text: string): { readonly ip: string; readonly prefix?: number } {
  const [, ip = '', prefix] = /^([^/%]+)(?:\/([1-9]\d*))?$/.exec(text) ?? [];
  if (isIP(ip) === 0 || Number(prefix ?? 0) > (isIP(ip) === 4 ? 32 : 128))
    throw new UsageError(`--ip: expected an IP address such as 10.0.0.100 or 10.0.0.100/24, not "${text}"`);
  return prefix === undefined ? { ip } : { ip, prefix: Number(prefix) };
}

function variable(word: string): string {
  const [name, value] = pairArgument(word);
  if (!/^[A-Za-z_]\w*$/.test(name)) throw new UsageError(`--env: "${name}" is not the name of a variable`);
  return `${name}=${sh`${value}`}`;
}

function checkedPort(check: string, ip: string | undefined, isStateless: boolean): number | undefined {
  const parsed = parseHealthCheck(check);
  if (parsed.kind === 'invalid') throw new UsageError(`--check: ${parsed.problem}`);
  if (parsed.kind === 'command') {
    if (!/^(?:localhost|[\d.]+)(?::\d+)?(?:\/\S*)?$/.test(check)) return undefined;
    throw new UsageError(`--check: "${check}" is neither a URL nor a command; did you mean http://${check}?`);
  }
  const { hostname = '', port = '', protocol } = URL.parse(parsed.label) ?? {};
  if (isStateless && !isLoopback(hostname))
    throw new UsageError(`--check: each node must check its own instance, so use localhost instead of ${hostname}`);
  if (!isLoopback(hostname) && hostname.replace(/^\[|\]$/g, '') !== ip) return undefined;
  return Number(port || (protocol === 'https:' ? 443 : 80));
}
