/**
 * Nodes and resource instances as the later stages see them. They refer to each other (`node.running`,
 * `instance.activeNodes`), so both stand here. Read once, then never changed; stages key their own values by `index`.
 *
 * An instance is a configured resource with templates and defaults applied, one of a clone's copies, a part of a
 * bundle, or what the history knows although the configuration no longer does: a tree with links both ways. A node is
 * configured, seen in the status, or implied by a resource that connects to it (remote and guest nodes).
 */
import { type AgentName, type AttributeSet, metaAttribute, type OperationRecord } from '@systole/cib';
import type { OperationConfig } from '../config/operations.ts';
import type { HistoryEntry, ReadHistory } from './history.ts';
import type { SomeNodes } from './node-list.ts';

export type NodeKind =
  /** Runs the cluster's own programs and votes. */
  | 'member'
  /** Reached through a connection resource (`ocf:pacemaker:remote`); fenced like a member. */
  | 'remote'
  /** Runs inside a resource (a virtual machine or a bundle's container); fenced by recovering that resource. */
  | 'guest';

export interface Node {
  /** Position in `ClusterState.nodes`: a small whole number for arrays and bit sets. */
  readonly index: number;
  readonly id: string;
  readonly name: string;
  readonly kind: NodeKind;
  /** In the configuration's `nodes`, and so listed even while nothing is known of it. */
  readonly isConfigured: boolean;
  /** Added to every resource's score here: the node's `score`; -INFINITY for a bundle's node and where it is leaving or gone. */
  readonly score: number;
  /** `never` for a bundle's node: only what is inside is probed. */
  readonly discovery: Discovery;

  /** Takes part and could run resources. */
  readonly isOnline: boolean;
  /** A member of the membership whose controller has not finished joining. */
  readonly isPending: boolean;
  /** Its state is unknown: it must be fenced before anything is recovered from it. */
  readonly isUnclean: boolean;
  readonly isStandby: boolean;
  /** In standby because an operation with `on-fail=standby` failed here. */
  readonly isStandbyByFailure: boolean;
  readonly isMaintenance: boolean;
  /** It asked to leave. */
  readonly isShutdown: boolean;
  /** It has been in the cluster since that started (or, for a remote node, may be fenced if its connection is lost). */
  readonly isSeen: boolean;
  /** The status expects it to be a member. */
  readonly isExpectedUp: boolean;
  /** Resources may be probed here (`resource-discovery-enabled` of remote nodes). */
  readonly allowsProbes: boolean;
  /** A guest whose resource must be recovered, or a remote node that must be fenced. */
  readonly needsReset: boolean;
  /** A guest whose machine runs on a member that is there, and to which nobody is connected: what ran inside may run on. */
  readonly isCutOff: boolean;
  /** In a live cluster, a guest that has not been connected since the cluster started: what it runs is not known. */
  readonly isUnprobed: boolean;
  /** A remote node that was fenced since it was last connected. */
  readonly wasFenced: boolean;
  /** A remote node whose state says that it is in maintenance. */
  readonly wasMaintenance: boolean;
  /** A node inside a bundle's container. */
  readonly isBundleNode: boolean;
  readonly isDc: boolean;

  /** Permanent and transient attributes, and the implied ones (`#uname`, `#id`, `#kind`, `#site-name`, `#is_dc`). */
  readonly attributes: ReadonlyMap<string, string>;
  /** Capacities as configured; values that are no numbers count as 0. */
  readonly utilization: ReadonlyMap<string, number>;
  /** What `node-health-strategy` makes of its health attributes: a score for every resource here. */
  readonly healthScore: number;
  /** The worst colour among its health attributes; absent if all are green or none is set. */
  readonly health?: 'yellow' | 'red';

  /** The sum of the priorities of what is active here and on guests it hosts; for `priority-fencing-delay`. */
  readonly priority: number;
  /** The resource that connects to a remote or guest node. */
  readonly connection?: PrimitiveInstance;
  /** Primitives active here, in the order in which their histories were read. */
  readonly running: readonly PrimitiveInstance[];
  /** Fail counts here, by the name of the resource without an instance number. */
  readonly failures: ReadonlyMap<string, readonly FailureRecord[]>;
}

/** A pair of `fail-count-RESOURCE#OPERATION_INTERVAL` and `last-failure-…` attributes. */
export interface FailureRecord {
  /** `:1` where the attribute names an instance, else empty. */
  readonly suffix: string;
  readonly operation: string;
  readonly intervalMs: number;
  readonly count: number;
  /** Seconds since 1970; 0 if not recorded. */
  readonly lastFailure: number;
}

/** In this order: a later one includes the earlier (`role >= 'Started'` is written `rank(role) >= rank('Started')`). */
export type InstanceRole = 'Unknown' | 'Stopped' | 'Started' | 'Unpromoted' | 'Promoted';

const ranks: Readonly<Record<InstanceRole, number>> = {
  Unknown: 0,
  Stopped: 1,
  Started: 2,
  Unpromoted: 3,
  Promoted: 4,
};

export const rank = (role: InstanceRole): number => ranks[role];
export const isActiveRole = (role: InstanceRole): boolean => ranks[role] > ranks.Stopped;

export type MultipleActivePolicy = 'stop_start' | 'stop_only' | 'block' | 'stop_unexpected';

/** When a resource is probed on a node. */
export type Discovery = 'always' | 'never' | 'exclusive';

/** A node where an instance may be placed, before constraints: the reader's starting point for placement. */
export interface AllowedNode {
  readonly score: number;
  readonly discovery: Discovery;
}

interface InstanceCommon {
  /** Position in `ClusterState.instances`: parents before their children; a small whole number for arrays. */
  readonly index: number;
  /** `web`, or `web:0` for an instance of a clone (a cloned group's members too). Not unique: `web:0` may be orphaned. */
  readonly id: string;
  /** The id in the configuration: `web`. */
  readonly configId: string;
  /** The instance's number within its clone. */
  readonly number?: number | undefined;
  /** The name its history carries, where that differs from `id` (anonymous instances: `web`). */
  readonly historyId?: string | undefined;
  readonly parent?: Instance | undefined;
  readonly children: readonly Instance[];
  /** Meta attributes with those of parents and defaults applied; rules evaluated at `now`. */
  readonly meta: ReadonlyMap<string, string>;
  /** Its own parameters, the template's included; `parametersOn()` evaluates them with those of its parents. */
  readonly parameterSets: readonly AttributeSet[];
  readonly memo: ParameterMemo;

  readonly priority: number;
  readonly stickiness: number;
  /** `migration-threshold`: leave a node after so many failures; INFINITY: never. */
  readonly migrationThreshold: number;
  /** 0: failures never expire. Already 0 where an `on-fail=block` failure counts. */
  readonly failureTimeoutMs: number;
  /** Remote connections: wait so long before connecting again; 0: no wait. */
  readonly reconnectMs: number;
  readonly multipleActive: MultipleActivePolicy;
  readonly isCritical: boolean;
  readonly allowsMigration: boolean;
  readonly needsQuorum: boolean;
  /** May be recovered from an unclean node only after that is fenced. */
  readonly needsFencing: boolean;
  /** May start only on nodes that were unfenced. */
  readonly needsUnfencing: boolean;
  /** Not an instance of an anonymous clone. */
  readonly isUnique: boolean;
  readonly isPromotable: boolean;
  readonly hasNotify: boolean;

  /** Not in the configuration any more, or an instance beyond `clone-max`. */
  readonly isRemoved: boolean;
  readonly isManaged: boolean;
  /** It, its node or the cluster is in maintenance. */
  readonly isMaintenance: boolean;
  /** Nothing may be done with it until an operator intervenes. */
  readonly isBlocked: boolean;
  readonly isFailed: boolean;
  /** Its failure calls for a stop (not just a demotion). */
  readonly mustStopIfFailed: boolean;
  /** A failure of it was ignored (`on-fail=ignore`). */
  readonly hasIgnoredFailure: boolean;
  /** Nodes where it is blocked instead of the node being fenced, because its failure comes from the configuration. */
  readonly withheldFencing?: readonly { readonly node: Node; readonly reason: string }[];
  /** `target-role` says Stopped, or Unpromoted for a promotable one. */
  readonly isDisabled: boolean;

  readonly role: InstanceRole;
  /** From `target-role`, or what a failure demands; `Unknown`: as placement decides. */
  readonly wantedRole: InstanceRole;
  /** Where it is, or may be, active; more than one only if something went wrong (or it is migrating). */
  readonly activeNodes: readonly Node[];
  /** Where its state is known, and needs no probe. */
  readonly probedNodes: SomeNodes<Node>;
  /** Nodes it may run on, before constraints; a node that is absent is not allowed. Shared between instances: do not change. */
  readonly allowed: ReadonlyMap<Node, AllowedNode>;
  /** Only where a location constraint says so is it probed (instances inside bundles). */
  readonly hasExclusiveProbes: boolean;
}

/** What has been worked out of parameters that are the same on every node. All instances of one configured resource share it. */
export interface ParameterMemo {
  parameters: ReadonlyMap<string, string> | undefined;
  readonly comparisons: { readonly record: OperationRecord; readonly comparison: DigestComparison }[];
}

/** `reload`: changed, but no change needs a restart; `unknown`: the history has no digest. */
export type DigestComparison = 'same' | 'reload' | 'restart' | 'unknown';

/** One thing that an agent runs. */
export interface PrimitiveInstance extends InstanceCommon {
  readonly kind: 'primitive';
  readonly agent: AgentName;
  /** Configured operations, the template's included. */
  readonly operations: readonly OperationConfig[];
  /** Values that are no numbers count as 0. */
  readonly utilization: ReadonlyMap<string, number>;
  readonly isFenceDevice: boolean;
  /** The connection to a remote or guest node. */
  readonly isConnection: boolean;
  /** A connection that may itself run on a remote node (a bundle's). */
  readonly allowsNestedRemote: boolean;
  /** The implied container of a bundle's replica. */
  readonly isReplicaContainer: boolean;
  /** Removed from the configuration, and its history says that it was inside another resource. */
  readonly isRemovedLaunched: boolean;
  /** The resource that this one runs inside: a guest's virtual machine, a replica's container. */
  readonly launcher?: PrimitiveInstance | undefined;
  readonly launched: readonly PrimitiveInstance[];
  /** An operation that has been started and not finished: `start`, `stop`, `migrate_to`, … */
  readonly pending?: { readonly operation: string; readonly node: Node } | undefined;
  readonly hasPendingStart: boolean;
  /** `shutdown-lock`: it stays stopped until this node is back, or the lock expires. */
  readonly lock?: { readonly node: Node; readonly since: number } | undefined;
  /** A live migration that has left the source and not arrived at the target. */
  readonly partialMigration?: { readonly source: Node; readonly target: Node } | undefined;
  /** Nodes where it must be stopped because a migration succeeded elsewhere. */
  readonly danglingSources: readonly Node[];
  /** What ran on each node with a history of it; see `historyOn`. */
  readonly histories: readonly ReadHistory<Node>[];
  /** Its newest failure on each node, if it has not been cleared. */
  readonly lastFailures: ReadonlyMap<Node, HistoryEntry>;
}

/** Primitives on one node, in order. */
export interface GroupInstance extends InstanceCommon {
  readonly kind: 'group';
  readonly children: readonly PrimitiveInstance[];
  /** Started in order; false only by the deprecated meta attribute `ordered`. */
  readonly isOrdered: boolean;
  /** On one node; false only by the deprecated meta attribute `collocated`. */
  readonly isColocated: boolean;
}

export interface CloneInstance extends InstanceCommon {
  readonly kind: 'clone';
  /** The instances; those beyond `max` are removed ones. */
  readonly children: readonly (PrimitiveInstance | GroupInstance)[];
  readonly max: number;
  readonly nodeMax: number;
  /** 0 unless promotable. */
  readonly promotedMax: number;
  readonly promotedNodeMax: number;
  /** `clone-min`: others that depend on it may start with so many; 0: all. */
  readonly min: number;
  readonly isOrdered: boolean;
  readonly isInterleaved: boolean;
}

/** One container with its address, its connection, and the primitive inside. */
export interface Replica {
  readonly number: number;
  readonly ipAddress?: string;
  readonly ip?: PrimitiveInstance;
  readonly container: PrimitiveInstance;
  readonly remote?: PrimitiveInstance;
  readonly child?: PrimitiveInstance;
  /** The guest node inside the container. */
  readonly node?: Node;
}

export interface BundleInstance extends InstanceCommon {
  readonly kind: 'bundle';
  /** All implied resources and the inner clone, in the order of their creation. */
  readonly children: readonly Instance[];
  readonly max: number;
  readonly perHost: number;
  readonly promotedMax: number;
  readonly replicas: readonly Replica[];
  /** The clone of the primitive inside. */
  readonly child?: CloneInstance;
}

export type Instance = PrimitiveInstance | GroupInstance | CloneInstance | BundleInstance;

/** The outermost resource it belongs to; with `includeBundle` false it stops below a bundle. */
export function topOf(instance: Instance, includeBundle: boolean): Instance {
  let top = instance;
  while (top.parent !== undefined && (includeBundle || top.parent.kind !== 'bundle')) top = top.parent;
  return top;
}

/** Part of a bundle, or the bundle itself. */
export const isBundled = (instance: Instance): boolean => topOf(instance, true).kind === 'bundle';

/** The replica whose container or connection it is. */
export const replicaOf = (instance: Instance): Replica | undefined =>
  instance.parent?.kind === 'bundle'
    ? instance.parent.replicas.find(({ container, remote }) => container === instance || remote === instance)
    : undefined;

/** By its `target-role`. What `isDisabled` may also be only kept unpromoted. */
export const isToBeStopped = ({ meta }: Instance): boolean => metaAttribute(meta, 'target-role') === 'Stopped';
