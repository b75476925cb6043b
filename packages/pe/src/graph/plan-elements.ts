/**
 * The elements of an action plan. A *subject* is a resource or instance whose actions are being drafted. A *draft* is
 * an action not yet known to be required and runnable. A *link* orders two drafts. The types share a file because they
 * refer to each other; their functions are in `subject.ts`, `draft.ts` and `order-flags.ts`.
 *
 * Every field is initialized at creation, because there are many of these objects and V8 is fastest when they share one
 * shape.
 */
import type { Instance, Node, Replica } from '../cluster-state/nodes-and-instances.ts';

/**
 * The action stage's view of an `Instance`: its state, its placement and what drafting has found. Indexed by
 * `Instance.index`.
 */
export interface Subject {
  readonly of: Instance;
  readonly id: string;
  readonly kind: Instance['kind'];
  readonly parent: Subject | undefined;
  /** Group members, clone instances, or a bundle's implicit resources. */
  readonly children: readonly Subject[];
  readonly replicas: readonly ReplicaSubject[];
  /** The resource that this one runs inside (`launcher`), and those that run inside this one (`launched`). */
  readonly launcher: Subject | undefined;
  readonly launched: readonly Subject[];
  /** The outermost ancestor below any bundle: a bundled instance's clone, not its bundle. */
  readonly top: Subject;
  /** The bundle that contains this resource. */
  readonly bundle: Subject | undefined;

  readonly isManaged: boolean;
  readonly isBlocked: boolean;
  readonly role: number;
  /** A partial live migration that will be completed. */
  migration: { readonly source: Node; readonly target: Node } | undefined;

  nextRole: number;
  assigned: Node | undefined;
  isFailed: boolean;
  mustStopIfFailed: boolean;
  /** A start is pending, or a restart is needed in any case. */
  hasPendingStart: boolean;
  isReloading: boolean;
  isRestarting: boolean;
  /** The resource is multiply active and is stopped on every node except its assigned one. */
  stopsUnexpected: boolean;

  /** Incremented when a descendant is unassigned. Invalidates the cached index of instances by node. */
  placesVersion: number;
  /** Incremented when a descendant's actions change. Invalidates the flags derived from them. */
  version: number;
  /** The resource's actions by key (`start_0`), in creation order. */
  readonly drafts: Map<string, ActionDraft[]>;
  /** The reason for `nextRole`, if placement did not choose it. */
  roleReason: string | undefined;
}

export interface ReplicaSubject {
  readonly of: Replica;
  readonly ip?: Subject;
  readonly container: Subject;
  readonly remote?: Subject;
  readonly child?: Subject;
  readonly node?: Node;
}

export interface ActionDraft {
  /** Position in `ActionPlan.drafts`, which is in creation order. */
  readonly id: number;
  /** Undefined for fencing, shutdowns and pseudo-actions that belong to no resource. */
  readonly subject: Subject | undefined;
  /** `start_0`, `monitor_10000`, `pre_notify_start_0`. For a draft without a subject, the complete action key. */
  readonly key: string;
  /** `start`, `monitor`, `notify`, `stonith`, …, or `cancel` if a recurring operation is cancelled. */
  operation: string;
  /** The operation at creation. A recurring operation that becomes a `cancel` keeps its original configuration. */
  readonly originalOperation: string;
  readonly intervalMs: number;
  /** The recurring operation that a `cancel` cancels. */
  cancels: string | undefined;
  node: Node | undefined;
  /** `Flag` bits. */
  flags: number;
  /** The prerequisite of a start or promotion, from the resource's `requires` setting. */
  needs: 'nothing' | 'quorum' | 'fencing';
  priority: number;
  /** How many `minRunnable` predecessors must be runnable; 0 if they are not counted. */
  requiredBefore: number;
  /** Additional meta attributes, such as the details of a notification, migration or cancellation. */
  extra: ReadonlyMap<string, string>;
  /** The expected exit code if it is not 0: for probes, and for monitors of the promoted or stopped role. */
  expectedExitCode: number | undefined;
  /** The fencing action: `reboot`, `off` or `on`. */
  readonly fencing: string | undefined;
  reason: string | undefined;
  /** The draft is in the work list of `settle`. */
  isQueued: boolean;
  /** Results of `flagsOf` by node, valid while the subject has this version. */
  memo: { readonly version: number; readonly byNode: Map<Node | undefined, number> } | undefined;
  readonly before: Link[];
  readonly after: Link[];
}

/** An ordering between two actions, with its `OrderFlag` bits. */
export interface Link {
  readonly first: ActionDraft;
  readonly then: ActionDraft;
  /** The flags that the link was created with. */
  readonly orderFlags: number;
  /** The flags that still apply. Settling clears those that turn out not to. */
  active: number;
}
