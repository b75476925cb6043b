/** The choices made so far, and what they leave for the remaining resources. This is the stage's only mutable state. */
import { INFINITY, type Score } from '@systole/cib';
import { lacksFencing } from '../configuration/options.ts';
import type { Cause } from '../observe/cause.ts';
import {
  type ClusterState,
  type Instance,
  type Node,
  type PrimitiveInstance,
  primitivesOf,
} from '../observe/cluster-state.ts';
import type { Link } from './links.ts';
import type { Place } from './placement.ts';
import type { ScoreSheet } from './score-sheet.ts';
import type { TicketLoss } from './ticket-loss.ts';

export interface Slot {
  readonly node: Node;
  isAvailable: boolean;
  /** The number of primitives placed on the node. */
  load: number;
  /** How many of them are connections to remote nodes. */
  connections: number;
  readonly free: Map<string, number>;
}

/** For a trial that places only some resources: what the others have already taken and decided. */
export interface Occupancy {
  readonly loss: TicketLoss;
  /** The places of the other connections and of their machines. */
  readonly places: readonly Place[];
  /** Accounts for the other resources in a node's empty slot, except for their load. */
  readonly fill: (slot: Slot) => void;
  /** Adds the load of the other resources that are placed before this one, unless it has been added already. */
  readonly addLoadBefore: (unit: Instance, slots: readonly Slot[]) => void;
}

/** The outcome for a clone or bundle as a whole. */
interface Standing {
  readonly scores: ScoreSheet;
  /** For a promotable clone: how suitable each node is for the promoted role. */
  readonly appeal?: ScoreSheet;
  /** Its instances or containers, most important first. */
  readonly ranking: readonly Instance[];
}

export class Board {
  readonly places: (Place | undefined)[];
  /** By `instance.index`: whether its scores include those of its dependents. */
  readonly hasHeardDependents: boolean[];
  readonly slots: readonly Slot[];
  /** The number of connections to remote nodes that may fail over between members. */
  readonly movableConnections: number;
  readonly collectives = new Map<Instance, Standing>();
  readonly tolerated = new Map<Link, Set<Node>>();
  readonly promotionScores = new Map<Instance, Score>();
  readonly promotionBars = new Map<Instance, Cause>();
  /** The primitives whose turn has come, with their scores after the first `followed` of their links to primaries. */
  readonly waiting = new Map<Instance, { followed: number; hasHeard: boolean; scores: ScoreSheet }>();
  readonly #loss: TicketLoss;
  readonly #lacksFencing: boolean;
  #available: readonly Node[] | undefined;

  constructor({ nodes, instances, options }: ClusterState, loss: TicketLoss, occupancy?: Occupancy) {
    // Until its connection has a place, a node that has never reported may still have to be fenced.
    const hasReported = ({ kind, status }: Node): boolean =>
      !options.isFencingEnabled || (kind === 'remote' ? status?.inCluster : status) !== undefined;
    this.#lacksFencing = lacksFencing(options);
    this.#loss = loss;
    this.movableConnections = nodes.filter(({ kind }) => kind === 'remote').length;
    this.places = instances.map(() => undefined);
    this.hasHeardDependents = instances.map(() => false);
    this.slots = nodes.map((node) => ({
      node,
      isAvailable: node.isOnline && !node.isUnclean && hasReported(node) && this.#accepts(node),
      load: 0,
      connections: 0,
      free: new Map(node.utilization),
    }));
    if (occupancy === undefined) return;
    this.slots.forEach(occupancy.fill);
    for (const place of occupancy.places) this.places[place.instance.index] = place;
  }

  slot(node: Node): Slot {
    return this.slots[node.index] as Slot;
  }

  get available(): readonly Node[] {
    return (this.#available ??= this.slots.filter(({ isAvailable }) => isAvailable).map(({ node }) => node));
  }

  /** The available nodes without a negative score. */
  candidates(scores: ScoreSheet): readonly Node[] {
    return this.available.filter((node) => scores.on(node) >= 0);
  }

  /** The available nodes that are candidates, or that further scores could turn into candidates. */
  unbanned(scores: ScoreSheet): readonly Node[] {
    return this.available.filter((node) => scores.on(node) > -INFINITY);
  }

  hasCandidate(scores: ScoreSheet): boolean {
    return this.available.some((node) => scores.on(node) >= 0);
  }

  /** The cluster may not start, stop or move the instance. */
  isPinned(instance: Instance): boolean {
    return (
      !instance.isManaged || (this.#lacksFencing && instance.recoveryClass !== 'stateless') || this.isFrozen(instance)
    );
  }

  isFrozen(instance: Instance): boolean {
    return this.#loss.frozen.has(instance);
  }

  /** Some part of the instance is stuck in a state that nothing should rely on. */
  isBlocked(instance: Instance): boolean {
    return instance.isBlocked || this.isFrozen(instance) || instance.children.some((part) => this.isBlocked(part));
  }

  placeOf(instance: Instance): Place | undefined {
    return this.places[instance.index];
  }

  /** Replaces any earlier choice for the instance. */
  record(instance: PrimitiveInstance, node: Node | undefined, scores: ScoreSheet): void {
    this.#charge(instance, this.placeOf(instance)?.node, -1);
    this.#charge(instance, node, 1);
    this.waiting.delete(instance);
    const activeRole = instance.isPromotable ? 'Unpromoted' : 'Started';
    this.places[instance.index] = { instance, node, nextRole: node === undefined ? 'Stopped' : activeRole, scores };
    if (instance.connectedNode !== undefined) this.#connect(instance.connectedNode, node !== undefined);
  }

  #charge(instance: PrimitiveInstance, node: Node | undefined, count: 1 | -1): void {
    if (node === undefined) return;
    const slot = this.slot(node);
    slot.load += count;
    if (instance.connectedNode?.kind === 'remote') slot.connections += count;
    for (const [name, amount] of instance.utilization) {
      const free = slot.free.get(name);
      if (free !== undefined) slot.free.set(name, free - count * amount);
    }
  }

  /** Gives each of two instances of a clone the place of the other. */
  exchange(a: Instance, b: Instance): void {
    const places = [b, a].flatMap(primitivesOf).map((part) => this.placeOf(part));
    for (const [at, instance] of [a, b].flatMap(primitivesOf).entries())
      this.places[instance.index] = places[at] && { ...places[at], instance };
  }

  tolerate(link: Link, node: Node): void {
    this.tolerated.set(link, (this.tolerated.get(link) ?? new Set<Node>()).add(node));
  }

  promote(instance: PrimitiveInstance): void {
    const place = this.placeOf(instance);
    if (place?.node !== undefined) this.places[instance.index] = { ...place, nextRole: 'Promoted' };
  }

  /** A remote or guest node is usable if it will be connected. A failed guest is restarted within the transition. */
  #connect(node: Node, isConnected: boolean): void {
    const awaitsFencing = node.kind === 'remote' && node.isUnclean && (node.isOnline || node.needsRecovery);
    this.slot(node).isAvailable = isConnected && !awaitsFencing && this.#accepts(node);
    this.#available = undefined;
  }

  /** A bundled resource has nowhere else to go. If its container's node is in standby, it may stay but not start. */
  #keepsReplica(node: Node): boolean {
    const { container, child } = node.connection?.replica ?? {};
    if (container === undefined || child === undefined || container.isFailed || child.isFailed) return false;
    return (
      node.isOnline && child.activeNodes.includes(node) && this.placeOf(container)?.node === container.activeNodes[0]
    );
  }

  #accepts(node: Node): boolean {
    const isStandby = node.isStandby && !this.#keepsReplica(node);
    return !isStandby && !node.isShutdown && !node.isMaintenance && !this.#loss.ticketFencing.has(node);
  }
}
