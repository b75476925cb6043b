/**
 * Decides whether this node should initiate a view change, with which members (the target), and when.
 *
 * A change is initiated once the target has been stable for its hold time. That is zero for a failure that is certain
 * or confirmed by all members, 300 ms for a possible partial network failure, and 250 ms for a merge, so that several
 * nodes can join in one change. Nodes other than the leader also wait for those ranked before them. The hold restarts
 * whenever the target changes.
 */
import { invariant, type NodeId } from '@systole/kernel';
import { type EngineContext, never } from '../context/engine-context.ts';
import type { FlapDamping } from './flap-damping.ts';
import type { Peer, Peers } from '../peers/peers.ts';
import type { QuorumTracker } from '../quorum/quorum-tracker.ts';
import type { Identity, View } from '../view/view.ts';
import { chooseTarget, type Neighbour } from './target.ts';
import { noView, sameTag } from '../view/view-tag.ts';

/** The part of `Membership` that evaluation uses. */
export interface MembershipState {
  readonly view: View;
  readonly active: boolean;
  /** A new view is needed even if the members stay the same, because promises to a failed attempt are binding. */
  readonly needChange: boolean;
  readonly isLeaving: boolean;
  /** Nodes that have announced their departure, each with the incarnation that is leaving. */
  readonly leaving: ReadonlyMap<NodeId, number>;
  /**
   * Members that have moved to a newer view without this node, each with the number of the heartbeat that showed it.
   */
  readonly leftUsBehind: ReadonlyMap<NodeId, number>;
}

export type MembershipDecision =
  | { readonly type: 'waiting'; readonly reevaluateAt: number }
  | { readonly type: 'initiate'; readonly nodes: readonly NodeId[] };

interface ProtocolSupport {
  readonly protocolMin: number;
  readonly protocolMax: number;
}

/** Whether two version ranges overlap. Ranges that overlap pairwise always have a version common to all. */
const haveCommonProtocol = (a: ProtocolSupport, b: ProtocolSupport): boolean =>
  a.protocolMax >= b.protocolMin && b.protocolMax >= a.protocolMin;

export class Evaluation {
  readonly #context: EngineContext;
  readonly #peers: Peers;
  readonly #quorum: QuorumTracker;
  readonly #damping: FlapDamping;
  readonly #membership: MembershipState;
  /** The current target as a node mask; 0 if no change is needed. */
  #candidate = 0;
  #candidateSince = 0;
  #resumedAt = never;

  constructor(
    context: EngineContext,
    peers: Peers,
    quorum: QuorumTracker,
    damping: FlapDamping,
    membership: MembershipState,
  ) {
    this.#context = context;
    this.#peers = peers;
    this.#quorum = quorum;
    this.#damping = damping;
    this.#membership = membership;
  }

  /** Discards the current target, which restarts the hold time. */
  restart(): void {
    this.#candidate = 0;
  }

  /** Called after a local pause. */
  resumed(): void {
    this.restart();
    this.#resumedAt = this.#context.now;
  }

  isLeaving(peer: Peer): boolean {
    return this.#membership.leaving.get(peer.node) === peer.incarnation;
  }

  decide(): MembershipDecision {
    const { view, active, needChange } = this.#membership;
    const members = this.#maskOf(view.members.map(({ node }) => node));
    const present = this.#maskOf(view.members.filter((member) => this.#isPresent(member)).map(({ node }) => node));
    const target = chooseTarget({
      self: this.#context.indexOf(this.#context.self) as number,
      graph: this.#graph(),
      present,
      quorate: active && this.#quorum.isViewQuorate,
      preferred: this.#maskOf(this.#context.preferred),
      neighbour: (index) => this.#neighbour(this.#context.nodes[index] as NodeId),
      votes: (mask) =>
        this.#nodesOf(mask).reduce((sum, node) => sum + this.#context.policy.votes(node, this.#quorum.memory), 0),
      enough: (mask) => this.#quorum.wouldBeQuorum(this.#nodesOf(mask)),
    });
    if (target === members && present === members && !needChange) {
      this.#candidate = 0;
      return { type: 'waiting', reevaluateAt: this.#nextExpiry() };
    }
    if (target !== this.#candidate) {
      this.#candidate = target;
      this.#candidateSince = this.#context.now;
    }
    const due = this.#candidateSince + this.#hold(target, members) + this.#turn(target, members);
    if (this.#context.now < due)
      return { type: 'waiting', reevaluateAt: Math.min(due, this.#context.now + this.#context.timing.evaluateMs) };
    this.#candidate = 0;
    return { type: 'initiate', nodes: this.#nodesOf(target) };
  }

  /** Whether the peer is eligible to share a view with this node, connectivity aside. */
  mayMerge(peer: Peer): boolean {
    const { configuration } = this.#context;
    if (this.isLeaving(peer)) return false;
    const member = this.#membership.view.members.find(({ node }) => node === peer.node);
    // A restarted member takes two view changes: one removes the old incarnation, and the next admits the new one.
    if (member !== undefined && member.incarnation !== peer.incarnation) return false;
    if (this.#damping.isEvicted(peer.node) || this.isRefused(peer.node)) return false;
    if (member !== undefined) return true;
    const { min: protocolMin, max: protocolMax } = configuration.protocol;
    if (!haveCommonProtocol(peer, { protocolMin, protocolMax })) return false;
    if (this.#damping.heldOutMs(peer.node) === 0 || this.#quorum.decision?.ok !== true) return true;
    this.#damping.keptOut(peer.node);
    return false;
  }

  /** Whether a view including `node` was refused by a peer that is still reachable and still quorate without it. */
  isRefused(node: NodeId): boolean {
    const by = this.#damping.refuserOf(node);
    const peer = by && this.#peers.get(by.node);
    if (peer === undefined || peer.incarnation !== by?.incarnation || !this.#peers.isHeard(peer)) return false;
    const isWithUs = this.#membership.view.members.some((member) => member.node === peer.node);
    if (isWithUs && !this.#membership.leftUsBehind.has(peer.node)) return this.#quorum.decision?.ok === true;
    return peer.heartbeat?.quorate === true;
  }

  /** The graph of two-way connectivity, as one adjacency mask per configured node. */
  #graph(): number[] {
    const { context, peers } = { context: this.#context, peers: this.#peers };
    const graph = context.nodes.map(() => 0);
    const me = context.indexOf(context.self) as number;
    const usable: { peer: Peer; index: number; lists: number }[] = [];
    for (const peer of peers.all) {
      const index = context.indexOf(peer.node);
      if (index === undefined || peer.heartbeat === undefined || !peers.isHeard(peer) || !this.mayMerge(peer)) continue;
      let lists = 0;
      for (const echo of peer.heartbeat.echoes) {
        const other = context.indexOf(echo.node);
        if (!echo.heard || other === undefined || other === me || peer.cannotHear.has(echo.node)) continue;
        if (peers.get(echo.node)?.incarnation === echo.incarnation) lists |= 1 << other;
      }
      usable.push({ peer, index, lists: lists >>> 0 });
    }
    for (const { peer, index, lists } of usable) {
      const moved = this.#membership.leftUsBehind.get(peer.node);
      const isUsable = moved === undefined || (peer.heartbeat?.number ?? 0) > moved;
      if (isUsable && peers.hearsMe(peer) && !peer.cannotHear.has(context.self)) {
        graph[me] = ((graph[me] as number) | (1 << index)) >>> 0;
        graph[index] = ((graph[index] as number) | (1 << me)) >>> 0;
      }
      for (const other of usable) {
        if (other.index === index || (lists & (1 << other.index)) === 0 || (other.lists & (1 << index)) === 0) continue;
        if (!haveCommonProtocol(peer, other.peer)) continue;
        graph[index] = ((graph[index] as number) | (1 << other.index)) >>> 0;
      }
    }
    return graph;
  }

  #nodesOf(mask: number): NodeId[] {
    return this.#context.nodes.filter((_, index) => (mask & (1 << index)) !== 0);
  }

  /** Ignores nodes that are not configured. */
  #maskOf(nodes: readonly NodeId[]): number {
    let mask = 0;
    for (const node of nodes) {
      const index = this.#context.indexOf(node);
      if (index !== undefined) mask |= 1 << index;
    }
    return mask >>> 0;
  }

  /** Whether the member has not restarted, announced its departure or moved to another view. */
  #isPresent({ node, incarnation }: Identity): boolean {
    if (node === this.#context.self) return !this.#membership.isLeaving;
    const peer = this.#peers.get(node);
    return peer?.incarnation === incarnation && !this.isLeaving(peer) && !this.#membership.leftUsBehind.has(node);
  }

  #neighbour(node: NodeId): Neighbour | undefined {
    const heartbeat = this.#peers.get(node)?.heartbeat;
    if (heartbeat === undefined) return undefined;
    const heard = heartbeat.echoes.flatMap((echo) => (echo.heard ? [echo.node] : []));
    return {
      view: this.#maskOf(heartbeat.members),
      hears: this.#maskOf(heard),
      quorate: heartbeat.active && heartbeat.quorate,
    };
  }

  /** The earliest time at which a reachable peer could time out or its echo could become stale. */
  #nextExpiry(): number {
    let next = this.#context.now + this.#context.timing.suspectMaxMs;
    for (const peer of this.#peers.all) {
      if (!this.#peers.isHeard(peer)) continue;
      next = Math.min(next, peer.lastHeard + this.#peers.limit(peer) + 1);
      if (this.#peers.hearsMe(peer)) next = Math.min(next, peer.echoedSentAt + this.#peers.freshFor(peer) + 1);
    }
    return Math.max(next, this.#context.now + 1);
  }

  /**
   * How long the target must be stable before the change starts: zero for a certain failure, longer for a possible
   * partial network failure.
   */
  #hold(target: number, members: number): number {
    const { timing } = this.#context;
    const gained = this.#nodesOf(target & ~members);
    const lost = this.#nodesOf(members & ~target);
    let hold = gained.length > 0 && lost.length === 0 && !this.#membership.needChange ? timing.mergeMs : 0;
    if (this.#nodesOf(target).some((node) => this.#membership.leftUsBehind.has(node)))
      hold = Math.max(hold, timing.heartbeatMs + 10);
    for (const node of lost) hold = Math.max(hold, this.#lostHold(node, target));
    if (lost.length > 0 && hold < 2 * timing.suspectMs) {
      // Combine simultaneous failures into one change: wait until any other overdue node either responds or times out.
      const wavering = this.#nodesOf(target).some((node) => {
        const peer = this.#peers.get(node);
        return peer !== undefined && this.#peers.silence(peer) > 2.5 * timing.heartbeatMs;
      });
      if (wavering) hold = Math.max(hold, Math.min(2 * timing.suspectMs, this.#context.now - this.#candidateSince + 1));
    }
    return hold;
  }

  #lostHold(node: NodeId, target: number): number {
    const { timing } = this.#context;
    const peer = this.#peers.get(node);
    const member = this.#membership.view.members.find((one) => one.node === node);
    if (peer === undefined || member === undefined) return 0;
    if (peer.incarnation !== member.incarnation || this.isLeaving(peer) || this.#damping.isEvicted(node)) return 0;
    const moved = this.#membership.leftUsBehind.get(node);
    if (moved !== undefined) {
      // After a local pause, the members that moved on need a round trip and a heartbeat to report this node as heard.
      const isCurrent = (peer.heartbeat?.number ?? 0) > moved && this.#context.now - this.#resumedAt > timing.partialMs;
      return isCurrent ? 0 : timing.partialMs;
    }
    const recent = timing.suspectMs / 2;
    const heardRecently = this.#nodesOf(target).some((witness) => {
      if (witness === this.#context.self) return this.#peers.silence(peer) <= recent;
      const observer = this.#peers.get(witness);
      const echo = observer?.heartbeat?.echoes.find((entry) => entry.node === node);
      if (observer === undefined || echo === undefined || echo.incarnation !== member.incarnation) return false;
      return echo.silenceMs + (this.#context.now - observer.heartbeatAt) <= recent;
    });
    // Each end of a broken path proposes a view without the other one, so the preferred node must be first.
    const { preferred, self } = this.#context;
    if (heardRecently && preferred.includes(node) && !preferred.includes(self)) return 2 * timing.partialMs;
    return heardRecently ? timing.partialMs : 0;
  }

  /** The extra delay that lets the nodes ranked before this one initiate first. */
  #turn(target: number, members: number): number {
    const { timing, self } = this.#context;
    const leader = this.#leaderOf(target);
    if (leader === self) return 0;
    const others = this.#nodesOf(target).filter((node) => node !== leader);
    const gainedOnly = (members & ~target) === 0 && !this.#membership.needChange;
    return timing.takeoverMs * (1 + others.indexOf(self)) + (gainedOnly ? 4 * timing.mergeMs : 0);
  }

  /** Returns the preferred initiator: the highest-ranked target node in the best of the target nodes' current views. */
  #leaderOf(target: number): NodeId {
    const { view, active } = this.#membership;
    const own = {
      view: view.tag,
      members: view.members.map(({ node }) => node),
      active,
      quorate: this.#quorum.isViewQuorate,
    };
    const groups = new Map<string, { nodes: NodeId[]; quorate: boolean; order: readonly NodeId[] }>();
    for (const node of this.#nodesOf(target)) {
      const heartbeat = this.#peers.get(node)?.heartbeat;
      const isMine = node === this.#context.self || (heartbeat !== undefined && sameTag(heartbeat.view, view.tag));
      const state = isMine ? own : heartbeat;
      const { number, hash } = state?.view ?? noView;
      const group = groups.get(`${number}/${hash}`) ?? { nodes: [], quorate: false, order: state?.members ?? [node] };
      groups.set(`${number}/${hash}`, group);
      group.nodes.push(node);
      group.quorate ||= state?.active === true && state.quorate;
    }
    const [best] = [...groups.values()].toSorted(
      (a, b) =>
        Number(b.quorate) - Number(a.quorate) ||
        b.nodes.length - a.nodes.length ||
        (a.nodes[0] as NodeId) - (b.nodes[0] as NodeId),
    );
    invariant(best !== undefined, 'a target contains at least this node');
    return best.order.find((node) => best.nodes.includes(node)) ?? (best.nodes[0] as NodeId);
  }
}
