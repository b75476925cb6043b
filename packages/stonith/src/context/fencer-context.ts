/** What the parts of the fencer share: the nodes that are there, what has been fenced, and the step under way. */
import { type Instant, sameName, StepContext } from '@systole/kernel';
import type { FencerNode, FencerOptions, StonithEffect, StonithOptions } from './contract.ts';
import type { FencingEvent } from './fencing-event.ts';
import { FencingHistory } from './fencing-history.ts';
import { cutOffReason, type FencerMessage } from './message.ts';
import { CalledOffFencings } from './called-off.ts';
import { Proofs } from './proofs.ts';

const defaultGoneTimeoutMs = 10_000;

/** A device that is to fence this node may be at work for so long after the announcement: its timeout, and room. */
const targetMs = 90_000;
const targetTimer = 'stonith/target';

const defaultOptions: FencerOptions = { watchdogTimeoutMs: 0, isConcurrent: true };

export class FencerContext extends StepContext<StonithEffect> {
  readonly options: StonithOptions;
  readonly history = new FencingHistory();
  readonly calledOff = new CalledOffFencings();
  readonly proofs = new Proofs();
  fencer: FencerOptions = defaultOptions;
  members: readonly string[];
  /** Nodes that are heard, members or not. */
  heard: readonly string[] = [];
  nodes: readonly FencerNode[] = [];
  isQuorate = false;
  /**
   * A fencing of this very node was announced lately. That it has failed since, as its originator says, is no proof: the
   * originator may have lost sight of the node whose device acts, and that device may succeed all the same (simulator, seed
   * 20357).
   */
  isTarget = false;
  /** Since when each node has been silent without interruption, while its silence would have proved a reset. */
  readonly #silentSince = new Map<string, Instant>();

  constructor(options: StonithOptions) {
    super(0 as Instant);
    this.options = options;
    this.members = [options.node];
  }

  /** How long a target that is cut off may still be heard; 0: it does not matter whether it is. */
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

  /** Whether the node is heard, as a member or not. */
  isAlive(name: string): boolean {
    return this.isMember(name) || this.heard.some((one) => sameName(one, name));
  }

  /** Its daemon may have left services running there and stopped the watchdog. */
  isUnguarded(target: string): boolean {
    return this.nodes.some(({ name, isUnguarded }) => isUnguarded === true && sameName(name, target));
  }

  isRemote(target: string): boolean {
    return this.nodes.some(({ name, isRemote }) => isRemote === true && sameName(name, target));
  }

  /** Why silence does not prove that the target's watchdog has reset it; undefined: it does, or nobody relies on it. */
  watchdogDoubt(target: string): string | undefined {
    const { watchdogTimeoutMs } = this.fencer;
    if (watchdogTimeoutMs === 0) return undefined;
    const ownMs = this.nodes.find(({ name }) => sameName(name, target))?.watchdogMs;
    if (this.isRemote(target)) return 'it is a remote node, which needs a fence device';
    if (this.isUnguarded(target)) return 'it may have been stopped in order, with services left running';
    if (ownMs === 0) return 'there is none';
    if (ownMs !== undefined && ownMs >= watchdogTimeoutMs)
      return `it takes ${ownMs / 1000} s, and fencing-watchdog-timeout is ${watchdogTimeoutMs / 1000} s`;
    return this.isQuorate ? undefined : 'this partition has no quorum';
  }

  /** To be called when members, quorum or options have changed. */
  trackSilence(): void {
    const isProof = (name: string): boolean =>
      this.fencer.watchdogTimeoutMs > 0 && !this.isAlive(name) && this.watchdogDoubt(name) === undefined;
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
    const stops = this.fencer.reaction === 'stop' && reason.startsWith(cutOffReason);
    this.emit({ type: stops ? 'stopSelf' : 'resetSelf', reason: from === undefined ? reason : `${from}: ${reason}` });
  }

  /** To one member, or to all others if `to` is absent. */
  send(to: string | undefined, message: FencerMessage): void {
    const others = this.members.filter((name) => name !== this.self);
    if (to === undefined && others.length === 0) return;
    this.emit({ type: 'sendPeer', ...(to === undefined ? {} : { to }), message });
  }

  /** Into our history, and into all others' if it began here. False if it was known. */
  note(event: FencingEvent): boolean {
    if (!this.history.put(event)) return false;
    this.heardOf(event);
    this.historyChanged();
    if (event.originator === this.self && event.state === 'pending') {
      this.send(undefined, { kind: 'announcement', event });
    }
    return true;
  }

  /** Of a fencing, by an announcement or in another node's history. */
  heardOf(event: FencingEvent): void {
    const { state, target, action } = event;
    this.calledOff.heardOf(event);
    if (state !== 'pending' || action === 'on' || !sameName(target, this.self)) return;
    this.isTarget = true;
    this.emit({ type: 'startTimer', id: targetTimer, delayMs: targetMs });
  }

  /** False if the timer is not one of this context. */
  timerExpired(id: string): boolean {
    if (id !== targetTimer) return false;
    this.isTarget = false;
    return true;
  }

  /** A fencing has ended, here or elsewhere. */
  ended(event: FencingEvent): void {
    this.emit({ type: 'fencingHeard', event });
    this.proofs.ended(event, this.isAlive(event.target), this.now);
  }

  announce(event: FencingEvent): void {
    this.note(event);
    this.ended(event);
    this.send(undefined, { kind: 'announcement', event });
  }

  historyChanged(): void {
    this.emit({ type: 'historyChanged', history: this.history.list() });
  }
}
