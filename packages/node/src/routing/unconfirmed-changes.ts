/**
 * Holds back the acknowledgement of a change that was applied before the disks of a quorum had it. Messaging delivers such a
 * change so that slow disks do not delay a failover; the client hears of success only when the change is durable.
 */
import type { NodeEffect } from '../context/contract.ts';
import type { NodeContext, OrderPosition } from './node-context.ts';

type AnswerEffect = Extract<NodeEffect, { type: 'answer' }>;

/** Shorter than the clients' request timeout. */
const timeoutMs = 29_000;

export class UnconfirmedChanges {
  readonly #context: Pick<NodeContext, 'emit' | 'startTimer' | 'stopTimer'>;
  readonly #held = new Map<AnswerEffect, OrderPosition>();
  #durable: OrderPosition = { view: 0, sequence: 0 };
  #endedView = 0;

  constructor(context: Pick<NodeContext, 'emit' | 'startTimer' | 'stopTimer'>) {
    this.#context = context;
  }

  /** Holds the controller's reply to the change at `position`. */
  hold(answer: AnswerEffect, position: OrderPosition): void {
    this.#held.set(answer, position);
    this.#context.startTimer(timerOf(answer), timeoutMs, () =>
      this.#release(unknownOutcome(answer, `too few disks stored it within ${timeoutMs / 1000} s`), answer),
    );
    this.#settle(); // the controller may be behind messaging
  }

  durable(position: OrderPosition): void {
    this.#durable = position;
    this.#settle();
  }

  viewEnded(view: number): void {
    this.#endedView = view;
    this.#settle();
  }

  #settle(): void {
    for (const [answer, { view, sequence }] of this.#held) {
      if (view === this.#durable.view && sequence <= this.#durable.sequence) this.#release(answer, answer);
      else if (view <= this.#endedView)
        this.#release(unknownOutcome(answer, 'the membership changed before enough disks stored it'), answer);
    }
  }

  #release(sent: AnswerEffect, held: AnswerEffect): void {
    this.#held.delete(held);
    this.#context.stopTimer(timerOf(held));
    this.#context.emit(sent);
  }
}

const timerOf = ({ requestId }: AnswerEffect): string => `node/unconfirmed/${requestId}`;

const unknownOutcome = ({ requestId }: AnswerEffect, why: string): AnswerEffect => ({
  type: 'answer',
  requestId,
  answer: {
    ok: false,
    code: 'timedOut',
    message: `the change is applied, but ${why}: it may not survive a restart. "systole status" shows slow or failed disks`,
  },
});
