/**
 * Mutable nodes and instances, used while the CIB is read. The reader fills them in passes: first the configuration,
 * then each node's history, because a remote node's history can be read only once the state of its connection is known.
 * It then exposes them as the immutable types of `cluster-state/nodes-and-instances.ts`.
 */
import type { Cib, OperationRecord, RuleContext } from '@systole/cib';
import type { Options } from '../config/options.ts';
import type { Message, Recheck, Ticket } from '../cluster-state/cluster-state.ts';
import type { ActiveRecurring, Demand, FailedOperation, PostponedCheck, ReadScore } from '../cluster-state/demand.ts';
import type { HistoryEntry, ReadHistory } from '../cluster-state/history.ts';
import type {
  FailureRecord,
  Node,
  AllowedNode,
  BundleInstance,
  CloneInstance,
  GroupInstance,
  PrimitiveInstance,
  Replica,
} from '../cluster-state/nodes-and-instances.ts';
import type { NodeList } from '../cluster-state/node-list.ts';
import type { RecordedHistory } from '../cluster-state/recorded-history.ts';

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

/** A mutable copy of `T` without the fields `K`, which are redeclared with draft types. */
type MutableWithout<T, K extends string> = Mutable<Omit<T, K>>;

export interface DraftNode extends MutableWithout<
  Node,
  'connection' | 'running' | 'attributes' | 'utilization' | 'failures'
> {
  connection?: DraftPrimitive;
  running: DraftPrimitive[];
  attributes: Map<string, string>;
  utilization: Map<string, number>;
  failures: ReadonlyMap<string, readonly FailureRecord[]>;
  /** The node's history has been read. */
  isRead: boolean;
  /**
   * For a remote or guest node, the state recorded in its status entry, before its connection's history is read.
   * Undefined if there is none.
   */
  recorded: 'connected' | 'lost' | 'down' | undefined;
}

type Links = 'parent' | 'children' | 'meta' | 'activeNodes' | 'probedNodes' | 'allowed';

interface DraftLinks {
  parent?: DraftInstance | undefined;
  meta: Map<string, string>;
  activeNodes: DraftNode[];
  probedNodes: NodeList<DraftNode>;
  /** Shared with other instances until `ownAllowed` copies it. */
  allowed: Map<DraftNode, AllowedNode>;
}

export interface DraftPrimitive
  extends
    MutableWithout<
      PrimitiveInstance,
      | Links
      | 'launcher'
      | 'launched'
      | 'pending'
      | 'lock'
      | 'partialMigration'
      | 'danglingSources'
      | 'histories'
      | 'lastFailures'
    >,
    DraftLinks {
  children: DraftInstance[];
  launcher?: DraftPrimitive | undefined;
  launched: DraftPrimitive[];
  pending?: { readonly operation: string; readonly node: DraftNode } | undefined;
  lock?: { readonly node: DraftNode; readonly since: number } | undefined;
  partialMigration?: { readonly source: DraftNode; readonly target: DraftNode } | undefined;
  danglingSources: DraftNode[];
  histories: ReadHistory<DraftNode>[];
  lastFailures: Map<DraftNode, HistoryEntry>;
}

export interface DraftGroup extends MutableWithout<GroupInstance, Links>, DraftLinks {
  children: DraftPrimitive[];
}

export interface DraftClone extends MutableWithout<CloneInstance, Links>, DraftLinks {
  children: (DraftPrimitive | DraftGroup)[];
  /** Number of instances created so far. */
  made: number;
}

export interface DraftReplica extends MutableWithout<Replica, 'ip' | 'container' | 'remote' | 'child' | 'node'> {
  ip?: DraftPrimitive;
  container: DraftPrimitive;
  remote?: DraftPrimitive;
  child?: DraftPrimitive;
  node?: DraftNode;
}

export interface DraftBundle extends MutableWithout<BundleInstance, Links | 'replicas' | 'child'>, DraftLinks {
  children: DraftInstance[];
  replicas: DraftReplica[];
  child?: DraftClone;
}

export type DraftInstance = DraftPrimitive | DraftGroup | DraftClone | DraftBundle;

/** The state accumulated while the CIB is read. */
export interface Reader {
  readonly cib: Cib;
  /** Seconds since the Unix epoch. */
  readonly now: number;
  readonly ruleContext: RuleContext;
  /**
   * The configured options, except that a removed fence device still counts as a device, because its last fencing may
   * need to be completed.
   */
  options: Options;
  readonly hasQuorum: boolean;
  readonly nodes: DraftNode[];
  /** Nodes by lower-case name and by lower-case id. */
  readonly nodeByName: Map<string, DraftNode>;
  readonly nodeById: Map<string, DraftNode>;
  readonly roots: DraftInstance[];
  readonly instanceById: Map<string, DraftInstance>;
  readonly recorded: RecordedHistory;
  readonly tickets: Map<string, Ticket>;
  readonly templateUsers: Map<string, string[]>;
  readonly demands: Demand[];
  /** The index in `demands` of each stop demand, by instance and node. */
  readonly stops: Map<DraftPrimitive, Map<DraftNode, number>>;
  readonly activeRecurring: ActiveRecurring[];
  readonly failedOperations: FailedOperation[];
  /** Keys of the failed operations already recorded for each node. */
  readonly failedKeys: Map<DraftNode, Set<string>>;
  readonly postponedChecks: PostponedCheck[];
  readonly rescheduled: Set<OperationRecord>;
  /** Removed resources whose name now belongs to another instance, by that name. */
  readonly displaced: Map<string, DraftPrimitive>;
  readonly readScores: ReadScore[];
  /** Bundle containers whose connection has failed. They are stopped once their node is known. */
  readonly containersToStop: DraftPrimitive[];
  readonly messages: Message[];
  /** The allowed-nodes table shared by new instances. `withOwnAllowed` lists the instances that have their own copy. */
  commonAllowed?: Map<DraftNode, AllowedNode>;
  readonly withOwnAllowed: Set<DraftInstance>;
  readonly settings: Map<object, unknown>;
  recheck?: Recheck;
}

export const findNode = (reader: Reader, name: string | undefined): DraftNode | undefined =>
  name === undefined ? undefined : reader.nodeByName.get(name.toLowerCase());

export function noteRecheck(reader: Reader, at: number, reason: string): void {
  if (at > reader.now && (reader.recheck === undefined || at < reader.recheck.at)) reader.recheck = { at, reason };
}

/** The outermost ancestor. If `includeBundle` is false, the search stops below a bundle. */
export function topDraft(instance: DraftInstance, includeBundle: boolean): DraftInstance {
  let top = instance;
  while (top.parent !== undefined && (includeBundle || top.parent.kind !== 'bundle')) top = top.parent;
  return top;
}

export const isBundledDraft = (instance: DraftInstance): boolean => topDraft(instance, true).kind === 'bundle';
export const isGuest = (node: DraftNode): boolean => node.kind !== 'member' && node.connection?.launcher !== undefined;
/** Whether the node is a remote node, as opposed to a member or a guest. */
export const isRemote = (node: DraftNode): boolean => node.kind !== 'member' && node.connection?.launcher === undefined;

/** The instance and all its descendants, parents first. */
export function withDescendants(instance: DraftInstance, into: DraftInstance[] = []): readonly DraftInstance[] {
  into.push(instance);
  for (const child of instance.children) withDescendants(child, into);
  return into;
}
