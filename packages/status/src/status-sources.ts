/** What the status of the cluster is read from. */
import type { SelfFencingReport, SiteReport } from '@systole/api';
import type { Instant } from '@systole/kernel';
import type { ClusterNode } from '@systole/node';

export interface StatusSources {
  readonly cluster: string;
  readonly node: ClusterNode;
  readonly now: () => Instant;
  /** Milliseconds since 1970. */
  readonly wall: () => number;
  /** For dates in rules. */
  readonly timeZone: string;
  /** Absent where the node has neither watchdog nor disks. */
  readonly selfFencing?: () => SelfFencingReport;
  /** Absent where the node's file says nothing of other sites. */
  readonly site?: () => SiteReport;
  /** Of the console and the port for monitoring. */
  readonly certificateProblem?: () => string | undefined;
  /** Corosync carries what nodes say to each other. */
  readonly isOverCorosync?: boolean;
  /** This node's address on a link; undefined while it has none. */
  readonly ownAddress: (link: number) => string | undefined;
  /** Whether these nodes hold a quorum of the votes: what they keep is kept. */
  readonly isQuorum: (nodes: readonly string[]) => boolean;
}
