/**
 * Tracks members that left cleanly while services may still run on them, in maintenance or unmanaged: the silence of the nodes that
 * they leave then proves nothing. When all others have left so, this node need not reset itself without quorum, and its daemon
 * may stop the watchdog and leave as well.
 */
import type { Cib } from '@systole/cib';
import { type DepartedMember, mayLeaveServices } from '@systole/crm';

export class CleanDepartures {
  readonly #self: string;
  /** Of a view without them they are no news; who is a member again has to go again. */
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

  /** Whether any node may take this machine's silence for its reset, as things are configured now. */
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
