/** What the CIB knows about the preparation of the nodes for a database. */

/** A meta attribute of the clone: the versions of the replication password that are in use. */
export const rotationMetaName = 'systole-rotation';

/** The result of a node's latest preparation. */
export interface PreparationReport {
  readonly moment: string;
  /** Equal on the nodes that have the same credentials. */
  readonly fingerprint?: string;
  /** The value of `systole-rotation` that the node has applied. */
  readonly rotation?: string;
  /** The databases that it has dealt with. */
  readonly databases?: readonly string[];
  readonly problem?: string;
}
