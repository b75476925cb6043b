/** A database under whatever keeps it alive, as the benchmark treats each of them. */
import type { Lab } from '../../lab/cluster.ts';
import type { Fault } from './database.ts';

/** A failure may be seen only at the next monitor, and agents wait for each other. */
export const backMs = 150_000;

export interface Contender extends AsyncDisposable {
  readonly lab: Lab;
  /** The name of the server's processes. */
  readonly server: string;
  /** Shell text that writes row `$i`, and ends with 0 only when the row was acknowledged. */
  readonly insert: string;
  stored(): Promise<ReadonlySet<number>>;
  /** Waits until all copies are in step; answers with the node that takes writes. */
  primary(): Promise<string>;
  /** Hands over to another node, as an operator would; absent where that cannot be done here. */
  readonly move?: (from: string, to: string) => Promise<unknown>;
  /** Gives the previous primary back to the cluster. */
  mend(node: string, fault: Fault): Promise<void>;
}
