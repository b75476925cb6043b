/** The input and the result of the task with which a node prepares itself for a database. Only `settings` may have secrets. */
import type { DatabaseName, ServerSettings, SettingsReport } from '@systole/cib';

/**
 * `probe` and `start` precede that action of the agent. `standby` and `primary` are the roles of a server that the cluster runs on the node.
 * With `client`, it runs none.
 */
export type PreparationMoment = 'probe' | 'start' | 'standby' | 'primary' | 'client';

/** Versions of the replication password. Each is `initial`, or a random value from which the nodes derive a password. */
export interface Rotation {
  /** The nodes log in with this one. */
  readonly used: string;
  /** The servers accept this one too. */
  readonly accepted?: string;
}

export interface Preparation {
  readonly kind: DatabaseName;
  readonly service: string;
  /** The primitive. */
  readonly resource: string;
  readonly parameters: Readonly<Record<string, string>>;
  /** Absent until the first rotation. */
  readonly rotation?: Rotation;
  /** The networks of the clients. */
  readonly allow: readonly string[];
  readonly databases: readonly string[];
  readonly settings?: ServerSettings;
  /** Present while a procedure waits to learn what the settings need. */
  readonly settingsRequest?: string;
  /** The procedure is about to restart the server, so its configuration is tested even if it is unchanged. */
  readonly testsSettings?: true;
  /** The floating IP address of the primary. */
  readonly address?: string;
  readonly moment: PreparationMoment;
  /** The other members that are online. Those that run a server come first, beginning with the primary. */
  readonly sources: readonly string[];
  /** Present if the primary runs on another node, with the fingerprint of its credentials once it has published that. */
  readonly primary?: { readonly node: string; readonly fingerprint?: string };
  /** The record of current copies names this node as the last primary. */
  readonly wasPrimary: boolean;
  /** Another member has the same credentials, or none is online. */
  readonly areCredentialsShared: boolean;
}

export interface Prepared {
  /** Equal on the nodes that have the same credentials. */
  readonly fingerprint?: string;
  /** The node has the passwords of the rotation. */
  readonly hasPasswords?: true;
  readonly settings?: SettingsReport | undefined;
  /** What could not be done. */
  readonly problem?: string;
  /** The server must not start, because of that problem. */
  readonly blocksStart?: true;
  /** What it has changed, for the log. */
  readonly changes: readonly string[];
}
