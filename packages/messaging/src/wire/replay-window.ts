/**
 * A sliding anti-replay window for one session. Each counter is accepted once, and counters more than 4096 behind the
 * highest are rejected. It is a circular bitmap of 512 bytes.
 */
const size = 4096;

export class ReplayWindow {
  #highest = 0;
  #seen = new Uint32Array(size / 32);

  /**
   * Whether `counter` may be accepted. Has no side effects, because only an authenticated datagram may advance the
   * window.
   */
  isFresh(counter: number): boolean {
    if (counter < 1) return false;
    if (counter > this.#highest) return true;
    if (counter <= this.#highest - size) return false;
    const bit = counter % size;
    return ((this.#seen[bit >>> 5] as number) & (1 << (bit & 31))) === 0;
  }

  /** Records a fresh `counter` after its datagram has been authenticated. */
  mark(counter: number): void {
    if (counter > this.#highest) {
      if (counter - this.#highest >= size) this.#seen.fill(0);
      else for (let passed = this.#highest + 1; passed < counter; passed++) this.#clear(passed % size);
      this.#highest = counter;
    }
    const bit = counter % size;
    this.#seen[bit >>> 5] = ((this.#seen[bit >>> 5] as number) | (1 << (bit & 31))) >>> 0;
  }

  #clear(bit: number): void {
    this.#seen[bit >>> 5] = ((this.#seen[bit >>> 5] as number) & ~(1 << (bit & 31))) >>> 0;
  }
}
