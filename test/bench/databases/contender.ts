/** The benchmark's interface to a database and its high-availability manager. */
import type { Lab } from '../../lab/cluster.ts';
import type { Fault } from './database.ts';

/** The recovery timeout. A failure may be detected only by the next monitor, and agents wait for each other. */
export const backMs = 150_000;

/** The interval of `lab/database-writer.ts`, which is the resolution of its figures. */
export const writeEveryMs = 10;

export interface Contender extends AsyncDisposable {
  readonly lab: Lab;
  /** The faults that it meets. The default is all that its other members allow. */
  readonly faults?: readonly Fault[];
  /** The process name of the database server. */
  readonly server: string;
  /** A shell command that inserts row `$i`, and exits with 0 only if the insert was acknowledged, or the command of a whole client. */
  readonly insert: string | readonly string[];
  /**
   * A shell command that succeeds while a synchronous standby is connected. Only managers that restore redundancy by
   * themselves have it, and only they meet a hang.
   */
  readonly isRedundant?: string;
  /** The manager's log since a time, if the lab does not collect it. */
  readonly steps?: (since: number) => Promise<readonly string[]>;
  stored(): Promise<ReadonlySet<number>>;
  /** Waits until all replicas have caught up, and returns the node that accepts writes. */
  primary(): Promise<string>;
  /** Performs a switchover as an operator would. Absent if the lab cannot do that for this manager. */
  readonly move?: (from: string, to: string) => Promise<unknown>;
  /** Returns the previous primary to the cluster. */
  repair(node: string, fault: Fault): Promise<void>;
}
