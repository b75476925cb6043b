/** Keeps the floating address away from an instance that has failed with it, because a standby cannot be tested at that address. */
import type { Unreachable } from '@systole/cib';
import type { Evidence } from './evidence.ts';

const holdDownMs = 600_000;

export class HoldDown {
  /** The run of the instance that it applies to. */
  readonly callId: number;
  readonly verdict: Unreachable;
  readonly #ports: readonly number[];
  readonly #until: number;
  /** The failure has also shown at the node's own address, so its end will show there too. */
  #isVisible = false;

  constructor(callId: number, { reason, cause }: Unreachable, ports: readonly number[], now: number) {
    this.callId = callId;
    const whileHolding = `${cause}, while it had the floating address`;
    this.verdict = { state: 'unreachable', reason, cause: whileHolding, isAvoided: true, isHeld: true };
    this.#ports = ports;
    this.#until = now + holdDownMs;
  }

  /**
   * `evidence` is about the standby. Time alone ends a hold-down only while the address works on another node, so that the address
   * does not keep moving between nodes that all fail with it.
   */
  isOver({ reached, losses, misses }: Evidence, worksElsewhere: boolean, now: number): boolean {
    const fails = [...losses, ...misses].some(({ target }) => this.#ports.includes(target.port));
    this.#isVisible ||= fails;
    if (!this.#isVisible) return worksElsewhere && now >= this.#until;
    return !fails && reached.some(({ port }) => this.#ports.includes(port));
  }
}
