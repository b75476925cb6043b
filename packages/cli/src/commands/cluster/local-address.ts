/** Chooses the address that a new node uses for cluster traffic, if the operator has not given one. */
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import type { NodeValues } from './node-files.ts';

/** The bridges and tunnels of container engines and local hypervisors, which other machines cannot reach. */
const privateInterface =
  /^(?:docker\d|br-[0-9a-f]{12}$|podman\d|cni|veth|virbr\d|lx[cd]br\d|incusbr\d|flannel|cali|kube-)/u;
const linkLocal = /^(?:169\.254\.|fe80:)/u;

interface Candidate {
  readonly address: string;
  readonly device: string;
}

type Interfaces = NodeJS.Dict<readonly Pick<NetworkInterfaceInfo, 'address' | 'family' | 'internal'>[]>;

/** The addresses that are among `peers` if there are any, or else the IPv4 addresses, or else the IPv6 addresses. */
export function addressCandidates(interfaces: Interfaces, peers: readonly string[] = []): readonly Candidate[] {
  const all = Object.entries(interfaces).flatMap(([device, list = []]) => list.map((one) => ({ ...one, device })));
  const reachable = all.filter(
    ({ address, device, internal }) => !internal && !privateInterface.test(device) && !linkLocal.test(address),
  );
  const choices = [
    all.filter(({ address }) => peers.includes(address)),
    reachable.filter(({ family }) => family === 'IPv4'),
  ];
  return (choices.find((list) => list.length > 0) ?? reachable).map(({ address, device }) => ({ address, device }));
}

/** Asks if there are several addresses: the one with the default route is often public, or behind NAT. */
export async function withLocalAddress(
  { terminal }: Context,
  values: NodeValues,
  peers?: readonly string[],
): Promise<NodeValues> {
  if (values.address !== undefined || values.interface !== undefined) return values;
  const candidates = addressCandidates(networkInterfaces(), peers);
  const [first, second] = candidates;
  if (first === undefined)
    throw new UsageError("specify this machine's network with --address ADDRESS or --interface NAME");
  if (second === undefined) return { ...values, address: first.address };
  if (!terminal.isInteractive)
    throw new UsageError(
      'this machine has several addresses; repeat the command with the one that the other nodes can reach:',
      candidates.map(({ address, device }) => `  --address ${address}   (${device})`).join('\n'),
    );
  const list = candidates.map(({ address, device }, index) => `  ${index + 1}. ${address} (${device})\n`).join('');
  const numbers = candidates.map((_, index) => String(index + 1));
  const answer = await terminal.ask(
    `This machine has several addresses:\n${list}Which one can the other nodes reach?`,
    numbers,
  );
  return { ...values, address: (candidates[Number(answer) - 1] ?? first).address };
}
