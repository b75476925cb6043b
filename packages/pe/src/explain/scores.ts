/** The scores of a decision as a table, for `resource scores` and for simulations. */
import { INFINITY, type Score } from '@systole/cib';
import { leadOf } from '../placement/links.ts';
import type { Decision } from '../schedule.ts';

export interface ScoreRow {
  readonly stage: 'primitive' | 'promotion';
  readonly rsc: string;
  /** Absent from the promotion score of an instance that will not run. */
  readonly node?: string;
  readonly score: Score;
}

export function scoreRows({ clusterState, placement }: Decision): readonly ScoreRow[] {
  return clusterState.instances.flatMap((instance): readonly ScoreRow[] => {
    const rsc = instance.id;
    const scores = placement.places[instance.index]?.scores;
    const rows = clusterState.nodes.flatMap((node): readonly ScoreRow[] =>
      scores !== undefined && placement.isAllowed(instance, node) ? [{ stage: 'primitive', rsc, node: node.name, score: scores.on(node) }] : [],
    );
    if (!instance.isPromotable || instance.parent?.kind !== 'clone') return rows;
    const node = placement.places[leadOf(instance).index]?.node;
    const score = placement.promotionScores.get(instance) ?? -INFINITY;
    return [...rows, { stage: 'promotion', rsc, ...(node && { node: node.name }), score }];
  });
}
