/** What every placement rule may consult. */
import type { Constraints } from '../constraints/relations.ts';
import type { ClusterState, Instance, Node, FailureBackoff } from '../observe/cluster-state.ts';
import type { Board } from './board.ts';
import type { Links } from './links.ts';
import type { Restrictions } from './adjustments.ts';
import type { ScoreSheet } from './score-sheet.ts';

export interface Context {
  readonly state: ClusterState;
  readonly constraints: Constraints;
  readonly links: Links;
  readonly board: Board;
  /** The backoffs to obey. Self-healing leaves out those that it retries. */
  readonly backoffs: ReadonlySet<FailureBackoff>;
  /** For a trial placement: a node on which a primitive is assumed to have failed as well. */
  readonly assumedFailure: { readonly configId: string; readonly node: Node } | undefined;
  readonly restrictions: Restrictions;
  /** The load changes with every retry, so it is no reason to move a running resource. */
  readonly isHealing: boolean;
  /** A resource's scores before any colocation. */
  readonly ownScores: (instance: Instance) => ScoreSheet;
  /** Those of its own scores that count for its primaries. Restrictions do not, so that a repair changes little else. */
  readonly wishes: (instance: Instance) => ScoreSheet;
}
