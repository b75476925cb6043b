/** Translates `virtual_server` blocks into the parameters of `ocf:systole:ipvs` and `ocf:systole:ipvs-sync`. */
import { isIPv6 } from 'node:net';
import type { Parameters } from '../output.ts';
import { malformed } from '../report.ts';
import {
  addressRange,
  endpoint,
  notes,
  notifyLine,
  prefixRange,
  type RealServer,
  serverEndpoint,
  serviceLines,
} from '../ruleset.ts';
import { commandWords, scriptUser, userAfter } from './scripts.ts';
import { checkKeywords, checkLines, innermost, type ServerPorts } from './server-checks.ts';
import type { Directive } from './syntax.ts';
import type { Definitions } from './trackers.ts';

const protocols: Readonly<Record<string, string>> = { TCP: '-t', UDP: '-u', SCTP: '--sctp-service' };
const methods: Readonly<Record<string, string>> = { NAT: '-m', DR: '-g', TUN: '-i' };
const schedulers = new Set('rr wrr lc wlc lblc sh mh dh fo ovf lblcr sed nq twos'.split(' '));
const schedulerFlags = ['flag-1', 'flag-2', 'flag-3', 'sh-fallback', 'sh-port', 'mh-fallback', 'mh-port'];
/** In seconds. */
const defaultPersistence = 360;
const persistenceMax = 31 * 86_400;
const valueMax = 2 ** 31 - 1;

interface Service {
  /** The arguments that identify the service to `ipvsadm`. */
  readonly name: string;
  readonly port: number;
  readonly isMark: boolean;
  readonly isVersion6: boolean;
}

interface Translation {
  readonly options: readonly string[];
  readonly directives: readonly string[];
  /** By their address in the kernel. */
  readonly servers: ReadonlyMap<string, RealServer>;
}

export interface VirtualServers {
  /** The lines of each service. */
  readonly services: readonly (readonly string[])[];
  readonly timeouts: string | undefined;
}

/** @returns undefined if the node has no virtual servers. */
export function readVirtualServers(definitions: Definitions): VirtualServers | undefined {
  const services = new Map<string, Translation>();
  const blocks = definitions.root.all('virtual_server');
  for (const block of blocks) {
    const members = servicesOf(block, definitions.root);
    for (const service of members) {
      const translation = translate(block, service, members, definitions);
      const earlier = services.get(service.name);
      if (translation.servers.size === 0) block.ignore('it has no real server');
      else if (earlier === undefined) services.set(service.name, translation);
      else {
        block.report.add(
          'different',
          block,
          `${service.name} is defined twice; as in keepalived, it gets the real servers of both blocks, but all other settings of the first apply to them`,
        );
        const added = [...translation.servers].filter(([address]) => !earlier.servers.has(address));
        services.set(service.name, { ...earlier, servers: new Map([...earlier.servers, ...added]) });
      }
    }
  }
  const [first] = blocks;
  if (first === undefined || services.size === 0) return undefined;
  first.report.add('known', first, notes.ipvsadm);
  const timeouts = definitions.globals.get('lvs_timeouts');
  return {
    timeouts:
      timeouts && ['tcp', 'tcpfin', 'udp'].map((name) => timeouts.toNumber(timeouts.after(name) ?? '0')).join(' '),
    services: [...services].map(([name, { options, directives, servers }]) =>
      serviceLines(name, options, directives, [...servers.values()]),
    ),
  };
}

export function syncParameters(
  { globals }: Definitions,
  routerIdOf: (instance: string) => string | undefined,
): Parameters | undefined {
  const daemon = globals.get('lvs_sync_daemon');
  if (daemon === undefined) return undefined;
  const [, second = '', third = ''] = daemon.args;
  return {
    interface: daemon.value,
    syncid:
      daemon.after('id') ??
      (/^\d+$/.test(third) && second !== 'inst' && routerIdOf(second) !== undefined
        ? third
        : routerIdOf(daemon.after('inst') ?? second)),
    ...Object.fromEntries(['group', 'port', 'ttl', 'maxlen'].map((name) => [name, daemon.after(name)])),
  };
}

/** A value that is passed to `ipvsadm` unchanged. */
function plainValue(directive: Directive | undefined): string | undefined {
  if (directive === undefined || /^[\w.]+$/.test(directive.value)) return directive?.value;
  throw malformed(directive, `${directive.keyword} has an invalid value`);
}

function portOf(directive: Directive, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (!/^\d+$/.test(text) || Number(text) > 65_535) throw malformed(directive, `"${text}" is not a port number`);
  return Number(text);
}

function servicesOf(block: Directive, root: Directive): readonly Service[] {
  const protocol = block.accepted(
    ['protocol'],
    (one) => protocols[one.value.toUpperCase()] ?? one.ignore('it must be TCP, UDP or SCTP'),
  );
  const flag = protocol ?? '-u';
  const family = block.get('ip_family')?.value;
  const expand = (source: Directive, [first = '', second, third]: readonly string[]): readonly Service[] => {
    if (first === 'fwmark') {
      const mark = source.toNumber(second);
      source.report.add('known', source, notes.mark(mark));
      const server = block.children.find(({ keyword }) => keyword === 'real_server')?.value ?? '';
      const isVersion6 = (third ?? family ?? (isIPv6(server) ? 'inet6' : 'inet')) === 'inet6';
      return [{ name: `-f ${mark}${isVersion6 ? ' -6' : ''}`, port: 0, isMark: true, isVersion6 }];
    }
    if (protocol === undefined)
      block.report.add('known', block, 'without "protocol TCP", this is a UDP service, as in keepalived');
    if (flag === '-u') block.report.add('known', block, notes.udp);
    const port = portOf(source, second) ?? 0;
    return addressesOf(source, first).map((address) => ({
      name: `${flag} ${endpoint(address, port)}${port === 0 ? ':0' : ''}`,
      port,
      isMark: false,
      isVersion6: isIPv6(address),
    }));
  };
  if (block.value !== 'group') return expand(block, block.args);
  const group = root.children.find(
    ({ keyword, args }) => keyword === 'virtual_server_group' && args[0] === block.args[1],
  );
  if (group === undefined) throw malformed(block, `virtual_server_group ${block.args[1] ?? ''} is not defined`);
  group.isUsed = true;
  return group.all().flatMap((entry) => expand(entry, entry.words));
}

/** Expands `ADDRESS`, `ADDRESS-LAST` or `ADDRESS/PREFIX`. Only the entries of a group can be ranges. */
function addressesOf(source: Directive, text: string): readonly string[] {
  const [, start = '', separator, end = ''] = /^([^/-]*)([/-])?(.*)$/.exec(text) ?? [];
  const first = source.toAddress(start);
  if (separator === undefined) return [first];
  if (source.keyword === 'virtual_server') {
    source.report.add('known', source, `only ${first} is used, as in keepalived; a range needs a virtual_server_group`);
    return [first];
  }
  const all = separator === '-' ? addressRange(first, end, source) : prefixRange(first, source.toNumber(end), source);
  if (all.length === 0) source.ignore('the address is not the first of its prefix');
  return all.map((address) => source.toAddress(address));
}

function methodOf(directive: Directive): string | undefined {
  const method = Object.hasOwn(methods, directive.value) ? methods[directive.value] : undefined;
  if (method === undefined)
    return directive.ignore('it must be NAT, DR or TUN in capital letters, and the default is NAT');
  if (method !== '-i') return method;
  const [type, port] = [directive.after('type'), directive.after('port')];
  const checksum = directive.args.findLast((word) => /^(?:no|rem)?csum$/.test(word));
  const checksums = { ipip: ['nocsum'], gre: ['nocsum', 'csum'], gue: ['nocsum', 'csum', 'remcsum'] }[type ?? 'ipip'];
  if (checksums?.includes(checksum ?? 'nocsum') !== true || (type === 'gue') !== (port !== undefined)) {
    directive.report.add('known', directive, 'the tunnel options are invalid, so IP-in-IP is used, as in keepalived');
    return method;
  }
  if (type === undefined || type === 'ipip') return method;
  const options = [
    ...option('--tun-port', portOf(directive, port)),
    ...(checksum === undefined ? [] : [`--tun-${checksum}`]),
  ];
  return [method, '--tun-type', type, ...options].join(' ');
}

/** The last valid value of a setting above `later`, because keepalived reads a block from top to bottom. */
const settingAbove = <T>(
  block: Directive,
  later: Directive,
  keywords: readonly string[],
  read: (directive: Directive) => T | undefined,
): T | undefined =>
  block.children
    .slice(0, block.children.indexOf(later))
    .filter(({ keyword }) => keywords.includes(keyword))
    .map(read)
    .findLast((value) => value !== undefined);

const methodKeywords = ['lvs_method', 'lb_kind'];
const schedulerKeywords = ['lvs_sched', 'lb_algo'];

const schedulerOf = (directive: Directive): string | undefined =>
  schedulers.has(directive.value)
    ? directive.value
    : directive.ignore(`it does not know the scheduler "${directive.value}", and the default is wlc`);

const option = (flag: string, value: string | number | undefined): readonly string[] =>
  value === undefined || value === '' ? [] : [`${flag} ${value}`];

/** The options of `ipvsadm -A`. `members` are all services of the block. */
function serviceOptions(block: Directive, service: Service, members: readonly Service[]): readonly string[] {
  const scheduler = block.accepted(schedulerKeywords, schedulerOf) ?? 'wlc';
  const flags = block.all(...schedulerFlags).flatMap((flag) => {
    const [family = '', name = ''] = flag.keyword.split('-');
    if (family !== 'flag' && settingAbove(block, flag, schedulerKeywords, schedulerOf) !== family)
      return flag.ignore(`it must follow "lvs_sched ${family}"`) ?? [];
    return family === scheduler ? flag.keyword : `flag-${{ fallback: 1, port: 2 }[name] ?? name}`;
  });
  const [ops] = block.all('ops');
  const allowsOps = members.every(({ isMark }) => isMark) || members.some(({ name }) => name.startsWith('-u '));
  if (!allowsOps) ops?.ignore('it requires UDP');
  const granularity = plainValue(block.get('persistence_granularity'));
  const written = block.accepted(['persistence_timeout'], (one) => {
    const seconds = Math.trunc(one.toNumber(one.args[0] ?? String(defaultPersistence)));
    return seconds >= 1 && seconds <= persistenceMax ? seconds : one.ignore(`it must be from 1 to ${persistenceMax}`);
  });
  const hasNoPort = members.some(({ port, isMark }) => port === 0 && !isMark);
  if (hasNoPort && written === undefined)
    block.report.add('known', block, 'a service without a port is persistent, as in keepalived');
  const timeout = written ?? (hasNoPort || granularity !== undefined ? defaultPersistence : undefined);
  const isGroup = block.value === 'group';
  if (isGroup) block.get('persistence_granularity')?.ignore('it does not apply to a virtual_server_group');
  const hasMask = !isGroup && granularity?.includes('.') !== service.isVersion6;
  return [
    `-s ${scheduler}`,
    ...option('-b', [...new Set(flags)].join(',')),
    ...(ops !== undefined && allowsOps ? ['-o'] : []),
    ...option('-p', timeout),
    ...option('-M', hasMask ? granularity : undefined),
    ...option('--pe', plainValue(block.get('persistence_engine'))),
  ];
}

/** A real or sorry server's address in the kernel. Only NAT can change the port. */
function placeOf(server: Directive, service: Service, method: string): ServerPorts & { readonly address: string } {
  const written = portOf(server, server.args[1]) ?? 0;
  const loaded = method === '-m' ? written || service.port : service.port;
  if (written !== 0 && written !== loaded) {
    const text = `only NAT can change the port, so traffic does not go to port ${written}, as in keepalived; checks do`;
    server.report.add('known', server, text);
  }
  return { written, loaded, address: serverEndpoint(server.toAddress(server.value), loaded) };
}

/** Only a tunnel can lead to a server of the other address family. */
const isReachable = (server: Directive, service: Service, method: string | undefined): boolean =>
  isIPv6(server.value) === service.isVersion6 ||
  method?.startsWith('-i') === true ||
  (server.ignore('its address family differs from that of the service') ?? false);

function translate(
  block: Directive,
  service: Service,
  members: readonly Service[],
  definitions: Definitions,
): Translation {
  const options = serviceOptions(block, service, members);
  const defaultMethod = block.accepted(methodKeywords, methodOf) ?? '-m';
  const defaultWeight = block.integer('weight', 1, valueMax) ?? 1;
  const blocks = block.all('real_server');
  const servers = new Map<string, RealServer>();
  let totalWeight = 0;
  for (const server of blocks) {
    const own = server.accepted(['lvs_method'], methodOf) ?? settingAbove(block, server, methodKeywords, methodOf);
    const method = own ?? defaultMethod;
    const { address, ...ports } = placeOf(server, service, method);
    const weight = server.integer('weight', 0, valueMax) ?? defaultWeight;
    const settings = [
      `-r ${address}`,
      method,
      `-w ${weight}`,
      ...option('-x', server.integer('uthreshold', 0, valueMax)),
      ...option('-y', server.integer('lthreshold', 0, valueMax)),
    ];
    const checks = server
      .all(...checkKeywords)
      .flatMap((check) => checkLines(check, [server, block], ports, definitions));
    const hooks = notifyLines(server, 'notify', definitions);
    if (servers.has(address))
      server.report.add('known', server, `the real server ${address} is repeated, and is ignored, as in keepalived`);
    else if (isReachable(server, service, own)) {
      servers.set(address, { options: settings.join(' '), checks, directives: hooks });
      totalWeight += weight;
    }
  }
  const quiesces = serviceFlag(
    'inhibit_on_failure',
    block,
    blocks.map((server) => [server]),
  );
  if (quiesces && options.some((one) => one.startsWith('-p '))) block.report.add('known', block, notes.persistence);
  const checks = blocks.flatMap((server) => server.all(...checkKeywords).map((check) => [check, server]));
  const directives = [
    ...(quiesces ? ['on-down quiesce'] : []),
    ...(serviceFlag('alpha', block, checks) ? ['down-at-first'] : []),
    ...quorumLines(block, totalWeight),
    ...sorryLines(block, service, defaultMethod),
    ...notifyLines(block, 'quorum', definitions),
  ];
  return { options, directives, servers };
}

function quorumLines(block: Directive, totalWeight: number): readonly string[] {
  const written = [block.integer('quorum', 1, valueMax) ?? 1, block.integer('hysteresis', 0, valueMax) ?? 0] as const;
  const quorum = Math.max(1, Math.min(written[0], totalWeight));
  const hysteresis = Math.min(written[1], quorum - 1);
  if (quorum !== written[0] || hysteresis !== written[1]) {
    const text = `the quorum is ${quorum} with a hysteresis of ${hysteresis}, as in keepalived, which limits it to the total weight`;
    block.report.add('known', block, text);
  }
  return quorum > 1 ? [`quorum ${quorum} hysteresis=${hysteresis}`] : [];
}

function sorryLines(block: Directive, service: Service, defaultMethod: string): readonly string[] {
  const sorry = block.get('sorry_server');
  if (sorry === undefined) return [];
  const own = block.accepted(['sorry_server_lvs_method'], (one) =>
    block.children.indexOf(one) > block.children.indexOf(sorry)
      ? methodOf(one)
      : one.ignore('it must follow sorry_server'),
  );
  const method = own ?? defaultMethod;
  return isReachable(sorry, service, own) ? [`sorry ${placeOf(sorry, service, method).address} ${method}`] : [];
}

function notifyLines(block: Directive, prefix: 'notify' | 'quorum', { globals }: Definitions): readonly string[] {
  return (['up', 'down'] as const).flatMap((what) => {
    const script = block.first(`${prefix}_${what}`);
    if (script === undefined) return [];
    const user = scriptUser(script, userAfter(script), globals);
    return notifyLine(
      what,
      [...(user === undefined ? [] : ['runuser', '-u', user, '--']), ...commandWords(script)],
      script,
      script.report,
    );
  });
}

/** Reads a switch that keepalived allows per server or check, but that a ruleset has only per service. */
function serviceFlag(keyword: string, block: Directive, members: readonly (readonly Directive[])[]): boolean {
  // In a virtual_server, keepalived does not read the argument.
  const inherited = block.all(keyword).length > 0;
  const values = new Set(members.map((levels) => innermost(levels, (level) => level.flag(keyword)) ?? inherited));
  if (values.size > 1)
    block.report.add('different', block, `${keyword} is set for only some real servers; the import applies it to all`);
  return values.has(true);
}
