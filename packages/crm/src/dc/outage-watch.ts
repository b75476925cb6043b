/**
 * Decides when the DC checks for services that are down. It checks whenever the cluster becomes idle,
 * so that a successful failover raises no alert, and periodically while busy, so that a long operation does not delay
 * one. A check reads the whole CIB, so it is skipped if no alert is configured.
 */
import type { CrmOptions } from '../contract/contract.ts';
import type { CrmContext } from '../contract/crm-context.ts';
import type { Outages } from '../contract/messages.ts';
import { outagesIn } from '../status/outages.ts';

const timer = 'crm.outages';
const busyCheckMs = 15_000;

export class OutageWatch {
  readonly #options: CrmOptions;
  readonly #context: CrmContext;
  readonly #isDc: () => boolean;
  /** The resources that are down, as last reported by a DC. */
  #down: readonly string[] = [];
  /**
   * The resources that were down at the previous check of this busy period. A single check may catch one in
   * mid-restart.
   */
  #suspects: readonly string[] = [];
  #isTimerSet = false;
  #needsRecheck = false;

  constructor(options: CrmOptions, context: CrmContext, isDc: () => boolean) {
    this.#options = options;
    this.#context = context;
    this.#isDc = isDc;
  }

  get #isWatching(): boolean {
    return this.#context.cib().configuration.alerts.length > 0 && this.#context.quorum() === 'held' && this.#isDc();
  }

  delivered({ down }: Outages): void {
    this.#down = down;
  }

  /** Called after each step. */
  watch(isIdle: boolean): void {
    const needsTimer = (!isIdle || this.#needsRecheck) && this.#isWatching;
    if (needsTimer === this.#isTimerSet) return;
    this.#isTimerSet = needsTimer;
    if (!needsTimer) this.#suspects = [];
    this.#context.emit(
      needsTimer ? { type: 'startTimer', id: timer, delayMs: busyCheckMs } : { type: 'stopTimer', id: timer },
    );
  }

  idle(): void {
    const outages = this.#findOutages();
    if (outages !== undefined) this.#context.post(outages);
  }

  /** Returns true if the timer belongs to this watch. */
  timerExpired(id: string): boolean {
    if (id !== timer) return false;
    this.#isTimerSet = false;
    const outages = this.#findOutages();
    const suspects = new Set(this.#suspects);
    this.#suspects = outages?.begun ?? [];
    if (outages === undefined) return true;
    const unconfirmed = new Set(outages.begun.filter((name) => !suspects.has(name)));
    const isConfirmed = (name: string): boolean => !unconfirmed.has(name);
    this.#context.post({
      ...outages,
      down: outages.down.filter(isConfirmed),
      begun: outages.begun.filter(isConfirmed),
    });
    return true;
  }

  #findOutages(): Outages | undefined {
    const { wallClock, timeZone = 'UTC' } = this.#options;
    const found = this.#isWatching ? outagesIn(this.#context.cib(), this.#down, wallClock(), timeZone) : undefined;
    this.#needsRecheck = found?.needsRecheck === true;
    if (found === undefined) return undefined;
    const { needsRecheck: _needsRecheck, ...outages } = found;
    return outages;
  }
}
