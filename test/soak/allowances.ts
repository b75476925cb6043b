/**
 * What the faults of the current round entitle the cluster to do. A fault declares its allowances before it acts; the
 * oracles report any fencing or stop that none of them covers.
 */
import { type Topology, votersOf } from './topologies.ts';
import { homeNodeOf, isIndependent } from './workload.ts';

export class Allowances {
  readonly #voters: readonly string[];
  readonly #fenceable = new Set<string>();
  readonly #absent = new Set<string>();
  readonly #evacuated = new Set<string>();
  readonly #drained = new Set<string>();
  readonly #restartable = new Set<string>();
  readonly #badDisks = new Set<string>();
  readonly #pausedMs = new Map<string, number>();
  #extraRecoveryMs = 0;

  constructor(topology: Topology) {
    this.#voters = votersOf(topology);
  }

  /** The node fails: it may be fenced, and its services may move. */
  nodeFails(node: string): void {
    this.#fenceable.add(node);
    this.nodeLeaves(node);
  }

  /** The node shuts down gracefully: its services move, but it must not be fenced. */
  nodeLeaves(node: string): void {
    this.voteIsMissing(node);
    this.servicesMove(node);
  }

  /** Another node may tell this one to shut down. */
  nodeIsDrained(node: string): void {
    this.#drained.add(node);
    this.nodeLeaves(node);
  }

  isDrained(node: string): boolean {
    return this.#drained.has(node);
  }

  /** Any node may lose contact with any other. */
  networkFails(): void {
    for (const voter of this.#voters) this.nodeFails(voter);
  }

  voteIsMissing(voter: string): void {
    this.#absent.add(voter);
  }

  /** @returns the total of the node's pauses in this round. */
  pausesFor(node: string, ms: number): number {
    const total = (this.#pausedMs.get(node) ?? 0) + ms;
    this.#pausedMs.set(node, total);
    this.voteIsMissing(node);
    return total;
  }

  servicesMove(node: string): void {
    this.#evacuated.add(node);
  }

  serviceRestarts(resource: string): void {
    this.#restartable.add(resource);
  }

  /** The node's state disk is slow, hung, full or read-only. On a single node, that entitles the cluster to nothing. */
  diskDegrades(node: string): void {
    this.#badDisks.add(node);
  }

  recoverySlowsBy(ms: number): void {
    this.#extraRecoveryMs += ms;
  }

  get extraRecoveryMs(): number {
    return this.#extraRecoveryMs;
  }

  hasBadDisk(node: string): boolean {
    return this.#badDisks.has(node);
  }

  get mayLoseQuorum(): boolean {
    const missing = new Set([...this.#absent, ...(this.#badDisks.size > 1 ? this.#badDisks : [])]);
    return missing.size * 2 >= this.#voters.length;
  }

  /** A partition that regains quorum fences the nodes that it has not seen, even if they had left gracefully. */
  mayFence(node: string): boolean {
    return this.#fenceable.has(node) || (this.mayLoseQuorum && (this.#absent.has(node) || this.hasBadDisk(node)));
  }

  mayStop(resource: string): boolean {
    if (this.mayLoseQuorum || this.#restartable.has(resource)) return true;
    const home = homeNodeOf(resource);
    if (home !== undefined) return this.#evacuated.has(home);
    if (this.#evacuated.size > 0) return true;
    return !isIndependent(resource) && [...this.#restartable].some((other) => !isIndependent(other));
  }

  /** The cluster has converged: the next round starts without allowances. */
  reset(): void {
    for (const set of [
      this.#fenceable,
      this.#absent,
      this.#evacuated,
      this.#drained,
      this.#restartable,
      this.#badDisks,
    ])
      set.clear();
    this.#pausedMs.clear();
    this.#extraRecoveryMs = 0;
  }
}
