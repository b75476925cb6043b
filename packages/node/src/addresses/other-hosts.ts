/** What a node has recently heard from the other hosts that have, or want, one floating address. */

export type AddressClaim = { readonly hardware: string } & (
  | /** From any kernel that has the address, even on a hung or firewalled machine. */ { readonly kind: 'answer' }
  | /** From a running program that directs the clients to its host. */ { readonly kind: 'announcement' }
  | /** From a running daemon. */ { readonly kind: 'probe'; readonly priority: number }
);

/** What a host has sent is valid for this long, in which a running daemon sends three probes. */
export const claimTimeoutMs = 3000;
/** How long a node announces against one host. It outlasts the announcements that follow a start. */
const defenseMs = 10_000;
/** A daemon responds to a conflict with a probe within this time, even on a busy machine. */
const priorityWaitMs = 500;
/** The longest wait for a host that sends no priority. */
const foreignTimeoutMs = 300_000;
/** Limits the memory that a flood of forged packets can take. */
const hostsMax = 16;

export class OtherHost {
  readonly hardware: string;
  #heardAt: number;
  #aliveAt: number;
  #answeredAt = -Infinity;
  #probe: { readonly at: number; readonly priority: number } | undefined;
  #conflict: { readonly since: number; readonly lastAt: number } | undefined;
  /** The conflicts in which it has announced the address without sending a priority. */
  #foreignConflicts = 0;

  /** `aliveAt` is when its daemon is assumed to have last run. */
  constructor(hardware: string, now: number, aliveAt: number) {
    [this.hardware, this.#heardAt, this.#aliveAt] = [hardware, now, aliveAt];
  }

  record(claim: AddressClaim, now: number): void {
    this.#heardAt = now;
    if (claim.kind === 'answer') this.#answeredAt = now;
    else this.#aliveAt = now;
    if (claim.kind === 'probe') [this.#probe, this.#foreignConflicts] = [{ at: now, priority: claim.priority }, 0];
    if (claim.kind !== 'announcement') return;
    if (!this.isAnnouncing(now) && this.priority(now) === undefined) this.#foreignConflicts += 1;
    const isContinued = this.isAnnouncing(now) || this.isDefenseOver;
    this.#conflict = { since: isContinued ? (this.#conflict?.since ?? now) : now, lastAt: now };
  }

  /** The service has responded at the address. */
  served(now: number): void {
    this.#aliveAt = now;
  }

  isGone(now: number): boolean {
    return now - this.#heardAt > claimTimeoutMs;
  }

  /** Whether it has the address, and receives packets. */
  answers(now: number): boolean {
    return now - this.#answeredAt <= claimTimeoutMs;
  }

  isAnnouncing(now: number): boolean {
    return now - (this.#conflict?.lastAt ?? -Infinity) <= claimTimeoutMs;
  }

  /** Undefined unless its daemon is sending probes. */
  priority(now: number): number | undefined {
    return now - (this.#probe?.at ?? -Infinity) <= claimTimeoutMs ? this.#probe?.priority : undefined;
  }

  /**
   * Whether only its kernel has responded for too long. Other software may give a sign of life only
   * when a node takes the address from them, which disturbs their clients. Each such conflict therefore extends the timeout.
   */
  isHung(now: number): boolean {
    return now - this.#aliveAt > Math.min(claimTimeoutMs * 4 ** this.#foreignConflicts, foreignTimeoutMs);
  }

  /** Its kernel answers sooner than its daemon, so a host that has only just begun to announce may yet send a priority. */
  maySendPriority(now: number): boolean {
    return now - (this.#conflict?.since ?? -Infinity) < priorityWaitMs;
  }

  /** For how long it has kept announcing the address. */
  get conflictMs(): number {
    return this.#conflict === undefined ? 0 : this.#conflict.lastAt - this.#conflict.since;
  }

  /** Once true, it stays true until the host is gone, so that a conflict cannot start again. */
  get isDefenseOver(): boolean {
    return this.conflictMs >= defenseMs;
  }
}

export class OtherHosts {
  readonly #hosts = new Map<string, OtherHost>();
  /** The host that was last found hung. It is remembered while this node's link is down. */
  #hung: string | undefined;

  get all(): readonly OtherHost[] {
    return [...this.#hosts.values()];
  }

  record(claim: AddressClaim, now: number): OtherHost {
    const { hardware } = claim;
    const host = this.#hosts.get(hardware) ?? new OtherHost(hardware, now, hardware === this.#hung ? -Infinity : now);
    if (this.#hosts.size < hostsMax) this.#hosts.set(hardware, host);
    host.record(claim, now);
    if (host.isHung(now)) this.#hung = hardware;
    else if (hardware === this.#hung) this.#hung = undefined;
    return host;
  }

  expire(now: number): void {
    for (const host of this.#hosts.values()) if (host.isGone(now)) this.#hosts.delete(host.hardware);
  }

  clear(): void {
    this.#hosts.clear();
    this.#hung = undefined;
  }
}
