/** `crm_simulate --show-scores` and `--show-utilization`. Each line starts with the name of a Pacemaker function, which scripts match. */
import { formatScore } from '@systole/cib';
import { type Decision, scoreRows } from '@systole/pe';
import { element, textElement } from '../call/result-xml.ts';
import { type Entry, listSection, type ReportSection } from './section.ts';

const functionNames = {
  primitive: 'pcmk__primitive_assign',
  group: 'pcmk__group_assign',
  clone: 'pcmk__clone_allocate',
  bundle: 'pcmk__bundle_allocate',
} as const;

export interface ScoreRequest {
  readonly hasScores: boolean;
  readonly hasUtilization: boolean;
}

export function scoreSection(decision: Decision, { hasScores, hasUtilization }: ScoreRequest): ReportSection {
  const scores = hasScores ? scoreEntries(decision) : [];
  if (!hasUtilization) return listSection('Allocation Scores', 'allocations', scores);
  const { clusterState, placement } = decision;
  return listSection('Utilization Information', hasScores ? 'allocations_utilizations' : 'utilizations', [
    ...clusterState.nodes.map((node) => capacityEntry('Original', node.name, node.utilization)),
    ...scores,
    ...utilizationEntries(decision),
    ...placement.nodes.map(({ node, free }) => capacityEntry('Remaining', node.name, free)),
  ]);
}

const scoreEntries = (decision: Decision): readonly Entry[] =>
  scoreRows(decision).map(({ stage, rsc: id, node, score: number }) => {
    // Pacemaker shows 0 for an instance that is not placed, and so was never considered for promotion.
    const score = formatScore(node === undefined ? 0 : number);
    return stage === 'promotion'
      ? [`${id} promotion score on ${node ?? 'none'}: ${score}`, element('promotion_score', { id, score, node })]
      : [
          `${functionNames[stage]}: ${id} allocation score on ${node}: ${score}`,
          element('node_weight', { function: functionNames[stage], node, score, id }),
        ];
  });

/** Pacemaker prints each amount as an element named after the attribute. */
function withAmounts([text, xml]: Entry, amounts: ReadonlyMap<string, number>): Entry {
  const children = [...amounts].map(([name, amount]) =>
    textElement(name.replace(/^(?![A-Za-z_])|[^\w.-]/g, '_'), String(amount)),
  );
  return [[text, ...[...amounts].map(([name, amount]) => `${name}=${amount}`)].join(' '), { ...xml, children }];
}

const capacityEntry = (comment: string, node: string, amounts: ReadonlyMap<string, number>): Entry =>
  withAmounts([`${comment}: ${node} capacity:`, element('capacity', { node, comment })], amounts);

function utilizationEntries({ placement }: Decision): readonly Entry[] {
  const name = 'pcmk__finalize_assignment';
  return placement.places.flatMap((place) => {
    if (place?.node === undefined) return [];
    const { instance } = place;
    const node = place.node.name;
    const xml = element('utilization', { resource: instance.id, node, function: name });
    return [withAmounts([`${name}: ${instance.id} utilization on ${node}:`, xml], instance.utilization)];
  });
}
