/** Merges the reports of a load balancer's directors into one row for each real server, and builds the drain command. */
import type { LoadBalancer, RealServerRow } from '@systole/api';
import { quoted } from './form-lines.ts';

export interface RealServer extends Pick<RealServerRow, 'address' | 'drainedBy' | 'configuredWeight'> {
  /** `degraded`: some directors cannot reach it. */
  readonly health: RealServerRow['health'] | 'degraded';
  /** One for each director whose health check fails. */
  readonly failures: readonly { readonly node: string; readonly reason: string }[];
  /** The highest weight on any director. */
  readonly weight: number;
  /** On the busiest director: connection synchronization copies connections to the others, so a sum would count them twice. */
  readonly activeConnections: number;
  readonly inactiveConnections: number;
}

export interface VirtualService {
  readonly name: string;
  readonly scheduler: string;
  readonly servers: readonly RealServer[];
}

export function servicesOf({ directors }: LoadBalancer): readonly VirtualService[] {
  const reports = directors.flatMap(({ node, services }) => services.map((service) => ({ ...service, node })));
  return [...Map.groupBy(reports, ({ name }) => name)].map(([name, own]) => {
    const rows = own.flatMap(({ node, servers }) => servers.map((server) => ({ ...server, node })));
    return {
      name,
      scheduler: own[0]?.scheduler ?? '',
      servers: [...Map.groupBy(rows, ({ address }) => address)].map(([address, views]) => merged(address, views)),
    };
  });
}

function merged(address: string, views: readonly (RealServerRow & { readonly node: string })[]): RealServer {
  const highest = (field: 'weight' | 'configuredWeight' | 'activeConnections' | 'inactiveConnections'): number =>
    Math.max(...views.map((view) => view[field]));
  const failures = views.filter(({ health }) => health === 'down').map(({ node, reason = '' }) => ({ node, reason }));
  const drainedBy = views.find((view) => view.drainedBy !== undefined)?.drainedBy;
  const isMixed = failures.length > 0 && failures.length < views.length;
  return {
    address,
    health: isMixed ? 'degraded' : (views[0]?.health ?? 'unchecked'),
    failures,
    ...(drainedBy === undefined ? {} : { drainedBy }),
    weight: highest('weight'),
    configuredWeight: highest('configuredWeight'),
    activeConnections: highest('activeConnections'),
    inactiveConnections: highest('inactiveConnections'),
  };
}

/** The entries of the `drain` parameter that apply to a server: its address with or without the port. */
export const drainEntriesOf = ({ drain }: LoadBalancer, address: string): readonly string[] =>
  drain.filter((entry) => entry === address || entry === address.replace(/:\d+$/, '').replaceAll(/[[\]]/g, ''));

/** The command line that drains a real server, or returns a drained one to service. */
export function toggleDrainLine(balancer: LoadBalancer, address: string): string {
  const own = drainEntriesOf(balancer, address);
  const next = own.length === 0 ? [...balancer.drain, address] : balancer.drain.filter((one) => !own.includes(one));
  const change = next.length === 0 ? 'delete drain' : `set drain ${quoted(next.join(' '))}`;
  return `resource param ${quoted(balancer.resource)} ${change}`;
}
