/** A sliding-window rate limit: attempts per minute from one address, and in total. */
const minuteMs = 60_000;

export class Rate {
  readonly #tries: { readonly at: number; readonly by: string }[] = [];
  readonly #ofOneMax: number;
  readonly #max: number;
  readonly #now: () => number;

  constructor(ofOneMax: number, max: number, now: () => number) {
    this.#ofOneMax = ofOneMax;
    this.#max = max;
    this.#now = now;
  }

  /** Counts an attempt and returns 0. Over the limit, it counts nothing and returns the milliseconds to wait. */
  take(by: string): number {
    const now = this.#now();
    while ((this.#tries[0]?.at ?? now) < now - minuteMs) this.#tries.shift();
    const own = this.#tries.filter((one) => one.by === by);
    const first = own.length >= this.#ofOneMax ? own[0] : this.#tries.length >= this.#max ? this.#tries[0] : undefined;
    if (first !== undefined) return first.at + minuteMs - now;
    this.#tries.push({ at: now, by });
    return 0;
  }
}
