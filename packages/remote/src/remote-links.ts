/**
 * This member's links to remote nodes: it connects where the cluster has ordered that, passes orders on and tells all members
 * what the nodes answer.
 *
 * A lost link is no lost node. It is made anew for 3 s; then the connection counts as stopped here, and as impossible, so that
 * the policy engine starts it on another member and leaves the services alone. Only where no member is left does it fence.
 * All others look as soon as one has failed, so that this is known after 3 s, however many members there are; and who has
 * failed looks again and again.
 *
 * A guest node is a machine that runs here as a resource. No other member is a way to it, so its link is kept without quorum
 * too, and tried for longer: at its start until that times out, since the machine boots; later for 10 s. Then the connection
 * has failed, and the policy engine has the machine restarted, which is the fencing of a guest. A replica of a bundle is a
 * guest node whose machine is a container.
 */
import {
  type Cib,
  configuredRemotes,
  fencingGraceMs,
  type RemoteAddress,
  remoteAddress,
  replicaAddress,
} from '@systole/cib';
import { type CrmInput, holderOf, type RemoteOrder, type RemoteTerm, transientAttributes } from '@systole/crm';
import {
  type AgentResult,
  elapsed,
  type Instant,
  later,
  StepContext,
  type Subsystem,
  unreachable,
} from '@systole/kernel';
import type { AskConnection, LrmInput } from '@systole/lrm';
import type { RemoteLinkEffect, RemoteLinkInput } from './remote-link.ts';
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
import { UnconfirmedOrders } from './unconfirmed-orders.ts';

export type LinksInput =
  | AskConnection
  | { readonly type: 'relay'; readonly node: string; readonly term: string; readonly order: RemoteOrder }
  | { readonly type: 'acknowledge'; readonly node: string; readonly number: number }
  | { readonly type: 'releaseRemotes'; readonly node?: string; readonly reason: string }
  | RemoteLinkInput
  | { readonly type: 'lookAround' };

export type LinksEffect =
  | RemoteLinkEffect
  | { readonly type: 'toCrm'; readonly input: Extract<CrmInput, { type: 'remoteTold' | 'remoteReached' }> }
  | {
      readonly type: 'toLrm';
      readonly input: Extract<LrmInput, { type: 'connectionAnswered' | 'connectionLost' | 'hint' }>;
    }
  | { readonly type: 'wake'; readonly delayMs: number };

export interface LinksParts {
  readonly self: string;
  readonly cib: () => Cib;
  readonly termOf: (node: string) => RemoteTerm | undefined;
  /** This member may speak for others: it has quorum, or the configuration does not ask for it. */
  readonly mayHold: () => boolean;
}

/** So long a node that does not answer is tried before it counts as not reached from here. */
const patienceMs = 3000;
/** A machine that refuses is alive: its executor is being started again. */
const refusedPatienceMs = 10_000;
/** So long the link to a guest may be down before its machine is restarted. */
const guestPatienceMs = 10_000;
/** The result of a start that fails must be there before the start has timed out. */
const answerMs = 500;
const dialAgainMs = 250;
/** Whom another member holds is asked again after so long. */
const refusedAgainMs = 1000;
/** The holder it obeyed last may have to be silent for 5 s first. */
const refusedMaxMs = silenceMs + 3000;
const lookAgainMs = 10_000;
const tickMs = 250;

interface Hold {
  readonly node: string;
  readonly term: RemoteTerm;
  /** Of a guest: when its start has failed. */
  readonly giveUpAt: Instant | undefined;
  address: RemoteAddress;
  /** Of a replica: the resource that runs its container. */
  readonly container: string | undefined;
  /** What the local resource manager waits for. */
  request: string | undefined;
  /** The connection comes from another member, by a migration. */
  readonly isArriving: boolean;
  readonly since: Instant;
  link: number | undefined;
  phase: 'dialling' | 'greeting' | 'held' | 'waiting';
  dialledAt: Instant;
  /** While `waiting`: when to dial again. */
  dialAt: Instant;
  /** Since when nothing has worked; absent while it does. */
  failingSince: Instant | undefined;
  heardAt: Instant;
  pingedAt: Instant;
  /** Of the executor that was welcome first. */
  incarnation: number | undefined;
  /** Of a guest: its monitor has been brought forward. */
  isToldLost: boolean;
  /** Of a guest: its monitor has failed, and the link is still down. */
  hasFailed: boolean;
  /** Since when the cluster knows of another holder, or of none. */
  strangeSince: Instant | undefined;
  unsent: readonly RemoteOrder[];
  /** Operations that were sent and have no result, by id, with their resources. */
  readonly sent: Map<string, string>;
  readonly unconfirmed: UnconfirmedOrders;
  problem: string;
}

/** A link that takes nothing. */
interface Look {
  readonly node: string;
  readonly since: Instant;
}

const isGuest = ({ giveUpAt }: Hold): boolean => giveUpAt !== undefined;

const done: AgentResult = { status: 0, exitCode: 0 };
const notHere: AgentResult = { status: 0, exitCode: 7 };
const cancelled = (exitReason: string): AgentResult => ({ status: 1, exitCode: 0, exitReason });
const failed = (exitReason: string): AgentResult => ({ status: 0, exitCode: 1, exitReason });
const timedOut = (exitReason: string): AgentResult => ({ status: 2, exitCode: 1, exitReason });

export class RemoteLinks implements Subsystem<LinksInput, LinksEffect> {
  readonly #parts: LinksParts;
  readonly #context: StepContext<LinksEffect>;
  readonly #holds = new Map<string, Hold>();
  /** Links that only look, by number. */
  readonly #looks = new Map<number, Look>();
  /** When each doubtful node is to be looked for. */
  readonly #lookAt = new Map<string, Instant>();
  /** Since when nobody listens on a doubtful node that is alive. */
  readonly #refusedSince = new Map<string, Instant>();
  #links = 0;
  #isAwake = false;
  /** What was read of this CIB: the remote nodes that it has, and those of them that are doubtful. */
  #doubts:
    | {
        readonly cib: Cib;
        readonly remotes: ReadonlyMap<string, RemoteAddress>;
        readonly nodes: ReadonlyMap<string, RemoteAddress>;
      }
    | undefined;

  constructor(parts: LinksParts, now: Instant) {
    this.#parts = parts;
    this.#context = new StepContext<LinksEffect>(now);
  }

  /** Nodes that are connected through this member. */
  get held(): readonly string[] {
    return [...this.#holds.values()].filter(({ phase }) => phase === 'held').map(({ node }) => node);
  }

  step(input: LinksInput, now: Instant): readonly LinksEffect[] {
    const effects = this.#context.begin(now);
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
      case 'remoteOpened':
        this.#opened(input.link);
        break;
      case 'remoteReceived':
        this.#received(input.link, input.message);
        break;
      case 'remoteClosed':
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
    this.#lookAround();
    return effects;
  }

  // ---- the connection as a resource -----------------------------------------------------------------------------------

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
          answer(isArriving ? done : cancelled('another member is to connect by now'));
          if (isArriving) this.#tellLost(connection);
          return;
        }
        if (hold !== undefined && hold.term.term === term.term && hold.phase === 'held') {
          answer(done);
          return;
        }
        if (hold !== undefined) this.#drop(hold, 'it is connected anew');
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
        // A monitor that fails would have the node fenced. What was lost is told as a stop.
        if (hold !== undefined && this.#isGuestLost(hold)) {
          answer(failed(hold.problem));
          this.#giveUpOrders(hold);
        } else if (intervalMs > 0) {
          answer(done);
          if (hold?.incarnation === undefined) this.#tellLost(connection);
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

  /** It is told as a stop. */
  #tellLost(resource: string): void {
    this.#context.emit({ type: 'toLrm', input: { type: 'connectionLost', resource } });
  }

  #hold(asked: Pick<Hold, 'node' | 'term' | 'giveUpAt' | 'address' | 'container' | 'request' | 'isArriving'>): void {
    const { now } = this.#context;
    const hold: Hold = {
      ...asked,
      since: now,
      link: undefined,
      phase: 'waiting',
      dialAt: now,
      dialledAt: now,
      failingSince: now,
      heardAt: now,
      pingedAt: now,
      incarnation: undefined,
      isToldLost: false,
      hasFailed: false,
      strangeSince: undefined,
      unsent: [],
      sent: new Map(),
      unconfirmed: new UnconfirmedOrders(),
      problem: 'it does not answer',
    };
    this.#holds.set(asked.node, hold);
    this.#dial(hold);
  }

  /** It was connected, and has not been for so long that its machine is to be restarted. */
  #isGuestLost({ giveUpAt, incarnation, failingSince }: Hold): boolean {
    if (giveUpAt === undefined || incarnation === undefined || failingSince === undefined) return false;
    return elapsed(failingSince, this.#context.now) >= this.#guestTimeoutMs;
  }

  /** A guest may only be paused, so it gets the fencing grace period. Its machine's own monitor notices if it has stopped. */
  get #guestTimeoutMs(): number {
    return Math.max(guestPatienceMs, fencingGraceMs(this.#parts.cib().configuration));
  }

  #answer(hold: Hold, result: AgentResult): void {
    if (hold.request === undefined) return;
    this.#context.emit({ type: 'toLrm', input: { type: 'connectionAnswered', requestId: hold.request, result } });
    hold.request = undefined;
  }

  /** Ends the link in order. */
  #drop(hold: Hold, reason: string): void {
    this.#holds.delete(hold.node);
    this.#answer(hold, cancelled(reason));
    this.#refuse(hold, hold.unsent, reason);
    if (hold.link === undefined) return;
    if (hold.phase !== 'dialling') this.#send(hold, { type: 'bye', reason });
    this.#context.emit({ type: 'closeRemote', link: hold.link });
  }

  /** The connection counts as stopped here. `isReached`: the node answers, so this says nothing against this member. */
  #lost(hold: Hold, isReached: boolean, reason: string): void {
    const { node } = hold;
    if (!isReached) {
      this.#lookAt.set(node, later(this.#context.now, lookAgainMs));
      this.#context.emit({ type: 'toCrm', input: { type: 'remoteReached', node, isReached, reason } });
    }
    // A migration that was only called off would be half done for ever: it has arrived, and is lost (simulator, seed 1316).
    const hasArrived = hold.isArriving && hold.request !== undefined;
    if (hasArrived) this.#answer(hold, done);
    this.#drop(hold, reason);
    if (hasArrived || hold.incarnation !== undefined) this.#tellLost(node);
  }

  // ---- orders ---------------------------------------------------------------------------------------------------------

  #relay(node: string, term: string, order: RemoteOrder): void {
    const hold = this.#holds.get(node);
    if (hold === undefined || hold.incarnation === undefined || hold.hasFailed || hold.term.term !== term) {
      this.#refuseFor(node, term, [order], `${this.#parts.self} is not connected to ${node}`);
    } else if (hold.phase === 'held') this.#order(hold, order);
    else hold.unsent = [...hold.unsent, order];
  }

  #order(hold: Hold, order: RemoteOrder): void {
    if ('operationId' in order && order.operationId !== undefined) hold.sent.set(order.operationId, order.resource);
    hold.unconfirmed.sent(order);
    this.#send(hold, { type: 'order', order });
  }

  /** A transition that waited for them would hold up the recovery of the guest until they time out. */
  #giveUpOrders(hold: Hold): void {
    if (hold.hasFailed) return;
    hold.hasFailed = true;
    const { node, term, problem: reason } = hold;
    this.#refuse(hold, hold.unsent, reason);
    for (const operationId of hold.sent.keys()) {
      // Without its resource: it may have begun, and stays pending in the status.
      const message = { type: 'refused', operationId, reason } as const;
      this.#context.emit({ type: 'toCrm', input: { type: 'remoteTold', node, term: term.term, message } });
    }
  }

  /** Nothing has come of them. */
  #refuse(hold: Hold, orders: readonly RemoteOrder[], reason: string): void {
    this.#refuseFor(hold.node, hold.term.term, orders, reason);
    hold.unsent = [];
  }

  #refuseFor(node: string, term: string, orders: readonly RemoteOrder[], reason: string): void {
    for (const order of orders) {
      if (!('operationId' in order) || order.operationId === undefined) continue;
      const { operationId } = order;
      const resource = 'resource' in order ? { resource: order.resource } : {};
      const message = { type: 'refused', operationId, ...resource, reason } as const;
      this.#context.emit({ type: 'toCrm', input: { type: 'remoteTold', node, term, message } });
    }
  }

  // ---- links ----------------------------------------------------------------------------------------------------------

  #dial(hold: Hold): void {
    this.#links += 1;
    hold.link = this.#links;
    hold.phase = 'dialling';
    hold.dialledAt = this.#context.now;
    this.#context.emit({ type: 'dialRemote', link: this.#links, node: hold.node, ...hold.address });
  }

  #send(hold: Hold, message: FromMember): void {
    if (hold.link !== undefined) this.#context.emit({ type: 'sendRemote', link: hold.link, message });
  }

  #holdOf(link: number): Hold | undefined {
    for (const hold of this.#holds.values()) if (hold.link === link) return hold;
    return undefined;
  }

  #opened(link: number): void {
    const look = this.#looks.get(link);
    if (look !== undefined) {
      const message = { type: 'look', protocol: remoteProtocol, node: look.node } as const;
      this.#context.emit({ type: 'sendRemote', link, message });
      return;
    }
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
    const look = this.#looks.get(link);
    if (look !== undefined) {
      this.#looks.delete(link);
      this.#context.emit({ type: 'closeRemote', link });
      const { node } = look;
      const isReached = checked.ok && checked.value.type === 'held';
      const reason = checked.ok ? 'it answers' : checked.error;
      this.#context.emit({ type: 'toCrm', input: { type: 'remoteReached', node, isReached, reason } });
      return;
    }
    const hold = this.#holdOf(link);
    if (hold === undefined) return;
    if (!checked.ok) {
      this.#context.emit({ type: 'closeRemote', link });
      this.#closed(link, checked.error);
      return;
    }
    hold.heardAt = this.#context.now;
    this.#take(hold, checked.value);
  }

  #take(hold: Hold, message: FromRemote): void {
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
        const { number, message: told } = message;
        if (told.type !== 'result' || told.record.intervalMs === 0) hold.sent.delete(told.operationId);
        hold.unconfirmed.arrived(told.operationId);
        this.#context.emit({ type: 'toCrm', input: { type: 'remoteTold', node, term, number, message: told } });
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
    const tell = (told: Omit<Extract<CrmInput, { type: 'remoteTold' }>, 'type' | 'node' | 'term'>): void =>
      this.#context.emit({ type: 'toCrm', input: { type: 'remoteTold', node, term, ...told } });
    if (hold.incarnation === undefined) {
      hold.incarnation = incarnation;
      if (!isGuest(hold))
        this.#context.emit({ type: 'toCrm', input: { type: 'remoteReached', node, isReached: true, reason: '' } });
      // Before the result of the start: who is told that it is connected knows what runs there.
      tell({ number, message: { type: 'join', incarnation, history, attributes }, missed: untold });
      this.#answer(hold, done);
      return;
    }
    if (hold.incarnation !== incarnation) {
      // Its executor has been started anew: what all members know of it may be wrong. A new term begins with the truth.
      this.#lost(hold, true, 'its executor was started anew');
      return;
    }
    for (const { number: each, message } of untold) tell({ number: each, message });
    const known = new Set([...underWay, ...untold.map(({ message }) => message.operationId)]);
    for (const [operationId, resource] of hold.sent) {
      if (known.has(operationId)) continue;
      hold.sent.delete(operationId);
      tell({ message: { type: 'refused', operationId, resource, reason: 'the order was lost with the link' } });
    }
    for (const operationId of known) hold.unconfirmed.arrived(operationId);
    const waiting = [...hold.unconfirmed.takeCleanups(), ...hold.unsent];
    hold.unsent = [];
    for (const order of waiting) this.#order(hold, order);
  }

  /** Another member has it. One with a higher term is right; else that one must be silent first. */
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
    this.#wait(hold, refusedAgainMs);
    if (!isGuest(hold)) hold.failingSince = undefined;
  }

  #wait(hold: Hold, delayMs: number): void {
    hold.link = undefined;
    hold.phase = 'waiting';
    hold.dialAt = later(this.#context.now, delayMs);
  }

  #closed(link: number, reason: string, isRefused = false): void {
    const look = this.#looks.get(link);
    if (look !== undefined) {
      this.#looks.delete(link);
      const { now } = this.#context;
      const since = this.#refusedSince.get(look.node) ?? now;
      if (isRefused && elapsed(since, now) < refusedPatienceMs) {
        this.#refusedSince.set(look.node, since);
        this.#lookAt.set(look.node, later(now, refusedAgainMs));
      } else this.#notSeen(look, reason);
      return;
    }
    const hold = this.#holdOf(link);
    if (hold !== undefined) this.#broken(hold, reason, isRefused);
  }

  #broken(hold: Hold, reason: string, isRefused = false): void {
    const { now } = this.#context;
    if (hold.phase === 'held' && hold.container !== undefined) {
      // The container may have ended, and its monitor runs only once a minute.
      const what = `the link to ${hold.node} has ended`;
      this.#context.emit({ type: 'toLrm', input: { type: 'hint', resource: hold.container, what, isUrgent: true } });
    }
    hold.failingSince ??= now;
    hold.problem = reason;
    this.#wait(hold, dialAgainMs);
    if (isGuest(hold)) return; // its time is looked at with that of the others
    if (elapsed(hold.failingSince, now) >= (isRefused ? refusedPatienceMs : patienceMs))
      this.#lost(hold, false, reason);
  }

  // ---- time -----------------------------------------------------------------------------------------------------------

  #lookAround(): void {
    const { now } = this.#context;
    for (const hold of this.#holds.values()) this.#look(hold, now);
    for (const [link, look] of this.#looks) {
      if (elapsed(look.since, now) < patienceMs) continue;
      this.#looks.delete(link);
      this.#context.emit({ type: 'closeRemote', link });
      this.#notSeen(look, 'it does not answer');
    }
    this.#lookForDoubtful(now);
    if (this.#isAwake || (this.#holds.size === 0 && this.#looks.size === 0 && this.#lookAt.size === 0)) return;
    this.#isAwake = true;
    this.#context.emit({ type: 'wake', delayMs: tickMs });
  }

  /**
   * Parts of a cluster that met go on with one CIB. Where that does not know of this link, what runs on the node is unknown to
   * all: the connection ends here, and is made anew (simulator, with remote nodes, seed 1004).
   */
  #isForgotten(hold: Hold, now: Instant): boolean {
    const known = this.#parts.termOf(hold.node);
    const isKnown = known?.holder === this.#parts.self && known.term === hold.term.term;
    hold.strangeSince = isKnown || hold.incarnation === undefined ? undefined : (hold.strangeSince ?? now);
    return hold.strangeSince !== undefined && elapsed(hold.strangeSince, now) >= patienceMs;
  }

  /** Its start has failed; or its monitor is to find that the link is lost, without waiting for its interval. */
  #hasGuestFailed(hold: Hold, now: Instant): boolean {
    const { node, giveUpAt = now, incarnation, problem } = hold;
    if (incarnation === undefined) {
      if (giveUpAt > now) return false;
      this.#answer(hold, timedOut(`${node} was not reached in time: ${problem}`));
      this.#drop(hold, problem);
      return true;
    }
    if (!this.#isGuestLost(hold)) hold.isToldLost = false;
    else if (!hold.isToldLost) {
      hold.isToldLost = true;
      const what = `the link to ${node} has been down for ${this.#guestTimeoutMs / 1000} s`;
      this.#context.emit({ type: 'toLrm', input: { type: 'hint', resource: node, what } });
    } else if (hold.unsent.length > 0 && elapsed(hold.failingSince ?? now, now) >= this.#guestTimeoutMs + patienceMs) {
      // No monitor has come, as after maintenance, and orders wait: the connection counts as stopped.
      this.#lost(hold, true, problem);
      return true;
    }
    return false;
  }

  #look(hold: Hold, now: Instant): void {
    if (this.#isForgotten(hold, now)) {
      this.#lost(hold, true, 'the cluster does not know of this link');
      return;
    }
    if (isGuest(hold) && this.#hasGuestFailed(hold, now)) return;
    if (hold.phase === 'waiting') {
      if (hold.dialAt <= now) this.#dial(hold);
      return;
    }
    if (hold.phase === 'held' && elapsed(hold.pingedAt, now) >= pingEveryMs) {
      hold.pingedAt = now;
      this.#send(hold, { type: 'ping' });
    }
    const isTooLong =
      hold.phase === 'held' ? elapsed(hold.heardAt, now) >= silenceMs : elapsed(hold.dialledAt, now) >= patienceMs;
    if (!isTooLong) return;
    if (hold.link !== undefined) this.#context.emit({ type: 'closeRemote', link: hold.link });
    this.#broken(hold, hold.phase === 'held' ? 'nothing is heard of it' : 'it does not answer');
  }

  #notSeen({ node }: { readonly node: string }, reason: string): void {
    this.#context.emit({ type: 'toCrm', input: { type: 'remoteReached', node, isReached: false, reason } });
  }

  /** Nodes that some member could not reach, and nobody holds. */
  #lookForDoubtful(now: Instant): void {
    const doubtful = this.#doubtful();
    for (const node of this.#lookAt.keys()) {
      if (doubtful.has(node)) continue;
      this.#lookAt.delete(node);
      this.#refusedSince.delete(node);
    }
    if (!this.#parts.mayHold()) return;
    for (const [node, address] of doubtful) {
      const at = this.#lookAt.get(node) ?? now;
      if (this.#holds.has(node) || at > now) {
        this.#lookAt.set(node, at);
        continue;
      }
      this.#lookAt.set(node, later(now, lookAgainMs));
      this.#links += 1;
      this.#looks.set(this.#links, { node, since: now });
      this.#context.emit({ type: 'dialRemote', link: this.#links, node, ...address });
    }
  }

  #doubtful(): ReadonlyMap<string, RemoteAddress> {
    const cib = this.#parts.cib();
    const before = this.#doubts;
    if (before?.cib === cib) return before.nodes;
    // The status changes often, and where there are no remote nodes it says nothing of them.
    const remotes =
      before?.cib.configuration === cib.configuration ? before.remotes : configuredRemotes(cib.configuration);
    const nodes = remotes.size === 0 ? remotes : this.#doubtfulOf(remotes, cib);
    this.#doubts = { cib, remotes, nodes };
    return nodes;
  }

  #doubtfulOf(remotes: ReadonlyMap<string, RemoteAddress>, cib: Cib): ReadonlyMap<string, RemoteAddress> {
    const failed = new Set(
      cib.status.nodes.flatMap((state) =>
        [...transientAttributes(state).keys()].flatMap((name) => /^fail-count-(.*)#start_0$/.exec(name)?.[1] ?? []),
      ),
    );
    return new Map([...remotes].filter(([node]) => failed.has(node) && this.#isDoubtful(cib, node)));
  }

  /** Where it is held, only who has failed looks, so that it may take over one day. */
  #isDoubtful(cib: Cib, node: string): boolean {
    if (holderOf(cib, node) === undefined) return true;
    const own = cib.status.nodes.find(({ id, name = id }) => name === this.#parts.self);
    return transientAttributes(own).has(`fail-count-${node}#start_0`);
  }
}
