/**
 * One run of a node's daemon: the real node, driven as the daemon's host drives it.
 *
 * The host's promises are kept here: datagrams are read before the clock is consulted, and effects are carried out in their
 * order.
 */
import type { NodeEffect, NodeInput, NodeObservation, NodeStart } from '@systole/node';
import { type QueueUsage, instant, type Instant } from '@systole/kernel';
import type { ClusterKey, EngineStatus } from '@systole/messaging';
import type { DeviceConnection } from '../quorum-device/device-connection.ts';

/** What the simulator needs of a node. `Node` of `@systole/daemon/node` is one. */
export interface SimNode {
  step(input: NodeInput, now: Instant): readonly NodeEffect[];
  wakeAt(): Instant;
  /** Absent: never. */
  isHeartbeatPrepared?(now: Instant): boolean;
  /** What a device's connection looks at; only clusters with one need it. */
  messagingStatus?(now: Instant): EngineStatus;
  /** How full its queues are. */
  queueUsage?(now: Instant): readonly QueueUsage[];
  /** Absent: always. */
  readonly mayFeedWatchdog?: boolean;
  readonly isWatchdogReliedOn?: boolean;
  readonly isQuorumExclusive?: boolean;
  /** Absent: never. */
  readonly isBeingFenced?: boolean;
}

export type MakeNode = (start: NodeStart) => SimNode;

/** What a daemon asks of its machine. */
export interface DaemonHost {
  readonly now: () => number;
  readonly wall: () => number;
  /** Calls back when the machine's monotonic clock shows `at`, once; an earlier call replaces a later one. */
  readonly wake: (at: number) => void;
  readonly carryOut: (effect: Exclude<NodeEffect, { type: 'saveMembership' }>) => void;
  readonly saveMembership: (effect: Extract<NodeEffect, { type: 'saveMembership' }>, done: () => void) => void;
  /** The node threw: it is dead, and that is a broken law. */
  readonly failed: (error: unknown) => void;
}

/** A host that meets so many waiting datagrams says that it has a backlog: as many as a socket gives in a turn. */
const BACKLOG = 32;
const INBOX_MAX = 5000;
const STEPS_MAX = 2000;

/** After these the view, its activity or the base may be another. */
const newsForDevice: ReadonlySet<string> = new Set(['view', 'viewActive', 'quorum', 'save', 'storeDurable']);

export class DaemonRun {
  readonly #node: SimNode;
  readonly #host: DaemonHost;
  #inbox: NodeInput[] = [];
  /** What the kernel keeps until this daemon wakes for something else, and since when. */
  #kept: { readonly since: number; readonly datagram: Extract<NodeInput, { type: 'datagram' }> }[] = [];
  #wallToldAt = -Infinity;
  #wallAhead: number;
  #connection: DeviceConnection | undefined;
  #hasNews = true;
  isOver = false;

  constructor(
    make: MakeNode,
    start: Omit<NodeStart, 'now'>,
    host: DaemonHost,
    observe: (seen: NodeObservation) => void,
  ) {
    this.#host = host;
    this.#wallAhead = host.wall() - host.now();
    const watch = (seen: NodeObservation): void => {
      this.#hasNews ||= seen.part === 'messaging' && newsForDevice.has(seen.effect.type);
      observe(seen);
    };
    const ports = { ...start.ports, observe: watch };
    this.#node = make({ ...start, ports, now: instant(host.now()) });
    this.#arm();
  }

  /** From now on the quorum device's vote counts. */
  connectDevice(connect: (status: EngineStatus) => DeviceConnection): void {
    const status = this.#node.messagingStatus?.(instant(this.#host.now()));
    if (status !== undefined) this.#connection = connect(status);
    this.#arm();
  }

  /** The cluster's keys are others now, and on disk. */
  useKeys(keys: readonly ClusterKey[]): void {
    this.#connection?.useKeys(keys);
  }

  /** A datagram of the arbiter arrives. */
  arbiterDatagram(datagram: Uint8Array): void {
    this.hear((now) => this.#connection?.received?.(datagram, now) ?? []);
  }

  /** The connection has heard something; `tell` says what the node must hear of it. */
  hear(tell: (now: Instant) => readonly NodeInput[]): void {
    if (this.isOver) return;
    for (const input of tell(instant(this.#host.now()))) this.give(input);
    this.#arm();
  }

  /** Something arrives; it is handled in the next turn. */
  give(input: NodeInput): void {
    if (this.isOver) return;
    if (input.type === 'datagram' && this.#inbox.length >= INBOX_MAX) return; // the socket's buffer is full
    this.#inbox.push(input);
    this.#host.wake(this.#host.now());
  }

  /** A datagram arrives that can wait: it is handled with whatever comes next. */
  keep(datagram: Extract<NodeInput, { type: 'datagram' }>): void {
    if (!this.isOver && this.#kept.length < INBOX_MAX) this.#kept.push({ since: this.#host.now(), datagram });
  }

  // What the feeder of the machine's watchdog asks.

  get mayFeedWatchdog(): boolean {
    return !this.isOver && this.#node.mayFeedWatchdog !== false;
  }

  get isWatchdogReliedOn(): boolean {
    return this.#node.isWatchdogReliedOn !== false;
  }

  get isQuorumExclusive(): boolean {
    return this.#node.isQuorumExclusive !== false;
  }

  get isBeingFenced(): boolean {
    return this.#node.isBeingFenced === true;
  }

  /** So long a device's vote for its view still holds, by the machine's clock; undefined: it does not say. */
  get deviceLeaseMs(): number | undefined {
    return this.#node.messagingStatus?.(instant(this.#host.now())).deviceLeaseMs;
  }

  get queueUsage(): readonly QueueUsage[] {
    const inbox = { queue: 'inbox', count: this.#inbox.length, max: INBOX_MAX };
    return [inbox, ...(this.#node.queueUsage?.(instant(this.#host.now())) ?? [])];
  }

  /** One turn of the host's loop. */
  turn(): void {
    if (this.isOver) return;
    const now = instant(this.#host.now());
    const inputs = this.#inbox;
    this.#inbox = [];
    const isBacklog = inputs.length > BACKLOG;
    this.#tellClock(now);
    if (isBacklog) this.#step({ type: 'backlog', present: true }, now);
    if (inputs.length > 0) this.#readKept(now);
    for (const input of inputs) this.#step(input, now);
    if (isBacklog) this.#step({ type: 'backlog', present: false }, now);
    let steps = 0;
    while (!this.isOver && this.#node.wakeAt() <= now) {
      if (this.#node.isHeartbeatPrepared?.(now) !== true) this.#readKept(now);
      this.#step({ type: 'tick' }, now);
      steps += 1;
      if (steps > STEPS_MAX) {
        this.isOver = true;
        this.#host.failed(new Error(`the node asks to be woken at ${this.#node.wakeAt()} again and again at ${now}`));
      }
    }
    this.#askDevice(now);
    this.#arm();
  }

  #readKept(now: Instant): void {
    for (const { since, datagram } of this.#kept.splice(0)) this.#step({ ...datagram, waitedMs: now - since }, now);
  }

  #arm(): void {
    if (this.isOver) return;
    const due = Math.min(this.#node.wakeAt(), this.#connection?.wakeAt() ?? Infinity);
    this.#host.wake(this.#inbox.length > 0 ? this.#host.now() : due);
  }

  #askDevice(now: Instant): void {
    if (this.isOver || this.#connection === undefined) return;
    const status = this.#hasNews ? this.#node.messagingStatus?.(now) : undefined;
    // Heartbeats tell who has stored the CIB, and no effect says so.
    this.#hasNews = status?.quorum.state === 'held' && status.storedOn.length < status.view.members.length;
    for (const input of this.#connection.turn(status, now)) this.#inbox.push(input);
  }

  /** The wall clock's reading each second, and a jump of it against the monotonic clock. */
  #tellClock(now: Instant): void {
    const ahead = this.#host.wall() - now;
    const jump = ahead - this.#wallAhead;
    this.#wallAhead = ahead;
    if (jump > 100) this.#step({ type: 'clockStepped', wallAheadMs: jump }, now);
    if (now - this.#wallToldAt >= 1000) {
      this.#wallToldAt = now;
      this.#step(
        { type: 'wallClock', wall: this.#host.wall() as Extract<NodeInput, { type: 'wallClock' }>['wall'] },
        now,
      );
    }
  }

  #step(input: NodeInput, now: Instant): void {
    if (this.isOver) return;
    try {
      for (const effect of this.#node.step(input, now)) this.#carryOut(effect);
    } catch (error) {
      this.isOver = true;
      this.#host.failed(error);
    }
  }

  #carryOut(effect: NodeEffect): void {
    if (this.isOver) return;
    if (effect.type === 'saveMembership')
      this.#host.saveMembership(effect, () => this.give({ type: 'saved', token: effect.token, isOk: true }));
    else this.#host.carryOut(effect);
  }
}
