/** Detects this machine's firewall, and prints the commands that open the cluster's port. It never changes a firewall. */
import process from 'node:process';
import { type Chain, firewalld, nftables, ufw } from '@systole/diagnostics/text/firewall';
import { isJson } from '@systole/kernel';
import { runFileSync } from '@systole/machine/system/run-file';

const commandTimeoutMs = 5000;

function outputOf(program: string, ...args: readonly string[]): string {
  const env = { ...process.env, LC_ALL: 'C', PATH: `${process.env['PATH'] ?? '/usr/bin'}:/usr/sbin` };
  return runFileSync(program, args, { timeout: commandTimeoutMs, env }).stdout.trim();
}

interface Ruleset {
  readonly nftables?: readonly {
    readonly chain?: Chain;
    readonly rule?: { readonly family: string; readonly table: string; readonly expr?: readonly object[] };
  }[];
}

/** These accept everything, or contain only containers and guests. */
const irrelevantZones = ['trusted', 'docker', 'libvirt'];

/**
 * One command for the default zone, and one for each other zone that could contain the cluster's network. `activeZones` is the
 * output of `firewall-cmd --get-active-zones`.
 */
export function firewalldRules(
  command: (zone?: string) => string,
  defaultZone: string,
  activeZones: string,
): readonly string[] {
  const others = [...activeZones.matchAll(/^(\S+).*((?:\n +.+)*)/gm)]
    .map(([, zone = '', members = '']) => ({ zone, members: members.replaceAll(/\s+\w+:/g, '').trim() }))
    .filter(({ zone }) => zone !== defaultZone && !irrelevantZones.includes(zone));
  if (others.length === 0) return [command()];
  return [
    ...others.map(({ zone, members }) => `${command(zone)}   # if the cluster uses ${members.replaceAll(' ', ' or ')}`),
    `${command()}   # otherwise`,
  ];
}

/** The commands for this machine's zones; none unless firewalld is running. */
export const localFirewalldRules = (command: (zone?: string) => string): readonly string[] =>
  outputOf('firewall-cmd', '--state') === 'running'
    ? firewalldRules(
        command,
        outputOf('firewall-cmd', '--get-default-zone'),
        outputOf('firewall-cmd', '--get-active-zones'),
      )
    : [];

/** The rules for each input chain that may drop packets. `json` is the output of `nft --json list ruleset`. */
export function nftablesRules(json: string, port: number): readonly string[] {
  const entries = (isJson(json) ? (JSON.parse(json) as Ruleset).nftables : undefined) ?? [];
  const mayDrop = ({ family, table, policy }: Chain): boolean =>
    policy === 'drop' ||
    entries.some(
      ({ rule }) =>
        rule?.family === family && rule.table === table && rule.expr?.some((one) => 'drop' in one || 'reject' in one),
    );
  return entries
    .flatMap(({ chain }) => chain ?? [])
    .filter((chain) => chain.hook === 'input' && ['inet', 'ip', 'ip6'].includes(chain.family) && mayDrop(chain))
    .map((chain) => nftables(port, chain));
}

/** The commands for this machine's firewall; none if no firewall is found. */
export function localFirewallRules(port: number): readonly string[] {
  const zoned = localFirewalldRules((zone) => firewalld(port, zone));
  if (zoned.length > 0) return zoned;
  if (outputOf('ufw', 'status').startsWith('Status: active')) return [ufw(port)];
  return nftablesRules(outputOf('nft', '--json', 'list', 'ruleset'), port);
}
