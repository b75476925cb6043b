/**
 * Fencing that has been asked of this node, from the request to the answer. It begins an operation of its own, or joins
 * one that is under way, here or on another node, and shares its end. If that other node is lost before the end, what had
 * joined begins anew here.
 *
 * Two nodes may be asked for the same in one instant, before either has heard of the other's. So an operation is announced
 * first, and acts when its announcement has its place in the agreed order: if another's stands before it, it joins that one.
 * The target is reset once. On the sequencer, which the DC usually is, that takes no time.
 */
import type { FencingLevel } from '@systole/cib';
import { idMaker, sameName, unreachable } from '@systole/kernel';
import type { FencerContext } from '../context/fencer-context.ts';
import type { ConfirmDown, Fence } from '../context/contract.ts';
import type { FenceAction, FencingEvent } from '../context/fencing-event.ts';
import type { OfferedDevice } from '../context/message.ts';
import { type FencingResult, FencingOperation, type OperationEffect, operationTimers, timerOf } from './operation.ts';
import type { Provider } from '../devices/provider.ts';
import { levelsFor } from './topology.ts';

const remoteTimer = 'stonith/remote/';

/** The order stands still while the membership changes. After so long an operation begins without its place there. */
const placeWaitMs = 1000;
const placeTimer = 'stonith/place/';

/** How long another node's operation is waited for, whose plan we do not know: its answers, a try, and room. */
const remoteWaitMs = ({ timeoutMs }: Fence): number => Math.max(1000, 3 * timeoutMs);

export class Requests {
  levels: readonly FencingLevel[] = [];
  readonly #context: FencerContext;
  readonly #provider: () => Provider;
  readonly #makeId: (prefix: string) => string;
  readonly #operations = new Map<string, FencingOperation>();
  /** Operations that have not begun: their announcements have no place in the agreed order yet. */
  readonly #unplaced = new Set<string>();
  /** The requests that wait for an operation, ours or another node's, by its id. */
  readonly #waiting = new Map<string, readonly Fence[]>();
  /** Fencings whose targets have come back since: a request that comes now means their next incarnation. */
  #outlived: readonly string[] = [];
  /** Requests that wait because nodes are fenced one at a time. */
  #queue: readonly Fence[] = [];

  constructor(context: FencerContext, provider: () => Provider) {
    this.#context = context;
    this.#provider = provider;
    this.#makeId = idMaker(context.options.random);
  }

  fence(input: Fence): void {
    const { requestId, target, action } = input;
    if (target === '') {
      this.#answer(input, { outcome: 'refused', devices: [], reason: 'no node is named' });
      return;
    }
    const tolerance = input.toleranceMs ?? 0;
    if (tolerance > 0) {
      const recent = this.#context.history.recentSuccess(target, action, this.#context.options.wallClock() - tolerance);
      if (recent !== undefined) {
        const { devices, executor } = recent;
        const reason = `fenced recently enough, ${recent.id}`;
        this.#answer(input, { outcome: 'ok', devices, reason, ...(executor === undefined ? {} : { executor }) });
        return;
      }
    }
    const proof = this.#provenFor(input);
    if (proof !== undefined) {
      const { devices, executor } = proof;
      const reason = `fenced already for ${proof.originator}, which is lost`;
      this.#answer(input, { outcome: 'ok', devices, reason, ...(executor === undefined ? {} : { executor }) });
      return;
    }
    const running = this.#underWay(target, action);
    if (running !== undefined) {
      this.#waiting.set(running, [...(this.#waiting.get(running) ?? []), input]);
      const totalTimeoutMs = this.#operations.get(running)?.totalTimeoutMs ?? remoteWaitMs(input);
      this.#context.emit({ type: 'fenceAccepted', requestId, totalTimeoutMs });
      if (!this.#operations.has(running)) {
        this.#context.emit({ type: 'startTimer', id: `${remoteTimer}${running}`, delayMs: totalTimeoutMs });
      }
      return;
    }
    if (!this.#context.fencer.isConcurrent && this.#operations.size > 0) {
      this.#queue = [...this.#queue, input];
      this.#context.calledOff.heardOf({ id: requestId, target, action, client: input.client ?? '' });
      return;
    }
    this.#begin(input);
  }

  /** What the DC before this one had ordered, and could not use any more. */
  #provenFor({ target, action, client }: Fence): FencingEvent | undefined {
    if (client !== 'te' || action === 'on' || this.#context.isAlive(target)) return undefined;
    const event = this.#context.proofs.of(target, this.#context.now);
    const isOrphan =
      event !== undefined && event.originator !== this.#context.self && !this.#context.isMember(event.originator);
    return isOrphan ? event : undefined;
  }

  /** The same action on the same target, ours or a living member's. */
  #underWay(target: string, action: FenceAction): string | undefined {
    for (const { request } of this.#operations.values()) {
      const isSame = sameName(request.target, target) && request.action === action;
      if (isSame && !this.#outlived.includes(request.id)) return request.id;
    }
    const remote = this.#context.history
      .pending()
      .find(
        (event) =>
          sameName(event.target, target) &&
          event.action === action &&
          event.originator !== this.#context.self &&
          this.#context.isMember(event.originator) &&
          !this.#outlived.includes(event.id),
      );
    return remote?.id;
  }

  #begin(input: Fence): void {
    const id = this.#makeId('fence');
    const { target, action, timeoutMs } = input;
    const startedAt = this.#context.options.wallClock();
    const client = input.client ?? '';
    const operation = new FencingOperation(
      {
        id,
        target,
        action,
        timeoutMs,
        delayMs: input.delayMs ?? 0,
        client,
        isManual: input.isManual === true,
        startedAt,
        levels: levelsFor(target, this.levels, this.#context.nodes),
      },
      () => ({
        self: this.#context.self,
        members: this.#context.members,
        isTargetAlive: this.#context.isAlive(target),
        watchdogMs: action === 'on' ? 0 : this.#watchdogMs(target),
        silentMs: input.countsSilence === true ? this.#context.silentMs(target) : 0,
        watchdogDoubt: this.#context.watchdogDoubt(target),
        goneTimeoutMs: this.#context.goneTimeoutMs,
      }),
      (effect) => this.#carryOut(id, effect),
    );
    this.#operations.set(id, operation);
    this.#waiting.set(id, [input]);
    this.#context.note({
      id,
      target,
      action,
      state: 'pending',
      devices: [],
      originator: this.#context.self,
      client,
      startedAt,
      reason: '',
    });
    if (this.#context.members.every((name) => name === this.#context.self)) {
      operation.begin();
      return;
    }
    this.#unplaced.add(id);
    this.#context.emit({ type: 'startTimer', id: `${placeTimer}${id}`, delayMs: placeWaitMs });
  }

  /** The announcement of an operation of ours has its place in the order, and no other for the same stands before it. */
  placed(id: string): void {
    if (!this.#unplaced.delete(id)) return;
    this.#context.emit({ type: 'stopTimer', id: `${placeTimer}${id}` });
    this.#operations.get(id)?.begin();
  }

  /** Another node was asked for the same in the same instant, and comes first. */
  #giveWayTo({ target, action, originator }: FencingEvent): void {
    for (const { request } of this.#operations.values()) {
      const { id } = request;
      if (!this.#unplaced.has(id) || !sameName(request.target, target) || request.action !== action) continue;
      const requests = this.#take(id);
      this.#ended(id, { outcome: 'refused', devices: [], reason: `${originator} was asked for the same, and does it` });
      for (const fence of requests) this.fence(fence);
    }
  }

  /**
   * How long the target's watchdog takes, where it can be relied on. A DC that has to be fenced resets itself so, and the next one
   * waits for its silence (simulator, seed 1402520).
   */
  #watchdogMs(target: string): number {
    const { watchdogTimeoutMs, watchdogNodes } = this.#context.fencer;
    const isTrusted = watchdogNodes === undefined || watchdogNodes.some((name) => sameName(name, target));
    const isProof = isTrusted && this.#context.watchdogDoubt(target) === undefined;
    return isProof ? watchdogTimeoutMs : 0;
  }

  confirmDown(input: ConfirmDown): void {
    const { type: _type, by, ...about } = input;
    const { target } = about;
    const fence: Fence = { type: 'fence', ...about, action: 'off', timeoutMs: 0, client: by };
    if (this.#context.isMember(target)) {
      const reason = `${target} is a member of this partition: it is not down`;
      this.#answer(fence, { outcome: 'refused', devices: [], reason });
      return;
    }
    if (this.#context.isAlive(target)) {
      const reason = `${target} is not down: its daemon is heard, although it is no member. Switch it off first`;
      this.#answer(fence, { outcome: 'refused', devices: [], reason });
      return;
    }
    const reason = `${by} says that ${target} is down`;
    for (const operation of this.#operations.values()) {
      if (sameName(operation.request.target, target)) operation.confirm(['a human'], reason);
    }
    const now = this.#context.options.wallClock();
    this.#context.announce({
      id: this.#makeId('fence'),
      target,
      action: 'off',
      state: 'ok',
      outcome: 'ok',
      devices: ['a human'],
      originator: this.#context.self,
      client: by,
      startedAt: now,
      endedAt: now,
      reason,
    });
    this.#answer(fence, { outcome: 'ok', devices: ['a human'], reason });
  }

  // -- an operation of ours -------------------------------------------------------------------

  #carryOut(id: string, effect: OperationEffect): void {
    const { self } = this.#context;
    switch (effect.type) {
      case 'startTimer':
      case 'stopTimer':
        this.#context.emit(effect);
        break;
      case 'query':
        this.#context.send(undefined, effect.message);
        this.#provider().query(self, effect.message);
        break;
      case 'perform':
        if (effect.peer === self) this.#provider().perform(self, effect.message);
        else this.#context.send(effect.peer, effect.message);
        break;
      case 'resetTarget':
        if (sameName(effect.target, self)) this.#context.selfFence(effect.reason);
        else this.#context.send(effect.target, { kind: 'resetYourself', reason: effect.reason });
        break;
      case 'planned':
        for (const { requestId } of this.#waiting.get(id) ?? []) {
          this.#context.emit({ type: 'fenceAccepted', requestId, totalTimeoutMs: effect.totalTimeoutMs });
        }
        break;
      case 'ended':
        this.#ended(id, effect.result);
        break;
      default:
        unreachable(effect);
    }
  }

  #ended(id: string, result: FencingResult): void {
    const operation = this.#operations.get(id);
    if (operation === undefined) return;
    this.#operations.delete(id);
    if (this.#unplaced.delete(id)) this.#context.emit({ type: 'stopTimer', id: `${placeTimer}${id}` });
    const { target, action, client, startedAt } = operation.request;
    const { outcome, devices, executor, reason, setbacks } = result;
    this.#context.announce({
      id,
      target,
      action,
      state: outcome === 'ok' ? 'ok' : 'failed',
      outcome,
      devices,
      ...(executor === undefined ? {} : { executor }),
      originator: this.#context.self,
      client,
      startedAt,
      endedAt: this.#context.options.wallClock(),
      reason,
      ...(setbacks === undefined ? {} : { setbacks }),
    });
    for (const fence of this.#take(id)) this.#answer(fence, result);
    const [next, ...rest] = this.#queue;
    if (next === undefined || this.#operations.size > 0) return;
    this.#queue = rest;
    this.fence(next);
  }

  #take(id: string): readonly Fence[] {
    const requests = this.#waiting.get(id) ?? [];
    this.#waiting.delete(id);
    return requests;
  }

  #answer(fence: Fence, result: FencingResult): void {
    const { requestId, target, action, incarnation } = fence;
    this.#context.emit({
      type: 'fenceEnded',
      requestId,
      target,
      action,
      ...(incarnation === undefined ? {} : { incarnation }),
      ...result,
    });
  }

  /**
   * These fencings have lost their reason. One that a person has asked for as well goes on; answers with those that do not.
   */
  callOff(operations: readonly string[], reason: string): readonly string[] {
    for (const waiting of this.#queue.filter(({ requestId }) => operations.includes(requestId))) {
      this.#queue = this.#queue.filter((fence) => fence !== waiting);
      this.#answer(waiting, { outcome: 'refused', devices: [], reason });
    }
    const ended = operations.filter((id) => !(this.#waiting.get(id) ?? []).some(({ client }) => client !== 'te'));
    for (const id of ended) {
      const ours = this.#operations.get(id);
      if (ours !== undefined) ours.callOff(reason);
      // Who waits for another node's would begin anew if its end is not heard of (simulator, seed 1100966).
      else for (const fence of this.#take(id)) this.#answer(fence, { outcome: 'refused', devices: [], reason });
    }
    return ended;
  }

  isOurs(operation: string): boolean {
    return this.#operations.has(operation);
  }

  answered(operation: string, peer: string, devices: readonly OfferedDevice[]): void {
    this.#operations.get(operation)?.answered(peer, devices);
  }

  performed(
    operation: string,
    peer: string,
    step: number,
    { outcome, reason }: { readonly outcome: 'ok' | 'failed' | 'timedOut'; readonly reason: string },
  ): void {
    this.#operations.get(operation)?.performed(peer, step, outcome, reason);
  }

  membersChanged(members: readonly string[], joined: readonly string[]): void {
    const pending = this.#context.history.pending();
    const isBack = (target: string): boolean => joined.some((name) => sameName(name, target));
    this.#outlived = pending
      .filter(({ id, target }) => isBack(target) || this.#outlived.includes(id))
      .map(({ id }) => id);
    for (const operation of this.#operations.values()) operation.membersChanged(members);
    for (const event of this.#context.history.pending()) {
      const isOrphan = event.originator !== this.#context.self && !this.#context.isMember(event.originator);
      if (isOrphan) this.#stopWaitingFor(event.id);
    }
  }

  /** False if the timer is none of a request's. */
  timerExpired(id: string): boolean {
    if (id.startsWith(remoteTimer)) {
      this.#stopWaitingFor(id.slice(remoteTimer.length));
      return true;
    }
    if (id.startsWith(placeTimer)) {
      this.placed(id.slice(placeTimer.length));
      return true;
    }
    for (const operation of this.#operations.values()) {
      const timer = operationTimers.find((name) => timerOf(operation.request.id, name) === id);
      if (timer === undefined) continue;
      operation.timerExpired(timer);
      return true;
    }
    return false;
  }

  // -- an operation of another node -----------------------------------------------------------

  /** It did not end, or its node is gone: those who joined it begin their own. */
  #stopWaitingFor(id: string): void {
    const event = this.#context.history.get(id);
    if (event?.state === 'pending') {
      const reason = `${event.originator} did not bring it to an end`;
      const endedAt = this.#context.options.wallClock();
      this.#context.note({ ...event, state: 'failed', outcome: 'failed', endedAt, reason });
    }
    for (const fence of this.#take(id)) this.fence(fence);
  }

  heard(event: FencingEvent): void {
    if (!this.#context.note(event)) return;
    if (event.state === 'pending') {
      this.#giveWayTo(event);
      return;
    }
    this.#context.ended(event);
    this.#context.emit({ type: 'stopTimer', id: `${remoteTimer}${event.id}` });
    const { outcome = 'failed', devices, executor, reason, setbacks } = event;
    for (const fence of this.#take(event.id)) {
      // That one has lost its reason, or joined another. Not so a person's request, nor one for a node that is still away.
      if (outcome === 'refused' && (fence.client !== 'te' || !this.#context.isMember(fence.target))) {
        this.fence(fence);
        continue;
      }
      this.#answer(fence, {
        outcome,
        devices,
        reason,
        ...(executor === undefined ? {} : { executor }),
        ...(setbacks === undefined ? {} : { setbacks }),
      });
    }
    // An operation of ours may have been carried out although its executor's answer was lost; not if its target is here.
    const ours = this.#operations.get(event.id);
    const isGone = !this.#context.isAlive(event.target);
    if (ours !== undefined && event.state === 'ok' && isGone) ours.confirm(devices, reason);
  }
}
