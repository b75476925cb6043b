/**
 * Fencings that have proved their targets to be down, for the DC that comes after the one that ordered them: where a DC has
 * itself fenced, or is lost meanwhile, the next one knows of no fencing, and orders it anew. The target would be reset a second
 * time while it boots, and its services would wait for that.
 */
import type { FencingEvent } from './fencing-event.ts';

/** A new DC asks within seconds. Later the target may have started again without having been heard. */
const validMs = 30_000;
/** Longer than a change of view and the wait for a quorum device (messaging's `deviceWaitMs`) take. */
const withoutQuorumMs = 2500;

export class Proofs {
  readonly #events = new Map<string, { readonly event: FencingEvent; readonly at: number }>();
  #noQuorumSince: number | undefined;

  /** A fencing has ended. */
  ended(event: FencingEvent, isAlive: boolean, now: number): void {
    if (event.state === 'ok' && event.action !== 'on' && !isAlive)
      this.#events.set(event.target.toLowerCase(), { event, at: now });
  }

  /** A node is heard again: what proved that it was down is void. */
  heardAgain(isAlive: (name: string) => boolean): void {
    for (const name of this.#events.keys()) if (isAlive(name)) this.#events.delete(name);
  }

  /** While this node had no quorum others may have had it, together with a target that had booted (simulator, seed 906277). */
  quorumChanged(isQuorate: boolean, now: number): void {
    if (isQuorate && now - (this.#noQuorumSince ?? now) > withoutQuorumMs) this.#events.clear();
    this.#noQuorumSince = isQuorate ? undefined : (this.#noQuorumSince ?? now);
  }

  of(target: string, now: number): FencingEvent | undefined {
    const found = this.#events.get(target.toLowerCase());
    return found !== undefined && now - found.at < validMs ? found.event : undefined;
  }
}
