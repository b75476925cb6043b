/**
 * Explains why an instance of a promotable clone is or is not promoted. The policy engine makes that choice in
 * `placement/promotion.ts`.
 */
import { replicationLabel } from '@systole/api/resource-rows';
import { formatScore, parseReplication, replicationAttribute } from '@systole/cib';
import {
  contributionText,
  type Decision,
  describeCause,
  type Instance,
  type Node,
  type PrimitiveInstance,
  primitivesOf,
  publishedScore,
  topOf,
  whyNotRunning,
} from '@systole/pe';
import { namesOf } from './names.ts';

/** Returns undefined if the instance is not promotable or will not run. */
export function explainPromotion(decision: Decision, instance: PrimitiveInstance): string | undefined {
  const clone = topOf(instance, false);
  const place = decision.placement.places[instance.index];
  if (clone.kind !== 'clone' || !clone.isPromotable || place?.node === undefined) return undefined;
  if (whyNotRunning(decision, instance) !== undefined) return undefined;
  const { node, nextRole } = place;
  const unit = instance.parent === clone ? instance : (instance.parent ?? instance);
  const score = scoreOf(decision, unit);
  if (nextRole === 'Promoted') {
    const obstacle = decision.plan.outcomeOf(instance).promote?.obstacle;
    return `it is chosen for promotion with score ${formatScore(score)}${obstacle === undefined ? '' : `, but ${describeCause(obstacle, namesOf(decision))}`}`;
  }
  if (!instance.isManaged) return 'it is not promoted: the cluster does not manage it';
  const bar = decision.placement.promotionBars.get(unit);
  const against = [
    bar === undefined ? [] : describeCause(bar, namesOf(decision)),
    score < 0
      ? [...negativeLocations(decision, instance, node), ...unscored(instance, node), ...outOfSync(instance, node)]
      : [],
  ].flat();
  if (against.length > 0) return `it is not promoted: ${against.join('; ')}`;
  if (score < 0) return `it is not promoted: its promotion score is ${formatScore(score)}`;
  const chosen = clone.children.flatMap((other) => promotedOn(decision, other));
  if (chosen.length === 0) return `it is not promoted, although its promotion score is ${formatScore(score)}`;
  return `it is not promoted: its promotion score is ${formatScore(score)}, and ${chosen.join(', ')} ranked higher`;
}

const scoreOf = ({ placement }: Decision, instance: Instance): number => placement.promotionScores.get(instance) ?? -1;

function promotedOn(decision: Decision, child: Instance): readonly string[] {
  const first = child.kind === 'group' ? child.children[0] : child;
  const place = first && decision.placement.places[first.index];
  if (place?.nextRole !== 'Promoted' || place.node === undefined) return [];
  const obstacle = decision.plan.outcomeOf(place.instance).promote?.obstacle;
  const waits = obstacle === undefined ? '' : ` (which waits because ${describeCause(obstacle, namesOf(decision))})`;
  return [`${place.node.name} with ${formatScore(scoreOf(decision, child))}${waits}`];
}

/** Lists the location constraints that count against promotion on the node. */
function negativeLocations(decision: Decision, instance: PrimitiveInstance, node: Node): readonly string[] {
  const names = namesOf(decision);
  const found: string[] = [];
  for (let holder: Instance | undefined = instance; holder !== undefined; holder = holder.parent) {
    for (const { role, constraintId, scores } of decision.constraints.locationsOf.get(holder) ?? []) {
      const score = scores.find((one) => one.node === node)?.score ?? 0;
      if (role === 'Promoted' && score < 0)
        found.push(
          names.meaningOf(constraintId) === undefined
            ? `location constraint ${constraintId} scores ${formatScore(score)} on that node`
            : contributionText({ type: 'location', constraint: constraintId, rule: undefined }, names),
        );
    }
  }
  return [...new Set(found)];
}

function outOfSync({ configId }: PrimitiveInstance, { attributes }: Node): readonly string[] {
  const replication = parseReplication(attributes.get(replicationAttribute(configId)));
  if (replication === undefined || replication.state === 'in-sync') return [];
  const { cause } = replication;
  return [`its agent reports: ${replicationLabel(replication)}${cause === undefined ? '' : ` (${cause})`}`];
}

/** Reports a missing or negative promotion score. In a group, one member with a score is sufficient. */
function unscored(instance: PrimitiveInstance, node: Node): readonly string[] {
  const members = instance.parent?.kind === 'group' ? instance.parent.children : [instance];
  const given = members.flatMap(primitivesOf).flatMap((one) => publishedScore(one, node) ?? []);
  if (given.length === 0) return [`its agent has not set a promotion score on ${node.name}`];
  const negative = given.filter((score) => score.startsWith('-'));
  return negative.map((score) => `its agent set the promotion score to ${score} on ${node.name}`);
}
