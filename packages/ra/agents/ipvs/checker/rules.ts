/**
 * Parses a director's ruleset. The format is that of `ipvsadm -S -n`, so existing files work unchanged, with additional
 * directives for health checks. A directive applies to the service (`-A`) or real server (`-a`) above it.
 *
 *   -A -t 10.0.0.100:80 -s wlc
 *   check http path=/health status=200-299 every=5s timeout=3s down=3 up=2
 *   sorry 127.0.0.1:8080
 *   -a -t 10.0.0.100:80 -r 10.0.0.11:80 -g -w 3
 *   -a -t 10.0.0.100:80 -r 10.0.0.12:80 -g -w 1
 *   check tcp port=8443
 */
import { type Check, parseCheck } from '../../../checks/check-line.ts';
import { canonicalEndpoint, kernelAddress } from './kernel-names.ts';
import { milliseconds, RulesError, splitStatements, splitWords, wholeNumber } from '../../../checks/words.ts';

export interface Rules {
  readonly services: readonly VirtualService[];
}

export interface VirtualService {
  /** The service as ipvsadm names it: `-t 10.0.0.100:80`, `-u …`, `--sctp-service …` or `-f 7`. */
  readonly name: string;
  /** The ipvsadm command that adds the service. */
  readonly line: string;
  readonly servers: readonly RealServer[];
  /** The checks of servers that have none of their own. All must pass. */
  readonly checks: readonly Check[];
  /** Replaces the real servers while too few of them are up. */
  readonly sorry?: SorryServer;
  /** The total weight that must be up. The state changes only when the total passes this by `hysteresis`. */
  readonly quorum: number;
  readonly hysteresis: number;
  /** `quiesce` gives a failed server weight 0, so its connections continue. `remove` deletes it. */
  readonly onDown: 'quiesce' | 'remove';
  /** The period over which a recovered server's weight is raised, or 0. */
  readonly slowStartMs: number;
  /** Whether servers are down until they have passed their checks. */
  readonly isDownAtFirst: boolean;
  /**
   * A directory. A server is drained while it contains a file named after the server's address, with or without the
   * port.
   */
  readonly maintenance?: string;
  /** The servers that the agent's `drain` parameter names; they get no new connections. */
  readonly drained: readonly string[];
  /** A program that is called with `up` or `down`, the service, and the server if there is one. */
  readonly notify?: string;
  readonly hooks: readonly Hook[];
}

/** A `notify-up` or `notify-down` line: a command that runs as written, for one event. */
interface Hook {
  readonly what: 'up' | 'down';
  /** Undefined if the command is for the quorum of the service. */
  readonly server: string | undefined;
  readonly argv: readonly string[];
}

export interface SorryServer {
  readonly address: string;
  /** The ipvsadm options after the address, such as a different forwarding method. */
  readonly options: string;
}

export interface RealServer {
  /** `10.0.0.11:80`. */
  readonly address: string;
  /** The address under which the kernel lists the server. */
  readonly kernelAddress: string;
  readonly line: string;
  readonly weight: number;
  readonly checks: readonly Check[];
}

/** The options that name a service, and the form in which the kernel's table lists them. */
const serviceFlags: ReadonlyMap<string, string> = new Map([
  ['-t', '-t'],
  ['--tcp-service', '-t'],
  ['-u', '-u'],
  ['--udp-service', '-u'],
  ['-f', '-f'],
  ['--fwmark-service', '-f'],
  ['--sctp-service', '--sctp-service'],
]);

/** Separates the values that ipvsadm allows to be attached to their options: `-w3`, `--weight=3`. */
const normalize = (line: string): string =>
  line.startsWith('-') ? line.replaceAll(/(\s--[\w-]+)=|(\s-[wr])(?=[\d[])/gu, '$1$2 ') : line;

type Building<T> = { -readonly [Key in keyof T]: T[Key] extends readonly (infer E)[] ? E[] : T[Key] };
type ServiceBuilding = Omit<Building<VirtualService>, 'servers'> & { servers: Building<RealServer>[] };

/** @throws RulesError for the first invalid line. */
export function parseRules(text: string): Rules {
  const services: ServiceBuilding[] = [];
  const byName = new Map<string, ServiceBuilding>();
  const servers = new Set<string>();
  let latest: { checks: Check[]; address?: string } | undefined;
  let current: ServiceBuilding | undefined;
  const drained: string[] = [];

  for (const [index, raw] of splitStatements(text).entries()) {
    const number = index + 1;
    const line = normalize(raw.trim());
    const [word = '', ...rest] = splitWords(line);
    if (word === '') continue;
    if (word === '-A' || word === '--add-service') {
      const name = serviceName(rest, number);
      if (byName.has(name)) throw new RulesError(number, `the service ${name} is defined twice`);
      current = newService(name, line);
      services.push(current);
      byName.set(name, current);
      latest = current;
    } else if (word === '-a' || word === '--add-server') {
      const name = serviceName(rest, number);
      const service = byName.get(name);
      if (service === undefined) throw new RulesError(number, `the service ${name} has no -A line above its server`);
      const server = newServer(name, rest, line, number);
      if (servers.has(`${name} ${server.kernelAddress}`)) {
        throw new RulesError(number, `${name} already has the server ${server.kernelAddress}`);
      }
      servers.add(`${name} ${server.kernelAddress}`);
      service.servers.push(server);
      current = service;
      latest = server;
    } else if (current === undefined || latest === undefined) {
      throw new RulesError(number, `"${word}" must follow a service (-A …)`);
    } else if (word === 'drain') {
      drained.push(...rest);
    } else if (word === 'check') {
      latest.checks.push(parseCheck(rest, number));
    } else if (word === 'notify-up' || word === 'notify-down') {
      if (rest.length === 0) throw new RulesError(number, `${word} requires a command`);
      current.hooks.push({ what: word === 'notify-up' ? 'up' : 'down', server: latest.address, argv: rest });
    } else {
      applyDirective(current, word, rest, number);
    }
  }
  for (const service of services) requirePorts(service);
  return { services: services.map((service) => ({ ...service, drained })) };
}

/** Whether `names` has the address of a server, with or without its port. */
export const isNamedIn = (names: readonly string[], address: string): boolean =>
  names.includes(address) || names.includes(address.replace(/:\d+$/u, '').replaceAll(/[[\]]/gu, ''));

/** A server's own checks, or else its service's. */
export const checksOf = (service: VirtualService, server: RealServer): readonly Check[] =>
  server.checks.length > 0 ? server.checks : service.checks;

/** Servers of a firewall mark have no port of their own, and a connection needs one. */
function requirePorts(service: ServiceBuilding): void {
  for (const server of service.servers) {
    const hasPort = /^(?:\[.+\]|[^:]+):[1-9]\d*$/u.test(server.address);
    const check = checksOf(service, server).find(
      ({ kind, options }) => (kind === 'tcp' || kind === 'udp') && options['port'] === undefined,
    );
    if (!hasPort && check !== undefined) {
      throw new RulesError(check.line, `${server.address} has no port: add port=NUMBER to the check`);
    }
  }
}

function newService(name: string, line: string): ServiceBuilding {
  return {
    name,
    line,
    servers: [],
    checks: [],
    quorum: 1,
    hysteresis: 0,
    onDown: 'remove',
    slowStartMs: 0,
    isDownAtFirst: false,
    drained: [],
    hooks: [],
  };
}

function newServer(service: string, words: readonly string[], line: string, number: number): Building<RealServer> {
  const address = after(words, '-r', '--real-server');
  if (address === undefined) throw new RulesError(number, 'a real server needs -r ADDRESS');
  const weight = wholeNumber(after(words, '-w', '--weight') ?? '1', number);
  return { address, kernelAddress: kernelAddress(service, address, line), line, weight, checks: [] };
}

function applyDirective(service: ServiceBuilding, word: string, rest: readonly string[], number: number): void {
  const [value = ''] = rest;
  switch (word) {
    case 'sorry':
      if (value === '') throw new RulesError(number, 'sorry needs an address');
      service.sorry = { address: value, options: rest.slice(1).join(' ') };
      break;
    case 'quorum':
      service.quorum = wholeNumber(value, number);
      service.hysteresis = wholeNumber(rest[1]?.replace(/^hysteresis=/u, '') ?? '0', number);
      break;
    case 'on-down':
      if (value !== 'quiesce' && value !== 'remove') throw new RulesError(number, 'on-down must be quiesce or remove');
      service.onDown = value;
      break;
    case 'slow-start':
      service.slowStartMs = milliseconds(value, number);
      break;
    case 'down-at-first':
      service.isDownAtFirst = true;
      break;
    case 'maintenance':
      if (!value.startsWith('/')) throw new RulesError(number, 'maintenance needs the absolute path of a directory');
      service.maintenance = value;
      break;
    case 'notify':
      if (value === '') throw new RulesError(number, 'notify needs a program');
      service.notify = rest.join(' ');
      break;
    default:
      throw new RulesError(
        number,
        `"${word}" is unknown; a statement begins with -A, -a, check, sorry, quorum, on-down, slow-start, down-at-first, maintenance, notify, notify-up or notify-down`,
      );
  }
}

function serviceName(words: readonly string[], number: number): string {
  const index = words.findIndex((word) => serviceFlags.has(word));
  const value = words[index + 1];
  if (index < 0 || value === undefined)
    throw new RulesError(number, 'the service is missing: use -t, -u, --sctp-service or -f');
  const flag = serviceFlags.get(words[index] ?? '');
  return `${flag} ${canonicalEndpoint(value)}${flag === '-f' && words.includes('-6') ? ' -6' : ''}`;
}

function after(words: readonly string[], ...flags: readonly string[]): string | undefined {
  const index = words.findIndex((word) => flags.includes(word));
  return index < 0 ? undefined : words[index + 1];
}

/** The commands to run when a server, or without `server` the service's quorum, goes up or down. */
export function notifyCommands(
  service: VirtualService,
  what: 'up' | 'down',
  server?: string,
): readonly (readonly string[])[] {
  const { notify, name, hooks } = service;
  return [
    ...(notify === undefined ? [] : [[...notify.split(' '), what, name, ...(server === undefined ? [] : [server])]]),
    ...hooks.filter((hook) => hook.what === what && hook.server === server).map(({ argv }) => argv),
  ];
}
