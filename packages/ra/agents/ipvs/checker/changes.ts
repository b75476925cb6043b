/**
 * Computes the commands that turn the kernel's table into a ruleset. Existing services and servers are edited in place,
 * so their connections continue.
 */
import { withWeight, type WantedServer } from './pool.ts';
import { checksOf, kernelAddress, parseRules, type Rules, type VirtualService } from './rules.ts';

/**
 * `kernel` is the output of `ipvsadm -S -n` for the current services. `wanted` returns the servers of a new service.
 */
export function changes(
  kernel: string,
  rules: Rules,
  wanted: (service: string) => readonly WantedServer[],
): readonly string[] {
  const old = new Map(parseRules(kernel).services.map((service) => [service.name, service]));
  const kept = new Set(rules.services.map(({ name }) => name));
  const gone = [...old.keys()].filter((name) => !kept.has(name)).map((name) => `-D ${name}`);
  const lines = rules.services.flatMap((service) => {
    const { name, line } = service;
    const before = old.get(name);
    const has = new Set(before?.servers.map(({ address }) => address));
    const servers = wanted(name);
    return [
      before === undefined ? line : edited(line),
      ...servers.map((server) => {
        const added = withWeight(server.line, server.weight);
        return has.has(kernelAddress(service, server.address)) ? edited(added) : added;
      }),
      ...[...has]
        .filter((address) => servers.every((server) => kernelAddress(service, server.address) !== address))
        .map((address) => `-d ${name} -r ${address}`),
    ];
  });
  return [...gone, ...lines];
}

/**
 * The servers that must pass a check before they get traffic, given the kernel's table. When a table is adopted, those are
 * the ones that the previous owner had removed or quiesced. In a reload, they are the new servers of a `down-at-first` service.
 */
export function unprovenServers(
  loaded: Rules,
  service: VirtualService,
  isAdoption: boolean,
): ReadonlyMap<string, string> {
  const before = loaded.services.find(({ name }) => name === service.name);
  const isTakenOver = isAdoption && before !== undefined;
  const unproven = service.servers.filter((server) => {
    if (checksOf(service, server).length === 0) return false;
    const present = before?.servers.find(({ address }) => address === kernelAddress(service, server.address));
    if (present === undefined) return isTakenOver || service.isDownAtFirst;
    return isTakenOver && present.weight === 0 && server.weight > 0;
  });
  return new Map(unproven.map(({ address }) => [address, 'not checked yet']));
}

const edited = (line: string): string =>
  line.replace(/^(?:-A|--add-service)\b/u, '-E').replace(/^(?:-a|--add-server)\b/u, '-e');

/**
 * Returns a service's failed servers from the health file, whose lines have the form `ADDRESS of SERVICE is down:
 * REASON`.
 */
export function readHealth(text: string, service: string): ReadonlyMap<string, string> {
  const known = new Map<string, string>();
  for (const line of text.split('\n')) {
    const {
      address = '',
      name,
      reason = '',
    } = /^(?<address>\S+) of (?<name>.+?) is down: (?<reason>.*)$/u.exec(line)?.groups ?? {};
    if (name === service) known.set(address, reason);
  }
  return known;
}
