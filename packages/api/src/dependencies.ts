/** The configuration as a graph: top-level resources, and the colocation and order constraints between them. */

export interface Dependencies {
  readonly resources: readonly ResourceOutline[];
  readonly constraints: readonly Dependency[];
}

/** A top-level resource. */
export interface ResourceOutline {
  readonly id: string;
  readonly kind: 'primitive' | 'group' | 'clone' | 'bundle';
  /** Ids of everything that it contains, at any depth and in start order. */
  readonly members: readonly string[];
}

/** One pair of resources from a constraint. A constraint with resource sets yields several pairs with the same `id`. */
export interface Dependency {
  readonly id: string;
  /** `order`: `dependent` acts after `primary`. `colocation`: it runs with `primary`. `anti-colocation`: it avoids `primary`. */
  readonly kind: 'order' | 'colocation' | 'anti-colocation';
  readonly primary: string;
  readonly dependent: string;
  readonly isMandatory: boolean;
  /** The relation as a sentence: `www starts after db is promoted`. */
  readonly text: string;
}
