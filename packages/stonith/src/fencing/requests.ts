/**
 * Handles this node's fencing requests. A request either starts an operation, or merges with one in progress on any
 * node and shares its result. If that other node is lost first, the merged requests start again here.
 *
 * Two nodes may receive the same request before either has heard of the other's. An operation is therefore announced
 * first, and acts only when its announcement is delivered in total order. If another node's announcement comes earlier,
 * the request merges with that one, so the target is reset only once. On the sequencer, which is usually the DC, this
 * adds no delay.
 */
import { confirmedManually, idMaker, sameName, unreachable, watchdogDevice } from '@systole/kernel';
import type { FencerContext } from '../contract/fencer-context.ts';
import type { ConfirmDown, Fence } from '../contract/contract.ts';
import { type FenceAction, type FencingEvent, withoutDelay } from '../contract/fencing-event.ts';
import type { OfferedDevice } from '../contract/message.ts';
import { type FencingResult, FencingOperation, type OperationEffect, operationTimers, timerOf } from './operation.ts';
import { needsReader } from '../devices/device.ts';
import type { Provider } from '../devices/provider.ts';
import type { Snapshot } from '../devices/device-trust.ts';
import { levelsFor } from '../devices/topology.ts';
import { FailedAttempts } from './failed-attempts.ts';

const remoteTimer = 'stonith/remote/';

/**
 * Maximum wait for the announcement to be delivered. Delivery stalls during a membership change, and fencing must not.
 */
const placeWaitMs = 1000;
const placeTimer = 'stonith/place/';

/**
 * How long to wait for another node's operation, whose plan is unknown: time for its query, one attempt and a margin.
 */
const remoteWaitMs = ({ timeoutMs }: Fence): number => Math.max(1000, 3 * timeoutMs);

/** Maximum wait for the confirmation of a previous DC's own fencing. */
const confirmationWaitMs = 1000;
const postponedTimer = 'stonith/postponed/';

interface Begun extends Pick<Fence, 'target' | 'action'> {
  readonly id: string;
  readonly before: Snapshot;
}

export class Requests {
  readonly #context: FencerContext;
  readonly #provider: () => Provider;
  readonly #makeId: (prefix: string) => string;
  readonly #operations = new Map<string, FencingOperation>();
  /** Operations that have not started because their announcement has not been delivered yet. */
  readonly #unplaced = new Set<string>();
  /** The requests waiting for each local or remote operation, by operation id. */
  readonly #waiting = new Map<string, readonly Fence[]>();
  /**
   * Operations whose target has rejoined since they began. A new request concerns the next incarnation and must not
   * merge with them.
   */
  #outlived: readonly string[] = [];
  /** Requests queued because concurrent fencing is disabled. */
  #queue: readonly Fence[] = [];
  /** Requests that wait for a power-on in progress or for a confirmation, by request id. */
  readonly #postponed = new Map<string, Fence>();
  readonly #failedAttempts = new FailedAttempts();

  constructor(context: FencerContext, provider: () => Provider) {
    this.#context = context;
    this.#provider = provider;
    this.#makeId = idMaker(context.options.random);
  }

  request(input: Fence): void {
    const { requestId, timeoutMs } = input;
    const isWaitingForOn = this.#awaitsPowerOn(input);
    if (!isWaitingForOn && !this.#awaitsConfirmation(input)) {
      this.#fence(input);
      return;
    }
    this.#postponed.set(requestId, input);
    const delayMs = isWaitingForOn ? timeoutMs : confirmationWaitMs;
    this.#context.emit({ type: 'startTimer', id: `${postponedTimer}${requestId}`, delayMs });
  }

  /**
   * A device may take a while to execute `on`, and reports "off" until then. An operator's `off` would succeed without
   * doing anything, and the machine would boot afterwards, so it waits. Automatic fencing never does.
   */
  #awaitsPowerOn({ target, action, isManual }: Fence): boolean {
    return isManual === true && action === 'off' && this.#provider().powerOns.isDue(target);
  }

  /**
   * Whether a member has begun to power off a previous DC at that DC's request. A second operation would reset the machine
   * while it boots. The wait ends as soon as the target is heard again, so that its return can still cancel the fencing.
   */
  #awaitsConfirmation({ target, action, client }: Fence): boolean {
    const { history, isQuorate } = this.#context;
    if (client !== 'te' || action === 'on' || !isQuorate || this.#context.isAlive(target)) return false;
    const { powerOns } = this.#provider();
    return powerOns.all().some((record) => {
      const event = history.get(record.operation);
      const isUnconfirmed = event !== undefined && event.state !== 'ok' && sameName(event.originator, target);
      // If that DC was the sequencer, the report that it is off arrives as late as the confirmation.
      const isActing = (record.state === 'switchingOff' || record.state === 'due') && sameName(record.target, target);
      return isActing && isUnconfirmed && this.#context.isMember(record.owner);
    });
  }

  /** Continues the requests that have nothing left to wait for. Must be called at the end of each step. */
  resumePostponed(): void {
    for (const input of this.#postponed.values())
      if (!this.#awaitsPowerOn(input) && !this.#awaitsConfirmation(input)) this.#resume(input.requestId);
  }

  #resume(requestId: string): void {
    const input = this.#postponed.get(requestId);
    if (input === undefined) return;
    this.#postponed.delete(requestId);
    this.#context.emit({ type: 'stopTimer', id: `${postponedTimer}${requestId}` });
    // Quorum may have been lost since the controller accepted the request.
    if (this.#context.isQuorate) this.#fence(input);
    else this.#answer(input, { outcome: 'refused', devices: [], reason: 'this partition has no quorum' });
  }

  #fence(input: Fence): void {
    const { requestId, target, action } = input;
    if (target === '') {
      this.#answer(input, { outcome: 'refused', devices: [], reason: 'no target node specified' });
      return;
    }
    const tolerance = input.toleranceMs ?? 0;
    if (tolerance > 0) {
      const recent = this.#context.history.recentSuccess(target, action, this.#context.options.wallClock() - tolerance);
      if (recent !== undefined) {
        const { devices, executor } = recent;
        const reason = `already fenced recently (${recent.id})`;
        this.#answer(input, { outcome: 'ok', devices, reason, ...(executor === undefined ? {} : { executor }) });
        return;
      }
    }
    const proof = this.#provenFor(input);
    if (proof !== undefined) {
      const { devices, executor } = proof;
      const reason = `already fenced at the request of ${proof.originator}, which has since left`;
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
      this.#context.cancellations.track({ id: requestId, target, action, client: input.client ?? '' });
      return;
    }
    this.#begin(input);
  }

  /** Finds the confirmation for a previous DC that had itself fenced. */
  #provenFor({ target, action, client }: Fence): FencingEvent | undefined {
    if (client !== 'te' || action === 'on' || this.#context.isAlive(target)) return undefined;
    return this.#context.confirmations.of(target, this.#context.now);
  }

  /** Finds an operation with the same target and action, originated by this node or by a current member. */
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
    const { trust, catalog } = this.#provider();
    const before = trust.snapshot(target);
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
        levels: levelsFor(target, this.#context.levels, this.#context.nodes),
      },
      () => ({
        self: this.#context.self,
        members: this.#context.members,
        isTargetAlive: this.#context.isAlive(target),
        isTargetInContact: this.#context.isInContact(target),
        watchdogMs: action === 'on' ? 0 : this.#watchdogMs(target),
        silentMs: input.countsSilence === true ? this.#context.silentMs(target) : 0,
        watchdogDoubt: this.#context.watchdogDoubt(target),
        isQuorate: this.#context.isQuorate,
        goneTimeoutMs: this.#context.goneTimeoutMs,
        failedBefore: this.#failedAttempts.against(target, this.#context.now),
        objections: trust.unusableFor(target).map(({ reason }) => reason),
        isDiskMessage: (device) => {
          const config = catalog.get(device)?.config;
          return config !== undefined && needsReader(config);
        },
      }),
      (effect) => this.#carryOut({ id, target, action, before }, effect),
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
      reason: input.delayMs === -1 ? withoutDelay : '',
    });
    if (this.#context.members.every((name) => name === this.#context.self)) {
      operation.begin();
      return;
    }
    this.#unplaced.add(id);
    this.#context.emit({ type: 'startTimer', id: `${placeTimer}${id}`, delayMs: placeWaitMs });
  }

  /** Starts an operation once its announcement has been delivered with no equivalent one before it. */
  placed(id: string): void {
    if (!this.#unplaced.delete(id)) return;
    this.#context.emit({ type: 'stopTimer', id: `${placeTimer}${id}` });
    this.#operations.get(id)?.begin();
  }

  /** Merges local operations that have not started into an equivalent remote one that was announced first. */
  #giveWayTo({ target, action, originator }: FencingEvent): void {
    for (const { request } of this.#operations.values()) {
      const { id } = request;
      if (!this.#unplaced.has(id) || !sameName(request.target, target) || request.action !== action) continue;
      const requests = this.#take(id);
      this.#ended(id, { outcome: 'refused', devices: [], reason: `merged with the same request from ${originator}` });
      for (const fence of requests) this.#fence(fence);
    }
  }

  /**
   * The target's watchdog timeout, or 0 if it cannot be relied on. This also applies to a DC that must be fenced: it
   * resets itself, and the next DC waits for its silence.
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
      const reason = `${target} is not down: it is a member of this partition`;
      this.#answer(fence, { outcome: 'refused', devices: [], reason });
      return;
    }
    if (this.#context.isAlive(target)) {
      const reason = `${target} is not down: it is not a member, but its daemon is still sending heartbeats; power it off first`;
      this.#answer(fence, { outcome: 'refused', devices: [], reason });
      return;
    }
    const reason = `${by} confirmed that ${target} is down`;
    for (const operation of this.#operations.values()) {
      if (sameName(operation.request.target, target)) operation.confirm([confirmedManually], reason);
    }
    const now = this.#context.options.wallClock();
    this.#context.announce({
      id: this.#makeId('fence'),
      target,
      action: 'off',
      state: 'ok',
      outcome: 'ok',
      devices: [confirmedManually],
      originator: this.#context.self,
      client: by,
      startedAt: now,
      endedAt: now,
      reason,
    });
    this.#answer(fence, { outcome: 'ok', devices: [confirmedManually], reason });
  }

  // -- local operations -----------------------------------------------------------------------

  #carryOut({ id, target, action, before }: Begun, effect: OperationEffect): void {
    const { self, now } = this.#context;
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
      case 'attempted':
        this.#failedAttempts.note(target, effect.step, effect.isOk, now);
        break;
      case 'successRejected':
        this.#provider().trust.claim(target, effect.devices, before, { isAccepted: false });
        break;
      case 'targetReturned':
        this.#provider().trust.claim(target, [watchdogDevice], before, { isAccepted: true });
        break;
      case 'planned':
        for (const { requestId } of this.#waiting.get(id) ?? []) {
          this.#context.emit({ type: 'fenceAccepted', requestId, totalTimeoutMs: effect.totalTimeoutMs });
        }
        break;
      case 'ended':
        this.#ended(id, effect.result);
        if (action !== 'on') this.#provider().trust.claim(target, effect.result.devices, before, { isAccepted: true });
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
    this.#fence(next);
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
   * Cancels operations that are no longer needed, except those that an operator also requested. Returns the ids of
   * those cancelled.
   */
  cancel(operations: readonly string[], reason: string): readonly string[] {
    for (const waiting of this.#queue.filter(({ requestId }) => operations.includes(requestId))) {
      this.#queue = this.#queue.filter((fence) => fence !== waiting);
      this.#answer(waiting, { outcome: 'refused', devices: [], reason });
    }
    const ended = operations.filter((id) => !(this.#waiting.get(id) ?? []).some(({ client }) => client !== 'te'));
    for (const id of ended) {
      const ours = this.#operations.get(id);
      if (ours !== undefined) ours.cancel(reason);
      // Answer requests that wait for a remote operation now. If its end were never announced, they would start a new
      // one.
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

  /** Returns false if the timer does not belong to a request. */
  timerExpired(id: string): boolean {
    if (id.startsWith(remoteTimer)) {
      this.#stopWaitingFor(id.slice(remoteTimer.length));
      return true;
    }
    if (id.startsWith(postponedTimer)) {
      this.#resume(id.slice(postponedTimer.length));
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

  // -- remote operations ----------------------------------------------------------------------

  /**
   * Gives up on a remote operation that timed out or lost its originator. The requests that merged with it start their
   * own.
   */
  #stopWaitingFor(id: string): void {
    const event = this.#context.history.get(id);
    if (event?.state === 'pending') {
      const reason = `${event.originator} did not complete the operation`;
      const endedAt = this.#context.options.wallClock();
      this.#context.note({ ...event, state: 'failed', outcome: 'failed', endedAt, reason });
    }
    for (const fence of this.#take(id)) this.#fence(fence);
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
      // The remote operation was cancelled or merged. That does not settle a manual request, or one whose target is
      // still absent.
      if (outcome === 'refused' && (fence.client !== 'te' || !this.#context.isMember(fence.target))) {
        this.#fence(fence);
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
    // A local operation may have succeeded although the executor's answer was lost. Accept that only if the target is
    // silent.
    const ours = this.#operations.get(event.id);
    const isGone = !this.#context.isAlive(event.target);
    if (ours !== undefined && event.state === 'ok' && isGone) ours.confirm(devices, reason);
  }
}
