/** The inputs from which the status is built. */
import type { SelfFencingReport, SiteReport } from '@systole/api';
import type { Instant } from '@systole/kernel';
import type { ClusterNode } from '@systole/node';

export interface StatusSources {
  readonly cluster: string;
  readonly node: ClusterNode;
  readonly now: () => Instant;
  /** Milliseconds since the Unix epoch. */
  readonly wall: () => number;
  /** The time zone for dates in rules. */
  readonly timeZone: string;
  /** Absent if the node has neither a watchdog nor fencing disks. */
  readonly selfFencing?: () => SelfFencingReport;
  /** Absent if no other sites are configured. */
  readonly site?: () => SiteReport;
  /** A problem with the TLS certificate of the console and the monitoring port. */
  readonly certificateProblem?: () => string | undefined;
  /** Whether Corosync is the transport. */
  readonly isOverCorosync?: boolean;
  /** This node's address on a link, or undefined while it has none. */
  readonly ownAddress: (link: number) => string | undefined;
  /** Whether these nodes have a quorum of the votes, so that a change stored on them is durable. */
  readonly isQuorum: (nodes: readonly string[]) => boolean;
}
