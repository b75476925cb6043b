/** Works out from messaging's status why this node cannot communicate normally with its peers. */
import type { NetworkProblem } from '@systole/diagnostics/findings/facts';
import type { EngineStatus, LinkConfiguration } from '@systole/messaging';
import type { StatusSources } from './status-sources.ts';

/** A condition must last this long, because it also occurs briefly whenever a peer starts. */
const persistsMs = 2000;

type Peer = EngineStatus['peers'][number] & { readonly name: string };

export const networkProblemsOf = ({ node, now, isOverCorosync = false }: StatusSources): readonly NetworkProblem[] =>
  networkProblems(node.messagingStatus(now()), isOverCorosync ? [] : node.network.links, (id) => node.nodeName(id));

/** `links` are the UDP links. There are none if Corosync is the transport, and then only rejections are reported. */
export function networkProblems(
  status: EngineStatus,
  links: readonly LinkConfiguration[],
  nameOf: (id: number) => string | undefined,
): readonly NetworkProblem[] {
  const peers = status.peers.map((peer) => ({ ...peer, name: nameOf(peer.node) ?? `#${peer.node}` }));
  const rejected = rejections(status, peers);
  if (status.isSuperseded === true) return [{ type: 'superseded' }];
  // The peers ignore a node that is waiting for its name, and the quorum finding reports that.
  if (links.length === 0 || status.isNameTaken === true) return rejected;
  // Without a socket, the silence of the peers says nothing about them or about a firewall.
  if (links.every(({ id }) => status.links.some(({ link, isClosed }) => link === id && isClosed === true)))
    return links.map(({ id, host }) => ({ type: 'addressMissing', link: id, host }));
  const explained = new Set(rejected.flatMap((problem) => ('peer' in problem ? [problem.peer] : [])));
  const unexplained = peers.filter(({ name }) => !explained.has(name));
  const ofLinks = links.flatMap((link) => linkProblems(status, link, peers));
  const canSend = ofLinks.filter(({ type }) => type === 'sendFails').length < links.length;
  return [
    ...rejected,
    ...ofLinks,
    ...(canSend ? oneWay(unexplained, links) : []),
    // With quorum, the findings about the missing nodes say all that is known.
    ...(status.quorum.state === 'lost' ? silent(unexplained, links) : []),
  ];
}

function rejections({ rejectedSenders = [] }: EngineStatus, peers: readonly Peer[]): readonly NetworkProblem[] {
  const missing = (id: number): Peer | undefined => peers.find(({ node, heard }) => node === id && !heard);
  // A separate cluster on the same multicast group may use the same node names. It then also duplicates present nodes.
  const hasNeighbour = rejectedSenders.some(
    ({ reason, node }) => reason === 'otherCluster' && missing(node) === undefined,
  );
  return rejectedSenders.flatMap(({ reason, node, host }): readonly NetworkProblem[] => {
    if (reason === 'unknownNode' || reason === 'ownName' || reason === 'laterGeneration')
      return [{ type: reason, host }];
    if (reason === 'olderGeneration')
      return [{ type: reason, peer: peers.find((one) => one.node === node)?.name ?? 'this node', host }];
    const peer = missing(node);
    if (peer === undefined || (reason === 'otherCluster' && hasNeighbour)) return [];
    return [{ type: reason, peer: peer.name, host }];
  });
}

function oneWay(peers: readonly Peer[], links: readonly LinkConfiguration[]): readonly NetworkProblem[] {
  const deaf = peers.filter(({ oneWayMs = 0 }) => oneWayMs >= persistsMs);
  return deaf.length === 0 ? [] : [{ type: 'oneWay', peers: namesOf(deaf), ports: portsOf(links) }];
}

function silent(peers: readonly Peer[], links: readonly LinkConfiguration[]): readonly NetworkProblem[] {
  const quiet = peers.filter(
    (peer) => !peer.heard && peer.links.every(({ lastHeardMs = Infinity }) => lastHeardMs >= persistsMs),
  );
  if (quiet.length === 0) return [];
  const isReachableByUnicast = (peer: Peer): boolean =>
    peer.links.some(
      ({ link, address, savedAddress }) =>
        (address ?? savedAddress) !== undefined && links.some(({ id, mode }) => id === link && mode !== 'multicast'),
    );
  const groups = quiet.every(isReachableByUnicast) ? [] : links.flatMap(({ group }) => group ?? []);
  return [{ type: 'silent', peers: namesOf(quiet), ports: portsOf(links), groups }];
}

function linkProblems(
  status: EngineStatus,
  link: LinkConfiguration,
  peers: readonly Peer[],
): readonly NetworkProblem[] {
  const { id } = link;
  const { mtu = link.mtu, sendError } = status.links.find((one) => one.link === id) ?? {};
  const paths = peers.flatMap(({ name, links }) =>
    links.filter((path) => path.link === id && path.up).map((path) => ({ ...path, name })),
  );
  const byUnicast = paths.filter(({ multicastLostMs = 0 }) => multicastLostMs >= persistsMs);
  const reduced = paths.filter(({ reducedMtu }) => reducedMtu !== undefined);
  const reducedMtu = reduced[0]?.reducedMtu;
  const problems: NetworkProblem[] = [];
  // While a peer responds, the errors concern only some destinations, such as a node that is switched off.
  if (sendError !== undefined && paths.length === 0)
    problems.push({ type: 'sendFails', link: id, error: sendError, ports: portsOf([link]) });
  if (byUnicast.length > 0) problems.push({ type: 'multicastLost', link: id, peers: namesOf(byUnicast) });
  if (reducedMtu !== undefined) problems.push({ type: 'mtu', link: id, peers: namesOf(reduced), mtu, reducedMtu });
  return problems;
}

const namesOf = (peers: readonly { readonly name: string }[]): readonly string[] =>
  peers.map(({ name }) => name).toSorted();

function portsOf(links: readonly LinkConfiguration[]): string {
  const ports = [...new Set(links.flatMap(({ port }) => port ?? []))];
  return ports.length === 0 ? "the cluster's UDP port" : `UDP port${ports.length === 1 ? '' : 's'} ${ports.join(', ')}`;
}
