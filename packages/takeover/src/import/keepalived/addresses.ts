/** Translates the addresses of VRRP instances into the parameters of `ocf:systole:vip`. */
import { isIPv6 } from 'node:net';
import type { Parameters } from '../output.ts';
import { malformed } from '../report.ts';
import type { Directive } from './syntax.ts';

export interface Address {
  readonly source: Directive;
  readonly ip: string;
  readonly prefix: number;
  readonly nic: string | undefined;
  readonly label: string | undefined;
  /** The node must not use the address as the source of its own connections. */
  readonly isDeprecated: boolean;
}

const optionsWithValue = new Set(['dev', 'label', 'brd', 'broadcast', 'scope', 'peer', 'preferred_lft', 'track_group']);

export function readAddress(source: Directive, defaultNic: string | undefined): Address {
  const [text = '', length, extra] = source.keyword.split('/');
  const ip = source.toAddress(text);
  const longest = isIPv6(ip) ? 128 : 32;
  const prefix = Number(length ?? longest);
  if (extra !== undefined || !/^\d+$/.test(length ?? '0') || prefix > longest) {
    throw malformed(source, `"${source.keyword}" has an invalid prefix length; expected 0 to ${longest}`);
  }
  const nic = source.after('dev') ?? defaultNic;
  reportOptions(source);
  const lifetime = source.after('preferred_lft');
  const isDeprecated = lifetime === undefined ? prefix === 128 : lifetime === '0';
  return { source, ip, prefix, nic, label: readLabel(source, nic, longest === 32), isDeprecated };
}

function readLabel(source: Directive, nic: string | undefined, isVersion4: boolean): string | undefined {
  const label = source.after('label');
  if (label === undefined || label === nic) return undefined;
  if (isVersion4 && label.startsWith(`${nic}:`) && /^[\w.:-]{1,15}$/.test(label)) return label;
  source.report.add(
    'different',
    source,
    `the label ${label} is omitted; a label requires IPv4, must begin with "${nic}:" and can have 15 characters`,
  );
  return undefined;
}

function reportOptions(source: Directive): void {
  const { args, report } = source;
  for (let index = 0; index < args.length; index += 1) {
    const option = args[index] ?? '';
    if (optionsWithValue.has(option)) index += 1;
    const setting = optionsWithValue.has(option) ? `${option} ${args[index]}` : option;
    if (/^(?:dev .*|label .*|scope global|preferred_lft (?:0|forever))$/.test(setting)) continue;
    if (option === 'brd' || option === 'broadcast') {
      report.add(
        'known',
        source,
        `${setting} is omitted; the kernel derives the subnet's broadcast address from the prefix`,
      );
    } else if (option === 'no_track') {
      report.add(
        'different',
        source,
        'no_track is not supported: a deleted address is restored, and the loss of its link causes a failover',
      );
    } else {
      report.add(option === 'scope' ? 'different' : 'lost', source, `the address option "${setting}" is not supported`);
    }
  }
}

const joined = (items: readonly string[], separator: string): string | undefined =>
  items.length === 0 ? undefined : [...new Set(items)].join(separator);

export function addressParameters(
  addresses: readonly Address[],
  routes: readonly string[],
  rules: readonly string[],
): Parameters {
  const [first, ...others] = addresses;
  if (first === undefined) return {};
  // The parameter applies to all addresses of a resource, but the kernel honors it only for IPv6.
  const isDeprecated = addresses.some((address) => address.isDeprecated);
  for (const { source, ip } of addresses.filter((one) => isDeprecated && !one.isDeprecated && isIPv6(one.ip))) {
    source.report.add(
      'different',
      source,
      `the node avoids ${ip} as the source of its own connections, because preferred_lft=0 applies to all addresses of the instance`,
    );
  }
  const additional = others.map(({ ip, prefix, nic, label }) => {
    const device = label ?? (nic === first.nic ? undefined : nic);
    return `${ip}/${prefix}${device === undefined ? '' : `@${device}`}`;
  });
  return {
    ip: first.ip,
    cidr_netmask: String(first.prefix),
    nic: first.nic,
    label: first.label,
    preferred_lft: isDeprecated ? '0' : undefined,
    additional_ips: joined(additional, ' '),
    routes: joined(routes, '; '),
    rules: joined(rules, '; '),
  };
}
