/** The result of the placement stage: the desired node and role of every primitive. */
import type { Score } from '@systole/cib';
import type { Cause } from '../observe/cause.ts';
import type { ActiveRole, Instance, Node, PrimitiveInstance } from '../observe/cluster-state.ts';
import type { Link, Links } from './links.ts';
import type { ScoreSheet } from './score-sheet.ts';

export interface Place {
  readonly instance: PrimitiveInstance;
  /** Undefined if it should not run. An unmanaged instance is placed where it is. */
  readonly node: Node | undefined;
  readonly nextRole: ActiveRole | 'Stopped';
  /** The scores from which the node was chosen. */
  readonly scores: ScoreSheet;
}

interface NodeUse {
  readonly node: Node;
  /** The node can receive resources. */
  readonly isAvailable: boolean;
  /** The capacity that is left. */
  readonly free: ReadonlyMap<string, number>;
}

export interface Placement {
  /** By `instance.index`. Only primitives have a place. */
  readonly places: readonly (Place | undefined)[];
  /** The primitives, clones and bundles in the order in which they chose their nodes. */
  readonly sequence: readonly Instance[];
  /** By `node.index`. */
  readonly nodes: readonly NodeUse[];
  /** For the instances of promotable clones that have a node. A negative score rules out promotion. */
  readonly promotionScores: ReadonlyMap<Instance, Score>;
  /** For the instances that may not be promoted whatever their score: why, as a clause that can follow "because". */
  readonly promotionBars: ReadonlyMap<Instance, Cause>;
  readonly links: Links;
  /** A resource's scores before any colocation or restriction. */
  readonly ownScores: (instance: Instance) => ScoreSheet;
  /** The scores to show an operator, for a resource of any kind. */
  readonly scoresOf: (instance: Instance) => ScoreSheet;
  /** Where a dependent violates a mandatory colocation. It may stay as it is, but may not enter that role again. */
  readonly tolerated: ReadonlyMap<Link, ReadonlySet<Node>>;
  /** The nodes to fence because of `loss-policy=fence`, with the reason. */
  readonly ticketFencing: ReadonlyMap<Node, Cause>;
  /** The primitives that must be left as they are because of `loss-policy=freeze`. */
  readonly frozen: ReadonlySet<Instance>;
  /** Whether the configuration offers the node to the resource at all, with whatever score. */
  readonly isAllowed: (instance: Instance, node: Node) => boolean;
  /** Whether the repair stage has withheld the node from the resource. */
  readonly isWithheld: (instance: Instance, node: Node) => boolean;
  /** Whether `resource-discovery` permits a probe. */
  readonly mayProbe: (instance: Instance, node: Node) => boolean;
}
