/**
 * The node and resource instance types used by all later stages. They share a file because they refer to each other
 * (`node.running`, `instance.activeNodes`). Both are immutable once read; stages key their own values by `index`.
 *
 * An instance is a configured resource with templates and defaults applied, a copy in a clone, a part of a bundle, or a
 * removed resource that exists only in the history. Instances form a doubly linked tree. A node is configured, found in
 * the status section, or implied by a connection resource (remote and guest nodes).
 */
import { type AgentName, type AttributeSet, metaAttribute, type OperationRecord } from '@systole/cib';
import type { OperationConfig } from '../config/operations.ts';
import type { HistoryEntry, ReadHistory } from './history.ts';
import type { ReadonlyNodeSet } from './node-list.ts';

export type NodeKind =
  /** Runs the full cluster stack and votes. */
  | 'member'
  /** Reached through a connection resource (`ocf:pacemaker:remote`); fenced like a member. */
  | 'remote'
  /** Runs inside a resource (a virtual machine or a bundle's container); fenced by recovering that resource. */
  | 'guest';

export interface Node {
  /** Position in `ClusterState.nodes`, for indexing arrays and bit sets. */
  readonly index: number;
  readonly id: string;
  readonly name: string;
  readonly kind: NodeKind;
  /** Listed in the configuration's `nodes` section, so it exists even without any status. */
  readonly isConfigured: boolean;
  /**
   * Added to every resource's score on this node: the configured `score`, or -INFINITY for a bundle node and for a node
   * that is shutting down or lost.
   */
  readonly score: number;
  /** `never` for a bundle node, where only the bundled resource is probed. */
  readonly discovery: Discovery;

  /** The node has joined the cluster and could run resources. */
  readonly isOnline: boolean;
  /** The node is in the membership, but its controller has not finished joining. */
  readonly isPending: boolean;
  /** The node's state is unknown, so it must be fenced before its resources are recovered. */
  readonly isUnclean: boolean;
  readonly isStandby: boolean;
  /** In standby because an operation with `on-fail=standby` failed here. */
  readonly isStandbyByFailure: boolean;
  readonly isMaintenance: boolean;
  /** The node has requested shutdown. */
  readonly isShutdown: boolean;
  /**
   * The node has been seen since the cluster started. For a remote node, this means it may be fenced if its connection
   * is lost.
   */
  readonly isSeen: boolean;
  /** According to the status section, the node is expected to be a member. */
  readonly isExpectedUp: boolean;
  /** Resources may be probed here (`resource-discovery-enabled` of remote nodes). */
  readonly allowsProbes: boolean;
  /** A guest node whose launcher must be recovered, or a remote node that must be fenced. */
  readonly needsReset: boolean;
  /** A disconnected guest whose launcher is active on an online member. Its resources may still be running. */
  readonly isCutOff: boolean;
  /**
   * In a live cluster, a guest that has not been connected since the cluster started, so its resources are in an
   * unknown state.
   */
  readonly isUnprobed: boolean;
  /** A remote node that has been fenced since it was last connected. */
  readonly wasFenced: boolean;
  /** A remote node whose recorded status has the maintenance flag set. */
  readonly wasMaintenance: boolean;
  /** A node inside a bundle's container. */
  readonly isBundleNode: boolean;
  readonly isDc: boolean;

  /** Permanent, transient and built-in attributes (`#uname`, `#id`, `#kind`, `#site-name`, `#is_dc`). */
  readonly attributes: ReadonlyMap<string, string>;
  /** Configured capacities. Non-numeric values count as 0. */
  readonly utilization: ReadonlyMap<string, number>;
  /** The score that `node-health-strategy` derives from the node's health attributes, applied to every resource. */
  readonly healthScore: number;
  /** The worst colour among the node's health attributes; absent if all are green or none is set. */
  readonly health?: 'yellow' | 'red';

  /**
   * Sum of the priorities of the resources active on this node and on its guests. Used for `priority-fencing-delay`.
   */
  readonly priority: number;
  /** The resource that connects to a remote or guest node. */
  readonly connection?: PrimitiveInstance;
  /** Primitives active here, in the order in which their histories were read. */
  readonly running: readonly PrimitiveInstance[];
  /** Fail counts on this node by resource id, without the instance suffix. */
  readonly failures: ReadonlyMap<string, readonly FailureRecord[]>;
}

/** A pair of `fail-count-RESOURCE#OPERATION_INTERVAL` and `last-failure-…` attributes. */
export interface FailureRecord {
  /** The instance suffix in the attribute name, such as `:1`; empty if there is none. */
  readonly suffix: string;
  readonly operation: string;
  readonly intervalMs: number;
  readonly count: number;
  /** Seconds since the Unix epoch; 0 if not recorded. */
  readonly lastFailure: number;
}

/** Roles in ascending order. Compare them with `rank`, as in `rank(role) >= rank('Started')`. */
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

/** The `resource-discovery` mode, which controls whether a resource is probed on a node. */
export type Discovery = 'always' | 'never' | 'exclusive';

/** An instance's initial score and discovery mode on a node, before constraints are applied. */
export interface AllowedNode {
  readonly score: number;
  readonly discovery: Discovery;
}

interface InstanceCommon {
  /** Position in `ClusterState.instances`, for indexing arrays. Parents precede their children. */
  readonly index: number;
  /**
   * `web`, or `web:0` for a clone instance or a member of a cloned group. Not unique: a removed instance can have the
   * same id.
   */
  readonly id: string;
  /** The id in the configuration: `web`. */
  readonly configId: string;
  /** The instance's number within its clone. */
  readonly number?: number | undefined;
  /** The name used in the history, if it differs from `id` (`web` for anonymous clone instances). */
  readonly historyId?: string | undefined;
  readonly parent?: Instance | undefined;
  readonly children: readonly Instance[];
  /** Meta attributes, including inherited ones and defaults, with rules evaluated at `now`. */
  readonly meta: ReadonlyMap<string, string>;
  /**
   * The instance's own parameter sets, including its template's. `parametersOn()` evaluates them together with its
   * parents' sets.
   */
  readonly parameterSets: readonly AttributeSet[];
  readonly memo: ParameterMemo;

  readonly priority: number;
  readonly stickiness: number;
  /** `migration-threshold`: the number of failures after which the resource leaves a node; INFINITY means never. */
  readonly migrationThreshold: number;
  /** `failure-timeout`; 0 means that failures never expire. Also 0 if an operation with `on-fail=block` has failed. */
  readonly failureTimeoutMs: number;
  /** For remote connections, the delay before reconnecting; 0 means no delay. */
  readonly reconnectMs: number;
  readonly multipleActive: MultipleActivePolicy;
  readonly isCritical: boolean;
  readonly allowsMigration: boolean;
  readonly needsQuorum: boolean;
  /** The resource may be recovered from an unclean node only after that node is fenced. */
  readonly needsFencing: boolean;
  /** The resource may start only on nodes that have been unfenced. */
  readonly needsUnfencing: boolean;
  /** False for an instance of an anonymous clone. */
  readonly isUnique: boolean;
  readonly isPromotable: boolean;
  readonly hasNotify: boolean;

  /** The resource is no longer configured, or is an instance beyond `clone-max`. */
  readonly isRemoved: boolean;
  readonly isManaged: boolean;
  /** The resource, its node or the whole cluster is in maintenance. */
  readonly isMaintenance: boolean;
  /** No action may be taken on the resource until an operator intervenes. */
  readonly isBlocked: boolean;
  readonly isFailed: boolean;
  /** The resource's failure requires a stop, not just a demotion. */
  readonly mustStopIfFailed: boolean;
  /** A failure was ignored because of `on-fail=ignore`. */
  readonly hasIgnoredFailure: boolean;
  /**
   * Nodes that are not fenced for this resource's failure, because the configuration caused it. The resource is blocked
   * there instead.
   */
  readonly withheldFencing?: readonly { readonly node: Node; readonly reason: string }[];
  /** `target-role` is Stopped, or Unpromoted for a promotable resource. */
  readonly isDisabled: boolean;

  readonly role: InstanceRole;
  /** The role required by `target-role` or by a failure; `Unknown` leaves the choice to placement. */
  readonly wantedRole: InstanceRole;
  /**
   * Nodes where the resource is or may be active. There are several only during a migration or if it is multiply
   * active.
   */
  readonly activeNodes: readonly Node[];
  /** Nodes where the resource's state is known, so that no probe is needed. */
  readonly probedNodes: ReadonlyNodeSet<Node>;
  /**
   * Nodes where the resource may run, before constraints are applied. The map is shared between instances and must not
   * be modified.
   */
  readonly allowed: ReadonlyMap<Node, AllowedNode>;
  /** The resource is probed only where a location constraint enables it (instances inside bundles). */
  readonly hasExclusiveProbes: boolean;
}

/** Cached results for parameters that are the same on every node. Shared by all instances of a configured resource. */
export interface ParameterMemo {
  parameters: ReadonlyMap<string, string> | undefined;
  readonly comparisons: { readonly record: OperationRecord; readonly comparison: DigestComparison }[];
}

/** `reload`: parameters changed, but none of them requires a restart. `unknown`: the history has no digest. */
export type DigestComparison = 'same' | 'reload' | 'restart' | 'unknown';

/** A single service managed by a resource agent. */
export interface PrimitiveInstance extends InstanceCommon {
  readonly kind: 'primitive';
  readonly agent: AgentName;
  /** Configured operations, including the template's. */
  readonly operations: readonly OperationConfig[];
  /** Required capacities. Non-numeric values count as 0. */
  readonly utilization: ReadonlyMap<string, number>;
  readonly isFenceDevice: boolean;
  /** The connection to a remote or guest node. */
  readonly isConnection: boolean;
  /** A connection that may itself run on a remote node, as bundle connections can. */
  readonly allowsNestedRemote: boolean;
  /** The implicit container resource of a bundle replica. */
  readonly isReplicaContainer: boolean;
  /** A removed resource that ran inside another resource, according to its history. */
  readonly isRemovedLaunched: boolean;
  /** The resource that this one runs inside: a guest's virtual machine, a replica's container. */
  readonly launcher?: PrimitiveInstance | undefined;
  readonly launched: readonly PrimitiveInstance[];
  /** An operation in flight: `start`, `stop`, `migrate_to`, … */
  readonly pending?: { readonly operation: string; readonly node: Node } | undefined;
  readonly hasPendingStart: boolean;
  /** `shutdown-lock`: the resource stays stopped until this node returns or the lock expires. */
  readonly lock?: { readonly node: Node; readonly since: number } | undefined;
  /** A live migration that has completed on the source but not yet on the target. */
  readonly partialMigration?: { readonly source: Node; readonly target: Node } | undefined;
  /** Sources of completed migrations on which the resource has not been stopped yet. */
  readonly danglingSources: readonly Node[];
  /** The resource's operation history on each node that has one; see `historyOn`. */
  readonly histories: readonly ReadHistory<Node>[];
  /** The latest failure on each node, unless it has been cleared. */
  readonly lastFailures: ReadonlyMap<Node, HistoryEntry>;
}

/** Primitives that run on the same node and start in sequence. */
export interface GroupInstance extends InstanceCommon {
  readonly kind: 'group';
  readonly children: readonly PrimitiveInstance[];
  /** Members start in sequence. False only if the deprecated meta attribute `ordered` is. */
  readonly isOrdered: boolean;
  /** Members run on the same node. False only if the deprecated meta attribute `collocated` is. */
  readonly isColocated: boolean;
}

export interface CloneInstance extends InstanceCommon {
  readonly kind: 'clone';
  /** The instances. Any beyond `max` are marked as removed. */
  readonly children: readonly (PrimitiveInstance | GroupInstance)[];
  readonly max: number;
  readonly nodeMax: number;
  /** 0 unless promotable. */
  readonly promotedMax: number;
  readonly promotedNodeMax: number;
  /** `clone-min`: how many instances must be runnable before dependents may start; 0 means all. */
  readonly min: number;
  readonly isOrdered: boolean;
  readonly isInterleaved: boolean;
}

/** One bundle replica: a container with its IP address, its connection and the primitive inside it. */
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
  /** All implicit resources and the inner clone, in creation order. */
  readonly children: readonly Instance[];
  readonly max: number;
  readonly perHost: number;
  readonly promotedMax: number;
  readonly replicas: readonly Replica[];
  /** The clone of the bundled primitive. */
  readonly child?: CloneInstance;
}

export type Instance = PrimitiveInstance | GroupInstance | CloneInstance | BundleInstance;

/** The outermost resource that contains the instance. If `includeBundle` is false, the search stops below a bundle. */
export function topOf(instance: Instance, includeBundle: boolean): Instance {
  let top = instance;
  while (top.parent !== undefined && (includeBundle || top.parent.kind !== 'bundle')) top = top.parent;
  return top;
}

/** Whether the instance is a bundle or part of one. */
export const isBundled = (instance: Instance): boolean => topOf(instance, true).kind === 'bundle';

/** The replica that has this instance as its container or connection. */
export const replicaOf = (instance: Instance): Replica | undefined =>
  instance.parent?.kind === 'bundle'
    ? instance.parent.replicas.find(({ container, remote }) => container === instance || remote === instance)
    : undefined;

/** Whether `target-role` is Stopped. Narrower than `isDisabled`, which also covers `target-role=Unpromoted`. */
export const isToBeStopped = ({ meta }: Instance): boolean => metaAttribute(meta, 'target-role') === 'Stopped';
