/**
 * The Cluster Information Base: a cluster's configuration and status, with their version. Plain JSON, identical on
 * every member.
 */
import type { CibVersion } from './version.ts';
import type { Configuration } from './configuration.ts';
import type { Status } from './status.ts';

export interface Cib {
  readonly version: CibVersion;
  readonly header: CibHeader;
  readonly configuration: Configuration;
  readonly status: Status;
}

/** Sets the quorum flag for the policy engine and agents. Only the daemon knows whether the node has quorum. */
export const withQuorum = (cib: Cib, hasQuorum: boolean): Cib => ({ ...cib, header: { ...cib.header, hasQuorum } });

/** Metadata of the document. Fields from Pacemaker's files are kept so that an imported CIB can be exported again. */
export interface CibHeader {
  /** The schema that the document was written for, such as `pacemaker-3.9`. Exports always use `pacemaker-3.9`. */
  readonly validateWith?: string;
  readonly featureSet?: string;
  readonly hasQuorum?: boolean;
  /** The id of the DC when the document was written. */
  readonly dcId?: string;
  /** The time at which the policy engine evaluates a stored input, in seconds since the Unix epoch. */
  readonly executionDate?: number;
  readonly lastWritten?: string;
  readonly updateOrigin?: string;
  readonly updateUser?: string;
  readonly updateClient?: string;
  /** All other attributes of the root element, such as `no-quorum-panic`, by their XML names. */
  readonly other?: Readonly<Record<string, string>>;
}
