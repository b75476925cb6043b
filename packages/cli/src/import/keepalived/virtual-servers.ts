/** Translates `virtual_server` blocks into the parameters of `ocf:systole:ipvs` and `ocf:systole:ipvs-sync`. */
import { isIPv6 } from 'node:net';
import type { Parameters } from '../output.ts';
import { malformed } from '../report.ts';
import { addressRange, endpoint, notes, notifyLine, type RealServer, rulesetText, serviceLines } from '../ruleset.ts';
import { commandWords, scriptUser, userAfter } from './scripts.ts';
import { checkKeywords, checkLines, innermost } from './server-checks.ts';
import type { Directive } from './syntax.ts';
import type { Definitions } from './trackers.ts';

const protocols: Readonly<Record<string, string>> = { TCP: '-t', UDP: '-u', SCTP: '--sctp-service' };
const methods: Readonly<Record<string, string>> = { NAT: '-m', DR: '-g', TUN: '-i' };
const schedulerFlags = ['flag-1', 'flag-2', 'flag-3', 'sh-fallback', 'sh-port', 'mh-fallback', 'mh-port'];
const valueMax = 2 ** 31 - 1;

interface Service {
  /** The arguments that identify the service to `ipvsadm`. */
  readonly name: string;
  readonly port: number;
}

/** @returns undefined if the node has no virtual servers. */
export function ipvsParameters(definitions: Definitions): Parameters | undefined {
  const seen = new Set<string>();
  const blocks = definitions.root.all('virtual_server');
  const lines = blocks.flatMap((block) =>
    servicesOf(block, definitions.root).flatMap((service) => {
      if (seen.has(service.name)) throw malformed(block, `the virtual server ${service.name} is defined twice`);
      seen.add(service.name);
      return translate(block, service, definitions);
    }),
  );
  const [first] = blocks;
  if (first === undefined || lines.length === 0) return undefined;
  first.report.add('known', first, notes.ipvsadm);
  const timeouts = definitions.globals.get('lvs_timeouts');
  return {
    timeouts:
      timeouts && ['tcp', 'tcpfin', 'udp'].map((name) => timeouts.toNumber(timeouts.after(name) ?? '0')).join(' '),
    rules: rulesetText(lines),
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

function choice(directive: Directive, choices: Readonly<Record<string, string>>): string {
  const chosen = choices[directive.value.toUpperCase()];
  if (chosen === undefined)
    throw malformed(directive, `${directive.keyword} must be one of ${Object.keys(choices).join(', ')}`);
  return chosen;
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
  const protocol = block.get('protocol');
  const flag = protocol === undefined ? '-t' : choice(protocol, protocols);
  if (flag === '-u') block.report.add('known', block, notes.udp);
  const family = block.get('ip_family')?.value;
  const expand = (source: Directive, [first = '', second, third]: readonly string[]): readonly Service[] => {
    if (first === 'fwmark') {
      const mark = source.toNumber(second);
      source.report.add('known', source, notes.mark(mark));
      const server = block.children.find(({ keyword }) => keyword === 'real_server')?.value ?? '';
      const isVersion6 = (third ?? family ?? (isIPv6(server) ? 'inet6' : 'inet')) === 'inet6';
      return [{ name: `-f ${mark}${isVersion6 ? ' -6' : ''}`, port: 0 }];
    }
    const [start = '', end] = first.split('-');
    const port = portOf(source, second) ?? 0;
    const addresses =
      end === undefined ? [source.toAddress(start)] : addressRange(source.toAddress(start), end, source);
    return addresses.map((address) => ({ name: `${flag} ${endpoint(address, port)}${port === 0 ? ':0' : ''}`, port }));
  };
  if (block.value !== 'group') return expand(block, block.args);
  const group = root.children.find(
    ({ keyword, args }) => keyword === 'virtual_server_group' && args[0] === block.args[1],
  );
  if (group === undefined) throw malformed(block, `virtual_server_group ${block.args[1] ?? ''} is not defined`);
  group.isUsed = true;
  return group.all().flatMap((entry) => expand(entry, entry.words));
}

function methodOf(directive: Directive | undefined): string | undefined {
  if (directive === undefined) return undefined;
  const type = directive.after('type');
  const port = directive.after('port');
  return [
    choice(directive, methods),
    ...(type === undefined ? [] : ['--tun-type', type]),
    ...(port === undefined ? [] : ['--tun-port', port]),
    ...directive.args.filter((word) => /^(?:no|rem)?csum$/.test(word)).map((word) => `--tun-${word}`),
  ].join(' ');
}

const option = (flag: string, value: string | number | undefined): readonly string[] =>
  value === undefined || value === '' ? [] : [`${flag} ${value}`];

function translate(block: Directive, service: Service, definitions: Definitions): readonly string[] {
  const method = methodOf(block.get('lvs_method', 'lb_kind')) ?? '-m';
  const persistence = block.get('persistence_timeout');
  const granularity = plainValue(block.get('persistence_granularity'));
  const timeout = persistence?.toNumber(persistence.args[0] ?? '360') ?? (granularity === undefined ? 0 : 360);
  const options = [
    `-s ${plainValue(block.get('lvs_sched', 'lb_algo')) ?? 'wlc'}`,
    ...option('-b', schedulerFlags.filter((flag) => block.flag(flag)).join(',')),
    ...(block.flag('ops') === true ? ['-o'] : []),
    ...(timeout > 0 ? [`-p ${timeout}`, ...option('-M', granularity)] : []),
    ...option('--pe', plainValue(block.get('persistence_engine'))),
  ];
  const blocks = block.all('real_server');
  const servers = new Map<string, RealServer>();
  for (const server of blocks) {
    const port = portOf(server, server.args[1]) || service.port;
    const address = endpoint(server.toAddress(server.value), port);
    const settings = [
      `-r ${address}`,
      methodOf(server.get('lvs_method', 'lb_kind')) ?? method,
      `-w ${server.integer('weight', 0, valueMax) ?? 1}`,
      ...option('-x', server.integer('uthreshold', 0, valueMax)),
      ...option('-y', server.integer('lthreshold', 0, valueMax)),
    ];
    const checks = server
      .all(...checkKeywords)
      .flatMap((check) => checkLines(check, [server, block], port !== 0, definitions));
    const hooks = notifyLines(server, 'notify', definitions);
    if (servers.has(address))
      server.report.add('known', server, `the real server ${address} is repeated, and is ignored, as in keepalived`);
    else servers.set(address, { options: settings.join(' '), checks, directives: hooks });
  }
  const quiesces = serviceFlag(
    'inhibit_on_failure',
    block,
    blocks.map((server) => [server]),
  );
  if (quiesces && timeout > 0) block.report.add('known', block, notes.persistence);
  const checks = blocks.flatMap((server) => server.all(...checkKeywords).map((check) => [check, server]));
  const quorum = block.integer('quorum', 1, valueMax) ?? 1;
  const hysteresis = block.integer('hysteresis', 0, valueMax) ?? 0;
  const sorry = block.get('sorry_server');
  const directives = [
    ...(quiesces ? ['on-down quiesce'] : []),
    ...(serviceFlag('alpha', block, checks) ? ['down-at-first'] : []),
    ...(quorum > 1 || hysteresis > 0 ? [`quorum ${quorum} hysteresis=${hysteresis}`] : []),
    ...(sorry === undefined
      ? []
      : [
          `sorry ${endpoint(sorry.toAddress(sorry.value), portOf(sorry, sorry.args[1]) || service.port)} ${methodOf(block.get('sorry_server_lvs_method')) ?? method}`,
        ]),
    ...notifyLines(block, 'quorum', definitions),
  ];
  return serviceLines(service.name, options, directives, [...servers.values()]);
}

function notifyLines(block: Directive, prefix: 'notify' | 'quorum', { globals }: Definitions): readonly string[] {
  return (['up', 'down'] as const).flatMap((what) => {
    const script = block.get(`${prefix}_${what}`);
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
  const inherited = block.flag(keyword) ?? false;
  const values = new Set(members.map((levels) => innermost(levels, (level) => level.flag(keyword)) ?? inherited));
  if (values.size > 1)
    block.report.add('different', block, `${keyword} is set for only some real servers; the import applies it to all`);
  return values.has(true);
}
