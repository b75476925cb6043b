/** The decisions of the `vip` agent, as pure functions of its settings and the machine's addresses. */
import { exitCode } from '@systole/kernel';
import type { InterfaceAddress, InterfaceAddresses } from '@systole/linux/native/interface-addresses';
import type { AgentAnswer } from '../../src/resident.ts';
import type { Address, Settings } from './settings.ts';

/** An IPVS real server has its copy of the address on one of these. `remove.sh` has the same list. */
const realServerDevices: ReadonlySet<string> = new Set(['lo', 'tunl0', 'ip6tnl0', 'sit0', 'gre0', 'ip6gre0']);

/** The resource's copies of an address: those on its interface, or on any ordinary one if none is configured. */
export const copiesOf = (table: InterfaceAddresses, { canonical, device }: Address): readonly InterfaceAddress[] =>
  table
    .get(canonical)
    ?.filter((copy) => (device === '' ? !realServerDevices.has(copy.device) : copy.device === device)) ?? [];

/** The configured addresses that the machine does not have. `device` is the interface of `ip`, or empty if that is unknown. */
export const missingAddresses = (
  table: InterfaceAddresses,
  { ip, additional }: Settings,
  device: string,
): readonly string[] =>
  [ip, ...additional.map((one) => ({ ...one, device: one.device || device || '-' }))]
    .filter((one) => copiesOf(table, one).length === 0)
    .map(({ text }) => text);

export interface Observation {
  readonly device: string;
  readonly missing: readonly string[];
  /** The kernel's duplicate address detection has disabled `ip`. */
  readonly isDisabled: boolean;
  readonly hasLink: boolean;
  readonly isProbe: boolean;
  /** The cluster manages the resource, and the daemon watches its links. */
  readonly isTracked: boolean;
  /** Its lease has expired since the last start. */
  readonly isKilled: boolean;
}

export interface Verdict extends AgentAnswer {
  /**
   * - `record`: note the items, so that a reload also removes those that another program has added.
   * - `restore`: start the resource again. The code applies if that fails.
   * - `maintain`: add missing routes and rules, request announcements if there is no request, and report problems.
   * - `report`: only report problems.
   */
  readonly next?: 'record' | 'restore' | 'maintain' | 'report';
}

export function judge({ ip, additional }: Settings, seen: Observation): Verdict {
  const [first, ...more] = seen.missing;
  const isAbsent = seen.missing.length > additional.length;
  // A partial copy must be stopped or completed, so it counts as running.
  if (seen.isProbe) return isAbsent ? { code: exitCode.notRunning } : { code: exitCode.ok, next: 'record' };
  if (first !== undefined)
    return {
      code: isAbsent ? exitCode.notRunning : exitCode.generic,
      reason: `${first}${more.length === 0 ? '' : ` (and ${more.length} more)`} is not on this node`,
      ...(seen.isTracked && !seen.isKilled && { next: 'restore' }),
    };
  if (seen.isDisabled)
    return { code: exitCode.generic, reason: `another host has the address ${ip.text}, so the kernel has disabled it` };
  // The daemon moves a tracked address away from a lost link, without counting a failure.
  if (!seen.hasLink)
    return { code: seen.isTracked ? exitCode.ok : exitCode.generic, reason: `interface ${seen.device} has no link` };
  return { code: exitCode.ok, next: seen.isTracked ? 'maintain' : 'report' };
}

/**
 * The filter of `ss` for the connections that end with a move. A second copy of an address belongs to an IPVS real server,
 * whose connections continue through the new director.
 */
export function resetFilter(table: InterfaceAddresses, { ip, additional }: Settings): string {
  const term = ({ canonical, isIpv6 }: Address): string => (isIpv6 ? `src [${canonical}/128]` : `src ${canonical}/32`);
  const all = [ip, ...additional];
  const shared = all.filter(({ canonical }) => (table.get(canonical)?.length ?? 0) > 1);
  return [`( ${all.map(term).join(' or ')} )`, ...shared.map(term)].join(' and not ');
}
