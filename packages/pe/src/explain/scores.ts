/** The scores of a decision as a table, for `resource scores` and for simulations. */
import { INFINITY, type Score } from '@systole/cib';
import type { Instance } from '../observe/cluster-state.ts';
import { leadOf } from '../placement/links.ts';
import type { Decision } from '../schedule.ts';

export interface ScoreRow {
  readonly stage: Instance['kind'] | 'promotion';
  readonly rsc: string;
  /** Absent from the promotion score of an instance that will not run. */
  readonly node?: string;
  readonly score: Score;
}

/** A group has the scores of its first member, and a clone or bundle those of its best instance on each node. */
function representatives(instance: Instance): readonly Instance[] {
  if (instance.kind === 'bundle') return instance.replicas.map(({ container }) => container);
  return instance.kind === 'clone' ? instance.children.map(leadOf) : [leadOf(instance)];
}

export function scoreRows({ clusterState, placement }: Decision): readonly ScoreRow[] {
  return clusterState.instances.flatMap((instance): readonly ScoreRow[] => {
    const rsc = instance.id;
    const sheets = representatives(instance).flatMap(({ index }) => placement.places[index]?.scores ?? []);
    const rows = clusterState.nodes
      .filter((node) => placement.isAllowed(instance, node))
      .map((node) => ({
        stage: instance.kind,
        rsc,
        node: node.name,
        score: sheets.reduce((best, sheet) => Math.max(best, sheet.on(node)), -INFINITY),
      }));
    if (!instance.isPromotable || instance.parent?.kind !== 'clone') return rows;
    const node = placement.places[leadOf(instance).index]?.node;
    const score = placement.promotionScores.get(instance) ?? -INFINITY;
    return [...rows, { stage: 'promotion', rsc, ...(node && { node: node.name }), score }];
  });
}
