/**
 * Context for findings that only the daemon has and that is not in the status report: times, authors and possible
 * remedies.
 */
import type { FailureRow, Finding, StatusFinding } from '@systole/api';
import type { FencingAssessment } from '@systole/stonith';
import type { Colocation, RecoveryClass, DataNode } from '@systole/cib';
import type { AuthorOf } from './author.ts';

export interface FindingFacts {
  /** How each offline node left the cluster. */
  readonly departures: ReadonlyMap<string, Departure>;
  /** The resources that each offline node left running when its daemon was stopped. */
  readonly leftRunning?: ReadonlyMap<string, readonly string[]>;
  /** When quorum was lost, as Unix time in milliseconds; absent while the partition has quorum. */
  readonly quorumLostAt?: number;
  /** Whether the cluster uses Corosync for messaging and it is not running on this node. */
  readonly isWithoutCorosync?: boolean;
  /** Set if this node's TLS certificate expires soon or its replacement cannot be loaded. */
  readonly certificateProblem?: string;
  /** When each stopped resource last ran, as Unix time in milliseconds. */
  readonly endings: ReadonlyMap<string, number | undefined>;
  /** Since when each service that had been up is unavailable, as Unix time in milliseconds. */
  readonly interruptions?: ReadonlyMap<string, number>;
  /** The same for all services, including those that are waiting for their first start. */
  readonly waits?: ReadonlyMap<string, number>;
  /** The agent's output at the most recent failure of an operation, if this node has recorded it. */
  readonly outputOf?: (failure: FailureRow) => string | undefined;
  /** The result of that failure. The CIB keeps only the last failed operation of a resource on each node. */
  readonly resultOf?: (failure: FailureRow) => Pick<FailureRow, 'reason' | 'result'> | undefined;
  /** The resources that have started successfully since their last failure. */
  readonly restarted?: ReadonlySet<string>;
  /** Those of them whose recovery, which may include a promotion, is over, because the cluster has been idle since. */
  readonly recovered?: ReadonlySet<string>;
  /** The top-level resources that one cannot run without, because of mandatory constraints. */
  readonly needs?: (resource: string) => readonly string[];
  readonly antiColocations?: readonly Colocation[];
  /** Whether any node has a promotion score for the primitive. */
  readonly hasPromotionScore?: (resource: string) => boolean;
  /** By primitive, the nodes on whose own disk it has data. */
  readonly localData?: ReadonlyMap<string, readonly string[]>;
  /** By primitive, the node to which its local data binds it. */
  readonly dataNodes?: ReadonlyMap<string, DataNode>;
  /** Looks up who last changed a setting. */
  readonly authorOf: AuthorOf;
  /** Returns the devices that can fence a node. */
  readonly devicesFor: (node: string) => readonly string[];
  /** All resources are stateless, so no recovery waits for fencing. */
  readonly hasOnlyStateless?: boolean;
  readonly recoveryClassOf?: (resource: string) => RecoveryClass;
  /** The next step for two nodes without fence devices, unless an arbiter or a witness votes. */
  readonly pairAdvice?: string;
  readonly isFencingEnabled?: boolean;
  /** `fencing-action` keeps fenced nodes off, so a remedy must not reboot them. */
  readonly keepsFencedOff?: boolean;
  readonly fencing?: Pick<FencingAssessment, 'unusable' | 'powerOns'>;
  /** Constraints left behind by `resource move` and `resource ban`. */
  readonly leftovers: readonly Leftover[];
  /** The errors that admission control finds in the current configuration. */
  readonly violations?: readonly Finding[];
  /** What the agents of PostgreSQL, Redis and volumes have published in node attributes. */
  readonly databases?: readonly StatusFinding[];
  /** The deploys that have failed while no command was watching. */
  readonly deploys?: readonly StatusFinding[];
  /** Present if the CIB is close to its size limit, or above it. */
  readonly cibSize?: Finding;
  /** Links that are down to peers that are still reachable. `isOneWay`: the peer's packets still arrive on it. */
  readonly downLinks: readonly { readonly link: number; readonly peer: string; readonly isOneWay?: true }[];
  readonly networkProblems?: readonly NetworkProblem[];
  readonly settingsProblems?: readonly SettingsProblem[];
  /** How far each member's clock is ahead of this node's. */
  readonly clocks: readonly { readonly peer: string; readonly aheadMs: number }[];
}

/** A reason why this node cannot communicate normally. `ports` is a phrase such as "UDP port 5405". */
export type NetworkProblem =
  | { readonly type: 'superseded' }
  | { readonly type: 'wrongKey' | 'otherCluster' | 'olderGeneration'; readonly peer: string; readonly host: string }
  | { readonly type: 'unknownNode' | 'ownName' | 'laterGeneration'; readonly host: string }
  | { readonly type: 'oneWay'; readonly peers: readonly string[]; readonly ports: string }
  /** `groups` is empty unless the peers can only be found by multicast. */
  | {
      readonly type: 'silent';
      readonly peers: readonly string[];
      readonly ports: string;
      readonly groups: readonly string[];
    }
  | { readonly type: 'sendFails'; readonly link: number; readonly error: string; readonly ports: string }
  | { readonly type: 'addressMissing'; readonly link: number; readonly host: string | undefined }
  | { readonly type: 'multicastLost'; readonly link: number; readonly peers: readonly string[] }
  | {
      readonly type: 'mtu';
      readonly link: number;
      readonly peers: readonly string[];
      readonly mtu: number;
      readonly reducedMtu: number;
    };

/** A cluster-wide setting that is not the same on all members, or a member that cannot save the newest settings. */
export type SettingsProblem =
  | { readonly type: 'outdated'; readonly node: string; readonly problem: string }
  | {
      readonly type: 'differs';
      readonly setting: string;
      readonly values: readonly { readonly value: string; readonly nodes: readonly string[] }[];
    };

export interface Departure {
  /** Unix time in milliseconds. */
  readonly at: number;
  readonly text: string;
  /** The node was lost and has not been confirmed down since. */
  readonly isLost?: true;
  /** The node shut down, and has not been fenced since. */
  readonly isGraceful?: true;
  /** Describes a stop that failed on the node just before it was lost. */
  readonly failedStop?: string;
}

export interface Leftover {
  readonly id: string;
  readonly resource: string;
  readonly node?: string;
  readonly isBan: boolean;
}

/** The facts to use when only a status report is available. */
export const noFacts: FindingFacts = {
  departures: new Map(),
  endings: new Map(),
  authorOf: () => undefined,
  devicesFor: () => [],
  leftovers: [],
  downLinks: [],
  clocks: [],
};
