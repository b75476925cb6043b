/** Translates ldirectord's `checktype` and `service` into `check` lines. */
import { isIP } from 'node:net';
import { duration, type Parameters } from '../output.ts';
import { malformed, type Report } from '../report.ts';
import { checkLine, escapePattern } from '../ruleset.ts';
import type { Virtual } from './syntax.ts';

/** The service that ldirectord assumes for a port. */
const servicesByPort: Readonly<Record<number, string>> = {
  21: 'ftp',
  25: 'smtp',
  53: 'dns',
  80: 'http',
  110: 'pop',
  119: 'nntp',
  143: 'imap',
  389: 'ldap',
  443: 'https',
  587: 'submission',
  636: 'ldaps',
  993: 'imaps',
  995: 'pops',
  1521: 'oracle',
  1812: 'radius',
  3128: 'http_proxy',
  3306: 'mysql',
  5060: 'sip',
  5432: 'pgsql',
};

const services = [...Object.values(servicesByPort), 'simpletcp', 'none'];

export interface Target {
  /** The virtual address or firewall mark. */
  readonly virtualHost: string;
  readonly virtualPort: number;
  readonly isUdp: boolean;
  readonly host: string;
  readonly port: number;
  /** The server's own request and expected response. */
  readonly request: string | undefined;
  readonly receive: string | undefined;
}

type Check = readonly [kind: string, options: Parameters];

export function checkLines(virtual: Virtual, target: Target, report: Report): readonly string[] {
  const { header, section } = virtual;
  const setting = section.get('checktype');
  const type = setting?.value.toLowerCase() ?? 'negotiate';
  const interval = section.number('checkinterval') || 10;
  const [connectTimeout, negotiateTimeout] = [section.number('checktimeout'), section.number('negotiatetimeout')];
  const down = (section.number('failurecount') || 1) * (type === 'ping' ? section.number('checkcount') || 1 : 1);
  const port = section.number('checkport');
  const line = (check: Check | undefined, timeout: number, every = interval): readonly string[] => {
    if (check === undefined) return [];
    const [kind, options] = check;
    const hasPort = kind !== 'script' && kind !== 'ping';
    if ((kind === 'tcp' || kind === 'udp') && !(port ?? target.port)) {
      throw malformed(header, 'the real servers have no port to check; add checkport');
    }
    const timing = { every: duration(every), timeout: duration(timeout), down: String(down) };
    return checkLine(
      kind,
      { port: hasPort ? port?.toString() : undefined, ...options, ...timing },
      setting ?? header,
      report,
    );
  };
  const simple = (check: Check): readonly string[] => line(check, connectTimeout || negotiateTimeout || 5);
  const connect = (): readonly string[] => simple([target.isUdp ? 'ping' : 'tcp', {}]);
  const negotiate = (every: number): readonly string[] =>
    line(negotiation(virtual, target, report), negotiateTimeout || connectTimeout || 30, every);

  if (/^\d{1,6}$/.test(type)) return [...connect(), ...negotiate(interval * (Number(type) + 1))];
  switch (type) {
    case 'on':
    case 'off':
      return [];
    case 'ping':
      return simple(['ping', {}]);
    case 'connect':
      return connect();
    case 'negotiate':
      return negotiate(interval);
    case 'external':
    case 'external-perl': {
      const command = section.get('checkcommand')?.value ?? '/bin/true';
      const args = `${target.virtualHost} ${target.virtualPort} ${target.host} ${port ?? target.port}`;
      return simple([
        'script',
        { run: `${type === 'external' ? '' : 'perl '}${command} ${args}`, arguments: 'no', weighted: 'no' },
      ]);
    }
    default:
      throw malformed(
        setting ?? header,
        'checktype must be connect, external, external-perl, negotiate, off, on, ping or a number',
      );
  }
}

function negotiation({ header, section }: Virtual, target: Target, report: Report): Check | undefined {
  const service = section.choice('service', services) ?? servicesByPort[target.virtualPort] ?? 'none';
  const place = section.get('service') ?? header;
  const text = (name: 'request' | 'receive'): string | undefined => {
    const shared = section.get(name)?.value;
    return (target[name] ?? shared) || undefined;
  };
  const pattern = (): string | undefined => {
    const receive = text('receive');
    return receive === undefined ? undefined : escapePattern(receive);
  };
  switch (service) {
    case 'none':
      report.add('known', place, 'the real servers are not checked, as in ldirectord, because the service is "none"');
      return undefined;
    case 'http':
    case 'https':
    case 'http_proxy': {
      const request = text('request') ?? '/';
      const url = service !== 'http_proxy' && /^https?:\/\//.test(request) ? URL.parse(request) : null;
      if (url !== null && isIP(url.hostname) === 0) {
        report.add(
          'different',
          place,
          `the request goes to the real server with the Host header ${url.host}, not to that host`,
        );
      }
      const path = url === null ? request : `${url.pathname}${url.search}`;
      const options = {
        path: (service === 'http_proxy' ? path : path.replace(/^\/?/, '/')).replaceAll(';', '%3B'),
        method: section.choice('httpmethod', ['get', 'head']) === 'head' ? 'HEAD' : undefined,
        host: section.get('virtualhost')?.value ?? url?.host,
        contains: pattern(),
        ...(url !== null && isIP(url.hostname) !== 0
          ? { address: url.hostname, port: url.port || (url.protocol === 'https:' ? '443' : '80') }
          : {}),
      };
      report.add('known', place, 'HTTP checks require a 2xx status, and do not follow redirects');
      return [service === 'https' ? 'https' : 'http', options];
    }
    case 'dns': {
      const name = text('request');
      const isReverse = isIP(name ?? '') === 4;
      const question = isReverse ? `${name?.split('.').toReversed().join('.')}.in-addr.arpa` : name;
      return [
        'dns',
        { name: question, type: isReverse ? 'PTR' : name === undefined ? undefined : 'A', expect: pattern() },
      ];
    }
    case 'simpletcp':
      return [
        target.isUdp ? 'udp' : 'tcp',
        { send: text('request')?.replaceAll(/[";]/g, escapePattern), expect: pattern() },
      ];
    case 'oracle':
    case 'radius':
      report.add(
        'lost',
        place,
        `there is no ${service} check, so only ${target.isUdp ? 'a ping' : 'the connection'} is tested; use a script check`,
      );
      return [target.isUdp ? 'ping' : 'tcp', {}];
    case 'sip':
      return ['sip', { user: section.get('login')?.value }];
    default: {
      for (const omitted of section.all('login', 'database', 'request', 'receive')) {
        report.add(
          'different',
          omitted,
          `${omitted.name} is not imported: the ${service} check only tests that the server responds; use a script check to log in or run a query`,
        );
      }
      return [service, {}];
    }
  }
}
