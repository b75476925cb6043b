/** The scores of a decision as a table, for `resource scores` and for simulations. */
import { addScores, INFINITY, type Score } from '@systole/cib';
import { cloneOf, type Instance, type Node } from '../observe/cluster-state.ts';
import { leadOf } from '../placement/links.ts';
import type { ScoreSheet } from '../placement/score-sheet.ts';
import type { Decision } from '../schedule.ts';

export interface ScoreRow {
  readonly stage: Instance['kind'] | 'promotion';
  readonly rsc: string;
  /** Absent from the promotion score of an instance that will not run. */
  readonly node?: string;
  readonly score: Score;
}

/** The table shows preferences, so it leaves out capacity, which `explain` and the utilization table report. */
function tableScore({ clusterState, placement }: Decision, instance: Instance, scores: ScoreSheet, node: Node): Score {
  const score = scores.on(node);
  if (instance.kind === 'primitive' && instance.replica?.child === instance) return score < 0 ? score : INFINITY;
  const needsSeat =
    cloneOf(instance) !== undefined || (instance.kind === 'primitive' && instance.replica?.container === instance);
  if (needsSeat && placement.nodes[node.index]?.isAvailable !== true) return -INFINITY;
  if (score > -INFINITY || clusterState.options.placementStrategy === 'default') return score;
  return scores
    .contributionsOn(node)
    .reduce((sum, one) => (one.source.type === 'utilization' ? sum : addScores(sum, one.score)), 0);
}

export function scoreRows(decision: Decision): readonly ScoreRow[] {
  const { clusterState, placement } = decision;
  return clusterState.instances.flatMap((instance): readonly ScoreRow[] => {
    const rsc = instance.id;
    const scores = placement.scoresOf(instance);
    const rows = clusterState.nodes
      .filter((node) => placement.isAllowed(instance, node))
      .map((node) => ({
        stage: instance.kind,
        rsc,
        node: node.name,
        score: tableScore(decision, instance, scores, node),
      }));
    if (!instance.isPromotable || instance.parent?.kind !== 'clone') return rows;
    const node = placement.places[leadOf(instance).index]?.node;
    const score = placement.promotionScores.get(instance) ?? -INFINITY;
    return [...rows, { stage: 'promotion', rsc, ...(node && { node: node.name }), score }];
  });
}
