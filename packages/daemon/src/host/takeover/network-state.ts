/** Reads addresses, routes, rules and the IPVS table in a form that can be compared line by line. */
import { existsSync } from 'node:fs';
import type { NetworkState } from '@systole/api';
import { programMs, runFile } from './systemctl.ts';

const outputBytesMax = 64 * 1024 * 1024;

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
  return parseList<T>(
    (await runFile('ip', ['-json', ...args], { timeout: programMs, maxBuffer: outputBytesMax })).stdout,
  );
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

export async function networkState(): Promise<NetworkState> {
  const [routes, rules] = [[] as string[], [] as string[]];
  for (const family of families()) {
    const ownRoutes = await listOf(family, 'route', 'show', 'table', 'all', 'proto', keepalivedProtocol);
    routes.push(...ownRoutes.map((route) => describeRoute(route, family)));
    // A kernel without policy routing has no rules to list.
    const allRules = await listOf(family, 'rule').catch((error: Error) => {
      if (/not supported/iu.test(error.message)) return [];
      throw error;
    });
    const ownRules = allRules.filter(({ protocol }) => protocol === 'keepalived' || protocol === keepalivedProtocol);
    rules.push(...ownRules.map((rule) => describeRule(rule, family)));
  }
  const addresses = (await listOf<Interface>('address')).flatMap(({ ifname, addr_info: list }) =>
    list.map(({ local, prefixlen }) => ({ ip: local, prefix: prefixlen, nic: ifname })),
  );
  return { addresses, routes, rules, table: await ipvsTable() };
}

async function ipvsTable(): Promise<readonly string[]> {
  if (!existsSync('/proc/net/ip_vs')) return [];
  try {
    const { stdout } = await runFile('ipvsadm', ['-S', '-n'], { timeout: programMs, maxBuffer: outputBytesMax });
    return stdout.split('\n').filter(Boolean);
  } catch (error) {
    // If the configuration needs ipvsadm, the rehearsal of its agent reports that it is missing.
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}
