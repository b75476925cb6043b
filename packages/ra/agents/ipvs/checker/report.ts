/** The agent's `report` action: every real server of the ruleset with its health, weight and connections. */
import { readHealth } from './changes.ts';
import { checksOf, isNamedIn, type Rules } from './rules.ts';

interface Counters {
  readonly weight: number;
  readonly activeConnections: number;
  readonly inactiveConnections: number;
}

const absent: Counters = { weight: 0, activeConnections: 0, inactiveConnections: 0 };

const protocols: Readonly<Record<string, string>> = {
  '-t': 'TCP',
  '-u': 'UDP',
  '--sctp-service': 'SCTP',
  '-f': 'FWM',
};

/** Parses `ipvsadm -L -n`. The keys are services as it prints them: `TCP 10.0.0.100:80`, `FWM 7 IPv6`. */
function readTable(table: string): ReadonlyMap<string, { scheduler: string; servers: Map<string, Counters> }> {
  const services = new Map<string, { scheduler: string; servers: Map<string, Counters> }>();
  let servers: Map<string, Counters> | undefined;
  for (const line of table.split('\n')) {
    const [, protocol, address, version = '', scheduler = ''] =
      /^(TCP|UDP|SCTP|FWM)\s+(\S+)( IPv6)?\s+(\S+)/u.exec(line) ?? [];
    if (protocol !== undefined) {
      servers = new Map();
      services.set(`${protocol} ${address}${version}`, { scheduler, servers });
    }
    const [, server, weight, active, inactive] = /^\s+-> (\S+)\s+\S+\s+(\d+)\s+(\d+)\s+(\d+)/u.exec(line) ?? [];
    if (server !== undefined)
      servers?.set(server, {
        weight: Number(weight),
        activeConnections: Number(active),
        inactiveConnections: Number(inactive),
      });
  }
  return services;
}

/** `health`: the checker's health file. `filesIn`: lists a maintenance directory. */
export function report(
  { services }: Rules,
  table: string,
  health: string,
  filesIn: (directory: string) => readonly string[],
): readonly object[] {
  const kernel = readTable(table);
  const downIn = readHealth(health.split('\n'));
  return services.map((service) => {
    const { name, maintenance, drained } = service;
    const loaded = kernel.get(name.replace(/^\S+/u, (flag) => protocols[flag] ?? flag).replace(/ -6$/u, ' IPv6'));
    const down = downIn(name);
    const files = maintenance === undefined ? [] : filesIn(maintenance);
    const servers = service.servers.map((server) => {
      const { address } = server;
      const reason = down.get(address);
      const drainedBy = isNamedIn(drained, address) ? 'parameter' : isNamedIn(files, address) ? 'file' : undefined;
      return {
        address,
        health: reason !== undefined ? 'down' : checksOf(service, server).length > 0 ? 'up' : 'unchecked',
        ...(reason === undefined ? {} : { reason }),
        ...(drainedBy === undefined ? {} : { drainedBy }),
        configuredWeight: server.weight,
        ...(loaded?.servers.get(server.kernelAddress) ?? absent),
      };
    });
    return { name, scheduler: loaded?.scheduler ?? '', servers };
  });
}
