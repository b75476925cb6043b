/** What the CIB knows about the preparation of the nodes for a database. */

/** A meta attribute of the clone: the versions of the replication password that are in use. */
export const rotationMetaName = 'systole-rotation';

/** What a server needs for its settings to take effect. */
export interface SettingsReport {
  /** The request of the procedure that this answers. */
  readonly request?: string;
  /** The settings that need a restart. */
  readonly pending: readonly string[];
  /** Those that need a restart too, and that a standby cannot lower before its primary. */
  readonly lowered: readonly string[];
  /** Why the node has not installed the settings that the procedure is trying. */
  readonly refusal?: string;
}

/** The result of a node's latest preparation. */
export interface PreparationReport {
  readonly moment: string;
  /** Equal on the nodes that have the same credentials. */
  readonly fingerprint?: string;
  /** The value of `systole-rotation` that the node has applied. */
  readonly rotation?: string;
  /** The databases that it has dealt with. */
  readonly databases?: readonly string[];
  readonly settings?: SettingsReport;
  readonly problem?: string;
}
