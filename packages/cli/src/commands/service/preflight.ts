/** Judges from the members' surveys whether a new service can run on all of them. */
import { BlockList, isIPv6 } from 'node:net';
import type { Installation, ServiceSurvey } from '@systole/api';
import { isLoopback, type NewService } from './request.ts';

export interface SurveyedNode extends ServiceSurvey {
  readonly node: string;
  readonly installation: Installation;
}

export interface Preflight {
  readonly problems: readonly string[];
  readonly warnings: readonly string[];
}

/** Higher ports are chosen by the kernel, and differ at every start. */
const fixedPortMax = 32_767;

export function preflight(service: NewService, nodes: readonly SurveyedNode[]): Preflight {
  const files = new Set(nodes.flatMap(({ installation }) => installation.namedFiles));
  const ports = new Set([
    service.port,
    ...nodes.flatMap(({ listeners }) =>
      listeners.filter(({ isOwn, port }) => isOwn === true && port <= fixedPortMax).map(({ port }) => port),
    ),
  ]);
  const problems = byText(nodes, (node) => [
    ...node.installation.problems,
    ...(node.installation.problems.length > 0 ? [] : files.difference(new Set(node.installation.namedFiles)))
      .values()
      .map((path) => `${path} is missing, but other nodes have it`),
    ...addressProblems(service, node.installation),
    ...portProblems(node, ports),
    // Any other failure may be that of a service that is still starting.
    ...(node.installation.isRunning && /\bstatus 4\d\d\b/.test(node.checkProblem ?? '')
      ? [`the service is running, but its health check fails: ${node.checkProblem}; correct --check`]
      : []),
  ]);
  const hasCheck = service.options.check !== undefined || service.ip === undefined;
  const warnings = [
    ...byText(nodes, ({ installation }) => installation.warnings),
    ...(hasCheck ? [] : ['without --check, a crash is detected, but a hang, an error or a slow start is not']),
  ];
  return { problems, warnings };
}

/** Reports each text once, with the nodes that have it. */
export function byText<Node extends { readonly node: string }>(
  nodes: readonly Node[],
  textsOf: (node: Node) => readonly string[],
): readonly string[] {
  const all = nodes.flatMap((one) => [...new Set(textsOf(one))].map((text) => ({ text, node: one.node })));
  return [...Map.groupBy(all, ({ text }) => text)].map(
    ([text, rows]) => `on ${rows.map(({ node }) => node).join(', ')}: ${text}`,
  );
}

const familyOf = (address: string): 'ipv4' | 'ipv6' => (isIPv6(address) ? 'ipv6' : 'ipv4');

function isWithin(ip: string, address: string, prefix = isIPv6(address) ? 128 : 32): boolean {
  const network = new BlockList();
  network.addSubnet(address, prefix, familyOf(address));
  return familyOf(ip) === familyOf(address) && network.check(ip, familyOf(ip));
}

function addressProblems({ ip, options: { nic } }: NewService, found: Installation): readonly string[] {
  if (ip === undefined) return [];
  const { networks, addressOwner } = found;
  const own = networks.find(({ address }) => isWithin(ip, address));
  if (own !== undefined) return [`${ip} is already assigned to ${own.nic}; choose an unused address`];
  if (addressOwner !== undefined) return [`${ip} is in use by the host with MAC address ${addressOwner}`];
  if (nic !== undefined) return networks.some((one) => one.nic === nic) ? [] : [`the interface ${nic} has no address`];
  const usable = networks.filter((one) => one.nic !== 'lo' && familyOf(one.address) === familyOf(ip));
  if (usable.some(({ address, prefix }) => isWithin(ip, address, prefix))) return [];
  return [`${ip} is not on a connected network (see: ip -brief address); choose an address on one, or specify --nic`];
}

/** Where the service is running, it holds its ports itself. So does the socket unit that starts it. */
const portProblems = ({ installation, listeners }: SurveyedNode, ports: ReadonlySet<unknown>): readonly string[] =>
  listeners
    .filter(({ port, process }) => !installation.isRunning && ports.has(port) && process !== 'systemd')
    .map(({ port, process = 'another process' }) => `port ${port} is in use by ${process}; stop it first`);

/**
 * The ports on which the started service listens, if it can be reached only from its own node. They are the ports of the
 * processes that were not listening before.
 */
export function loopbackOnly(before: ServiceSurvey, after: ServiceSurvey): readonly string[] {
  const nameOf = ({ address, port }: ServiceSurvey['listeners'][number]): string => `${address}:${port}`;
  const known = new Set(before.listeners.map(nameOf));
  const added = after.listeners.filter((one) => !known.has(nameOf(one)));
  return added.every(({ address }) => isLoopback(address)) ? added.map(nameOf) : [];
}
