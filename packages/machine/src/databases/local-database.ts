/** What the setup and the preparation of a node need from the Redis or MariaDB server of this machine. */
import type { DatabaseFacts } from '@systole/procedures/database-task';
import type { NodeDriver } from './node-driver.ts';
import type { SettingsDriver } from './server-settings.ts';

export interface LocalDatabase {
  readonly parameters: DatabaseFacts['parameters'];
  /** The system user. Its group may read the credentials. */
  readonly user: string;
  /** The distribution's unit for this server, if there is one. */
  readonly unit: string | undefined;
  /**
   * The unit's aliases and sockets, which are masked with it. systemd cannot load the alias of a masked unit, so a package's script would fail
   * to stop it. An upgrade may enable a socket, which would take the server's port.
   */
  readonly companions: readonly string[];
  readonly dataDirectory: string;
  readonly settings: SettingsDriver;
  isRunning(): Promise<boolean>;
  /** What it has that a new server would not. */
  contents(): Promise<readonly string[]>;
  inspect(hasCredentials: boolean): Promise<Pick<DatabaseFacts, 'release' | 'paths' | 'problems' | 'asPrimary'>>;
  /** Runs the agent's steps on a temporary server with the same settings. Returns what has failed. */
  rehearse?(): Promise<string | undefined>;
  /** The text of the configuration files that the standbys get, by path. */
  sharedSettings(): Promise<Readonly<Record<string, string>>>;
  /** Changes its configuration for the cluster. A standby gets the primary's `shared` settings. */
  configure(shared: Readonly<Record<string, string>> | undefined): Promise<void>;
  /** Makes the agent replace the data with a copy, because the server may have run outside the cluster. */
  distrustData?(): Promise<void>;
  readonly provideApplication?: NonNullable<NodeDriver['provideApplication']>;
  restoreSettings(isPrimary: boolean): Promise<void>;
  /** Deletes the accounts that the agent has stored in the data. Requires a running server. */
  removeAccounts?(): void;
  /** Saves all data, and stops the server. `stopUnit` does nothing unless systemd runs it. */
  stop(stopUnit: () => void): Promise<void>;
  /** Starts it on a machine without systemd. */
  start(): Promise<void>;
}
