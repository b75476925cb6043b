/**
 * Judges from a service's own sockets whether an instance would answer on the floating address. A connection to a standby cannot
 * show that, because it goes to the node's own address.
 */
import { answersOn, bindingOf, type ServiceSocket } from '@systole/cib';
import type { NodeSurvey } from '@systole/procedures/driven-requests';
import { familyOf } from './listeners.ts';
import type { Reachability } from './memory.ts';

type Served = Pick<Reachability, 'servedPorts' | 'bindsOnArrival'>;

/** The sockets of an instance that should answer on these addresses, and do not. */
export interface MissingSockets {
  readonly node: string;
  readonly sockets: readonly ServiceSocket[];
  readonly addresses: readonly string[];
}

const sshPort = 22;

const portOf = ({ protocol, port }: ServiceSocket): string => `${port}/${protocol}`;

const answersOnAny = ({ sockets = [] }: NodeSurvey, addresses: readonly string[]): boolean =>
  addresses.some((address) => answersOn(sockets, address));

/** The ports on which other programs, such as a reverse proxy, accept connections to the address. */
const foreignPorts = ({ listeners, sockets = [] }: NodeSurvey, address: string): readonly string[] =>
  listeners
    .filter(({ port, process = '' }) => port !== sshPort && !/^(?:sshd|systole)/.test(process))
    .map((one) => ({ ...one, protocol: 'tcp' as const }))
    .filter(
      (one) =>
        answersOn([one], address) && !sockets.some((own) => own.port === one.port && own.address === one.address),
    )
    .map(portOf);

export function servedBefore(holder: NodeSurvey, surveys: readonly NodeSurvey[], addresses: readonly string[]): Served {
  // A holder that has lost its sockets is no standard for the release that should repair it.
  const sockets = (answersOnAny(holder, addresses) ? [holder] : surveys).flatMap((one) => one.sockets ?? []);
  const portsFor = (own: readonly string[]): readonly string[] => [
    ...new Set(sockets.filter((one) => own.some((address) => answersOn([one], address))).map(portOf)),
  ];
  const byFamily = [...Map.groupBy(addresses, familyOf)].map(([family, own]) => [family, portsFor(own)] as const);
  const isBound = (one: ServiceSocket): boolean => addresses.some((address) => bindingOf([one], address) === 'address');
  const standbys = surveys.filter((one) => one !== holder).flatMap((one) => one.sockets ?? []);
  const onArrival = (holder.sockets ?? []).filter(isBound).map(portOf);
  const isReady = (port: string): boolean =>
    standbys.some((one) => portOf(one) === port && addresses.some((address) => answersOn([one], address)));
  return {
    servedPorts: Object.fromEntries(byFamily),
    bindsOnArrival: [...new Set(onArrival)].filter((port) => !isReady(port)),
  };
}

/** After a restart, an instance may have closed a port or changed it, but must not have moved it off the floating address. */
export function missingAfterRestart(
  { servedPorts = {}, bindsOnArrival = [] }: Served,
  survey: NodeSurvey,
  addresses: readonly string[],
  hasAddress: boolean,
): MissingSockets | undefined {
  const { node, sockets } = survey;
  if (sockets === undefined) return undefined;
  for (const address of addresses) {
    const served = (servedPorts[familyOf(address)] ?? []).filter(
      (port) => (hasAddress || !bindsOnArrival.includes(port)) && !foreignPorts(survey, address).includes(port),
    );
    if (served.length === 0) continue;
    const byPort = [...Map.groupBy(sockets, portOf)];
    const moved = byPort.flatMap(([port, own]) => (served.includes(port) && !answersOn(own, address) ? own : []));
    if (moved.length > 0) return { node, sockets: moved, addresses: [address] };
    if (!answersOn(sockets, address)) return { node, sockets, addresses: [address] };
  }
  return undefined;
}

/**
 * A service without sockets may be reached through the kernel or a container, so only one that listens elsewhere is found,
 * and only if no other program could pass its clients on.
 */
export function missingAtFirstStart(
  holder: NodeSurvey,
  surveys: readonly NodeSurvey[],
  addresses: readonly string[],
): MissingSockets | undefined {
  const bindingsOf = ({ sockets = [] }: NodeSurvey) => addresses.map((address) => bindingOf(sockets, address));
  // Some servers, such as BIND, open a socket for each address of their machine when it arrives.
  const mayBindOnArrival = (one: NodeSurvey): boolean =>
    one !== holder && !bindingsOf(holder).includes('wildcard') && bindingsOf(one).includes('elsewhere');
  const mayHaveProxy = (one: NodeSurvey): boolean => addresses.some((address) => foreignPorts(one, address).length > 0);
  const found = [holder, ...surveys].find(
    (one) =>
      (one.sockets ?? []).length > 0 && !answersOnAny(one, addresses) && !mayBindOnArrival(one) && !mayHaveProxy(one),
  );
  return found && { node: found.node, sockets: found.sockets ?? [], addresses };
}
