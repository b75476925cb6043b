/** Translates `ldirectord.cf` into a clone of `ocf:systole:ipvs`. It does no I/O. */
import { isIP, isIPv6 } from 'node:net';
import type { TakeoverLevel } from '../../finding.ts';
import { Output } from '../output.ts';
import { type ImportResult, malformed, Report } from '../report.ts';
import {
  addressRange,
  endpoint,
  notes,
  notifyLine,
  type RealServer,
  serverEndpoint,
  serviceLines,
  writeDirectors,
} from '../ruleset.ts';
import { checkLines } from './checks.ts';
import { parse, type Setting, type Virtual } from './syntax.ts';

/** Resolves the names that ldirectord accepts in place of numbers. Each returns undefined for an unknown name. */
export interface Names {
  port(service: string): number | undefined;
  address(host: string): string | undefined;
}

const methods: Readonly<Record<string, string>> = { gate: '-g', masq: '-m', ipip: '-i' };

/** @throws SystoleError `invalid`, with the line, if the file is malformed. */
export function importLdirectord(file: string, text: string, names: Names): ImportResult {
  const report = new Report();
  const { globals, virtuals } = parse(file, text);
  const seen = new Set<string>();
  const services = virtuals.map((virtual) => translate(virtual, seen, names, report));
  for (const section of [globals, ...virtuals.map((one) => one.section)]) {
    for (const setting of section.unused) reportUnused(setting, report);
  }
  report.add('known', virtuals[0]?.header ?? { file, line: 1 }, notes.ipvsadm);

  const output = new Output([]);
  writeDirectors(new Map([['', { services }]]), output);
  return { configuration: output.finish(), findings: report.findings };
}

interface Endpoint {
  readonly hosts: readonly string[];
  readonly port: number | undefined;
}

/** Reads `HOST[->HOST][:PORT]`. */
function readEndpoint(text: string, setting: Setting, names: Names, report: Report): Endpoint {
  const [, first, last, service] = /^(\[[^\]]+\]|[^:]+?)(?:->(\[[^\]]+\]|[^:]+))?(?::([\w-]+))?$/.exec(text) ?? [];
  if (first === undefined)
    throw malformed(setting, `${setting.name}: expected ADDRESS[:PORT], with an IPv6 address in brackets`);
  const resolve = (host: string): string => {
    const plain = host.replaceAll(/[[\]]/g, '');
    if (isIP(plain) !== 0) return plain;
    const address = names.address(plain);
    if (address === undefined)
      throw malformed(setting, `"${plain}" is neither an IP address nor in /etc/hosts; replace it with its address`);
    report.add('different', setting, `${plain} is imported as ${address}, and is not resolved again`);
    return address;
  };
  const port = service === undefined ? undefined : /^\d+$/.test(service) ? Number(service) : names.port(service);
  if (service !== undefined && (port === undefined || port > 65_535)) {
    throw malformed(setting, `"${service}" is neither a port number nor in /etc/services`);
  }
  return { hosts: last === undefined ? [resolve(first)] : addressRange(resolve(first), resolve(last), setting), port };
}

function translate(virtual: Virtual, seen: Set<string>, names: Names, report: Report): readonly string[] {
  const { header, section } = virtual;
  const isMark = /^\d+$/.test(header.value);
  const {
    hosts: [virtualHost = ''],
    port: virtualPort,
  } = isMark ? { hosts: [header.value], port: 0 } : readEndpoint(header.value, header, names, report);
  if (virtualPort === undefined) throw malformed(header, 'expected ADDRESS:PORT or a firewall mark');
  const isUdp =
    (section.choice('protocol', isMark ? ['fwm'] : ['tcp', 'udp']) ?? (virtualPort === 53 ? 'udp' : 'tcp')) === 'udp';
  const service = isMark
    ? `-f ${virtualHost}${header.name === 'virtual6' ? ' -6' : ''}`
    : `${isUdp ? '-u' : '-t'} ${endpoint(virtualHost, undefined)}:${virtualPort}`;
  if (seen.has(service)) throw malformed(header, `the virtual service ${service} is defined twice`);
  seen.add(service);
  report.add(
    'known',
    header,
    isMark
      ? notes.mark(Number(virtualHost))
      : `ldirectord does not manage the address ${virtualHost}; unless something else does, add an ocf:systole:vip resource`,
  );
  if (isUdp) report.add('known', header, notes.udp);

  const isOff = section.get('checktype')?.value.toLowerCase() === 'off';
  const servers = new Map<string, RealServer>();
  for (const real of section.all('real', 'real6')) {
    const { where, method, weight, thresholds, request, receive } = readReal(real);
    const { hosts, port: written = virtualPort } = readEndpoint(where, real, names, report);
    // Only NAT can change the port.
    const port = method === '-m' || isMark ? written : virtualPort;
    for (const host of hosts) {
      const address = serverEndpoint(host, port);
      if (servers.has(address)) throw malformed(real, `the real server ${address} is listed twice`);
      const checks = checkLines(
        virtual,
        { virtualHost, virtualPort, isUdp, host, port: written, request, receive },
        report,
      );
      servers.set(address, {
        options: [`-r ${address} ${method} -w ${isOff ? 0 : weight}`, ...thresholds].join(' '),
        checks: checks.map((line) =>
          port === written || /^check (?:script|ping)| port=/.test(line) ? line : `${line} port=${written}`,
        ),
      });
    }
  }

  const persistence = section.number('persistent') ?? 0;
  const netmask = persistence > 0 ? section.get('netmask') : undefined;
  const scheduler = section.get('scheduler');
  for (const setting of [netmask, scheduler]) {
    if (setting !== undefined && !/^[\w.]+$/.test(setting.value))
      throw malformed(setting, `${setting.name} has an invalid value`);
  }
  const options = [
    `-s ${scheduler?.value ?? 'wrr'}`,
    ...(section.choice('ops', ['yes', 'no']) === 'yes' ? ['-o'] : []),
    ...(persistence > 0 ? [`-p ${persistence}`] : []),
    ...(netmask === undefined ? [] : [`-M ${netmask.value}`]),
  ];
  const quiescent = section.choice('quiescent', ['yes', 'no']);
  const quiesces = quiescent === 'yes';
  if (quiescent === undefined)
    report.add(
      'known',
      header,
      'a failed server is removed, as in ldirectord, whose manual wrongly gives quiescent=yes as the default',
    );
  if (quiesces && persistence > 0) report.add('known', header, notes.persistence);
  const maintenance = section.get('maintenancedir');
  if (maintenance !== undefined) {
    if (!/^\/[^\s";]*$/.test(maintenance.value))
      throw malformed(maintenance, 'maintenancedir must be an absolute path without spaces');
    report.add(
      'known',
      maintenance,
      "files in the maintenance directory must be named after a server's address, not its host name",
    );
  }
  const fallback = section.get(header.name === 'virtual6' || isIPv6(virtualHost) ? 'fallback6' : 'fallback');
  const command = section.get('fallbackcommand');
  const hook = (what: 'up' | 'down', action: string): readonly string[] => {
    if (command === undefined) return [];
    const args = [action, endpoint(virtualHost, virtualPort), isMark ? 'fwm' : isUdp ? 'udp' : 'tcp'];
    return notifyLine(what, [...command.value.split(/\s+/), ...args], command, report);
  };
  const directives = [
    ...(quiesces ? ['on-down quiesce'] : []),
    ...(fallback === undefined || isOff ? [] : [sorryLine(fallback, virtualPort, names, report)]),
    ...(maintenance === undefined ? [] : [`maintenance ${maintenance.value}`]),
    ...hook('down', 'start'),
    ...hook('up', 'stop'),
  ];
  return serviceLines(service, options, directives, [...servers.values()]);
}

/** Reads `ADDRESS METHOD [WEIGHT] ["REQUEST", "RECEIVE"] [l:LOWER] [u:UPPER]`. */
function readReal(real: Setting) {
  const thresholds: string[] = [];
  const rest = real.value.replaceAll(/\s+"?<?([lu]):(\d+)>?"?(?=\s|$)/g, (_whole, bound: string, count: string) => {
    thresholds.push(`${bound === 'l' ? '-y' : '-x'} ${count}`);
    return '';
  });
  const [, where, method = 'gate', weight = '1', request, receive] =
    /^(\S+)(?:\s+(gate|masq|ipip))?(?:\s+(\d{1,9}))?(?:\s+"(.*?)"[\s,]+"(.*)")?$/.exec(rest) ?? [];
  if (where === undefined)
    throw malformed(real, 'expected real = ADDRESS[:PORT] gate|masq|ipip [WEIGHT] ["REQUEST", "RECEIVE"]');
  return { where, method: methods[method] ?? '-g', weight, thresholds, request, receive };
}

function sorryLine(fallback: Setting, virtualPort: number, names: Names, report: Report): string {
  const [where = '', method = 'gate', ...rest] = fallback.value.split(/\s+/);
  if (!Object.hasOwn(methods, method) || !/^\d*$/.test(rest.join(' ')))
    throw malformed(fallback, 'expected fallback = ADDRESS[:PORT] [gate|masq|ipip]');
  const {
    hosts: [host = ''],
    port = virtualPort,
  } = readEndpoint(where, fallback, names, report);
  return `sorry ${serverEndpoint(host, port)} ${methods[method]}`;
}

/** The first row whose pattern matches the name applies. The text follows the name. */
const explanations: readonly (readonly [names: RegExp, head: TakeoverLevel, text: string])[] = [
  [
    /^(?:passwd|secret)$/,
    'different',
    'is not imported, so the check does not log in; the ftp, imap and pop checks accept user= and password=',
  ],
  [/^execute$/, 'lost', 'is not followed; import that configuration separately'],
  [
    /^emailalert$/,
    'different',
    'is not imported; a failed server makes the resource degraded. For email, add an alert with systole:mail',
  ],
  [/^(?:emailalert\w+|smtp|servicename|comment)$/, 'known', 'only concerns email alerts, which are not imported'],
  [
    /^(?:autoreload|callback)$/,
    'known',
    'is not needed: the cluster distributes the rules, and reloads them when they change',
  ],
  [/^(?:logfile|monitorfile|supervised|fork)$/, 'known', 'only concerns the ldirectord process, and is not needed'],
  [
    /^(?:cleanstop|readdquiescent)$/,
    'different',
    'is not supported: a stop removes the rules, and the monitor reports manual changes',
  ],
  [
    /^(?:service|request|receive|login|database|virtualhost|httpmethod|netmask|fallback6?|check(?:count|command|port|type|interval|timeout)|negotiatetimeout|failurecount)$/,
    'known',
    'has no effect here, as in ldirectord',
  ],
];

/** Findings name only the setting, because its value may be a password. */
function reportUnused(setting: Setting, report: Report): void {
  const row = explanations.find(([pattern]) => pattern.test(setting.name));
  if (row === undefined) throw malformed(setting, `${setting.name} is not an ldirectord setting`);
  report.add(row[1], setting, `${setting.name} ${row[2]}`);
}
