/** What the preparation of a node needs from one kind of database. Every method can be repeated. */
import type { ReplicationLogin } from '@systole/api';
import type { Preparation } from '@systole/procedures/preparation-task';
import type { SettingsDriver } from './server-settings.ts';

/** A database, and the password of its owner, who has the same name. */
export interface Application {
  readonly name: string;
  readonly password: string;
}

export interface NodeDriver {
  /** The system user. Its group may read the credentials. */
  readonly user: string;
  /** Its agent reads the directory of the credentials, and cannot start the server without them. */
  readonly readsCredentials: boolean;
  readonly settings: SettingsDriver;
  /** The node lacks the replication password. */
  lacksLogin(): boolean;
  /** The cluster has run a server of this database here, even if the password has been lost since. */
  hasRunBefore(): boolean;
  /** What another node needs from this one, apart from the credentials. */
  share(): Promise<ReplicationLogin>;
  /** The distribution's unit, if that is running the server. */
  activeUnit(): Promise<string | undefined>;
  isRunning(): Promise<boolean>;
  /** What the server has that a new one would not. */
  contents(): Promise<readonly string[]>;
  /** Stops a server that the distribution's unit runs. */
  stop(): Promise<void>;
  /** Keeps systemd and the package from starting the server, which must be stopped. */
  disableUnits(): void;
  /** Installs what another node has shared. The server must be stopped. Returns what else it has changed. */
  install(shared: SharedState, preparation: Preparation): Promise<readonly string[]>;
  /** Stores the replication password, unless that is part of the credentials. */
  storeLogin?(login: ReplicationLogin): void;
  /** Applies the rest of the definition. The server may be running. */
  configure?(preparation: Preparation): void;
  /** Makes the node log in with the first password, and accept all. Undefined stands for the one that the setup has created. */
  usePasswords(passwords: readonly (string | undefined)[], preparation: Preparation): Promise<void>;
  /** Runs on the primary. Returns whether it has created something. @throws SystoleError `refused` if the name belongs to someone else. */
  provideApplication?(application: Application, file: string): boolean;
}

/** What a node has received, and must install before its server starts. */
export interface SharedState extends ReplicationLogin {
  /** It comes from a backup, so no node may have the data. */
  readonly isRestored?: true;
}
