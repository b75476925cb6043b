/**
 * The commands of open migrations. The command gives the target the parameters that the resource is running with, which
 * may differ from the configuration by the time it arrives. With other values the agent would report "not running", and
 * a second copy would be started. A target that missed the command, or whose daemon has restarted since, is sent it
 * again when it joins.
 */
import type { Cib } from '@systole/cib';
import type { Perform } from '../contract/messages.ts';
import { isOpenMigration } from '../status/open-migrations.ts';

export class MigrationCommands {
  #commands: readonly Perform[] = [];

  /** Records a migration command that has been delivered and applied to `cib`. */
  keep(command: Perform, cib: Cib): void {
    this.#commands = [...this.#open(cib), command];
  }

  /** The commands of the open migrations whose target is `node`. */
  towards(node: string, cib: Cib): readonly Perform[] {
    return this.#open(cib).filter(({ action }) => action.target === node);
  }

  #open(cib: Cib): readonly Perform[] {
    return this.#commands.filter(({ to, transitionKey }) => isOpenMigration(cib, to, transitionKey));
  }
}
