/**
 * Announces when the lease of a lost node has expired. The node renews it only with quorum, so the wait begins when this partition's
 * quorum has become exclusive.
 */
import { elapsed, type Instant, later } from '@systole/kernel';
import type { CrmContext } from '../contract/crm-context.ts';
import type { View } from '../replication/view.ts';
import { runningLeases } from '../status/leases.ts';

/** This timer needs no handler, because the leases are checked at the end of every step. */
const timer = 'crm.leases';
const timerMaxMs = 2 ** 31 - 1;
/** The time for the lost node's guard to remove the addresses and kill the programs. */
const guardMarginMs = 200;
/** The lost node's clock may be slower by this factor. */
const clockDrift = 1.01;

export class LeaseExpiry {
  readonly #context: CrmContext;
  #announced = { view: 0, leases: new Set<string>() };
  #timerAt: Instant | undefined;

  constructor(context: CrmContext) {
    this.#context = context;
  }

  /** Called after each step of the DC. `exclusiveAt` is undefined if another partition may have quorum too. */
  watch(view: View | undefined, exclusiveAt: Instant | undefined): void {
    const context = this.#context;
    if (view?.agreedAt === undefined || exclusiveAt === undefined || context.quorum() !== 'held') return;
    if (this.#announced.view !== view.number) this.#announced = { view: view.number, leases: new Set() };
    let next: Instant | undefined;
    for (const state of context.cib().status.nodes) {
      const node = state.name ?? state.id;
      for (const { service, durationMs } of runningLeases(state)) {
        const key = `${node} ${service}`;
        // A node that is in the view again has quorum, even before it has joined.
        if (this.#announced.leases.has(key) || view.members.some(({ name }) => name === node)) continue;
        const at = later(exclusiveAt, Math.ceil(durationMs * clockDrift) + guardMarginMs);
        if (at <= context.now) {
          this.#announced.leases.add(key);
          context.post({ type: 'leaseExpired', node, service, view: view.number });
        } else if (next === undefined || at < next) next = at;
      }
    }
    if (next === undefined || next === this.#timerAt) return;
    this.#timerAt = next;
    context.emit({ type: 'startTimer', id: timer, delayMs: Math.min(elapsed(context.now, next), timerMaxMs) });
  }
}
