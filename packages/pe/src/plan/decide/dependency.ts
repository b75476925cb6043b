/** The one relation between resources that planning knows. Constraints, groups, bundles and guests all reduce to it. */
import type { Action } from '@systole/cib';
import { append } from '../../graph/lists.ts';
import type { Instance } from '../../observe/cluster-state.ts';
import type { PlanCause } from './cause.ts';
import { type VerbTable, verbTable } from './verbs.ts';

/** What the second operation of a dependency needs from the first. Each level includes the previous ones. */
export type Strength =
  /** Nothing. */
  | 'none'
  /** If the first is impossible, so is the second. A resource that is already running is left alone. */
  | 'precondition'
  /** If the first is impossible, the second is also undone. */
  | 'presence'
  /** If the first is performed, the second is repeated. */
  | 'lifetime';

/** How to treat an ordering that is part of a cycle. */
export type Firmness =
  /** Safety depends on it, so the actions are omitted rather than run out of order. */
  | 'essential'
  /** It is dropped, with an error for the operator. */
  | 'configured'
  /** The same for a constraint that is not mandatory, which gives way first. */
  | 'optional'
  /** It only avoids needless work or a temporary overlap, and is dropped silently. */
  | 'advisory';

export interface Dependency {
  readonly first: readonly Instance[];
  readonly firstVerb: Action;
  readonly then: readonly Instance[];
  readonly thenVerb: Action;
  readonly strength: Strength;
  /** Undefined if the dependency does not order the operations. */
  readonly order: Firmness | undefined;
  /** How many of `first` are enough; undefined if all are required. */
  readonly quorum: number | undefined;
  /** `first` has only the instances of a clone that are on the same node as `then`. */
  readonly isLocal?: boolean;
  /** Why the dependency cannot be satisfied, whatever else happens. */
  readonly defect?: PlanCause;
  /** What to report if the first operation is impossible, where naming that operation would not help. */
  readonly explanation?: PlanCause;
}

type Side = readonly [Instance | readonly Instance[], Action];

const listOf = (subject: Side[0]): readonly Instance[] => ('kind' in subject ? [subject] : subject);

export const dependency = (first: Side, then: Side, strength: Strength, order?: Firmness): Dependency => ({
  first: listOf(first[0]),
  firstVerb: first[1],
  then: listOf(then[0]),
  thenVerb: then[1],
  strength,
  order,
  quorum: undefined,
});

export interface Dependencies {
  readonly all: readonly Dependency[];
  /** By each of their first operations. */
  readonly after: VerbTable<Dependency[]>;
}

export function indexDependencies(all: readonly Dependency[]): Dependencies {
  const after = verbTable<Dependency[]>();
  for (const one of all) for (const first of one.first) append(after[one.firstVerb], first, one);
  return { all, after };
}
