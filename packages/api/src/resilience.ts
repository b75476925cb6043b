/** `GET /v1/resilience`: which single failures the cluster would survive, format `systole-resilience/1`. Fields are only ever added. */
import type { Change } from '@systole/cib';
import type { QuorumSettingsChange } from './requests.ts';
import type { StandbyProblem } from './standby-checks.ts';

export interface Resilience {
  readonly format: 'systole-resilience/1';
  /**
   * `resilient`: every service survives the loss of any one node. `degraded`: the loss of some node causes an outage,
   * or a service is already down or blocked.
   * `unknown`: the cluster is busy, has no quorum or has an unclean node, or the analysis is still running.
   */
  readonly state: 'resilient' | 'degraded' | 'unknown';
  /** One sentence: "Survives the loss of any one node", or the weakest point. */
  readonly summary: string;
  /** The weak point that the summary of a resilient cluster mentions. */
  readonly risk?: WeakPoint;
  /** How to remove the weakest point. */
  readonly fix?: string;
  /** Further weak points, the most serious first. */
  readonly otherWeakPoints?: readonly WeakPoint[];
  /** For `resilient`: the standbys that are assumed to be reachable, and the services that are assumed to have no data. It does not affect the state. */
  readonly assumption?: WeakPoint;
  /** For `resilient`: the services that would fail over without waiting for fencing, because of `fast-failover`. */
  readonly fastFailovers?: readonly string[];
  /** Present if the cluster has not decided whether to use self-healing. It does not affect the state. */
  readonly suggestion?: WeakPoint;
  /** The failed standby checks, which are also among the weak points. Present whatever the state. */
  readonly standbyProblems?: readonly StandbyProblem[];
  /** Files that differ between nodes, but are tolerated because a deployment may be in progress. */
  readonly recentDifferences?: readonly StandbyProblem[];
  /** Present whatever the state, unless fencing is disabled or the cluster has one member. */
  readonly fencing?: FencingEvidence;
  /** One row for each online node, link, fence device and arbiter or witness. Empty while the state is `unknown`. */
  readonly losses: readonly Loss[];
}

export interface FencingEvidence {
  /** One row for each member. */
  readonly nodes: readonly FencingProof[];
  /** Failures that the fence devices cannot confirm, even if they work. */
  readonly limitations: readonly WeakPoint[];
}

export interface FencingProof {
  readonly node: string;
  /**
   * When the node was last fenced and then returned with a new boot, in milliseconds since the Unix epoch. Absent if that
   * has not happened since its devices were last changed.
   */
  readonly provenAt?: number;
  readonly devices?: readonly string[];
  /** The command that tests the fencing without an outage. Absent if the node cannot be fenced. */
  readonly testCommand?: string;
}

export interface WeakPoint {
  /** In a preview: the resource whose primary would leave while no replica can take over. */
  readonly needsReplicaOf?: string;
  /** In a preview: the operation itself would move this service to a node where it cannot start. */
  readonly interrupts?: string;
  readonly text: string;
  readonly fix: string;
}

/** Part of `GET /v1/fencing/devices`: what could fence a node, apart from the devices that the queried member may use. */
export interface FencingMeans {
  readonly hasWatchdog: boolean;
  /** Devices that only other members may use. */
  readonly otherDevices: readonly string[];
  /** Present if the configuration and the recorded failures show that the node cannot be fenced. */
  readonly problem?: WeakPoint & { readonly kind?: string };
}

/** The predicted result of losing one component. */
export interface Loss {
  readonly kind: 'node' | 'link' | 'fence-device' | 'arbiter';
  readonly name: string;
  /** Whether every running service keeps running or is recovered on another node, with its data. */
  readonly isSurvived: boolean;
  /** The most serious first. A survived loss can have problems too, which leave the cluster unprotected afterwards. */
  readonly problems: readonly LossProblem[];
}

export interface LossProblem extends WeakPoint {
  /** `data`: a service would be recovered, but without the data that it keeps on the lost node. */
  readonly kind: 'quorum' | 'fencing' | 'placement' | 'data';
  /** For `placement`: the resources that would not be recovered. */
  readonly resources?: readonly string[];
  /** Set if a graceful shutdown of the node does not have this problem. */
  readonly isFailureOnly?: true;
  /** Set if only a drain of the node has this problem, and its failure does not. */
  readonly isDrainOnly?: true;
  /** Set if the resources would be recovered by a retry on a node where they have recently failed. */
  readonly needsRetry?: true;
}

/** `POST /v1/resilience/preview`: a planned operation. Nothing is changed. */
export interface ResiliencePreviewRequest {
  readonly change?: Change;
  /** A node that is about to shut down. */
  readonly stoppedNode?: string;
  readonly quorum?: QuorumSettingsChange;
  readonly removedLink?: number;
}

export interface ResiliencePreview {
  /** The losses that the cluster survives now, but would not survive after the operation. */
  readonly lowered: readonly Loss[];
  /** Other weak points that the operation creates. */
  readonly weakPoints?: readonly WeakPoint[];
  /** From a fresh check: the problems of resources on the nodes where the operation would start or promote them. */
  readonly standbyProblems?: readonly StandbyProblem[];
  /** In a large cluster: the nodes for whose loss only quorum and fencing could be checked in time. */
  readonly unchecked?: readonly string[];
}
