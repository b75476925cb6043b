/** State shared by the fencer's components: the membership, the fencing history and the current step. */
import type { FencingLevel } from '@systole/cib';
import { type Instant, sameName, StepContext } from '@systole/kernel';
import type { FencerNode, FencerOptions, StonithEffect, StonithOptions } from './contract.ts';
import type { FencingEvent } from './fencing-event.ts';
import { FencingHistory } from './fencing-history.ts';
import { cutOffReason, type FencerMessage } from './message.ts';
import type { FencingRecords } from './records.ts';
import { Confirmations } from './confirmations.ts';

const defaultGoneTimeoutMs = 10_000;

/** How long after an announcement a device may still be fencing this node: its timeout plus a margin. */
const targetMs = 90_000;
const targetTimer = 'stonith/target';

const defaultOptions: FencerOptions = { watchdogTimeoutMs: 0, isConcurrent: true };

/** Tracks which automatic fencing requests are cancelled. Implemented in `fencing/cancellation.ts`. */
export interface Cancellations {
  track(request: Pick<FencingEvent, 'id' | 'target' | 'action' | 'client'>): void;
  isCancelled(operation: string): boolean;
  /** Whether the target has rejoined but not yet reported its resources. No device acts until it has. */
  isAwaited(operation: string, now: number): boolean;
}

export class FencerContext extends StepContext<StonithEffect> {
  readonly options: StonithOptions;
  readonly history = new FencingHistory();
  readonly cancellations: Cancellations;
  readonly confirmations = new Confirmations();
  fencer: FencerOptions = defaultOptions;
  members: readonly string[];
  /** Nodes whose heartbeats are arriving, whether or not they are members. */
  heard: readonly string[] = [];
  deaf: readonly string[] = [];
  nodes: readonly FencerNode[] = [];
  levels: readonly FencingLevel[] = [];
  isQuorate = false;
  /** Set when a record changes, so that the records are saved at the end of the step. */
  hasUnsavedRecords = false;
  /**
   * Whether a fencing of this node was announced recently. A later failure report does not clear it: the originator may
   * have lost contact with the executing node, whose device may still succeed.
   */
  isTarget = false;
  /**
   * For each silent node: the start of its current unbroken silence, counted only while silence would prove a reset.
   */
  readonly #silentSince = new Map<string, Instant>();

  constructor(options: StonithOptions, cancellations: Cancellations) {
    super(0 as Instant);
    this.options = options;
    this.cancellations = cancellations;
    this.members = [options.node];
  }

  /** How long a fenced target may still be heard. 0 disables the check. */
  get goneTimeoutMs(): number {
    return this.fencer.goneTimeoutMs ?? defaultGoneTimeoutMs;
  }

  get self(): string {
    return this.options.node;
  }

  reject(reason: string): void {
    this.emit({ type: 'rejected', subsystem: 'stonith', reason });
  }

  isMember(name: string): boolean {
    return this.members.some((member) => sameName(member, name));
  }

  /** Whether the node is a member or its heartbeats are arriving. */
  isAlive(name: string): boolean {
    return this.isMember(name) || this.heard.some((one) => sameName(one, name));
  }

  /**
   * Whether the node is a member, or exchanges heartbeats in both directions. One that only sends cannot tell its situation
   * from a partition, so its watchdog acts in the same way.
   */
  isInContact(name: string): boolean {
    return this.isMember(name) || (this.isAlive(name) && !this.deaf.some((one) => sameName(one, name)));
  }

  /** Whether the target's daemon may have disarmed the watchdog with resources still running. */
  isUnguarded(target: string): boolean {
    return this.nodes.some(({ name, isUnguarded }) => isUnguarded === true && sameName(name, target));
  }

  isRemote(target: string): boolean {
    return this.nodes.some(({ name, isRemote }) => isRemote === true && sameName(name, target));
  }

  /**
   * The reason why silence would not prove that the target's watchdog has reset it. Undefined if it would, or if
   * watchdog fencing is disabled.
   */
  watchdogDoubt(target: string): string | undefined {
    const { watchdogTimeoutMs } = this.fencer;
    if (watchdogTimeoutMs === 0) return undefined;
    const node = this.nodes.find(({ name }) => sameName(name, target));
    return whyWatchdogFails(node, watchdogTimeoutMs) ?? (this.isQuorate ? undefined : 'this partition has no quorum');
  }

  /** Must be called whenever the members, quorum or options change. */
  trackSilence(): void {
    const isProof = (name: string): boolean =>
      this.fencer.watchdogTimeoutMs > 0 && !this.isInContact(name) && this.watchdogDoubt(name) === undefined;
    const silent = new Set(this.nodes.map(({ name }) => name.toLowerCase()).filter(isProof));
    for (const name of this.#silentSince.keys()) if (!silent.has(name)) this.#silentSince.delete(name);
    for (const name of silent) if (!this.#silentSince.has(name)) this.#silentSince.set(name, this.now);
  }

  /** How much of the target's watchdog timeout has already passed. */
  silentMs(target: string): number {
    return this.now - (this.#silentSince.get(target.toLowerCase()) ?? this.now);
  }

  /** Only the reaction to storage fencing is configurable: with watchdog fencing, the reset is the fencing itself. */
  selfFence(reason: string, from?: string): void {
    const isByWatchdog = !reason.startsWith(cutOffReason);
    const text = from === undefined ? reason : `${from}: ${reason}`;
    if (!isByWatchdog && this.fencer.reaction === 'stop') this.emit({ type: 'stopSelf', reason: text });
    else this.emit({ type: 'resetSelf', reason: text, isByWatchdog });
  }

  /** Sends a message to one member, or to all others if `to` is undefined. */
  send(to: string | undefined, message: FencerMessage): void {
    const others = this.members.filter((name) => name !== this.self);
    if (to === undefined && others.length === 0) return;
    this.emit({ type: 'sendPeer', ...(to === undefined ? {} : { to }), message });
  }

  /** Sends records to one member, or to all others if `to` is undefined. */
  sendRecords(to: string | undefined, { powerOns = [], devices = [] }: Partial<FencingRecords>): void {
    const { boot } = this.options;
    this.send(to, { kind: 'records', powerOns, devices, ...(boot === undefined ? {} : { boot }) });
  }

  /**
   * Adds an event to the history, and announces it if it is a new local operation. Returns false if it was already
   * known.
   */
  note(event: FencingEvent): boolean {
    if (!this.history.put(event)) return false;
    this.heardOf(event);
    this.historyChanged();
    if (event.originator === this.self && event.state === 'pending') {
      this.send(undefined, { kind: 'announcement', event });
    }
    return true;
  }

  /** Handles a fencing event learned from an announcement or from another node's history. */
  heardOf(event: FencingEvent): void {
    const { state, target, action } = event;
    this.cancellations.track(event);
    if (state !== 'pending' || action === 'on' || !sameName(target, this.self)) return;
    this.isTarget = true;
    this.emit({ type: 'startTimer', id: targetTimer, delayMs: targetMs });
  }

  /** Returns false if the timer does not belong to this context. */
  timerExpired(id: string): boolean {
    if (id !== targetTimer) return false;
    this.isTarget = false;
    return true;
  }

  /** Handles the end of a fencing operation on any node. */
  ended(event: FencingEvent): void {
    this.emit({ type: 'fencingHeard', event });
    this.confirmations.ended(event, this.isAlive(event.target), this.now);
  }

  announce(event: FencingEvent): void {
    this.note(event);
    this.ended(event);
    // Alerts are sent when this is delivered, so even the only member broadcasts it.
    this.emit({ type: 'sendPeer', message: { kind: 'announcement', event } });
  }

  historyChanged(): void {
    this.emit({ type: 'historyChanged', history: this.history.list() });
  }
}

/** Why a node's watchdog would not reset it within `timeoutMs`, or undefined if nothing says so. */
export function whyWatchdogFails(node: FencerNode | undefined, timeoutMs: number): string | undefined {
  const { isRemote = false, isUnguarded = false, watchdogMs } = node ?? {};
  if (isRemote) return 'it is a remote node, which needs a fence device';
  if (isUnguarded) return 'it may have been shut down gracefully with resources left running';
  if (watchdogMs === 0) return 'the node has no watchdog';
  if (watchdogMs === undefined || watchdogMs < timeoutMs) return undefined;
  return `its timeout is ${watchdogMs / 1000} s, and fencing-watchdog-timeout is ${timeoutMs / 1000} s`;
}
