/**
 * Whom a remote node obeys: one member at a time, its holder, under a term that only grows.
 *
 * A higher term alone is not enough. With `two_node` both halves of a cluster hold quorum until one of them is fenced, and
 * they would take the node from each other in turn. So who comes must know whom the node has obeyed last, or the holder must
 * not have been heard for a while.
 */
import { elapsed, type Instant } from '@systole/kernel';
import { compareTerms, type FromMember, silenceMs } from './protocol.ts';

/** What is kept on disk: a node that forgot whom it obeyed would obey somebody older. */
export interface ObeyedTerm {
  readonly by: string;
  readonly term: string;
}

type Hello = Extract<FromMember, { type: 'hello' }>;

export class Obedience {
  #obeyed: ObeyedTerm | undefined;
  #heardAt: Instant | undefined;

  constructor(saved: ObeyedTerm | undefined) {
    this.#obeyed = saved;
  }

  get obeyed(): ObeyedTerm | undefined {
    return this.#obeyed;
  }

  /** `again`: the holder itself, whose link broke. `new`: whatever the one before has ordered and has not begun is void. */
  judge({ by, term, previous }: Hello, now: Instant): 'again' | 'new' | 'refused' {
    const { by: holder, term: own } = this.#obeyed ?? {};
    if (own === undefined) return 'new';
    const order = compareTerms(term, own);
    if (order === 0) return by === holder ? 'again' : 'refused';
    return order > 0 && (previous === own || this.#isSilent(now)) ? 'new' : 'refused';
  }

  obey(obeyed: ObeyedTerm, now: Instant): void {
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
