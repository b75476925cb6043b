/**
 * Types for resolved constraints. Sets, tags and templates have been expanded, every reference is an instance of the
 * cluster state, and every score is a number. Later stages use only these, never the configured constraints.
 *
 * Implicit relations, such as the colocation of a group's members or of a container with its IP address, are not
 * included. The stage that needs them adds them (`placement/implied-colocations.ts`).
 */
import type { Instance, InstanceRole, Node, Discovery } from '../cluster-state/nodes-and-instances.ts';
import type { Message, Recheck } from '../cluster-state/cluster-state.ts';

/** All configured location, colocation, ordering and ticket constraints. */
export interface Constraints {
  /** In configuration order. The entries expanded from one set or pattern are consecutive. */
  readonly locations: readonly LocationRule[];
  readonly locationsOf: ReadonlyMap<Instance, readonly LocationRule[]>;
  readonly colocations: readonly ColocationRule[];
  readonly orders: readonly OrderRelation[];
  readonly gates: readonly OrderGate[];
  readonly tickets: readonly TicketRule[];
  readonly ticketsOf: ReadonlyMap<Instance, readonly TicketRule[]>;
  /** When the result of a date rule will next change. */
  readonly recheck?: Recheck;
  /** Messages about constraints that were ignored. */
  readonly messages: readonly Message[];
}

/** The node scores that one constraint gives to one resource. */
export interface LocationRule {
  /** The constraint's id, or the rule's id if the scores come from a rule. */
  readonly id: string;
  readonly constraintId: string;
  readonly resource: Instance;
  /**
   * `Promoted` applies only when instances are chosen for promotion. `Unknown` always applies; `Started` and
   * `Unpromoted` map to it.
   */
  readonly role: 'Unknown' | 'Stopped' | 'Promoted';
  readonly discovery: Discovery;
  readonly scores: readonly NodeScore[];
}

export interface NodeScore {
  readonly node: Node;
  readonly score: number;
}

/** `dependent` is placed with `primary` or, if the score is negative, away from it. */
export interface ColocationRule {
  /** The constraint's id, or the set's for a relation within a set. */
  readonly id: string;
  readonly dependent: Instance;
  readonly primary: Instance;
  /** Restricts the colocation to instances in this role; `Unknown` matches any role. */
  readonly dependentRole: InstanceRole;
  readonly primaryRole: InstanceRole;
  /** Never 0, because such constraints have no effect and are dropped. */
  readonly score: number;
  readonly nodeAttribute: string;
  /** The dependent's preferences affect the primary even when the primary is already active. */
  readonly hasInfluence: boolean;
  /** Configured by the operator, rather than implied by a group or bundle. */
  readonly isExplicit: boolean;
}

export type OrderAction = 'start' | 'stop' | 'promote' | 'demote';

/** The effects that an ordering between two actions can have. */
export type OrderEffect =
  /** If both actions run, the first completes before the second starts. */
  | 'ordered'
  /** The ordering has no inverse. If the first action is unrunnable, the second is blocked. */
  | 'asymmetric'
  /** The actions must not run concurrently, in either order. */
  | 'serialized'
  /** If the first action is required, so is the second. */
  | 'firstImpliesThen'
  /** If the second action is required, so is the first. */
  | 'thenImpliesFirst'
  /** If the first action is unrunnable, so is the second. */
  | 'unrunnableFirstBlocks'
  /** The second action, a gate, counts how many of its predecessors are runnable. */
  | 'minRunnable'
  /** If the first action is in the graph, so is the second. */
  | 'firstImpliesThenGraphed'
  /** Applies only if both actions are required and on the same node (anti-colocation). */
  | 'ifRequiredOnSameNode';

/**
 * A pseudo-action that becomes runnable once enough of its predecessors are. Implements `require-all=false` and
 * `clone-min`.
 */
export interface OrderGate {
  /** `one-or-more:SET` or `clone-one-or-more:CONSTRAINT`. */
  readonly name: string;
  readonly required: number;
}

export type OrderEnd =
  | { readonly type: 'action'; readonly resource: Instance; readonly action: OrderAction }
  | { readonly type: 'gate'; readonly gate: OrderGate };

export interface OrderRelation {
  readonly id: string;
  readonly first: OrderEnd;
  readonly then: OrderEnd;
  readonly effects: readonly OrderEffect[];
}

export type LossPolicy = 'stop' | 'demote' | 'fence' | 'freeze';

/** `resource`, in `role`, requires the ticket. */
export interface TicketRule {
  readonly id: string;
  readonly ticket: string;
  readonly isGranted: boolean;
  readonly isStandby: boolean;
  readonly resource: Instance;
  readonly role: InstanceRole;
  readonly lossPolicy: LossPolicy;
}
