/**
 * Computes the commands that turn the kernel's table into a ruleset. Existing services and servers are edited in place,
 * so their connections continue.
 */
import { type Pool, withWeight } from './pool.ts';
import { checksOf, type VirtualService } from './rules.ts';
import type { Table } from './table.ts';

/** `table` has only the services of this ruleset and of its previous version. */
export function changes(table: Table, pools: readonly Pool[]): readonly string[] {
  const kept = new Set(pools.map(({ service }) => service.name));
  const gone = [...table.keys()].filter((name) => !kept.has(name)).map((name) => `-D ${name}`);
  const lines = pools.flatMap((pool) => {
    const { name, line } = pool.service;
    const before = table.get(name)?.servers;
    const servers = pool.wanted(0);
    const wanted = new Set(servers.map(({ address }) => address));
    return [
      before === undefined ? line : edited(line),
      ...servers.map((server) => {
        const added = withWeight(server.line, server.weight);
        return before?.has(server.address) === true ? edited(added) : added;
      }),
      ...[...(before?.keys() ?? [])].filter((one) => !wanted.has(one)).map((one) => `-d ${name} -r ${one}`),
    ];
  });
  return [...gone, ...lines];
}

/**
 * The servers that must pass a check before they get traffic, given the kernel's table. When a table is adopted, those are
 * the ones that the previous owner had removed or quiesced. Otherwise they are the new servers of a `down-at-first` service.
 */
export function unprovenServers(
  table: Table,
  service: VirtualService,
  isAdoption: boolean,
): ReadonlyMap<string, string> {
  const before = table.get(service.name);
  const isTakenOver = isAdoption && before !== undefined;
  const unproven = service.servers.filter((server) => {
    if (checksOf(service, server).length === 0) return false;
    const weight = before?.servers.get(server.kernelAddress);
    if (weight === undefined) return isTakenOver || service.isDownAtFirst;
    return isTakenOver && weight === 0 && server.weight > 0;
  });
  return new Map(unproven.map(({ address }) => [address, 'not checked yet']));
}

const edited = (line: string): string =>
  line.replace(/^(?:-A|--add-service)\b/u, '-E').replace(/^(?:-a|--add-server)\b/u, '-e');

/**
 * Returns the failed servers of each service with their reasons. The lines of the health file have the form
 * `ADDRESS of SERVICE is down: REASON`.
 */
export function readHealth(lines: readonly string[]): (service: string) => ReadonlyMap<string, string> {
  const known = new Map<string, Map<string, string>>();
  for (const line of lines) {
    const [, address = '', service, reason = ''] = /^(\S+) of (.+?) is down: (.*)$/u.exec(line) ?? [];
    if (service !== undefined)
      known.set(service, (known.get(service) ?? new Map<string, string>()).set(address, reason));
  }
  return (service) => known.get(service) ?? new Map<string, string>();
}
