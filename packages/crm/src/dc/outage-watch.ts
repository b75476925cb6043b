/**
 * Decides when the DC checks for services that are down. It checks whenever the cluster becomes idle,
 * so that a successful failover raises no alert, and periodically while busy, so that a long operation does not delay
 * one. A check reads the whole CIB, so it is skipped if no alert is configured.
 */
import { toleratedInterruptionMs } from '@systole/pe/services';
import type { CrmOptions } from '../contract/contract.ts';
import type { CrmContext } from '../contract/crm-context.ts';
import type { Outages } from '../contract/messages.ts';
import { type FoundOutages, outagesIn } from '../status/outages.ts';

const timer = 'crm.outages';
const busyCheckMs = 15_000;

export class OutageWatch {
  readonly #options: CrmOptions;
  readonly #context: CrmContext;
  readonly #isDc: () => boolean;
  /** The resources that are down, as last reported by a DC. */
  #down: readonly string[] = [];
  /**
   * In how many consecutive checks of this busy period each resource was unavailable. A single check may catch one in
   * mid-restart.
   */
  #sightings: ReadonlyMap<string, number> = new Map();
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
    if (!needsTimer) this.#sightings = new Map();
    this.#context.emit(
      needsTimer ? { type: 'startTimer', id: timer, delayMs: busyCheckMs } : { type: 'stopTimer', id: timer },
    );
  }

  idle(): void {
    const found = this.#findOutages();
    if (found !== undefined) this.#report(found, found.begun);
  }

  /** Returns true if the timer belongs to this watch. */
  timerExpired(id: string): boolean {
    if (id !== timer) return false;
    this.#isTimerSet = false;
    const found = this.#findOutages();
    const { begun = [], interrupted = [] } = found ?? {};
    this.#sightings = new Map([...begun, ...interrupted].map((name) => [name, (this.#sightings.get(name) ?? 0) + 1]));
    const lasting = (names: readonly string[], ms: number): readonly string[] =>
      names.filter((name) => ((this.#sightings.get(name) ?? 0) - 1) * busyCheckMs >= ms);
    if (found !== undefined)
      this.#report(found, [...lasting(begun, busyCheckMs), ...lasting(interrupted, toleratedInterruptionMs)]);
    return true;
  }

  /** Of the new outages, reports only those in `begun`. */
  #report(found: FoundOutages, begun: readonly string[]): void {
    const known = found.down.filter((name) => !found.begun.includes(name));
    this.#context.post({ type: 'outages', down: [...known, ...begun], begun, ended: found.ended });
  }

  #findOutages(): FoundOutages | undefined {
    const { wallClock, timeZone = 'UTC' } = this.#options;
    const found = this.#isWatching ? outagesIn(this.#context.cib(), this.#down, wallClock(), timeZone) : undefined;
    this.#needsRecheck = found?.needsRecheck === true;
    return found;
  }
}
