/**
 * A member's state in an attempt that it has promised to. The member is frozen; it fetches missing entries up to the
 * cut and waits for the installation. All state of the attempt lives here and is discarded with it.
 */
import type { NodeId } from '@systole/kernel';
import { holds } from './attempt.ts';
import { type EngineContext, forever } from '../context/engine-context.ts';
import type { Frame, Holder, OrderedFrame, Range, RecoveryPlanFrame } from '../wire/frames.ts';
import { rangesMax } from '../wire/limits.ts';
import type { ViewOrder } from '../order/order.ts';
import type { ViewTag } from '../view/view.ts';
import { sameTag } from '../view/view-tag.ts';

const recoverRetryMs = 10;
/** Maximum number of entries per request, equal to the size of one reply. */
const requestEntries = 128;

export class AcceptedAttempt {
  readonly #context: EngineContext;
  readonly #send: (node: NodeId, frame: Frame) => void;
  readonly tag: ViewTag;
  readonly initiator: NodeId;
  readonly initiatorIncarnation: number;
  since: number;
  /** The new view is installed but not yet activated. */
  isInstalled = false;
  #plan: { readonly cut: number; readonly holders: readonly Holder[] } | undefined;
  #askAt = forever;
  #asks = 0;
  #askedFor = 0;

  constructor(
    context: EngineContext,
    tag: ViewTag,
    initiator: NodeId,
    initiatorIncarnation: number,
    send: (node: NodeId, frame: Frame) => void,
  ) {
    this.#context = context;
    this.#send = send;
    this.tag = tag;
    this.initiator = initiator;
    this.initiatorIncarnation = initiatorIncarnation;
    this.since = context.now;
  }

  get hasPlan(): boolean {
    return this.#plan !== undefined;
  }

  /** Handles the recovery plan or a retransmission of it. Replies `recovered` once nothing is left to fetch. */
  plan(frame: RecoveryPlanFrame, order: ViewOrder): void {
    const group = frame.groups.find(({ view }) => sameTag(view, order.view.tag));
    const cut = group?.cut ?? 0;
    if (this.#plan === undefined) {
      this.#plan = { cut, holders: (group?.holders ?? []).filter(({ node }) => node !== this.#context.self) };
      this.#askAt = this.#context.now;
    }
    this.check(order);
  }

  /** Handles entries of the old view that arrive in reply to a request. */
  recovering(frame: OrderedFrame, order: ViewOrder): void {
    if (this.#plan === undefined) return;
    order.recover(frame, this.#plan.cut);
    if (order.log.received >= this.#askedFor) this.#askAt = this.#context.now; // the batch is complete: request the next one
    this.check(order);
  }

  check(order: ViewOrder): void {
    if (this.#plan === undefined) return;
    if (order.log.received >= this.#plan.cut) {
      this.#askAt = forever;
      this.#send(this.initiator, { type: 'recovered', attempt: this.tag });
      return;
    }
    this.tick(order);
  }

  /** Requests missing entries from a holder, choosing a different holder on each retry. */
  tick(order: ViewOrder): void {
    if (this.#plan === undefined || this.#context.now < this.#askAt) return;
    const { cut, holders } = this.#plan;
    const first = order.log.received + 1;
    const able = holders.filter((holder) => holds(holder, first));
    this.#askAt = this.#context.now + recoverRetryMs;
    if (able.length === 0) return;
    const holder = able[(this.#asks + this.#context.self) % able.length] as Holder;
    this.#asks += 1;
    this.#askedFor = Math.min(cut, first + requestEntries - 1);
    const ranges: Range[] = order.log.missing(this.#askedFor, rangesMax);
    this.#context.counters.gapsReported += 1;
    this.#send(holder.node, { type: 'gap', view: order.view.tag, ranges });
  }

  get isOverdue(): boolean {
    return this.#context.now - this.since >= this.#context.timing.flushMs;
  }

  /** `asParticipant` is false if this node leads the attempt, in which case the initiator's timeouts apply instead. */
  nextDeadline(asParticipant: boolean): number {
    return asParticipant ? Math.min(this.#askAt, this.since + this.#context.timing.flushMs) : this.#askAt;
  }
}
