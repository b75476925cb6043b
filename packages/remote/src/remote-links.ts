/**
 * This member's connections to remote nodes. Connects where the cluster has placed a connection resource, relays commands
 * to the node, and forwards its replies to all members.
 *
 * A lost link does not mean a lost node. The link is retried for 3 s. After that the connection is reported as stopped and
 * unreachable from this member, so the policy engine starts it on another member and leaves the node's services running. The
 * node is fenced only if no member can reach it (`reachability.ts`). Guest nodes follow different rules (`guest-link.ts`).
 *
 * Being busy is not a failure. A machine that responds at the TCP level is retried for 10 s, and all timeouts run on a clock
 * that stops while this member is stalled.
 */
import { remoteAddress, replicaAddress } from '@systole/cib';
import type { CrmInput, RemoteCommand } from '@systole/crm';
import {
  type AgentResult,
  elapsed,
  type Instant,
  later,
  StepContext,
  type Subsystem,
  unreachable,
} from '@systole/kernel';
import type { AskConnection } from '@systole/lrm';
import { guestLinkState, guestTimeoutMs, isGuestLost } from './guest-link.ts';
import { type Hold, type HoldRequest, isGuest, newHold } from './hold.ts';
import {
  answerMs,
  redialMs,
  connectTimeoutMs,
  refusedRetryMs,
  refusedMaxMs,
  reachTimeoutMs,
  stepGapMaxMs,
  tickMs,
} from './link-timing.ts';
import type { LinksEffect, LinksInput, LinksParts } from './links-contract.ts';
import {
  checkFromRemote,
  compareTerms,
  type FromMember,
  type FromRemote,
  pingEveryMs,
  remoteProtocol,
  silenceMs,
  type Welcome,
} from './protocol.ts';
import { Reachability } from './reachability.ts';

const done: AgentResult = { status: 0, exitCode: 0 };
const notHere: AgentResult = { status: 0, exitCode: 7 };
const cancelled = (exitReason: string): AgentResult => ({ status: 1, exitCode: 0, exitReason });
const failed = (exitReason: string): AgentResult => ({ status: 0, exitCode: 1, exitReason });
const timedOut = (exitReason: string): AgentResult => ({ status: 2, exitCode: 1, exitReason });

export class RemoteLinks implements Subsystem<LinksInput, LinksEffect> {
  readonly #parts: LinksParts;
  readonly #context: StepContext<LinksEffect>;
  readonly #holds = new Map<string, Hold>();
  readonly #reachability: Reachability;
  #links = 0;
  #isAwake = false;
  /** The host's time at the last step. `#context.now` lags behind it by this member's stalls. */
  #hostNow: Instant;

  constructor(parts: LinksParts, now: Instant) {
    this.#parts = parts;
    this.#hostNow = now;
    this.#context = new StepContext<LinksEffect>(now);
    this.#reachability = new Reachability(
      { ...parts, isHeld: (node) => this.#holds.has(node), nextLink: () => this.#nextLink() },
      this.#context,
    );
  }

  /** The nodes that are connected through this member. */
  get held(): readonly string[] {
    return [...this.#holds.values()].filter(({ phase }) => phase === 'held').map(({ node }) => node);
  }

  /** The nodes that the cluster counts as connected through this member, although their links are being retried. */
  get broken(): readonly string[] {
    return [...this.#holds.values()]
      .filter(({ phase, incarnation }) => phase !== 'held' && incarnation !== undefined)
      .map(({ node }) => node);
  }

  step(input: LinksInput, now: Instant): readonly LinksEffect[] {
    const effects = this.#context.begin(later(this.#context.now, Math.min(elapsed(this.#hostNow, now), stepGapMaxMs)));
    this.#hostNow = now;
    switch (input.type) {
      case 'askConnection':
        this.#asked(input);
        break;
      case 'relay':
        this.#relay(input.node, input.term, input.order);
        break;
      case 'acknowledge': {
        const hold = this.#holds.get(input.node);
        if (hold?.phase === 'held') this.#send(hold, { type: 'ack', number: input.number });
        break;
      }
      case 'releaseRemotes':
        for (const hold of this.#holds.values())
          if (input.node === undefined ? !isGuest(hold) : input.node === hold.node)
            this.#lost(hold, true, input.reason);
        break;
      case 'remoteAccepted': {
        const hold = this.#holdOf(input.link);
        if (hold === undefined) this.#reachability.accepted(input.link);
        else hold.isAccepted = true;
        break;
      }
      case 'remoteOpened':
        if (!this.#reachability.opened(input.link)) this.#opened(input.link);
        break;
      case 'remoteReceived':
        if (!this.#reachability.received(input.link, input.message)) this.#received(input.link, input.message);
        break;
      case 'remoteClosed':
        if (!this.#reachability.closed(input.link, input.reason, input.isRefused ?? false))
          this.#closed(input.link, input.reason, input.isRefused);
        break;
      case 'said': {
        const hold = this.#holds.get(input.node);
        if (hold?.phase === 'held') this.#send(hold, { type: 'said', id: input.id, answer: input.answer });
        break;
      }
      case 'lookAround':
        this.#isAwake = false;
        break;
      default:
        unreachable(input);
    }
    this.#poll();
    return effects;
  }

  // ---- the connection resource ----

  #asked(asked: AskConnection): void {
    const { requestId, connection, operation, intervalMs, parameters, timeoutMs, container, isReplica = false } = asked;
    const answer = (result: AgentResult): void =>
      this.#context.emit({ type: 'toLrm', input: { type: 'connectionAnswered', requestId, result } });
    const hold = this.#holds.get(connection);
    const address = isReplica ? replicaAddress : remoteAddress(connection, parameters);
    switch (operation) {
      case 'start':
      case 'migrate_from': {
        const term = this.#parts.termOf(connection);
        const isArriving = operation === 'migrate_from';
        if (term?.holder !== this.#parts.self || (container === undefined && !this.#parts.mayHold())) {
          answer(isArriving ? done : cancelled('the connection has since been assigned to another member'));
          if (isArriving) this.#reportStopped(connection);
          return;
        }
        if (hold !== undefined && hold.term.term === term.term && hold.phase === 'held') {
          answer(done);
          return;
        }
        if (hold !== undefined) this.#drop(hold, 'reconnecting');
        const giveUpAt =
          container === undefined ? undefined : later(this.#context.now, Math.max(0, timeoutMs - answerMs));
        this.#hold({
          node: connection,
          term,
          giveUpAt,
          address,
          container: isReplica ? container : undefined,
          request: requestId,
          isArriving,
        });
        break;
      }
      case 'stop':
        if (hold !== undefined) this.#drop(hold, 'the connection is stopped');
        answer(done);
        break;
      case 'monitor':
        // A failed monitor would get a remote node fenced, so a lost connection is reported as stopped instead. Only a
        // guest's monitor fails.
        if (hold !== undefined && isGuestLost(hold, this.#parts.cib(), this.#context.now)) {
          answer(failed(hold.problem));
          this.#failCommands(hold);
        } else if (intervalMs > 0) {
          answer(done);
          if (hold?.incarnation === undefined) this.#reportStopped(connection);
        } else answer(hold?.incarnation === undefined ? notHere : done);
        break;
      case 'reload-agent':
        if (hold !== undefined) hold.address = address;
        answer(done);
        break;
      default: // migrate_to: the target takes the node over
        answer(done);
    }
  }

  /** Reports the connection resource as stopped. */
  #reportStopped(resource: string): void {
    this.#context.emit({ type: 'toLrm', input: { type: 'connectionLost', resource } });
  }

  #hold(asked: HoldRequest): void {
    const hold = newHold(asked, this.#context.now);
    this.#holds.set(asked.node, hold);
    this.#dial(hold);
  }

  #answer(hold: Hold, result: AgentResult): void {
    if (hold.request === undefined) return;
    this.#context.emit({ type: 'toLrm', input: { type: 'connectionAnswered', requestId: hold.request, result } });
    hold.request = undefined;
  }

  /** Closes the link gracefully. */
  #drop(hold: Hold, reason: string): void {
    this.#holds.delete(hold.node);
    this.#answer(hold, cancelled(reason));
    this.#refuse(hold, hold.unsent, reason);
    if (hold.link === undefined) return;
    if (hold.phase !== 'dialling') this.#send(hold, { type: 'bye', reason });
    this.#context.emit({ type: 'closeRemote', link: hold.link });
  }

  /**
   * Gives up the connection and reports it as stopped. If `isReached`, the node is responding, so no failure is
   * recorded for this member.
   */
  #lost(hold: Hold, isReached: boolean, reason: string): void {
    const { node } = hold;
    if (!isReached) this.#reachability.connectionFailed(node, reason);
    // A cancelled migration would stay half-finished forever, so report it as successful and then as lost.
    const hasArrived = hold.isArriving && hold.request !== undefined;
    if (hasArrived) this.#answer(hold, done);
    this.#drop(hold, reason);
    if (hasArrived || hold.incarnation !== undefined) this.#reportStopped(node);
  }

  // ---- commands ----

  #relay(node: string, term: string, order: RemoteCommand): void {
    const hold = this.#holds.get(node);
    if (hold === undefined || hold.incarnation === undefined || hold.hasFailed || hold.term.term !== term) {
      this.#refuseFor(node, term, [order], `${this.#parts.self} is not connected to ${node}`);
    } else if (hold.phase === 'held') this.#order(hold, order);
    else hold.unsent = [...hold.unsent, order];
  }

  #order(hold: Hold, order: RemoteCommand): void {
    if ('operationId' in order && order.operationId !== undefined) hold.sent.set(order.operationId, order.resource);
    hold.unconfirmed.sent(order);
    this.#send(hold, { type: 'order', order });
  }

  /**
   * Fails the outstanding commands of a lost guest. A transition that waited for their timeouts would delay its
   * recovery.
   */
  #failCommands(hold: Hold): void {
    if (hold.hasFailed) return;
    hold.hasFailed = true;
    const { node, term, problem: reason } = hold;
    this.#refuse(hold, hold.unsent, reason);
    for (const operationId of hold.sent.keys()) {
      // Omit the resource: the operation may have started, so it must stay pending in the status.
      const message = { type: 'refused', operationId, reason } as const;
      this.#context.emit({ type: 'toCrm', input: { type: 'remoteTold', node, term: term.term, message } });
    }
  }

  /** Reports commands as not executed. */
  #refuse(hold: Hold, orders: readonly RemoteCommand[], reason: string): void {
    this.#refuseFor(hold.node, hold.term.term, orders, reason);
    hold.unsent = [];
  }

  #refuseFor(node: string, term: string, orders: readonly RemoteCommand[], reason: string): void {
    for (const order of orders) {
      if (!('operationId' in order) || order.operationId === undefined) continue;
      const { operationId } = order;
      const resource = 'resource' in order ? { resource: order.resource } : {};
      const message = { type: 'refused', operationId, ...resource, reason } as const;
      this.#context.emit({ type: 'toCrm', input: { type: 'remoteTold', node, term, message } });
    }
  }

  // ---- links ----

  #nextLink(): number {
    this.#links += 1;
    return this.#links;
  }

  #dial(hold: Hold): void {
    hold.link = this.#nextLink();
    hold.phase = 'dialling';
    hold.isAccepted = false;
    hold.dialledAt = this.#context.now;
    this.#context.emit({ type: 'dialRemote', link: hold.link, node: hold.node, ...hold.address });
  }

  #send(hold: Hold, message: FromMember): void {
    if (hold.link !== undefined) this.#context.emit({ type: 'sendRemote', link: hold.link, message });
  }

  #holdOf(link: number): Hold | undefined {
    for (const hold of this.#holds.values()) if (hold.link === link) return hold;
    return undefined;
  }

  #opened(link: number): void {
    const hold = this.#holdOf(link);
    if (hold === undefined) {
      this.#context.emit({ type: 'closeRemote', link });
      return;
    }
    hold.phase = 'greeting';
    hold.heardAt = this.#context.now;
    const { term, previous } = hold.term;
    this.#send(hold, {
      type: 'hello',
      protocol: remoteProtocol,
      node: hold.node,
      by: this.#parts.self,
      term,
      ...(previous === undefined ? {} : { previous }),
    });
  }

  #received(link: number, raw: unknown): void {
    const checked = checkFromRemote(raw);
    const hold = this.#holdOf(link);
    if (hold === undefined) return;
    if (!checked.ok) {
      this.#context.emit({ type: 'closeRemote', link });
      this.#closed(link, checked.error);
      return;
    }
    hold.heardAt = this.#context.now;
    this.#handleMessage(hold, checked.value);
  }

  #handleMessage(hold: Hold, message: FromRemote): void {
    const { node } = hold;
    const { term } = hold.term;
    switch (message.type) {
      case 'welcome':
        this.#welcome(hold, message);
        break;
      case 'held':
        this.#held(hold, message);
        break;
      case 'told': {
        const { number, message: report } = message;
        if (report.type !== 'result' || report.record.intervalMs === 0) hold.sent.delete(report.operationId);
        hold.unconfirmed.arrived(report.operationId);
        this.#context.emit({ type: 'toCrm', input: { type: 'remoteTold', node, term, number, message: report } });
        break;
      }
      case 'ask':
        this.#context.emit({ type: 'remoteAsks', node, id: message.id, call: message.call });
        break;
      case 'ping':
        break;
      default:
        unreachable(message);
    }
  }

  #welcome(hold: Hold, welcome: Welcome): void {
    const { node } = hold;
    const { term } = hold.term;
    const { incarnation, number, history, attributes, underWay, untold } = welcome;
    hold.phase = 'held';
    hold.hasFailed = false;
    hold.failingSince = undefined;
    const forward = (report: Omit<Extract<CrmInput, { type: 'remoteTold' }>, 'type' | 'node' | 'term'>): void =>
      this.#context.emit({ type: 'toCrm', input: { type: 'remoteTold', node, term, ...report } });
    if (hold.incarnation === undefined) {
      hold.incarnation = incarnation;
      if (!isGuest(hold)) this.#reachability.reached(node);
      // Send this before the start's result, so that the cluster knows what runs on the node by the time it counts as
      // connected.
      forward({ number, message: { type: 'join', incarnation, history, attributes }, missed: untold });
      this.#answer(hold, done);
      return;
    }
    if (hold.incarnation !== incarnation) {
      // The executor has restarted, so the cluster's view of it may be wrong. A new term starts with its actual state.
      this.#lost(hold, true, 'its executor was restarted');
      return;
    }
    for (const { number: each, message } of untold) forward({ number: each, message });
    const known = new Set([...underWay, ...untold.map(({ message }) => message.operationId)]);
    for (const [operationId, resource] of hold.sent) {
      if (known.has(operationId)) continue;
      hold.sent.delete(operationId);
      forward({
        message: { type: 'refused', operationId, resource, reason: 'the command was lost when the link failed' },
      });
    }
    for (const operationId of known) hold.unconfirmed.arrived(operationId);
    const waiting = [...hold.unconfirmed.takeCleanups(), ...hold.unsent];
    hold.unsent = [];
    for (const order of waiting) this.#order(hold, order);
  }

  /**
   * Handles a refusal because another member holds the node. Gives up if that member's term is not older; otherwise
   * retries until it has gone silent.
   */
  #held(hold: Hold, { by, term, heardMs }: Extract<FromRemote, { type: 'held' }>): void {
    const heard = heardMs < 0 ? '' : ` (heard ${(heardMs / 1000).toFixed(1)} s ago)`;
    hold.problem = `${hold.node} is held by ${by}${heard}`;
    if (hold.link !== undefined) this.#context.emit({ type: 'closeRemote', link: hold.link });
    const isOutdated = compareTerms(term, hold.term.term) >= 0;
    if (isOutdated || (!isGuest(hold) && elapsed(hold.since, this.#context.now) > refusedMaxMs)) {
      hold.link = undefined;
      this.#lost(hold, true, hold.problem);
      return;
    }
    this.#wait(hold, refusedRetryMs);
    if (!isGuest(hold)) hold.failingSince = undefined;
  }

  #wait(hold: Hold, delayMs: number): void {
    hold.link = undefined;
    hold.phase = 'waiting';
    hold.dialAt = later(this.#context.now, delayMs);
  }

  #closed(link: number, reason: string, isRefused = false): void {
    const hold = this.#holdOf(link);
    if (hold !== undefined) this.#broken(hold, reason, isRefused);
  }

  #broken(hold: Hold, reason: string, isRefused = false): void {
    const { now } = this.#context;
    if (hold.phase === 'held' && hold.container !== undefined) {
      // The container may have exited, and its monitor runs only once a minute.
      const what = `the link to ${hold.node} was closed`;
      this.#context.emit({ type: 'toLrm', input: { type: 'hint', resource: hold.container, what, isUrgent: true } });
    }
    hold.failingSince ??= now;
    hold.problem = reason;
    this.#wait(hold, redialMs);
    if (isGuest(hold)) return; // a guest's timeout is checked in #hasGuestFailed
    if (elapsed(hold.failingSince, now) >= reachTimeoutMs(isRefused || hold.isAccepted))
      this.#lost(hold, false, reason);
  }

  // ---- timeouts ----

  #poll(): void {
    const { now } = this.#context;
    for (const hold of this.#holds.values()) this.#pollHold(hold, now);
    this.#reachability.poll(now);
    if (this.#isAwake || (this.#holds.size === 0 && this.#reachability.isIdle)) return;
    this.#isAwake = true;
    this.#context.emit({ type: 'wake', delayMs: tickMs });
  }

  /**
   * Whether the CIB has not known about this connection for too long. After partitions merge, the surviving CIB may
   * lack it, and then no member knows what runs on the node. The connection must be dropped and established again.
   */
  #isUnknownToCluster(hold: Hold, now: Instant): boolean {
    const known = this.#parts.termOf(hold.node);
    const isKnown = known?.holder === this.#parts.self && known.term === hold.term.term;
    hold.unknownSince = isKnown || hold.incarnation === undefined ? undefined : (hold.unknownSince ?? now);
    return hold.unknownSince !== undefined && elapsed(hold.unknownSince, now) >= connectTimeoutMs;
  }

  /** Acts on the state of a guest's link. Returns whether the connection was dropped. */
  #hasGuestFailed(hold: Hold, now: Instant): boolean {
    const { node, problem } = hold;
    const cib = this.#parts.cib();
    switch (guestLinkState(hold, cib, now)) {
      case 'booting':
        return false;
      case 'startTimedOut':
        this.#answer(hold, timedOut(`${node} was not reached in time: ${problem}`));
        this.#drop(hold, problem);
        return true;
      case 'alive':
        hold.isMonitorTriggered = false;
        return false;
      case 'lost': {
        if (hold.isMonitorTriggered) return false;
        // Run the connection's monitor now instead of at its next interval.
        hold.isMonitorTriggered = true;
        const what = `the link to ${node} has been down for ${guestTimeoutMs(cib) / 1000} s`;
        this.#context.emit({ type: 'toLrm', input: { type: 'hint', resource: node, what } });
        return false;
      }
      case 'unmonitored':
        this.#lost(hold, true, problem);
        return true;
    }
  }

  #pollHold(hold: Hold, now: Instant): void {
    if (this.#isUnknownToCluster(hold, now)) {
      this.#lost(hold, true, 'the cluster has no record of this connection');
      return;
    }
    if (isGuest(hold) && this.#hasGuestFailed(hold, now)) return;
    if (hold.phase === 'waiting') {
      if (hold.dialAt <= now) this.#dial(hold);
      return;
    }
    if (hold.phase === 'held' && elapsed(hold.pingedAt, this.#hostNow) >= pingEveryMs) {
      hold.pingedAt = this.#hostNow;
      this.#send(hold, { type: 'ping' });
    }
    const isTooLong =
      hold.phase === 'held'
        ? elapsed(hold.heardAt, now) >= silenceMs
        : elapsed(hold.dialledAt, now) >= reachTimeoutMs(hold.isAccepted);
    if (!isTooLong) return;
    if (hold.link !== undefined) this.#context.emit({ type: 'closeRemote', link: hold.link });
    this.#broken(hold, hold.phase === 'held' ? 'it has stopped responding' : 'it does not answer');
  }
}
