/** Parses the parameters of the `vip` agent. */
import { isIPv6 } from 'node:net';
import { canonicalIp } from '@systole/kernel';

export interface Address {
  /** As configured. */
  readonly text: string;
  /** As the kernel reports it. */
  readonly canonical: string;
  readonly isIpv6: boolean;
  readonly prefix: string;
  /** The interface and the label are empty if they are not configured. */
  readonly device: string;
  readonly label: string;
}

export interface RoutingEntry {
  readonly kind: 'route' | 'rule';
  /** The arguments of `ip route add` or `ip rule add`, separated by single spaces. */
  readonly text: string;
}

export interface Settings {
  readonly ip: Address;
  readonly additional: readonly Address[];
  readonly routing: readonly RoutingEntry[];
  readonly count: number;
  readonly intervalMs: number;
  readonly refreshS: number;
  readonly preferredLifetime: string;
  readonly duplicates: string;
}

const isNumber = (text: string): boolean => /^\d+$/u.test(text);
const isInterfaceName = (text: string): boolean => /^[\w.@-]{0,15}$/u.test(text);
const isLabel = (text: string): boolean => /^[\w.:-]{0,15}$/u.test(text);
const longestPrefix = (address: string): number => (address.includes(':') ? 128 : 32);
const isPrefix = (text: string, address: string): boolean => isNumber(text) && Number(text) <= longestPrefix(address);
export const wordsOf = (text: string): readonly string[] => text.match(/[^ \t\n]+/gu) ?? [];

/** Undefined if it is not an address. Like `ip`, the URL parser reads a number with a leading zero as octal. */
function canonicalOf(text: string): string | undefined {
  if (/^\d{1,3}(?:\.\d{1,3}){3}$/u.test(text)) return URL.parse(`http://${text}`)?.hostname;
  return isIPv6(text) && !text.includes('%') ? canonicalIp(text) : undefined;
}

function parseAdditional(entry: string): Address | undefined {
  const [, text = '', prefix = String(longestPrefix(text)), device = '', suffix = ''] =
    /^([^@/]+)(?:\/(\d{1,3}))?(?:@([^:]+)(?::(.*))?)?$/u.exec(entry) ?? [];
  const [canonical, isIpv6, label] = [canonicalOf(text), text.includes(':'), suffix && `${device}:${suffix}`];
  if (canonical === undefined || !isPrefix(prefix, text) || !isInterfaceName(device)) return undefined;
  return isLabel(label) && !(isIpv6 && label !== '') ? { text, canonical, isIpv6, prefix, device, label } : undefined;
}

/** Returns the settings, or the exit reason if a parameter is invalid. */
export function parseSettings(parameters: Readonly<Record<string, string>>): Settings | string {
  const value = (name: string, otherwise = ''): string => parameters[name] || otherwise;
  const [text, device, label] = [value('ip'), value('nic'), value('label')];
  const [canonical, isIpv6] = [canonicalOf(text), text.includes(':')];
  const prefix = value('cidr_netmask', String(longestPrefix(text)));
  const [count, interval, refresh] = [value('arp_count', '5'), value('arp_interval', '200'), value('arp_refresh', '0')];
  const [preferredLifetime, duplicates] = [value('preferred_lft', 'forever'), value('check_duplicates', 'after')];

  if (text === '') return 'parameter ip is missing';
  if (canonical === undefined) return `parameter ip: "${text}" is not an IP address`;
  if (!isPrefix(prefix, text))
    return `parameter cidr_netmask: "${prefix}" is not a prefix length from 0 to ${longestPrefix(text)}`;
  if (![count, interval, refresh].every(isNumber))
    return 'parameters arp_count, arp_interval and arp_refresh must be integers';
  if (!isInterfaceName(device)) return `parameter nic: "${device}" is not an interface name`;
  if (!isLabel(label) || (isIpv6 && label !== ''))
    return `parameter label: "${label}" is not a valid label (IPv4 only, at most 15 characters)`;
  if (!['forever', '0'].includes(preferredLifetime))
    return `parameter preferred_lft: "${preferredLifetime}" must be forever or 0`;
  if (!['before', 'after', 'never'].includes(duplicates))
    return `parameter check_duplicates: "${duplicates}" must be before, after or never`;

  const additional: Address[] = [];
  for (const entry of wordsOf(value('additional_ips'))) {
    const address = parseAdditional(entry);
    if (address === undefined)
      return `parameter additional_ips: "${entry}" is invalid; expected ADDRESS[/PREFIX][@INTERFACE[:LABEL]]`;
    additional.push(address);
  }

  const routing = (['route', 'rule'] as const)
    .flatMap((kind) =>
      value(`${kind}s`)
        .split(';')
        .map((entry) => ({ kind, text: wordsOf(entry).join(' ') })),
    )
    .filter((entry) => entry.text !== '');
  const invalid = routing.find((entry) => /^-|[^\w .:/@-]/u.test(entry.text));
  if (invalid !== undefined)
    return `parameter ${invalid.kind}s: "${invalid.text}" is invalid; expected the arguments of "ip ${invalid.kind} add"`;

  return {
    ip: { text, canonical, isIpv6, prefix, device, label },
    additional,
    routing,
    count: Number(count),
    intervalMs: Number(interval),
    refreshS: Number(refresh),
    preferredLifetime,
    duplicates,
  };
}

/**
 * Lists what moves together with the address, as the lines of the file `applied`. `device` is the interface of `ip`, if that is known.
 *
 *     address ADDRESS PREFIX INTERFACE [LABEL]
 *     route ARGUMENTS…
 *     rule ARGUMENTS…
 */
export const itemsOf = ({ additional, routing }: Settings, device: string): readonly string[] => [
  ...additional.map((one) => `address ${one.text} ${one.prefix} ${one.device || device || '-'} ${one.label}`.trimEnd()),
  ...routing.map(({ kind, text }) => `${kind} ${text}`),
];
