/**
 * Constraints as plain relations between resources. Sets, tags, templates, patterns and rules have been resolved, so
 * later stages never see how a constraint was written.
 */
import type { Action, Score } from '@systole/cib';
import type { Instance, Message, Node } from '../observe/cluster-state.ts';
import type { Rolls } from './roll.ts';

/** The role to which a constraint is limited; undefined if it applies to any. */
export type RoleFilter = 'Promoted' | 'Unpromoted' | undefined;

/** The node scores that one location constraint, or one of its rules, gives to one resource. */
export interface LocationRelation {
  /** The rule's id if there is a rule, otherwise the constraint's. */
  readonly id: string;
  readonly constraintId: string;
  readonly resource: Instance;
  readonly role: RoleFilter;
  readonly discovery: 'always' | 'never' | 'exclusive';
  /** Only the nodes that match. */
  readonly scores: readonly { readonly node: Node; readonly score: Score }[];
}

/** `dependent` is placed with `primary` or, if the score is negative, away from it. The score is never 0. */
export interface ColocationRelation {
  readonly id: string;
  readonly dependent: Instance;
  readonly dependentRole: RoleFilter;
  readonly primary: Instance;
  readonly primaryRole: RoleFilter;
  readonly score: Score;
  /** Nodes with the same value of this attribute count as one location. */
  readonly nodeAttribute: string;
  /** The dependent's preferences may move a primary that is already active. */
  readonly hasInfluence: boolean;
}

/** `firstAction` of each resource in `first` precedes `thenAction` of each resource in `then`. */
export interface OrderRelation {
  readonly id: string;
  readonly first: readonly Instance[];
  readonly firstAction: Action;
  readonly then: readonly Instance[];
  readonly thenAction: Action;
  readonly kind: 'mandatory' | 'optional' | 'serialize';
  /** A symmetric constraint yields two relations: the configured one and its inverse. */
  readonly isSymmetric: boolean;
  readonly isInverse: boolean;
  /**
   * How many of `first` are enough (`require-all=false`, `clone-min`); undefined if all are required. For an order
   * after a single clone, `first` then lists its instances.
   */
  readonly quorum?: number;
  /** `then` reaches `first` over the network, so `interleave` does not narrow the order to one node. */
  readonly isClusterWide?: boolean;
}

/** `resource` may run, or have `role`, only while this site holds `ticket`. */
export interface TicketRelation {
  readonly id: string;
  readonly ticket: string;
  readonly resource: Instance;
  readonly role: RoleFilter;
  readonly lossPolicy: 'stop' | 'demote' | 'fence' | 'freeze';
  readonly isGranted: boolean;
  readonly isStandby: boolean;
}

/** Only configured constraints are listed. Those that groups, bundles and guest nodes imply are not. */
export interface Constraints {
  readonly locations: readonly LocationRelation[];
  readonly locationsOf: ReadonlyMap<Instance, readonly LocationRelation[]>;
  readonly colocations: readonly ColocationRelation[];
  readonly orders: readonly OrderRelation[];
  readonly tickets: readonly TicketRelation[];
  readonly ticketsOf: ReadonlyMap<Instance, readonly TicketRelation[]>;
  /** The rolling restarts in progress, whose scope and order follow from the constraints. */
  readonly rolls: Rolls;
  /** When the result of a location rule will next change, in seconds since the Unix epoch. */
  readonly recheckBy: number | undefined;
  readonly messages: readonly Message[];
}

export type Relations = Omit<Constraints, 'rolls'>;
