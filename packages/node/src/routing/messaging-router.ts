/**
 * Connects messaging to the other parts. Submits their messages for ordered delivery, and distributes views, quorum
 * changes and delivered messages to the parts that need them.
 */
import type { Controller } from '@systole/crm';
import { type Epoch, unreachable } from '@systole/kernel';
import type { EngineEffect, EngineInput, View } from '@systole/messaging';
import { votersWithVotes } from '@systole/quorum';
import { announcedFencing } from '@systole/stonith';
import type { CleanDepartures } from '../quorum/clean-departures.ts';
import type { Contact, FencerRouter } from './fencer-router.ts';
import { readFileMessage } from '../network/file-change.ts';
import { readIntroduction } from '../network/introductions.ts';
import { readAnnouncement } from '../network/settings-replica.ts';
import { fencedBy } from './locks-router.ts';
import { type Submission, Submissions, readEnvelope } from './submissions.ts';
import type { MessagingPort } from '../context/node-start.ts';
import { describeMessagingEvent } from '../messaging/log-messages.ts';
import type { NodeContext } from './node-context.ts';
import type { Persistence } from './persistence.ts';
import type { RequestRouter } from './request-router.ts';
import type { QuorumGracePeriod } from './quorum-grace-period.ts';

interface MessagingRouterParts {
  readonly self: string;
  /** Whether the engine runs in this thread, which then also saves the membership record. */
  readonly isLocal: boolean;
  readonly engine: MessagingPort;
  readonly crm: Controller;
  readonly fencerRouter: FencerRouter;
  readonly persistence: Persistence;
  readonly quorumGrace: QuorumGracePeriod;
  readonly cleanDepartures: CleanDepartures;
  readonly requests: RequestRouter;
  readonly nameOf: (id: number) => string;
  readonly observe: (effect: EngineEffect) => void;
  readonly wallClock: () => Epoch;
}

export class MessagingRouter {
  readonly #parts: MessagingRouterParts;
  readonly #context: NodeContext;
  readonly #submissions = new Submissions();
  #view: View | undefined;
  #contact: Contact = { heard: [], deaf: [] };
  /** Whether any node has joined, or returned from another view, since the last view that became active. */
  #hasNewMembers = false;

  constructor(parts: MessagingRouterParts, context: NodeContext) {
    this.#parts = parts;
    this.#context = context;
  }

  /** The last view that was installed. */
  get view(): View | undefined {
    return this.#view;
  }

  get queueUsage(): Submissions['queueUsage'] {
    return this.#submissions.queueUsage;
  }

  /**
   * Submits a message, optionally restricted to one view. The controller's messages are valid only in the view that it
   * has seen, and are rejected if messaging has moved on. A durable change that entered a view before its members had
   * agreed on a CIB could not be stored by any of them, and would block all later messages.
   */
  submit(submission: Submission, view?: number): void {
    this.#submissions.add(submission, view);
    this.#sendReady();
  }

  #sendReady(): void {
    for (const { input, view } of this.#submissions.takeReady())
      this.#context.enqueue({ for: 'messaging', input, ...(view === undefined ? {} : { view }) });
  }

  /** Passes an input to the engine and routes its immediate effects. */
  step(input: EngineInput, view: number | undefined): void {
    if (input.type === 'submit' && view !== undefined && view !== this.#view?.tag.number) {
      this.#rejected({ type: 'rejected', handle: input.handle, reason: 'viewEnded' });
      return;
    }
    for (const effect of this.#parts.engine.step(input, this.#context.now(), view)) this.take(effect);
  }

  take(effect: EngineEffect): void {
    const { persistence, observe, nameOf } = this.#parts;
    const { enqueue, emit, stop } = this.#context;
    observe(effect);
    switch (effect.type) {
      case 'transmit':
      case 'rejoinGroup':
        emit(effect);
        break;
      case 'save':
        persistence.saveMembership(effect.record, effect.token);
        break;
      case 'deliver':
        this.#delivered(effect);
        break;
      case 'durable':
        persistence.unconfirmed.durable({ view: effect.view.number, sequence: effect.sequence });
        break;
      case 'accepted':
        break; // already handled on delivery
      case 'rejected':
        this.#rejected(effect);
        break;
      case 'storeDurable':
        persistence.storeDurable(effect);
        break;
      case 'unreliable': {
        const introduction = readIntroduction(effect.body);
        if (introduction !== undefined) enqueue({ for: 'network', input: { type: 'introduced', introduction } });
        break;
      }
      case 'keyInUse':
        enqueue({ for: 'keys', input: { type: 'keyInUse', keyId: effect.keyId } });
        break;
      case 'viewEnding':
        persistence.unconfirmed.viewEnded(effect.view.number);
        this.#notifyViewEnded();
        for (const part of ['crm', 'alerts'] as const)
          enqueue({ for: part, input: { type: 'viewEnding', survivors: effect.survivors.map(nameOf) } });
        break;
      case 'view':
        this.#viewInstalled(effect);
        break;
      case 'viewActive':
        this.#viewActive();
        break;
      case 'quorum':
        this.#quorumChanged(effect);
        break;
      case 'generation':
        persistence.joinGeneration(effect.number);
        break;
      case 'heard':
        this.#contact = { heard: effect.nodes.map(nameOf), deaf: effect.deaf.map(nameOf) };
        for (const part of ['network', 'crm'] as const)
          enqueue({ for: part, input: { type: 'heard', nodes: this.#contact.heard } });
        this.updateFencer();
        break;
      case 'drained':
        this.#submissions.resume();
        this.#sendReady();
        break;
      case 'left':
        stop(0, 'has left the membership', effect.isKnown);
        break;
      case 'restart':
        if (this.#parts.isLocal) persistence.saveMembershipLast(effect.record);
        stop(
          75,
          'the other nodes have seen a later start of this node (the clock was set back, or the disk was copied): restarting the daemon',
        );
        break;
      case 'report': {
        const { event, fields } = effect;
        const { level, text } = describeMessagingEvent(event, fields, nameOf);
        this.#context.report('messaging', level, event, text, fields);
        break;
      }
      default:
        unreachable(effect);
    }
  }

  /** Sends the current membership and quorum state to the fencer. */
  updateFencer(): void {
    const { self, fencerRouter, quorumGrace, crm, nameOf } = this.#parts;
    const members = this.#view?.members.map(({ node }) => nameOf(node)) ?? [self];
    fencerRouter.membersChanged(members, quorumGrace.isQuorate, this.#contact, crm.cib);
  }

  #delivered(delivery: Extract<EngineEffect, { type: 'deliver' }>): void {
    const { origin, view, sequence, transitional, isUnconfirmed, handle, body } = delivery;
    const { self, requests, nameOf } = this.#parts;
    const { enqueue, report } = this.#context;
    const from = nameOf(origin);
    const sent = this.#submissions.resolve(handle)?.submission;
    this.#sendReady();
    const envelope = readEnvelope(body);
    if (envelope === undefined) {
      return report(
        'messaging',
        'error',
        'message.malformed',
        `ignoring a message from ${from} with an unknown format`,
        { from },
      );
    }
    const { to, node, message } = envelope;
    const isForUs = node === undefined || node === self;
    if (to === 'crm') {
      enqueue({
        for: 'crm',
        ...(isUnconfirmed === true ? { unconfirmedAt: { view: view.number, sequence } } : {}),
        input: {
          type: 'delivered',
          from,
          position: { view: view.number, sequence },
          isTransitional: transitional,
          message,
          ...(sent?.crmId === undefined ? {} : { messageId: sent.crmId }),
        },
      });
      const fenced = fencedBy(message);
      if (fenced !== undefined) enqueue({ for: 'locks', input: fenced });
    } else if (to === 'locks') {
      enqueue({ for: 'locks', input: { type: 'delivered', from, message } });
    } else if (to === 'connections') {
      enqueue({ for: 'connections', input: { from, message } });
    } else if (to === 'keys') {
      enqueue({ for: 'keys', input: { type: 'delivered', from, message } });
    } else if (to === 'files') {
      const known = readFileMessage(message);
      if (known !== undefined) enqueue({ for: 'network', input: { type: 'delivered', from, message: known } });
      const announcement = readAnnouncement(message);
      if (announcement !== undefined) enqueue({ for: 'network', input: { type: 'announced', from, announcement } });
    } else if (to === 'gathering') {
      if (isForUs) requests.delivered(from, message);
    } else {
      if (isForUs) enqueue({ for: 'stonith', input: { type: 'peerMessage', from, message } });
      const fencing = announcedFencing(message);
      if (fencing !== undefined)
        enqueue({ for: 'alerts', input: { type: 'fencingAnnounced', fencing, at: this.#parts.wallClock() } });
    }
  }

  #rejected({ handle, reason }: Extract<EngineEffect, { type: 'rejected' }>): void {
    const sent = this.#submissions.resolve(handle);
    if (sent === undefined) return;
    // The controller sends the CIB in parts instead, and reports it if it cannot.
    const isState = (sent.submission.envelope.message as { readonly type?: unknown }).type === 'state';
    if (reason === 'tooLarge' && !(isState && sent.submission.envelope.to === 'crm')) {
      const text = 'a message exceeds the size limit and was not sent';
      this.#context.report('messaging', 'error', 'message.tooLarge', text, {});
    }
    const { envelope, crmId: messageId } = sent.submission;
    if (reason === 'queueFull') this.#submissions.retryLater(sent, 'room');
    else if (messageId !== undefined)
      this.#context.enqueue({ for: 'crm', input: { type: 'rejected', messageId, reason } });
    else if (reason !== 'tooLarge' && envelope.to === 'stonith') this.#submissions.retryLater(sent, 'view');
    this.#sendReady();
  }

  #viewInstalled({ view, joined, departed }: Extract<EngineEffect, { type: 'view' }>): void {
    const { persistence, cleanDepartures, crm, nameOf } = this.#parts;
    this.#view = view;
    const hasReturned = departed.some(({ node }) => view.members.some((member) => member.node === node));
    this.#hasNewMembers ||= joined.length > 0 || hasReturned;
    this.#notifyViewEnded();
    persistence.viewEnded();
    const members = view.members.map(({ node, incarnation }) => ({ name: nameOf(node), incarnation }));
    const gone = departed.map(({ node, ...rest }) => ({ name: nameOf(node), ...rest }));
    cleanDepartures.viewInstalled(
      members.map(({ name }) => name),
      gone,
      crm.cib,
    );
    const { number } = view.tag;
    // Update alerts first, so that the controller's departure events are reported by the remaining members.
    const at = this.#parts.wallClock();
    this.#context.enqueue({ for: 'alerts', input: { type: 'viewInstalled', number, members, at } });
    const input = { type: 'viewInstalled', number, members, departed: gone } as const;
    this.#context.enqueue({ for: 'crm', input });
  }

  #viewActive(): void {
    const { enqueue } = this.#context;
    const { tag, members } = this.#view ?? { tag: { number: 0 }, members: [] };
    const names = members.map(({ node }) => this.#parts.nameOf(node));
    const view = { type: 'view', number: tag.number, members: names } as const;
    // The settings precede the controller's messages, so that an outdated DC knows of a node's removal before it plans.
    enqueue({ for: 'network', input: { ...view, hasNewMembers: this.#hasNewMembers } });
    this.#hasNewMembers = false;
    enqueue({ for: 'crm', input: { type: 'viewActive' } });
    enqueue({ for: 'keys', input: view });
    const runs = members.map(({ node, incarnation }) => ({ name: this.#parts.nameOf(node), incarnation }));
    enqueue({ for: 'locks', input: { type: 'view', members: runs } });
    this.updateFencer();
    this.#submissions.resume();
    this.#sendReady();
  }

  #quorumChanged({ state: quorum }: Extract<EngineEffect, { type: 'quorum' }>): void {
    const { state, reason, exclusiveAfterMs, decision } = quorum;
    if (decision?.ok === true) this.#parts.fencerRouter.twoNodeModeChanged(!decision.exclusive);
    this.#parts.quorumGrace.quorumChanged(state === 'held');
    const after = exclusiveAfterMs === undefined ? {} : { exclusiveAfterMs };
    const pair = decision?.exclusive === false ? votersWithVotes(decision.memory.base) : [];
    const solo = decision === undefined ? {} : { soloVoters: pair.map(this.#parts.nameOf) };
    const superseded = quorum.isSuperseded === true ? { isSuperseded: true } : {};
    this.#context.enqueue({ for: 'crm', input: { type: 'quorum', state, reason, ...after, ...solo, ...superseded } });
    this.#context.enqueue({ for: 'locks' });
    this.updateFencer();
  }

  /** Aborts any key rotation step or configuration file change in progress, since those are tied to one view. */
  #notifyViewEnded(): void {
    this.#submissions.viewEnded();
    this.#context.enqueue({ for: 'keys', input: { type: 'viewEnded' } });
    this.#context.enqueue({ for: 'network', input: { type: 'viewEnded' } });
  }
}
