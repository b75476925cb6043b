/**
 * The orders of migrations that are open. A target learns from the order what the resource runs with, which may not be what is
 * configured when it arrives; an agent that is asked with other values says "not running", and a second copy is started. A target
 * that has missed the order, or whose daemon was started anew since, is told again when it joins (simulator, seed 1605078).
 */
import type { Cib } from '@systole/cib';
import type { Perform } from '../context/messages.ts';
import { isOpenMigration } from '../status/open-migrations.ts';

export class MigrationOrders {
  #orders: readonly Perform[] = [];

  /** An order to migrate was delivered, and is in this CIB. */
  keep(order: Perform, cib: Cib): void {
    this.#orders = [...this.#open(cib), order];
  }

  /** Those that may still bring something to the node. */
  towards(node: string, cib: Cib): readonly Perform[] {
    return this.#open(cib).filter(({ action }) => action.target === node);
  }

  #open(cib: Cib): readonly Perform[] {
    return this.#orders.filter(({ to, transitionKey }) => isOpenMigration(cib, to, transitionKey));
  }
}
