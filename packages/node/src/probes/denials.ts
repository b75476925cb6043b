/**
 * Remembers the HTTP requests that a server has turned away. It may log each one, and a tool such as fail2ban would then ban this
 * node. The memory therefore outlasts restarts, reloads and moves.
 */
import type { ProbeTarget } from './contract.ts';
import { endpointOf } from './reports.ts';

/** For a request that used to pass. It doubles with each denial. Any other request is not repeated. */
const firstDelayMs = 300_000;

interface Denial {
  readonly at: number;
  readonly delayMs: number;
}

const keyOf = (target: ProbeTarget): string => JSON.stringify([target.node, endpointOf(target), target.check]);

export class Denials {
  readonly #byRequest = new Map<string, Denial>();

  add(target: ProbeTarget, hasPassed: boolean, at: number): void {
    const { delayMs = firstDelayMs / 2 } = this.#byRequest.get(keyOf(target)) ?? {};
    this.#byRequest.set(keyOf(target), { at, delayMs: hasPassed ? 2 * delayMs : Infinity });
  }

  delete(target: ProbeTarget): void {
    this.#byRequest.delete(keyOf(target));
  }

  clear(): void {
    this.#byRequest.clear();
  }

  /** Otherwise only the connection is tested. */
  mayRequest(target: ProbeTarget, now: number): boolean {
    const denial = this.#byRequest.get(keyOf(target));
    return denial === undefined || now >= denial.at + denial.delayMs;
  }

  /** Whether the request is denied, although it used to pass. */
  isNew(target: ProbeTarget): boolean {
    return (this.#byRequest.get(keyOf(target))?.delayMs ?? Infinity) < Infinity;
  }
}
