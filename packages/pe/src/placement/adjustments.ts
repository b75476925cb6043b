/** What the repair stage changes in the input of placement. */
import type { Cause } from '../observe/cause.ts';
import { type Instance, lineage, type Node } from '../observe/cluster-state.ts';

export interface Adjustments {
  readonly restrictions: readonly Restriction[];
  /** The instances that would lose their node anyway, so their stickiness must not draw their primaries there. */
  readonly uprooted: ReadonlySet<Instance>;
}

export const noAdjustments: Adjustments = { restrictions: [], uprooted: new Set() };

/** Nodes that are withheld from a resource. */
export interface Restriction {
  /** A configured id, so that it covers all instances of a clone. */
  readonly resource: string;
  /** Only the promoted role is withheld. */
  readonly isForPromotion: boolean;
  readonly nodes: readonly Node[];
  /** The resource is pinned to its other nodes, so it claims their capacity before any other resource. */
  readonly isPin?: true;
  /** A clause that can follow "because". */
  readonly reason: Cause;
}

export type Restrictions = ReadonlyMap<string, readonly Restriction[]>;

/** The restrictions of an instance and of the resources that contain it. */
export const restrictionsOn = (all: Restrictions, instance: Instance): readonly Restriction[] =>
  all.size === 0 ? [] : [...new Set(lineage(instance).flatMap(({ configId }) => all.get(configId) ?? []))];
