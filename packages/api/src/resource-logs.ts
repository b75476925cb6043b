/** The recent output of a resource's services, as `systole resource logs` and the console show it. */

export const logLinesDefault = 30;
export const logLinesMax = 1000;

/** The end of one log on one node. */
export interface ResourceLog {
  /** The primitive. */
  readonly resource: string;
  /** The path of a file, the `journalctl` command, or a description. */
  readonly source: string;
  /** Oldest first. Secrets are masked as `******`. */
  readonly lines: readonly string[];
  /** When it was last written, in milliseconds since the Unix epoch. */
  readonly at?: number;
  /** It is the output of a command of `service deploy`. */
  readonly isDeploy?: true;
  /** It is what that check has printed when it last failed. */
  readonly check?: 'health' | 'standby';
  /** Why it could not be read. */
  readonly problem?: string;
}

export interface ResourceLogs {
  /** From every member that has output, the most recently written last. */
  readonly logs: readonly (ResourceLog & { readonly node: string })[];
  /** The nodes that may have run the resource, but could not be queried. */
  readonly missing: readonly { readonly node: string; readonly reason: string }[];
}
