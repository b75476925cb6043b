/** Reads and validates the parameters of `ocf:systole:check`. */
import { parseCheck } from '../../checks/check-line.ts';
import { httpCheck, type NetworkCheck, tcpCheck } from '../../checks/endpoint.ts';
import { milliseconds, RulesError } from '../../checks/words.ts';
import type { Timing } from './condition.ts';

type Subject =
  | { readonly kind: 'run'; readonly commandLine: string; readonly user: string | undefined }
  | { readonly kind: 'process' | 'link'; readonly name: string }
  | NetworkCheck
  | { readonly kind: 'timer' };

export interface Settings extends Timing {
  readonly subject: Subject;
  readonly everyMs: number;
  readonly timeoutMs: number;
}

type Parameters = (name: string) => string | undefined;

const subjects = ['run', 'process', 'link', 'tcp', 'http'] as const;

/** Reports a syntax error under the parameter's name instead of a line number. */
function parameter<T>(name: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    if (!(error instanceof RulesError)) throw error;
    throw new Error(`parameter ${name}: ${error.problem}`, { cause: error });
  }
}

/** @throws Error that names the invalid parameter. */
export function readSettings(environment: NodeJS.ProcessEnv): Settings {
  const get: Parameters = (name) => environment[`OCF_RESKEY_${name.replaceAll('-', '_')}`]?.trim() || undefined;
  const given = subjects.filter((name) => get(name) !== undefined);
  if (given.length > 1) throw new Error(`parameters ${given.join(' and ')} cannot be combined: use one check for each`);
  const [kind] = given;
  if (kind === undefined && get('up-delay') === undefined)
    throw new Error(`one of the parameters ${subjects.join(', ')} and up-delay is required`);
  const defaults = { every: kind === 'link' ? '100ms' : '1s', timeout: '3s', down: '1', up: '1' };
  const options = Object.entries(defaults).map(([name, value]) => {
    const option = `${name}=${get(name) ?? value}`;
    parameter(name, () => parseCheck(['tcp', option], 0));
    return option;
  });
  const { everyMs, timeoutMs, down, up } = parseCheck(['tcp', ...options], 0);
  const downAtFirst = get('down-at-first') ?? 'false';
  const isDownAtFirst = /^(?:1|true|yes|y|on)$/iu.test(downAtFirst);
  if (!isDownAtFirst && !/^(?:0|false|no|n|off)$/iu.test(downAtFirst))
    throw new Error(`parameter down-at-first: "${downAtFirst}" must be true or false`);
  return {
    subject: kind === undefined ? { kind: 'timer' } : parameter(kind, () => readSubject(kind, get, options)),
    everyMs,
    timeoutMs,
    down,
    up,
    isDownAtFirst,
    upDelayMs: parameter('up-delay', () => milliseconds(get('up-delay') ?? '0', 0)),
  };
}

function readSubject(kind: (typeof subjects)[number], get: Parameters, options: readonly string[]): Subject {
  const value = get(kind) ?? '';
  switch (kind) {
    case 'run':
      return { kind, commandLine: value, user: get('user') };
    case 'process':
      return { kind, name: value };
    case 'link':
      if (!/^[^\s/]{1,15}$/u.test(value)) throw new RulesError(0, `"${value}" is not an interface name`);
      return { kind, name: value };
    case 'tcp':
      return tcpCheck(value, options);
    case 'http':
      return httpCheck(value, options);
  }
}
