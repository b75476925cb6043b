/** What `redis setup`, `mariadb setup` or an entry of a stack file asks for, and the plan that results. */
import type { Configuration } from '@systole/cib';
import type { Difference } from '@systole/services/definition/differences';
import type { DatabaseKind } from '@systole/procedures/database-task';
import type { Database } from '@systole/services/databases/definition';
import type { DatabaseSetup } from '@systole/services/steps/databases';
import type { mariadbSetupOptions, redisSetupOptions } from '../../options/database.ts';
import type { OptionValues } from '../../shell/command-options.ts';

export type SetupOptions = OptionValues<typeof redisSetupOptions> & OptionValues<typeof mariadbSetupOptions>;

export interface SetupRequest {
  readonly kind: DatabaseKind;
  readonly options: SetupOptions;
  /** The line for the status and the history. */
  readonly command: string;
  /** It comes from a stack file, so it means the same on every member, and an omitted option has its default. */
  readonly isDeclared: boolean;
  /** Whether a dry run inspects the servers of a new database. */
  readonly mayInspect: boolean;
  /** What the author has seen. The default is the configuration before the command waits for its turn. */
  readonly seen?: Configuration;
}

export interface SetupPlan {
  /** As it will be. */
  readonly database: Database;
  readonly primary: string | undefined;
  readonly differences: readonly Difference[];
  /** Undefined if the daemons have nothing to do. */
  readonly setup: DatabaseSetup | undefined;
  /** The nodes that keep their data, but no longer run a server. */
  readonly removed: readonly string[];
}
