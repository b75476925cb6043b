/** What every placement rule may consult. */
import type { Constraints } from '../constraints/relations.ts';
import type { ClusterState, Instance } from '../observe/cluster-state.ts';
import type { Board } from './board.ts';
import type { Links } from './links.ts';
import type { ScoreSheet } from './score-sheet.ts';

export interface Context {
  readonly state: ClusterState;
  readonly constraints: Constraints;
  readonly links: Links;
  readonly board: Board;
  /** A resource's scores before any colocation. */
  readonly ownScores: (instance: Instance) => ScoreSheet;
}
