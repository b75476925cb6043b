/** The immutable result of placement: a node and role for each instance, with the scores behind the choice. */
import type { ColocationRule } from '../constraints/constraint.ts';
import type { Discovery, Instance, InstanceRole, Node } from '../cluster-state/nodes-and-instances.ts';
import type { Message } from '../cluster-state/cluster-state.ts';
import type { Recheck } from '../cluster-state/cluster-state.ts';

export interface Placement {
  /** Indexed by `instance.index`. Only primitives have their own node. */
  readonly places: readonly Place[];
  /** The state of each node once remote connections are placed, indexed by `node.index`. */
  readonly nodes: readonly PlacedNode[];
  /** Resources in the order in which they were placed. */
  readonly order: readonly Instance[];
  /** Implicit colocations, such as those between group members or between an IP address and its container. */
  readonly impliedColocations: readonly ColocationRule[];
  /** Fencing required by a lost ticket, or by a guest node that will not be reconnected. */
  readonly fencing: readonly { readonly node: Node; readonly reason: string }[];
  /** Each resource's scores just before it was placed. The conformance suite compares them at level C. */
  readonly scores: readonly ScoreRow[];
  /** The source of each score; empty unless explanations are enabled. */
  readonly contributions: readonly Contribution[];
  readonly messages: readonly Message[];
  readonly recheck?: Recheck;
}

export interface Place {
  readonly instance: Instance;
  /** The assigned node; undefined if the resource is unassigned or is not a primitive. */
  readonly node: Node | undefined;
  /** `Unknown` if the role follows from the node alone: started if assigned, stopped otherwise. */
  readonly nextRole: InstanceRole;
  /**
   * The current role from the cluster state, except that instances of promotable clones are `Unpromoted` rather than
   * `Started`.
   */
  readonly role: InstanceRole;
  readonly isManaged: boolean;
  readonly isBlocked: boolean;
  /** The priority of the resource's actions: the configured one plus the contributions of role colocations. */
  readonly priority: number;
  /** The resource is probed only where a location constraint enables it. */
  readonly hasExclusiveProbes: boolean;
  /** The children. A clone's instances are in placement order, promoted instances first. */
  readonly children: readonly Instance[];
  /** Scores by `node.index`; undefined where the resource is not allowed. */
  readonly allowed: readonly (AllowedScore | undefined)[];
  /** One entry of `allowed`, without building the array. Probing calls this for every instance on every node. */
  allowedOn(node: Node): AllowedScore | undefined;
  /** The nodes that were allowed when placement began. `allowed` can gain further, banned nodes during placement. */
  readonly candidates: readonly Node[];
  /** The final promotion score of an instance of a promotable clone. */
  readonly promotionScore: number | undefined;
  /** Shutdown lock: the resource stays stopped until this node returns from a clean shutdown. */
  readonly lock: { readonly node: Node; readonly since: number } | undefined;
}

export interface AllowedScore {
  readonly score: number;
  readonly discovery: Discovery;
}

export interface PlacedNode {
  readonly node: Node;
  readonly isOnline: boolean;
  readonly isShutdown: boolean;
  readonly isUnclean: boolean;
  /** Online, clean, not shutting down, and not in standby or maintenance. */
  readonly isAvailable: boolean;
  /** Remaining capacity by utilization attribute. */
  readonly free: ReadonlyMap<string, number>;
}

export type Stage = 'primitive' | 'group' | 'clone' | 'bundle' | 'promotion';

export interface ScoreRow {
  readonly stage: Stage;
  readonly rsc: string;
  /** Absent only for the promotion score of an unassigned instance. */
  readonly node?: string;
  readonly score: number;
}

/** One contribution to a score, with its source. */
export interface Contribution {
  readonly instance: Instance;
  /** Absent if the contribution applies to all nodes. */
  readonly node?: Node;
  readonly score: number;
  readonly source: ContributionSource;
}

/** A utilization attribute for which a node has less free capacity than is needed. */
interface Lacking {
  readonly name: string;
  readonly needed: number;
  readonly free: number;
}

export const formatLacking = (lacking: readonly Lacking[]): string =>
  lacking.map(({ name, needed, free }) => `${name}: ${needed} needed, ${free} free`).join('; ');

export type ContributionSource =
  /** From the status section, such as a failed stop or an unmanaged or removed resource. */
  | { readonly type: 'status'; readonly reason: string }
  | { readonly type: 'location'; readonly constraint: string; readonly rule?: string }
  | { readonly type: 'stickiness' }
  /** The fail count on the node has reached `migration-threshold`. */
  | { readonly type: 'failures'; readonly count: number; readonly threshold: number }
  | { readonly type: 'health' }
  | { readonly type: 'ticket'; readonly ticket: string; readonly constraint: string }
  | { readonly type: 'lock' }
  | { readonly type: 'exclusiveDiscovery' }
  /** Connections and fence devices do not run on remote nodes. */
  | { readonly type: 'remote' }
  /** The node does not have enough free capacity. */
  | { readonly type: 'utilization'; readonly lacking: readonly Lacking[] }
  | { readonly type: 'targetRole' }
  /** The instance exceeds `clone-max` or `clone-node-max`. */
  | { readonly type: 'limit' }
  | { readonly type: 'promotion' }
  /** A colocation or anti-colocation with `other`. `direction` is this instance's side of the constraint. */
  | {
      readonly type: 'colocation';
      readonly constraint: string;
      readonly other: Instance;
      readonly direction: 'dependent' | 'primary';
    };
