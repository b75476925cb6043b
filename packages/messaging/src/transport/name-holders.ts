/**
 * Ensures that each node name is held by one machine. A machine cloned with its state and key sends authentic datagrams
 * under another machine's name. The incumbent keeps the name: a higher incarnation from a different address is not
 * treated as a restart, but is rejected and must wait (`waiting-for-name.ts`).
 *
 * A name is released when the upper layers know that its holder is down: it shut down gracefully with nothing running,
 * was fenced, or was declared lost in a cluster without fencing. Silence never releases a name. The holder may only be
 * paused; the newcomer, which runs nothing, would look like the same machine after a reboot, and the holder's resources
 * would be started a second time. If both machines were seen at once, the holder also keeps its name across a restart
 * or reboot.
 */
import type { NodeId } from '@systole/kernel';
import type { EngineContext } from '../context/engine-context.ts';
import type { KnownHost } from '../context/contract.ts';
import type { Address, Member } from '../view/view.ts';
import type { Peer, PeerLink, Peers } from '../peers/peers.ts';

/**
 * How long a departed holder keeps its name after it was last heard, if another machine claimed the name while it was
 * running.
 */
const returnMs = 300_000;
/**
 * A holder still heard this long after the first claim was running concurrently, so the claimant is not the same
 * machine at a new address.
 */
const togetherMs = 1000;
/** A claim expires if it is not repeated for this long. */
const claimMs = 10_000;
const reportAgainMs = 60_000;

/**
 * For this long after startup, a node rejects known peers' names from new addresses, because the real peers may not
 * have been heard yet.
 */
const expectedMs = 20_000;

interface Claim {
  readonly from: Address;
  readonly since: number;
  readonly at: number;
  readonly reportedAt: number;
}

export class NameHolders {
  readonly #context: EngineContext;
  readonly #peers: Peers;
  /** Incarnations that have shared a view with this node and are not known to be down. */
  readonly #established = new Map<NodeId, number>();
  readonly #claims = new Map<NodeId, Claim>();

  /** Known addresses by node and link, including those saved before this node started. */
  readonly #hosts = new Map<string, KnownHost>();

  constructor(context: EngineContext, peers: Peers, known: readonly KnownHost[] = []) {
    this.#context = context;
    this.#peers = peers;
    for (const each of known) this.#hosts.set(`${each.node}/${each.link}`, each);
  }

  get hosts(): readonly KnownHost[] {
    return [...this.#hosts.values()];
  }

  /** Whether this node's saved state was written at another address, in which case this machine may be a clone. */
  get hasMoved(): boolean {
    const { configuration, self } = this.#context;
    const places = configuration.links.flatMap(({ id, host }) => {
      const known = this.#hosts.get(`${self}/${id}`);
      return known === undefined || host === undefined ? [] : [known.host === host];
    });
    return places.length > 0 && !places.includes(true);
  }

  /** Whether this node has just started and expects the peer at an address other than `from`. */
  isExpectedElsewhere({ node }: Peer, link: number, from: Address): boolean {
    const known = this.#hosts.get(`${node}/${link}`);
    return known !== undefined && known.host !== from.host && this.#context.now - this.#context.startedAt < expectedMs;
  }

  /** Whether the peer's known address on this link differs from `from`. */
  isElsewhere({ links }: Peer, link: number, from: Address): boolean {
    const { address } = links[link] as PeerLink;
    return address !== undefined && address.host !== from.host;
  }

  /** Whether another incarnation of the peer that sends from `from` must be rejected because the name is in use. */
  isTaken(peer: Peer, link: number, from: Address): boolean {
    if (!this.isElsewhere(peer, link, from)) return false;
    if (this.#peers.isHeard(peer) || this.#established.get(peer.node) === peer.incarnation) return true;
    const claim = this.#claims.get(peer.node);
    const wereBothThere = claim !== undefined && peer.lastHeard - claim.since > togetherMs;
    return wereBothThere && this.#context.now - peer.lastHeard < returnMs;
  }

  /**
   * Whether a lower incarnation at a different address is the legitimate holder. It is if another member currently
   * hears it, which means that this node met the newcomer first. A lower incarnation at the same address is just a
   * delayed datagram from the previous run, and one that this node has seen replaced is a replay.
   */
  isEarlierHolder(peer: Peer, incarnation: number, link: number, from: Address): boolean {
    return (
      !peer.wasReplaced(incarnation) && this.isElsewhere(peer, link, from) && this.isHeardByOthers(peer, incarnation)
    );
  }

  /**
   * Whether another member currently hears this incarnation of the peer, and this node has not shared a view with a
   * different one.
   */
  isHeardByOthers(peer: Peer, incarnation: number): boolean {
    if (this.#established.get(peer.node) === peer.incarnation) return false;
    return this.#peers.all.some(
      (other) =>
        other !== peer &&
        this.#peers.isHeard(other) &&
        other.heartbeat?.echoes.some(
          (echo) => echo.node === peer.node && echo.incarnation === incarnation && echo.heard,
        ),
    );
  }

  claimed({ node, links }: Peer, link: number, from: Address): void {
    const { now } = this.#context;
    const before = this.#claims.get(node);
    const shouldReport = before === undefined || now - before.reportedAt >= reportAgainMs;
    const since = before === undefined || now - before.at > returnMs ? now : before.since;
    this.#claims.set(node, { from, since, at: now, reportedAt: shouldReport ? now : before.reportedAt });
    if (shouldReport)
      this.#context.report('nameClaimed', { node, from: from.host, holder: links[link]?.address?.host ?? '' });
  }

  /** The address of another machine that currently claims the node's name, if any. */
  claimOf(node: NodeId): Address | undefined {
    const claim = this.#claims.get(node);
    return claim !== undefined && this.#context.now - claim.at < claimMs ? claim.from : undefined;
  }

  viewInstalled(members: readonly Member[]): void {
    for (const { node, incarnation } of members) this.#established.set(node, incarnation);
    this.noteAddresses(members);
  }

  /** Records the current addresses of this node and of the members. Returns whether any has changed. */
  noteAddresses(members: readonly Member[]): boolean {
    const { configuration, self } = this.#context;
    let hasChanged = false;
    const note = (node: NodeId, link: number, host: string | undefined): void => {
      if (host === undefined || this.#hosts.get(`${node}/${link}`)?.host === host) return;
      this.#hosts.set(`${node}/${link}`, { node, link, host });
      hasChanged = true;
    };
    for (const { id, host } of configuration.links) note(self, id, host);
    for (const { node } of members)
      for (const [link, { address }] of this.#peers.get(node)?.links.entries() ?? []) note(node, link, address?.host);
    return hasChanged;
  }

  /** Releases the name of a node that is known to be down. */
  nodeDown(node: NodeId): void {
    this.#established.delete(node);
    for (const [key, known] of this.#hosts) if (known.node === node) this.#hosts.delete(key);
  }

  /** Admits the machine that claims the name, at the operator's request. */
  readmit(node: NodeId): void {
    this.nodeDown(node);
    this.#claims.delete(node);
  }

  /** Records that a new incarnation now holds the name. */
  restarted({ node }: Peer, from: Address): void {
    this.#established.delete(node);
    if (this.#claims.get(node)?.from.host === from.host) this.#claims.delete(node);
  }
}
