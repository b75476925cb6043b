/** Numbers and logs the transitions that this node executes as the DC, and records their causes for `systole history`. */
import { counted } from '@systole/kernel';
import type { Transition } from '@systole/pe';
import type { TransitionEffect } from '@systole/te';
import type { CrmOptions } from '../contract/contract.ts';
import type { CrmContext } from '../contract/crm-context.ts';
import { report } from '../contract/reports.ts';

/** One transition, as `systole history` shows it. Times are in seconds since the Unix epoch. */
export interface TransitionRecord {
  readonly id: string;
  readonly number: number;
  readonly startedAt: number;
  readonly endedAt?: number;
  /** The change that made the transition necessary. */
  readonly cause: string;
  readonly actions: number;
  readonly outcome?: string;
  readonly reason?: string;
  readonly done?: number;
  readonly failed?: number;
  readonly skipped?: number;
}

/** Maximum number of transitions kept for the history. */
const transitionsMax = 100;

/** The causes of a transition that only follows up on what the previous one cleared. */
export const clearedCauses = { failures: 'cleared failures', history: 'cleared operation history' } as const;

/** The cause of a transition, or of its abort, if no more is known than that the membership has changed. */
export const membershipCause = 'a membership change';

/** Uninformative causes, which the next recorded cause replaces. */
const weakCauses: ReadonlySet<string> = new Set([
  '',
  'start',
  'a new DC',
  membershipCause,
  'quorum held',
  ...Object.values(clearedCauses),
]);

export class TransitionHistory {
  readonly #context: CrmContext;
  readonly #wallClock: CrmOptions['wallClock'];
  #records: readonly TransitionRecord[] = [];
  /** Why the next transition is needed. */
  #cause = 'start';

  constructor(context: CrmContext, wallClock: CrmOptions['wallClock']) {
    this.#context = context;
    this.#wallClock = wallClock;
  }

  get records(): readonly TransitionRecord[] {
    return this.#records;
  }

  /** The number of the latest transition; 0 before the first. */
  get number(): number {
    return this.#records.at(-1)?.number ?? 0;
  }

  get cause(): string {
    return this.#cause;
  }

  /** The first informative cause wins. */
  noteCause(reason: string): void {
    if (weakCauses.has(this.#cause)) this.#cause = reason;
  }

  /** Discards the recorded cause, however informative it is. */
  resetCause(cause = ''): void {
    this.#cause = cause;
  }

  /** `scheduleId` identifies the policy engine's input, which is saved with the transition. */
  started(id: string, { actions }: Transition, scheduleId: number): void {
    const [number, cause] = [this.number + 1, this.#cause];
    this.#cause = '';
    const record = { id, number, startedAt: this.#nowSeconds, cause, actions: actions.length };
    this.#records = [...this.#records.slice(1 - transitionsMax), record];
    const real = actions.filter(({ kind }) => kind !== 'pseudo').length;
    this.#context.emit({ type: 'keepInput', scheduleId, transitionId: id, number, cause });
    const text = `transition ${number}: ${counted(real, 'action')}; cause: ${cause}`;
    this.#context.emit(
      report('info', 'transition.started', text, { transition: id, transitionNumber: number, actions: real, cause }),
    );
  }

  ended(effect: Extract<TransitionEffect, { type: 'transitionEnded' }>): void {
    const { transitionId, outcome, reason, done, failed, skipped } = effect;
    const endedAt = this.#nowSeconds;
    const end = { endedAt, outcome, done, failed, skipped, ...(reason === undefined ? {} : { reason }) };
    const number = this.#records.findLast(({ id }) => id === transitionId)?.number;
    this.#records = this.#records.map((record) => (record.id === transitionId ? { ...record, ...end } : record));
    const text = `transition ${number ?? '?'} ${outcome}${reason === undefined ? '' : `: ${reason}`}`;
    const fields = {
      transition: transitionId,
      outcome,
      done,
      failed,
      skipped,
      ...(reason === undefined ? {} : { reason }),
    };
    this.#context.emit(report(outcome === 'failed' ? 'error' : 'info', 'transition.ended', text, fields));
  }

  get #nowSeconds(): number {
    return Math.floor(this.#wallClock() / 1000);
  }
}
