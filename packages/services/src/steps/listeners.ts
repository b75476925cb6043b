/**
 * Compares the listening sockets of a node before and after a restart. Unlike a connection test, this covers every port, and an
 * address family in which the node has no address of its own.
 */
import type { ServiceListener } from '@systole/api';
import { isLoopback } from '@systole/cib';
import type { NodeSurvey } from '@systole/procedures/driven-requests';
import type { AddressFamily, PortsByFamily, Reachability } from './memory.ts';

type Sockets = Pick<Reachability, 'holder' | 'publicPorts' | 'localPorts'>;

export const nameOf = ({ address, port }: ServiceListener): string => `${address}:${port}`;

export const familyOf = (address: string): AddressFamily =>
  address.includes(':') && !address.startsWith('[::ffff:') ? 'IPv6' : 'IPv4';

const byFamily = (portsIn: (family: AddressFamily) => readonly number[]): PortsByFamily => ({
  IPv4: portsIn('IPv4'),
  IPv6: portsIn('IPv6'),
});

/** `ss` prints `*` for a socket that accepts both families. */
const publicPortsIn = (listeners: readonly ServiceListener[], family: AddressFamily): readonly number[] => [
  ...new Set(
    listeners
      .filter(({ address }) => address === '*' || (familyOf(address) === family && !isLoopback(address)))
      .map(({ port }) => port),
  ),
];

/** The sockets whose port other machines cannot reach in this family. */
function localIn(listeners: readonly ServiceListener[], family: AddressFamily): readonly ServiceListener[] {
  const open = publicPortsIn(listeners, family);
  return listeners.filter(({ port }) => !open.includes(port));
}

export function socketsBefore(holder: NodeSurvey, surveys: readonly NodeSurvey[]): Sockets {
  const publicPorts = byFamily((family) => publicPortsIn(holder.listeners, family));
  const foreignPorts = (listeners: readonly ServiceListener[]): PortsByFamily =>
    byFamily((family) =>
      publicPorts[family].filter((port) =>
        localIn(listeners, family).some((one) => one.port === port && one.isOwn !== true),
      ),
    );
  const localPorts = Object.fromEntries(surveys.map(({ node, listeners }) => [node, foreignPorts(listeners)]));
  return { holder: holder.node, publicPorts, localPorts };
}

/** The sockets of a node on ports that clients of this family could reach before, and now cannot. */
export function withdrawn(
  before: Sockets,
  checkedPorts: readonly number[],
  { node, listeners }: NodeSurvey,
  family: AddressFamily,
): readonly string[] {
  const hasCheckedPort = (ports: readonly number[]): boolean => ports.some((port) => checkedPorts.includes(port));
  const wasPublic = before.publicPorts[family];
  // The service may have moved to another port, together with its check.
  const lostCheckedPorts = hasCheckedPort(wasPublic) && !hasCheckedPort(publicPortsIn(listeners, family));
  const mustBePublic = (port: number): boolean =>
    checkedPorts.includes(port)
      ? lostCheckedPorts || wasPublic.includes(port)
      : wasPublic.includes(port) && before.localPorts[node]?.[family].includes(port) !== true;
  return localIn(listeners, family)
    .filter(({ port }) => mustBePublic(port))
    .map(nameOf);
}

/** The public ports on which neither the previous nor the current holder of the address listens any longer. */
export function closedPorts(before: Sockets, holder: string, surveys: readonly NodeSurvey[]): readonly number[] {
  if (!surveys.some(({ node }) => node === before.holder)) return [];
  const listeners = surveys
    .filter(({ node }) => node === before.holder || node === holder)
    .flatMap((one) => one.listeners);
  const { IPv4, IPv6 } = before.publicPorts;
  return [...new Set([...IPv4, ...IPv6])].filter((port) => !listeners.some((one) => one.port === port));
}
