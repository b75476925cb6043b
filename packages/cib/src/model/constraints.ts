/** Location, colocation, ordering and ticket constraints, as configured. */
import type { Score } from './score.ts';
import type { Role, Rule } from './attributes.ts';

/** Resources that take part in a constraint together. */
export interface ResourceSet {
  readonly id?: string;
  /** The id of another set to use instead. */
  readonly idRef?: string;
  readonly members: readonly string[];
  /** Whether the members are ordered (or colocated) among themselves. Default: true. */
  readonly sequential?: boolean;
  /** Whether all members are required. Default: true. */
  readonly requireAll?: boolean;
  readonly ordering?: string;
  readonly action?: Action;
  readonly role?: Role;
  readonly score?: Score;
  readonly kind?: OrderKind;
}

interface ConstraintCommon {
  readonly id: string;
  readonly comments?: readonly string[];
  /** Rules that limit when the constraint applies. Found only in old configurations. */
  readonly lifetime?: readonly Rule[];
}

/** Makes a resource prefer nodes or, with a negative score, avoid them. Has either a node and a score, or rules. */
export interface Location extends ConstraintCommon {
  readonly kind: 'location';
  /** Exactly one of `resource`, `pattern` (a POSIX extended regular expression) and `sets` is present. */
  readonly resource?: string;
  readonly pattern?: string;
  readonly sets?: readonly ResourceSet[];
  readonly node?: string;
  readonly score?: Score;
  readonly rules: readonly Rule[];
  readonly role?: Role;
  /** Whether the resource is probed on the node. Default: `always`. */
  readonly discovery?: 'always' | 'never' | 'exclusive';
}

/** Places `dependent` with `primary` or, with a negative score, away from it. The primary is placed first. */
export interface Colocation extends ConstraintCommon {
  readonly kind: 'colocation';
  readonly score?: Score;
  readonly dependent?: string;
  readonly dependentRole?: Role;
  readonly dependentInstance?: string;
  readonly primary?: string;
  readonly primaryRole?: Role;
  readonly primaryInstance?: string;
  /** An alternative to `dependent` and `primary`. */
  readonly sets?: readonly ResourceSet[];
  /** Nodes with the same value of this attribute count as one location. Default: `#uname`. */
  readonly nodeAttribute?: string;
  /** Whether the dependent's preferences can move the primary. Default: the dependent's `critical` meta attribute. */
  readonly influence?: boolean;
}

export type OrderKind = 'Mandatory' | 'Optional' | 'Serialize';
export type Action = 'start' | 'stop' | 'promote' | 'demote';

/**
 * Runs the `first` action before the `then` action, and their inverses in reverse order unless `symmetrical` is false.
 */
export interface Order extends ConstraintCommon {
  readonly kind: 'order';
  readonly orderKind?: OrderKind;
  /** The legacy form of the kind: 0 is Optional, anything else is Mandatory. */
  readonly score?: Score;
  readonly first?: string;
  readonly firstAction?: Action;
  readonly firstInstance?: string;
  readonly then?: string;
  readonly thenAction?: Action;
  readonly thenInstance?: string;
  /** An alternative to `first` and `then`. */
  readonly sets?: readonly ResourceSet[];
  readonly symmetrical?: boolean;
  readonly requireAll?: boolean;
}

/** Lets a resource run only while this site of a multi-site cluster holds a ticket. */
export interface TicketDependency extends ConstraintCommon {
  readonly kind: 'ticket';
  readonly ticket: string;
  readonly lossPolicy?: 'stop' | 'demote' | 'fence' | 'freeze';
  readonly resource?: string;
  readonly role?: Role;
  readonly sets?: readonly ResourceSet[];
}

export type Constraint = Location | Colocation | Order | TicketDependency;
