/** Finds the processes on a standby that listen on a port which a service needs, and would make its start fail there. */
import { isResourceUnit } from '@systole/kernel';

/** A listening TCP socket. */
export interface Listener {
  /** As `ss` prints it: `*` for all addresses, `0.0.0.0` or `[::]` for those of one family. */
  readonly address: string;
  readonly port: number;
  /** The path of its process's cgroup. */
  readonly cgroup: string;
}

/** A port on which a resource listens, on the node where it runs. */
export interface ServicePort extends Pick<Listener, 'address' | 'port'> {
  readonly resource: string;
}

interface PortConflict extends Pick<ServicePort, 'resource' | 'port'> {
  /** The unit or login session of the process that holds the port. */
  readonly holder: string;
}

export interface PortFacts {
  readonly ports: readonly ServicePort[];
  readonly portConflicts: readonly PortConflict[];
}

interface Owner {
  readonly unit: string;
  readonly resource: string;
  /** It runs on only one node at a time. */
  readonly isSingle: boolean;
}

/** Higher ports are chosen by the kernel, and differ at every start. */
const fixedPortMax = 32_767;

/** Reads the output of `ss -Hltn --cgroup`. A socket without a known cgroup is left out. */
export const parseListeners = (output: string): readonly Listener[] =>
  [...output.matchAll(/^LISTEN +\d+ +\d+ +([^\s%]+)(?:%\S+)?:(\d+) .*\bcgroup:(\/\S*)/gm)].map(
    ([, address = '', port, cgroup = '']) => ({ address, port: Number(port), cgroup }),
  );

const covers = (wildcard: string, address: string): boolean =>
  wildcard === address || wildcard === '*' || wildcard === (address.startsWith('[') ? '[::]' : '0.0.0.0');

/**
 * `needed` are the ports that the other nodes report, and `commandPorts` those of this node's commands, which have no unit. The
 * cluster's own services are no obstacle, because it can stop them.
 */
export function portFacts(
  listeners: readonly Listener[],
  owners: readonly Owner[],
  needed: readonly ServicePort[],
  commandPorts: readonly ServicePort[] = [],
): PortFacts {
  const ports = new Map<string, ServicePort>();
  const conflicts = new Map<string, PortConflict>();
  for (const { address, port, cgroup } of listeners) {
    const groups = cgroup.split('/');
    const command = commandPorts.find((one) => one.port === port && one.address === address);
    const owner = owners.find(({ unit }) => groups.includes(unit)) ?? (command && { ...command, isSingle: true });
    if (owner?.isSingle === true && port <= fixedPortMax)
      ports.set(`${port} ${address}`, { resource: owner.resource, address, port });
    if (owner !== undefined || groups.some(isResourceUnit)) continue;
    const holder = groups.findLast((name) => /\.(?:service|scope|socket)$/.test(name)) ?? 'no unit';
    for (const { resource, ...wanted } of needed)
      if (wanted.port === port && (covers(address, wanted.address) || covers(wanted.address, address)))
        conflicts.set(`${resource} ${port}`, { resource, port, holder });
  }
  return { ports: sorted(ports), portConflicts: sorted(conflicts) };
}

/** A stable order keeps the published attribute from changing. */
const sorted = <T>(byKey: ReadonlyMap<string, T>): readonly T[] =>
  [...byKey].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, value]) => value);
