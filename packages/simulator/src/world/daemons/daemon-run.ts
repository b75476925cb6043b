/**
 * One run of a node's daemon: the production node code, driven the way the daemon's host drives it.
 *
 * It keeps the host's guarantees: datagrams are read before timers are checked, and effects are executed in order.
 */
import {
  ClusterNode,
  type NodeEffect,
  type NodeInput,
  type NodeObservation,
  type NodeStart,
  witnessReleaseMs,
} from '@systole/node';
import { epoch, type QueueUsage, instant, type Instant } from '@systole/kernel';
import type { ClusterKey, Configuration, EngineStatus } from '@systole/messaging';
import type { DeviceConnection } from '../quorum-device/device-connection.ts';

/** The interface that the simulator needs from a node. The production node in `@systole/node` implements it. */
export interface SimNode {
  step(input: NodeInput, now: Instant): readonly NodeEffect[];
  wakeAt(): Instant;
  /** Default: 0. */
  readonly watchdogFencingMs?: number;
  /** Default: false. */
  isHeartbeatPrepared?(now: Instant): boolean;
  /** The status that a quorum device connection reads. Needed only in clusters with a device. */
  messagingStatus?(now: Instant): EngineStatus;
  /** The fill levels of the node's queues. */
  queueUsage?(now: Instant): readonly QueueUsage[];
  /** The link and timing settings in effect. If absent, only the configuration files are compared. */
  readonly network?: Pick<Configuration, 'links' | 'timing'>;
  /** Default for these three: true. */
  readonly mayFeedWatchdog?: boolean;
  readonly isWatchdogReliedOn?: boolean;
  readonly isQuorumExclusive?: boolean;
  /** Default: false. */
  readonly isBeingFenced?: boolean;
}

export type MakeNode = (start: NodeStart) => SimNode;

/** The services that a daemon needs from its machine. */
export interface DaemonHost {
  readonly now: () => number;
  readonly wall: () => number;
  /** Requests one wake-up when the machine's monotonic clock reaches `at`. An earlier time replaces a later one. */
  readonly wake: (at: number) => void;
  readonly execute: (effect: Exclude<NodeEffect, { type: 'saveMembership' }>) => void;
  readonly saveMembership: (effect: Extract<NodeEffect, { type: 'saveMembership' }>, done: () => void) => void;
  /** The node threw an exception. It is dead, and that violates a law. */
  readonly failed: (error: unknown) => void;
}

/** The host reports a backlog above this many waiting datagrams, the number that a socket delivers in one turn. */
const BACKLOG = 32;
const INBOX_MAX = 5000;
const STEPS_MAX = 2000;

/** Effects after which the view, its activation or the stored base may have changed. */
const effectsForDevice: ReadonlySet<string> = new Set(['view', 'viewActive', 'quorum', 'save', 'storeDurable']);

export class DaemonRun {
  readonly #node: SimNode;
  readonly #host: DaemonHost;
  #inbox: NodeInput[] = [];
  /** Datagrams left in the kernel until the daemon wakes for another reason, with their arrival times. */
  #unread: { readonly since: number; readonly datagram: Extract<NodeInput, { type: 'datagram' }> }[] = [];
  #wallClockSentAt = -Infinity;
  #wallAhead: number;
  #connection: DeviceConnection | undefined;
  #isDeviceOutdated = true;
  /** After the node has stopped, its process talks to a witness until this time at most. */
  #releasesUntil = -Infinity;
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
      this.#isDeviceOutdated ||= seen.part === 'messaging' && effectsForDevice.has(seen.effect.type);
      observe(seen);
    };
    const ports = { ...start.ports, observe: watch };
    this.#node = make({ ...start, ports, now: instant(host.now()) });
    this.#arm();
  }

  /** Connects the quorum device, whose vote counts from now on. */
  connectDevice(connect: (status: EngineStatus) => DeviceConnection): void {
    const status = this.#node.messagingStatus?.(instant(this.#host.now()));
    if (status !== undefined) this.#connection ??= connect(status);
    this.#isDeviceOutdated = true;
    this.#arm();
  }

  /** The quorum device was removed from the configuration file. */
  disconnectDevice(): void {
    if (this.#connection !== undefined) this.give({ type: 'arbiters', areBehind: false });
    this.#connection = undefined;
  }

  /** The cluster keys have changed and have been saved. */
  useKeys(keys: readonly ClusterKey[]): void {
    this.#connection?.useKeys(keys);
  }

  /** Delivers a datagram from the arbiter. */
  arbiterDatagram(datagram: Uint8Array): void {
    this.hear((now) => this.#connection?.received?.(datagram, now) ?? []);
  }

  /** The device connection has received something. `toInputs` returns the resulting inputs for the node. */
  hear(toInputs: (now: Instant) => readonly NodeInput[]): void {
    const now = instant(this.#host.now());
    if (this.isOver && !this.isReleasing) return;
    for (const input of toInputs(now)) this.give(input);
    if (this.isOver) this.#connection?.turn(undefined, now);
    this.#arm();
  }

  /** The node has stopped. If it has left the cluster, it releases a witness's lease before its process exits. */
  releaseWitness(): void {
    const now = instant(this.#host.now());
    if (this.#connection?.isReleasing === undefined) return;
    this.#releasesUntil = now + witnessReleaseMs;
    this.#connection.turn(this.#node.messagingStatus?.(now), now);
  }

  /** Whether the process is still running only to release the lease. */
  get isReleasing(): boolean {
    const now = instant(this.#host.now());
    return now < this.#releasesUntil && this.#connection?.isReleasing?.(now) === true;
  }

  /** Queues an input for the next turn. */
  give(input: NodeInput): void {
    if (this.isOver) return;
    if (input.type === 'datagram' && this.#inbox.length >= INBOX_MAX) return; // the socket's buffer is full
    this.#inbox.push(input);
    this.#host.wake(this.#host.now());
  }

  /** Queues a non-urgent datagram, which is handled with the next other input. */
  keep(datagram: Extract<NodeInput, { type: 'datagram' }>): void {
    if (!this.isOver && this.#unread.length < INBOX_MAX) this.#unread.push({ since: this.#host.now(), datagram });
  }

  // The state that the watchdog feeder reads.

  get mayFeedWatchdog(): boolean {
    return !this.isOver && this.#node.mayFeedWatchdog !== false;
  }

  get watchdogFencingMs(): number {
    return this.#node.watchdogFencingMs ?? 0;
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

  /**
   * The remaining lease of the device's vote for this view, by the machine's clock; undefined if the node reports none.
   */
  get deviceLeaseMs(): number | undefined {
    return this.#node.messagingStatus?.(instant(this.#host.now())).deviceLeaseMs;
  }

  /** The voters that this node counts against, and any pending change to them. */
  get quorumMemory(): EngineStatus['memory'] | undefined {
    return this.#node.messagingStatus?.(instant(this.#host.now())).memory;
  }

  get isSuperseded(): boolean {
    return this.#node.messagingStatus?.(instant(this.#host.now())).isSuperseded === true;
  }

  /** The production node, for the operator's commands. Undefined if a test has wrapped it. */
  get node(): ClusterNode | undefined {
    return this.#node instanceof ClusterNode ? this.#node : undefined;
  }

  get network(): SimNode['network'] {
    return this.#node.network;
  }

  get queueUsage(): readonly QueueUsage[] {
    // A full socket buffer is no fault of the node.
    const inbox = {
      queue: 'inbox',
      count: this.#inbox.filter(({ type }) => type !== 'datagram').length,
      max: INBOX_MAX,
    };
    return [inbox, ...(this.#node.queueUsage?.(instant(this.#host.now())) ?? [])];
  }

  /** One turn of the host's event loop. */
  turn(): void {
    if (this.isOver) return;
    const now = instant(this.#host.now());
    const inputs = this.#inbox;
    this.#inbox = [];
    const isBacklog = inputs.length > BACKLOG;
    this.#sendWallClock(now);
    if (isBacklog) this.#step({ type: 'backlog', present: true }, now);
    if (inputs.length > 0) this.#processUnread(now);
    for (const input of inputs) this.#step(input, now);
    if (isBacklog) this.#step({ type: 'backlog', present: false }, now);
    let steps = 0;
    while (!this.isOver && this.#node.wakeAt() <= now) {
      if (this.#node.isHeartbeatPrepared?.(now) !== true) this.#processUnread(now);
      this.#step({ type: 'tick' }, now);
      steps += 1;
      if (steps > STEPS_MAX) {
        this.isOver = true;
        this.#host.failed(
          new Error(`the node keeps asking to be woken at ${this.#node.wakeAt()} although the time is ${now}`),
        );
      }
    }
    this.#pollDevice(now);
    this.#arm();
  }

  #processUnread(now: Instant): void {
    for (const { since, datagram } of this.#unread.splice(0)) this.#step({ ...datagram, waitedMs: now - since }, now);
  }

  #arm(): void {
    if (this.isOver) return;
    const due = Math.min(this.#node.wakeAt(), this.#connection?.wakeAt() ?? Infinity);
    this.#host.wake(this.#inbox.length > 0 ? this.#host.now() : due);
  }

  #pollDevice(now: Instant): void {
    if (this.isOver || this.#connection === undefined) return;
    const status = this.#isDeviceOutdated ? this.#node.messagingStatus?.(now) : undefined;
    // Which members have stored the CIB is learned from heartbeats, and no effect reports it, so keep polling.
    this.#isDeviceOutdated = status?.quorum.state === 'held' && status.storedOn.length < status.view.members.length;
    for (const input of this.#connection.turn(status, now)) this.#inbox.push(input);
  }

  /** Reports the wall clock once a second, and any jump of it relative to the monotonic clock. */
  #sendWallClock(now: Instant): void {
    const ahead = this.#host.wall() - now;
    const jump = ahead - this.#wallAhead;
    this.#wallAhead = ahead;
    if (jump > 100) this.#step({ type: 'clockStepped', wallAheadMs: jump }, now);
    if (now - this.#wallClockSentAt >= 1000) {
      this.#wallClockSentAt = now;
      this.#step({ type: 'wallClock', wall: epoch(this.#host.wall()) }, now);
    }
  }

  #step(input: NodeInput, now: Instant): void {
    if (this.isOver) return;
    try {
      for (const effect of this.#node.step(input, now)) this.#execute(effect);
    } catch (error) {
      this.isOver = true;
      this.#host.failed(error);
    }
  }

  #execute(effect: NodeEffect): void {
    if (this.isOver) return;
    if (effect.type === 'saveMembership')
      this.#host.saveMembership(effect, () => this.give({ type: 'saved', token: effect.token, isOk: true }));
    else this.#host.execute(effect);
  }
}
