/**
 * Tracks members that left cleanly while services could stay running, in maintenance mode or unmanaged. Such members do
 * not assume that the remaining nodes reset when they fall silent. Once all others have left this way, this node need
 * not reset itself on losing quorum, and its daemon may disarm the watchdog and leave too.
 */
import { mayLeaveServices, type Cib } from '@systole/cib';
import type { DepartedMember } from '@systole/crm';

export class CleanDepartures {
  readonly #self: string;
  /** The members that left this way. An entry survives later views and is removed when the node rejoins. */
  readonly #gone = new Set<string>();
  #members: readonly string[] = [];

  constructor(self: string) {
    this.#self = self;
  }

  viewInstalled(members: readonly string[], departed: readonly DepartedMember[], cib: Cib): void {
    this.#members = members;
    const mayLeave = mayLeaveServices(cib.configuration);
    for (const { name, cause } of departed) {
      if (cause === 'left' && mayLeave) this.#gone.add(name);
      else this.#gone.delete(name);
    }
    for (const name of members) this.#gone.delete(name);
  }

  /** Whether, under the current configuration, any node may assume that this machine has reset once it falls silent. */
  isWatchdogReliedOn({ configuration }: Cib): boolean {
    if (!mayLeaveServices(configuration)) return true;
    return configuration.nodes.some(
      ({ name, type }) =>
        (type ?? 'member') === 'member' &&
        name !== this.#self &&
        !this.#members.includes(name) &&
        !this.#gone.has(name),
    );
  }
}
