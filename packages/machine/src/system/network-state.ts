/** Reads addresses, routes, rules and the IPVS table in a form that can be compared line by line. */
import { existsSync } from 'node:fs';
import type { NetworkState } from '@systole/api';
import { runFile } from './run-file.ts';
import { programMs } from './systemctl.ts';

/** The number with which keepalived marks its routes and rules. */
const keepalivedProtocol = '18';

type Entry = Readonly<Record<string, unknown>>;

export interface Interface {
  readonly ifname: string;
  readonly addr_info: readonly { readonly local: string; readonly prefixlen: number; readonly scope: string }[];
}

/** Parses one line of output from `ip -json`, which some versions leave empty if there is nothing to list. */
export const parseList = <T = Entry>(line: string | undefined): readonly T[] => JSON.parse(line?.trim() || '[]') as T[];

export async function listOf<T = Entry>(...args: readonly string[]): Promise<readonly T[]> {
  return parseList<T>((await runFile('ip', ['-json', ...args], { timeout: programMs })).stdout);
}

/** The fields that say who added an entry or what state its link is in, and not what it does. */
const incidental = new Set(['protocol', 'flags', 'scope', 'pref', 'expires']);
const keywords: Readonly<Record<string, string>> = { gateway: 'via', prefsrc: 'src', nexthops: 'nexthop' };

function words(value: unknown, bare: readonly string[] = []): readonly string[] {
  if (value === null) return [];
  if (Array.isArray(value)) return value.flatMap((one) => words(one));
  if (typeof value !== 'object') return [typeof value === 'string' ? value : JSON.stringify(value)];
  return Object.entries(value).flatMap(([key, one]) =>
    incidental.has(key) ? [] : [...(bare.includes(key) ? [] : [keywords[key] ?? key]), ...words(one)],
  );
}

/** For example `192.0.2.0/24 via 10.0.0.254 dev eth0 table 7`. */
export const describeRoute = (route: Entry, family: string): string =>
  words({ ...route, dst: route['dst'] === 'default' && family === '-6' ? '::/0' : route['dst'] }, ['type', 'dst']).join(
    ' ',
  );

/** For example `IPv4 priority 100 src 10.0.0.100 table 7`. */
export const describeRule = (rule: Entry, family: string): string => `IPv${family.slice(1)} ${words(rule).join(' ')}`;

export const families = (): readonly string[] => (existsSync('/proc/net/if_inet6') ? ['-4', '-6'] : ['-4']);

/**
 * One shell runs all commands, because each process that the daemon starts itself is expensive. A kernel without policy routing
 * has no rules to list. If the configuration needs a missing ipvsadm, the rehearsal of its agent reports that.
 */
const listEverything = `set -e
list() { output=$(ip -json "$@"); echo "$output"; }
list address
for family; do
  list $family route show table all proto ${keepalivedProtocol}
  echo "$(ip -json $family rule 2>/dev/null)"
done
if [ -e /proc/net/ip_vs ] && command -v ipvsadm >/dev/null; then ipvsadm -S -n; fi`;

export async function networkState(): Promise<NetworkState> {
  const options = { timeout: programMs };
  const [first, ...lines] = (await runFile('sh', ['-c', listEverything, 'sh', ...families()], options)).stdout.split(
    '\n',
  );
  return {
    addresses: parseList<Interface>(first).flatMap(({ ifname, addr_info: list }) =>
      list.map(({ local, prefixlen }) => ({ ip: local, prefix: prefixlen, nic: ifname })),
    ),
    routes: families().flatMap((family, index) => parseList(lines[2 * index]).map((one) => describeRoute(one, family))),
    rules: families().flatMap((family, index) =>
      parseList(lines[2 * index + 1])
        .filter(({ protocol }) => protocol === 'keepalived' || protocol === keepalivedProtocol)
        .map((one) => describeRule(one, family)),
    ),
    table: lines.slice(2 * families().length).filter(Boolean),
  };
}
