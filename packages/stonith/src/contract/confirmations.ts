/**
 * Recent confirmations for nodes that requested their own fencing. Such a DC cannot record the result, so its successor
 * requests the fencing again. The node would then be reset a second time while booting, and recovery would be delayed.
 *
 * No other confirmation is reused: its originator may have seen the target boot since, and have started resources there.
 */
import { sameName } from '@systole/kernel';
import type { FencingEvent } from './fencing-event.ts';

/**
 * How long a confirmation is valid. A new DC asks within seconds; any later, the target may have booted without being
 * heard.
 */
const validMs = 30_000;
/**
 * How long quorum may be lost without invalidating confirmations. Must exceed a view change plus messaging's
 * `deviceWaitMs`.
 */
const withoutQuorumMs = 2500;

export class Confirmations {
  readonly #events = new Map<string, { readonly event: FencingEvent; readonly at: number }>();
  #noQuorumSince: number | undefined;

  /** Records a finished fencing operation if it confirms that the target is down. */
  ended(event: FencingEvent, isAlive: boolean, now: number): void {
    if (event.state === 'ok' && event.action !== 'on' && !isAlive && sameName(event.originator, event.target))
      this.#events.set(event.target.toLowerCase(), { event, at: now });
  }

  /** Discards the confirmations of nodes that are being heard again. */
  heardAgain(isAlive: (name: string) => boolean): void {
    for (const name of this.#events.keys()) if (isAlive(name)) this.#events.delete(name);
  }

  /**
   * Discards all confirmations after a long loss of quorum. Another partition may have had quorum meanwhile, together
   * with a rebooted target.
   */
  quorumChanged(isQuorate: boolean, now: number): void {
    if (isQuorate && now - (this.#noQuorumSince ?? now) > withoutQuorumMs) this.#events.clear();
    this.#noQuorumSince = isQuorate ? undefined : (this.#noQuorumSince ?? now);
  }

  of(target: string, now: number): FencingEvent | undefined {
    const found = this.#events.get(target.toLowerCase());
    return found !== undefined && now - found.at < validMs ? found.event : undefined;
  }
}
