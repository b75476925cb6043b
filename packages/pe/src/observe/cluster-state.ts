/** The result of the observation stage: which nodes and resource instances exist, and what state they are in. */
import type {
  AgentName,
  PolicyInput,
  NodeState,
  OperationRecord,
  ResourceHistory,
  RuleContext,
  StatelessOnlyCause,
} from '@systole/cib';
import type {
  CloneSettings,
  ConfiguredOperation,
  Definition,
  GroupSettings,
  Message,
  PrimitiveDefinition,
  Settings,
} from '../configuration/definition.ts';
import type { Options } from '../configuration/options.ts';
import type { Cause } from './cause.ts';

export type { Message };

export interface ClusterState {
  readonly cib: PolicyInput;
  /** Seconds since the Unix epoch. */
  readonly now: number;
  readonly nowMs: number;
  readonly ruleContext: RuleContext;
  readonly options: Options;
  readonly hasQuorum: boolean;
  /** Members, remote nodes and guest nodes in natural order (`n2` before `n10`). `nodes[i].index` is `i`. */
  readonly nodes: readonly Node[];
  readonly nodeByName: ReadonlyMap<string, Node>;
  readonly nodeById: ReadonlyMap<string, Node>;
  /** Parents precede their children. `instances[i].index` is `i`. */
  readonly instances: readonly Instance[];
  readonly primitives: readonly PrimitiveInstance[];
  /** The top-level resources by descending priority, then in configuration order. Removed resources come last. */
  readonly roots: readonly Instance[];
  readonly instanceById: ReadonlyMap<string, Instance>;
  readonly instancesByConfigId: ReadonlyMap<string, readonly Instance[]>;
  /** The tickets in the status section. An expired ticket is not granted. */
  readonly tickets: ReadonlyMap<string, Ticket>;
  /** The failures to display. */
  readonly failedOperations: readonly FailedOperation[];
  /** The earliest time at which the same CIB gives another state. */
  readonly recheck: Recheck | undefined;
  readonly messages: readonly Message[];
}

export interface Recheck {
  /** Seconds since the Unix epoch. */
  readonly at: number;
  readonly reason: string;
}

export interface Ticket {
  readonly id: string;
  readonly isGranted: boolean;
  readonly isStandby: boolean;
  /** Seconds since the Unix epoch. */
  readonly lastGranted?: number;
}

export interface FailedOperation {
  readonly instance: PrimitiveInstance;
  readonly node: Node;
  readonly record: OperationRecord;
}

/** How often one operation of a resource has failed on a node. */
export interface FailCount {
  readonly operation: string;
  readonly intervalMs: number;
  readonly count: number;
  /** Seconds since the Unix epoch; 0 if unknown. */
  readonly lastFailure: number;
}

export interface Node {
  readonly index: number;
  readonly id: string;
  readonly name: string;
  readonly kind: 'member' | 'remote' | 'guest';
  readonly isDc: boolean;
  /** The node's entry in the status section. */
  readonly status: NodeState | undefined;
  /** Why the cluster does not connect to this remote or guest node. */
  readonly whyUnsupported: string | undefined;
  /** A remote or guest node is online while its connection is active. */
  readonly isOnline: boolean;
  /** The node is still joining. */
  readonly isPending: boolean;
  /**
   * Nothing that the node runs can be trusted or stopped until it is fenced. An unclean node may be online.
   * A disconnected remote node is spared if it can be reconnected, unless it `needsRecovery`.
   */
  readonly isUnclean: boolean;
  /** Why the node is unclean. */
  readonly uncleanReason: Cause | undefined;
  /** Whether this partition could fence the node, whether or not that is needed. Guests: see `needsRecovery`. */
  readonly isFenceable: boolean;
  /** A guest or remote node that must be reset: by restarting its launcher, or by fencing it and reconnecting. */
  readonly needsRecovery: boolean;
  /** Also true while the node is pending. */
  readonly isStandby: boolean;
  readonly isStandbyByFailure: boolean;
  readonly isMaintenance: boolean;
  /** The maintenance state that a remote node was last sent. */
  readonly wasInMaintenance: boolean;
  /** The node has requested a shutdown, or its connection is going to be stopped. */
  readonly isShutdown: boolean;
  /** Why the node may run only stateless resources. */
  readonly statelessOnly: StatelessOnlyCause | undefined;
  readonly isExpectedUp: boolean;
  /** False for a remote node with `resource-discovery-enabled=false`. */
  readonly allowsProbes: boolean;
  /** The score in the node's definition. */
  readonly score: number;
  /** Permanent, transient and built-in attributes. */
  readonly attributes: ReadonlyMap<string, string>;
  readonly utilization: ReadonlyMap<string, number>;
  /** The sum of the health attributes and `node-health-base`; 0 without a health strategy. */
  readonly healthScore: number;
  readonly health: 'yellow' | 'red' | undefined;
  /** By the resource name in the attribute. Includes expired failures. */
  readonly failures: ReadonlyMap<string, readonly FailCount[]>;
  readonly connection: PrimitiveInstance | undefined;
  readonly running: readonly PrimitiveInstance[];
}

export type InstanceRole = 'Unknown' | 'Stopped' | 'Started' | 'Unpromoted' | 'Promoted';
export type ActiveRole = 'Started' | 'Unpromoted' | 'Promoted';

/**
 * What a failure requires. `reconnect` is for connections, `restart-container` for whatever has a launcher, and `resume` for a stop that a
 * working program has refused.
 */
export type Response =
  | 'ignore'
  | 'resume'
  | 'demote'
  | 'restart'
  | 'reconnect'
  | 'restart-container'
  | 'migrate'
  | 'block'
  | 'stop'
  | 'standby'
  | 'fence';

export interface Failure {
  readonly response: Response;
  /** The failed operation. Absent if the copy fails because of something else, such as its guest node. */
  readonly record: OperationRecord | undefined;
  readonly reason: Cause;
  /** Why the response is `block` instead of `fence`, if fencing would only spread a configuration error, or destroy data. */
  readonly whyNotFenced?: string;
  /** Nothing is wrong with this copy. It is restarted to recover a resource inside it. */
  readonly isHealthy?: true;
}

export interface RecordedFailure extends Failure {
  readonly record: OperationRecord;
}

/** An instance that is, or may be, active on a node. */
export interface Copy {
  readonly node: Node;
  /** Never `Started` in a promotable clone. */
  readonly role: ActiveRole;
  /** A failure that has not been recovered from. Never one with the response `ignore`. */
  readonly failure: Failure | undefined;
  /** The non-recurring operation in flight. */
  readonly pending: OperationRecord | undefined;
}

export interface History {
  readonly node: Node;
  readonly source: ResourceHistory;
  readonly observation: Observation;
}

/** What one node's history says about a resource. */
export interface Observation {
  readonly role: InstanceRole;
  /** Some result says what state the resource is in, so that no probe is needed. */
  readonly isKnown: boolean;
  /** The most severe failure whose response is outstanding. Some responses outlast a stop. */
  readonly failure: Failure | undefined;
  /** All failures that have not expired, oldest first, including those that have been recovered from. */
  readonly failures: readonly RecordedFailure[];
  /** Results that are shown to the operator but need no recovery. */
  readonly warnings: readonly OperationRecord[];
  readonly expired: readonly OperationRecord[];
  /** The records that describe the present state: the latest start, stop or probe, and all since. */
  readonly current: readonly OperationRecord[];
  /** Every operation in flight, including probes and monitors. */
  readonly pending: readonly OperationRecord[];
  /** Why the fail count on this node is due to be cleared. */
  readonly clearReason: string | undefined;
  /** The resource is halfway through a live migration to this node. */
  readonly migratesTo?: Node;
  /** A live migration has sent the resource here, and the node has not confirmed that. */
  readonly isArriving?: true;
  /** A live migration has left something here that a stop must remove. */
  readonly isLeftover?: true;
}

/** A node that an instance must avoid because of its history. Without a node, it may run nowhere. */
export interface Ban {
  readonly node: Node | undefined;
  readonly reason: Cause;
}

/** The failures of a self-healing resource on a node, if they need no operator. Times are in seconds since the Unix epoch. */
export interface FailureBackoff {
  readonly node: Node;
  readonly count: number;
  readonly failedAt: number;
  /** Restarting in place has not helped, or cannot help. */
  readonly isExhausted: boolean;
  /** The node is exhausted, and no retry is running on it, or only an unhealthy one. */
  readonly excludesNode: boolean;
  /** A copy is running on the node, but its health check has not passed since its start. */
  readonly isUnhealthy: boolean;
  /** The last failure left such a copy, which has been stopped since. */
  readonly wasUnhealthy: boolean;
  /** When a monitor last failed on the node, or 0. The resource was working until then. */
  readonly workedUntil: number;
  /** When a promotion last failed on the node, or 0. */
  readonly promotionFailedAt: number;
  /** Only the note that prevents a failback is left. */
  readonly isForgotten: boolean;
  /** There is a fail count or a failure record that the DC can clear. */
  readonly isClearable: boolean;
  readonly retryAt: number;
  /** Infinite while the resource is not running. */
  readonly forgetAt: number;
}

interface CommonInstance extends Settings {
  readonly index: number;
  /** `web`, or `web:0` in a clone. */
  readonly id: string;
  readonly configId: string;
  /** The instance number, in a clone. */
  readonly number: number | undefined;
  readonly definition: Definition;
  readonly parent: GroupInstance | CloneInstance | BundleInstance | undefined;
  /** The instance is in the history, but it is no longer configured, or exceeds the limits of its clone. */
  readonly isRemoved: boolean;
  /** Unlike the setting, also false if the instance is blocked or is active on a node in maintenance. */
  readonly isManaged: boolean;
  /** No action may touch the instance until an operator intervenes. */
  readonly isBlocked: boolean;
  readonly isFailed: boolean;
  readonly hasIgnoredFailure: boolean;
  /** `target-role` limits the instance. */
  readonly isDisabled: boolean;
  /** The highest role of any copy. */
  readonly role: InstanceRole;
  /** Where the instance, or any part of it, is or may be active. */
  readonly activeNodes: readonly Node[];
  /** A ban applies to the instance's descendants too. */
  readonly bans: readonly Ban[];
}

export interface PrimitiveInstance extends CommonInstance {
  readonly kind: 'primitive';
  readonly definition: PrimitiveDefinition;
  readonly children: readonly never[];
  readonly agent: AgentName;
  readonly operations: readonly ConfiguredOperation[];
  readonly utilization: ReadonlyMap<string, number>;
  readonly isFenceDevice: boolean;
  readonly isConnection: boolean;
  /** The name under which operations are executed and recorded. */
  readonly historyId: string;
  /** The virtual machine or container in which the instance lives, and the reverse relation. */
  readonly launcher: PrimitiveInstance | undefined;
  readonly launched: readonly PrimitiveInstance[];
  /** The instance is the machine of a guest node, or is configured to become it. */
  readonly hostsGuest: boolean;
  /** For a connection, the node that it connects. */
  readonly connectedNode: Node | undefined;
  /** The bundle replica of which the instance is a part. */
  readonly replica: Replica | undefined;
  /** In the same order as `activeNodes`. */
  readonly copies: readonly Copy[];
  readonly histories: readonly History[];
  /** Where the state is known, so that no probe is needed. The instances of an anonymous clone share this knowledge. */
  readonly probedNodes: ReadonlySet<Node>;
  /** It has refused to stop, or a later member of its group has. It stays on its node, and may still change its role. */
  readonly cannotStop: boolean;
  /** The highest role that failures allow, as with `on-fail=stop`. */
  readonly roleLimit: { readonly role: 'Stopped' | 'Unpromoted'; readonly reason: Cause } | undefined;
  /** `migrate_to` has succeeded and `migrate_from` has not finished. Both nodes have a copy. */
  readonly migration: { readonly source: Node; readonly target: Node } | undefined;
  /** Sources of completed migrations that still need their stop. They have no copy. */
  readonly leftovers: readonly Node[];
  /** An operation in flight, other than a probe. */
  readonly pending: { readonly operation: string; readonly node: Node } | undefined;
  /** The recorded shutdown lock or, while the instance's node is shutting down, the one to record. */
  readonly lock: { readonly node: Node; readonly since: number } | undefined;
  /** The fail count that `migration-threshold` applies to, for the nodes where it is not 0. */
  readonly failCounts: ReadonlyMap<Node, number>;
  /** On these nodes, self-healing decides instead of `failCounts` and `bans`. Anonymous instances share them. */
  readonly backoffs: ReadonlyMap<Node, FailureBackoff>;
  /** The latest failure on each node that is neither expired nor ignored, even if it has been recovered from. */
  readonly lastFailures: ReadonlyMap<Node, OperationRecord>;
  /** Where the instance is blocked because fencing the node would only spread a configuration error. */
  readonly withheldFencing: readonly { readonly node: Node; readonly reason: string }[];
}

export interface GroupInstance extends CommonInstance, GroupSettings {
  readonly kind: 'group';
  readonly children: readonly PrimitiveInstance[];
}

export interface CloneInstance extends CommonInstance, CloneSettings {
  readonly kind: 'clone';
  /** `max` instances, followed by the removed ones. */
  readonly children: readonly (PrimitiveInstance | GroupInstance)[];
}

export interface BundleInstance extends CommonInstance {
  readonly kind: 'bundle';
  /** The address, container and connection of each replica, and then `child`. */
  readonly children: readonly (PrimitiveInstance | CloneInstance)[];
  readonly max: number;
  readonly nodeMax: number;
  readonly replicas: readonly Replica[];
  /** The clone of the bundled primitive. */
  readonly child: CloneInstance | undefined;
}

export interface Replica {
  readonly number: number;
  readonly ipAddress: string | undefined;
  readonly ip: PrimitiveInstance | undefined;
  readonly container: PrimitiveInstance;
  /** The connection to `node`, the guest node in the container, on which `child` runs. */
  readonly remote: PrimitiveInstance | undefined;
  readonly child: PrimitiveInstance | undefined;
  readonly node: Node | undefined;
}

export type Instance = PrimitiveInstance | GroupInstance | CloneInstance | BundleInstance;

const ranks: Readonly<Record<InstanceRole, number>> = {
  Unknown: 0,
  Stopped: 1,
  Started: 2,
  Unpromoted: 3,
  Promoted: 4,
};

export const rank = (role: InstanceRole): number => ranks[role];

export const isActiveRole = (role: InstanceRole): role is ActiveRole => role !== 'Unknown' && role !== 'Stopped';

export const isPrimitive = (instance: Instance): instance is PrimitiveInstance => instance.kind === 'primitive';

export const isToBeStopped = ({ targetRole }: Instance): boolean => targetRole === 'Stopped';

export const isReplicated = ({ kind }: Instance): boolean => kind === 'clone' || kind === 'bundle';

/** A replica's address is not part of the service, so the bundle's dependencies do not apply to it. */
export const isReplicaAddress = (instance: PrimitiveInstance): boolean => instance.replica?.ip === instance;

/** The instance, followed by the group, clone and bundle that contain it. */
export function lineage(instance: Instance): readonly Instance[] {
  const found = [instance];
  for (let outer = instance.parent; outer !== undefined; outer = outer.parent) found.push(outer);
  return found;
}

/** The outermost ancestor. Unless `includesBundle` is set, the search ends below a bundle. */
export function topOf(instance: Instance, includesBundle: boolean): Instance {
  let top = instance;
  while (top.parent !== undefined && (includesBundle || top.parent.kind !== 'bundle')) top = top.parent;
  return top;
}

/** The instance itself if it is a primitive, otherwise all primitives in it. */
export const primitivesOf = (instance: Instance): readonly PrimitiveInstance[] =>
  instance.kind === 'primitive' ? [instance] : instance.children.flatMap(primitivesOf);

/** The clone that contains the instance. */
export function cloneOf({ parent }: Instance): CloneInstance | undefined {
  const outer = parent?.kind === 'group' ? parent.parent : parent;
  return outer?.kind === 'clone' ? outer : undefined;
}

/** An object whose fields the observation stage is still filling in. */
export type Draft<Type> = { -readonly [Key in keyof Type]: Type[Key] };

/** Most lists are empty, and large clusters have hundreds of thousands of them. */
export const none: readonly never[] = [];

/** The one node that stands for a resource that may be active on several. */
export function currentNode(instance: Instance): Node | undefined {
  if (instance.kind === 'primitive' && instance.migration !== undefined) return instance.migration.source;
  const { activeNodes, requires } = instance;
  const ignoresLost = requires === 'nothing' || requires === 'quorum';
  return activeNodes.find((node) => ignoresLost && node.isOnline && !node.isUnclean) ?? activeNodes[0];
}
