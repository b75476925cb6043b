/**
 * Decides which member a remote node accepts commands from: one holder at a time, with a term that only increases.
 *
 * A higher term is not sufficient. With `two_node`, both partitions have quorum until one is fenced, and they would
 * take the node from each other repeatedly. A new holder must therefore name the node's current term, or the old holder
 * must have been silent for a while.
 */
import { elapsed, type Instant } from '@systole/kernel';
import { compareTerms, type FromMember, silenceMs } from './protocol.ts';

/** The current holder and term. Stored on disk, so that a restarted node does not accept an older holder. */
export interface AcceptedTerm {
  readonly by: string;
  readonly term: string;
}

type Hello = Extract<FromMember, { type: 'hello' }>;

export class HolderPolicy {
  #obeyed: AcceptedTerm | undefined;
  #heardAt: Instant | undefined;

  constructor(saved: AcceptedTerm | undefined) {
    this.#obeyed = saved;
  }

  get obeyed(): AcceptedTerm | undefined {
    return this.#obeyed;
  }

  /**
   * Judges a connection request. `again`: the current holder is reconnecting. `new`: the holder changes, and the old
   * holder's queued commands are cancelled.
   */
  judge({ by, term, previous }: Hello, now: Instant): 'again' | 'new' | 'refused' {
    const { by: holder, term: own } = this.#obeyed ?? {};
    if (own === undefined) return 'new';
    const order = compareTerms(term, own);
    if (order === 0) return by === holder ? 'again' : 'refused';
    return order > 0 && (previous === own || this.#isSilent(now)) ? 'new' : 'refused';
  }

  obey(obeyed: AcceptedTerm, now: Instant): void {
    this.#obeyed = obeyed;
    this.#heardAt = now;
  }

  heard(now: Instant): void {
    this.#heardAt = now;
  }

  heardMs(now: Instant): number | undefined {
    return this.#heardAt === undefined ? undefined : elapsed(this.#heardAt, now);
  }

  #isSilent(now: Instant): boolean {
    return (this.heardMs(now) ?? Number.POSITIVE_INFINITY) >= silenceMs;
  }
}
