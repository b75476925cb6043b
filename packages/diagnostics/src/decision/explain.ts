/** Why a resource is where it is, and why it is not elsewhere: the scheduler's own numbers, in words. */
import { formatScore, INFINITY, type OperationRecord } from '@systole/cib';
import { outcomeInWords } from '@systole/kernel';
import type { InstanceAnswer, PlaceAnswer } from '@systole/api';
import type { Decision, PrimitiveInstance } from '@systole/pe';
import {
  type ActionExplanation,
  type Change,
  explain,
  isPrimitive,
  isToBeStopped,
  describeNote,
  topOf,
  formatLacking,
} from '@systole/pe';
import { explainPromotion } from './explain-promotion.ts';

type Instance = Decision['clusterState']['instances'][number];
type Contribution = Decision['placement']['contributions'][number];

/** All primitives that a name means: itself, instances of a clone, members of a group. */
export function explainResource(decision: Decision, id: string): readonly InstanceAnswer[] {
  const { clusterState } = decision;
  const found = clusterState.instances.filter((instance) => instance.id === id || instance.configId === id);
  return found.flatMap((instance) => leaves(instance)).map((instance) => explainInstance(decision, instance));
}

const leaves = (instance: Instance): readonly PrimitiveInstance[] =>
  isPrimitive(instance) ? [instance] : instance.children.flatMap((child) => leaves(child));

function explainInstance(decision: Decision, instance: PrimitiveInstance): InstanceAnswer {
  const { clusterState, placement } = decision;
  const place = placement.places[instance.index];
  const explained = explain(decision, instance.id)?.instances.find((one) => one.instance === instance.id);
  const where = clusterState.nodes.map((node) => explainPlace(decision, instance, node));
  return {
    resource: instance.id,
    role: place?.role ?? instance.role,
    nodes: instance.activeNodes.map(({ name }) => name),
    ...(place?.node === undefined ? {} : { wanted: place.node.name }),
    sentence: [explained?.sentence ?? [], explainPromotion(decision, instance) ?? []].flat().join('; '),
    actions: explained?.actions ?? [],
    obstacles: [...blockedChange(explained?.change), ...obstacles(decision, instance)],
    where: where.toSorted((a, b) => (b.score ?? -Infinity) - (a.score ?? -Infinity)),
  };
}

/** What one node scores for it, and why. */
export function explainPlace(decision: Decision, instance: PrimitiveInstance, node: ClusterNode): PlaceAnswer {
  const { placement } = decision;
  const placed = placement.nodes[node.index];
  // Bans that placement adds last (no room, enough instances) are only in `allowed`, not in the contributions.
  const isBanned = (placement.places[instance.index]?.allowed[node.index]?.score ?? 0) <= -INFINITY;
  const score = isBanned ? -INFINITY : lastScore(decision, instance.id, node.name);
  const state = nodeReasons(node, placed);
  const here = contributionsOf(decision, instance).filter(
    ({ node: on, score: added }) => (on === undefined || on === node) && added !== 0,
  );
  const reasons = here.map((contribution) => contributionText(contribution, placement));
  return {
    node: node.name,
    isHere: instance.activeNodes.includes(node),
    ...(score === undefined ? {} : { score }),
    reasons: [...new Set([...state, ...reasons])],
  };
}

/** Its own, and those of what it is in. */
function contributionsOf({ placement }: Decision, instance: PrimitiveInstance): readonly Contribution[] {
  const chain = new Set<Instance>();
  for (let each: Instance | undefined = instance; each !== undefined; each = each.parent) chain.add(each);
  return placement.contributions.filter((contribution) => chain.has(contribution.instance));
}

/** By node and resource: there is a row for each pair, and a node is explained by all resources. */
const lastScores = new WeakMap<Decision['placement'], ReadonlyMap<string, number>>();

function lastScore({ placement }: Decision, id: string, node: string): number | undefined {
  const scores =
    lastScores.get(placement) ??
    new Map(
      placement.scores.filter(({ stage }) => stage === 'primitive').map((row) => [`${row.node} ${row.rsc}`, row.score]),
    );
  lastScores.set(placement, scores);
  return scores.get(`${node} ${id}`);
}

type ClusterNode = Decision['clusterState']['nodes'][number];
type PlacedNode = Decision['placement']['nodes'][number];

function nodeReasons(node: ClusterNode, placed: PlacedNode | undefined): readonly string[] {
  if (node.isUnclean) return ['the node is unclean'];
  if (placed?.isUnclean === true) return ['the node is to be fenced'];
  if (!node.isOnline) return [node.isPending ? 'the node is still joining' : 'the node is offline'];
  if (node.isStandby)
    return [
      node.isStandbyByFailure ? 'the node is in standby because an operation failed there' : 'the node is in standby',
    ];
  if (node.isMaintenance) return ['the node is in maintenance'];
  if (node.isShutdown) return ['the node is leaving'];
  return placed?.isAvailable === false ? ['the node takes no resources now'] : [];
}

/** What should be done and cannot: the first thing to know at night. */
function blockedChange(change: Change | undefined): readonly string[] {
  if (change?.blocked !== true) return [];
  const because = change.reason === undefined ? '' : `: ${describeNote(change.reason)}`;
  return [`it should ${change.change}, and cannot${because}`];
}

function obstacles({ clusterState }: Decision, instance: PrimitiveInstance): readonly string[] {
  const found: string[] = [];
  if (!clusterState.hasQuorum && clusterState.options.noQuorumPolicy !== 'ignore')
    found.push(`this partition has no quorum (no-quorum-policy is ${clusterState.options.noQuorumPolicy})`);
  if (clusterState.options.isFencingEnabled && !clusterState.options.hasFencing)
    found.push('fencing is enabled, but there is no fence device: nothing is started');
  if (clusterState.options.isMaintenance) found.push('the whole cluster is in maintenance: systole maintenance off');
  else if (instance.isMaintenance)
    found.push(`it is in maintenance: systole resource maintenance ${instance.configId} off`);
  if (instance.isDisabled) {
    found.push(
      isToBeStopped(instance)
        ? `it is stopped on purpose (target-role): systole resource start ${instance.configId}`
        : `it is unpromoted on purpose (target-role): systole resource promote ${topOf(instance, false).configId}`,
    );
  }
  // What is blocked is not managed either; that it is blocked says more.
  if (!instance.isManaged && !instance.isMaintenance && !instance.isBlocked)
    found.push(`it is not managed: systole resource manage ${instance.configId}`);
  if (instance.isBlocked)
    found.push(`it is blocked after a failure: mend it, then systole resource cleanup ${instance.configId}`);
  if (instance.hasIgnoredFailure)
    found.push('on-fail=ignore: the cluster plans as if its failed operation had succeeded, whether it runs or not');
  if (instance.pending !== undefined)
    found.push(`${instance.pending.operation} on ${instance.pending.node.name} has not finished`);
  for (const [node, entry] of instance.lastFailures) {
    const { record } = entry as { readonly record?: OperationRecord };
    const what = record?.operation ?? 'an operation';
    const reason = record === undefined ? '' : `: ${outcomeInWords(record)}`;
    found.push(`${what} failed on ${node.name}${reason}`);
  }
  return found;
}

function contributionText({ score, source }: Contribution, placement: Decision['placement']): string {
  return `${formatScore(score).padStart(9)}  ${sourceText(source, placement)}`;
}

function sourceText(source: Contribution['source'], { places }: Decision['placement']): string {
  switch (source.type) {
    case 'status':
      return source.reason;
    case 'location':
      return `location ${source.constraint}${source.rule === undefined ? '' : `, rule ${source.rule}`}`;
    case 'stickiness':
      return 'stickiness: it is there';
    case 'failures':
      return source.count >= INFINITY
        ? 'it failed there in a way that counts as too often: systole resource cleanup, when the cause is gone'
        : `${source.count} failures there, migration-threshold is ${source.threshold}`;
    case 'health':
      return "the node's health";
    case 'ticket':
      return `ticket ${source.ticket} (${source.constraint}) is not held`;
    case 'lock':
      return 'shutdown-lock: it waits for its node';
    case 'exclusiveDiscovery':
      return 'only where a location with resource-discovery=exclusive says';
    case 'remote':
      return 'it cannot run on a remote node';
    case 'utilization':
      return `too little capacity is left there: ${formatLacking(source.lacking)}`;
    case 'targetRole':
      return 'it is to be stopped (target-role, or on-fail after a failure)';
    case 'limit':
      return 'no more instances are wanted there';
    case 'promotion':
      return 'promotion score';
    case 'colocation': {
      const place = places[source.other.index]?.node?.name;
      const side =
        source.direction === 'primary'
          ? ', which depends on it'
          : place === undefined
            ? ''
            : `, which goes to ${place}`;
      // Colocations that follow from a group or clone have generated names, which tell a reader nothing.
      const name = source.constraint.startsWith('#') ? 'belongs together' : `colocation ${source.constraint}`;
      return `${name} with ${source.other.id}${side}`;
    }
  }
}

export function renderExplanation(answers: readonly InstanceAnswer[], onlyNode: string | undefined): string {
  return answers.map((answer) => oneExplanation(answer, onlyNode)).join('\n\n');
}

/** Each node with its score and where that comes from; nodes of which the same is to be said share a line. */
function nodeLines(answer: InstanceAnswer, onlyNode: string | undefined): readonly string[] {
  const byText = new Map<string, string[]>();
  for (const { node, score, reasons, isHere } of answer.where) {
    if (onlyNode !== undefined && node !== onlyNode) continue;
    const mark = isHere ? ', here' : node === answer.wanted ? ', chosen' : '';
    const text = [`${scoreText(score)}${mark}`, ...reasons.map((reason) => `      ${reason}`)].join('\n');
    const names = byText.get(text);
    if (names === undefined) byText.set(text, [node]);
    else names.push(node);
  }
  return [...byText].map(([text, names]) => `  ${names.join(', ')}: ${text}`);
}

function scoreText(score: number | undefined): string {
  if (score === undefined) return 'not allowed';
  return score <= -INFINITY ? 'must not (-INFINITY)' : `score ${formatScore(score)}`;
}

/** Said once for all nodes, unless it waits for something. */
const isFirstProbe = ({ key, waitsFor }: ActionExplanation): boolean =>
  key.endsWith('_monitor_0') && waitsFor.length === 0;

function oneExplanation(answer: InstanceAnswer, onlyNode: string | undefined): string {
  const at = answer.nodes.length === 0 ? 'runs nowhere' : `is ${answer.role} on ${answer.nodes.join(', ')}`;
  const moves =
    answer.wanted !== undefined && !answer.nodes.includes(answer.wanted) ? `; it would go to ${answer.wanted}` : '';
  const obstacles = answer.obstacles.map((text) => `  ! ${text}`);
  const nodes = nodeLines(answer, onlyNode);
  const probed = answer.actions.filter(isFirstProbe);
  const probes =
    probed.length === 0
      ? []
      : [
          `  > probe: it is not known whether it runs on ${probed.map(({ node }) => node).join(', ')}: look before it starts`,
        ];
  const others = answer.actions.filter((action) => !isFirstProbe(action));
  const actions = others.map(({ operation, sentence, waitsFor }) => {
    const shown = waitsFor.slice(0, 3).join(', ');
    const more = waitsFor.length > 3 ? ` and ${waitsFor.length - 3} more` : '';
    const after = waitsFor.length === 0 ? '' : `; after ${shown}${more}`;
    return `  > ${operation}: ${sentence}${after}`;
  });
  const why = answer.sentence === '' ? [] : [`  ${answer.sentence}`];
  return [`${answer.resource} ${at}${moves}`, ...why, ...obstacles, ...nodes, ...probes, ...actions].join('\n');
}
