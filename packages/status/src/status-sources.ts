/** The inputs from which the status is built. */
import type { SelfFencingReport, SiteReport } from '@systole/api';
import type { Cib } from '@systole/cib';
import type { Present } from '@systole/diagnostics/decision/plan';
import type { Predicted, Prediction } from '@systole/diagnostics/decision/prediction';
import type { QuestionOutcome } from '@systole/diagnostics/questions/answer-question';
import type { Instant } from '@systole/kernel';
import type { ClusterNode } from '@systole/node';

export interface StatusSources {
  readonly cluster: string;
  readonly node: ClusterNode;
  /** Runs the policy engine outside the daemon's main thread. */
  readonly predict: <Query extends Prediction>(
    query: Query,
    cib: Cib,
    present: Present,
  ) => Promise<QuestionOutcome<Predicted<Query>>>;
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
  /** Why this node cannot use the quorum device. Unlike its published readiness, this is current without quorum. */
  readonly deviceProblem?: () => string | undefined;
  /** Since when each service that had been up is unavailable. */
  readonly interruptions?: () => ReadonlyMap<string, number>;
  /** The same for all services, including those that are waiting for their first start. */
  readonly waits?: () => ReadonlyMap<string, number>;
  /** Whether a service has been up, and has not been stopped on purpose since. */
  readonly wasInService?: (name: string) => boolean;
  /** Whether Corosync is the transport. */
  readonly isOverCorosync?: boolean;
  /** This node's address on a link, or undefined while it has none. */
  readonly ownAddress: (link: number) => string | undefined;
  /** Whether these nodes have a quorum of the votes. `hasDeviceVote` defaults to the current state of the device's vote. */
  readonly isQuorum: (nodes: readonly string[], hasDeviceVote?: boolean) => boolean;
}
