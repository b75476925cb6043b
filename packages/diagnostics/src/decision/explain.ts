/** Explains why a resource runs where it does and not elsewhere, using the policy engine's own scores. */
import { commandFor, formatScore, INFINITY, plainIds, type ResourceNames } from '@systole/cib';
import { describeOutcome } from '@systole/kernel';
import type { ActionAnswer, InstanceAnswer, PlaceAnswer } from '@systole/api';
import {
  type Change,
  contributionText,
  type Decision,
  pinDescriber,
  explain,
  isToBeStopped,
  lacksFencing,
  type PrimitiveInstance,
  primitivesOf,
  topOf,
} from '@systole/pe';
import { checkReasons } from './explain-checks.ts';
import { explainPromotion } from './explain-promotion.ts';
import { namesOf } from './names.ts';

/**
 * Explains every primitive that an ID refers to: the primitive itself, the instances of a clone, the members of a
 * group, or all parts of a service.
 */
export function explainResource(decision: Decision, id: string): readonly InstanceAnswer[] {
  const { clusterState } = decision;
  const names = namesOf(decision);
  const found = clusterState.instances.filter((one) =>
    [one.id, one.configId, names.partOf(one.id)?.service].includes(id),
  );
  const describePins = pinDescriber(decision.plan, names);
  return [...new Set(found.flatMap(primitivesOf))].map((one) =>
    explainInstance(decision, one, one.isManaged ? describePins(one) : []),
  );
}

function explainInstance(decision: Decision, instance: PrimitiveInstance, pins: readonly string[]): InstanceAnswer {
  const { clusterState, placement } = decision;
  const place = placement.places[instance.index];
  const explained = explain(decision, instance.id, undefined, namesOf(decision))?.instances.find(
    (one) => one.instance === instance.id,
  );
  const where = clusterState.nodes.map((node) => explainPlace(decision, instance, node));
  return {
    resource: instance.id,
    role: instance.role,
    nodes: instance.activeNodes.map(({ name }) => name),
    ...(place?.node === undefined ? {} : { wanted: place.node.name }),
    sentence: [explained?.sentence ?? [], explainPromotion(decision, instance) ?? []].flat().join('; '),
    actions: explained?.actions ?? [],
    obstacles: [...blockedChange(explained?.change), ...obstacles(decision, instance), ...pins],
    where: where.toSorted((a, b) => (b.score ?? -Infinity) - (a.score ?? -Infinity)),
  };
}

/** Scores are aligned in a column of this width. */
const scoreColumns = 9;

/** Returns a resource's score on one node, and what contributes to it. */
export function explainPlace(
  decision: Decision,
  instance: PrimitiveInstance,
  node: ClusterNode,
  isAligned = true,
): PlaceAnswer {
  const { placement } = decision;
  const scores = placement.places[instance.index]?.scores;
  const score = placement.isAllowed(instance, node) ? scores?.on(node) : undefined;
  const state = nodeReasons(decision, node);
  const here = (scores?.contributionsOn(node) ?? []).filter(({ score: added }) => added !== 0);
  const reasons = here.map(
    ({ score: added, source }) =>
      `${isAligned ? `${formatScore(added).padStart(scoreColumns)} ` : formatScore(added)} ${contributionText(source, namesOf(decision))}`,
  );
  return {
    node: node.name,
    isHere: instance.activeNodes.includes(node),
    ...(score === undefined ? {} : { score }),
    reasons: [...new Set([...state, ...reasons, ...checkReasons(decision, instance, node)])],
  };
}

type ClusterNode = Decision['clusterState']['nodes'][number];

function nodeReasons({ placement, plan }: Decision, node: ClusterNode): readonly string[] {
  if (node.isUnclean) return ['the node is unclean'];
  if (node.kind !== 'guest' && plan.accessOf(node).type === 'fenced') return ['the node is about to be fenced'];
  if (!node.isOnline) return [node.isPending ? 'the node is still joining' : 'the node is offline'];
  if (node.isStandby)
    return [
      node.isStandbyByFailure ? 'the node is in standby because an operation failed there' : 'the node is in standby',
    ];
  if (node.isMaintenance) return ['the node is in maintenance mode'];
  if (node.isShutdown) return ['the node is shutting down'];
  return placement.nodes[node.index]?.isAvailable === false ? ['the node cannot accept resources at the moment'] : [];
}

/**
 * Describes a required action that is blocked. It is listed first, because it is the most useful fact in an incident.
 */
function blockedChange(change: Change | undefined): readonly string[] {
  if (change?.blocked !== true) return [];
  const because = change.reason === undefined ? '' : `: ${change.reason}`;
  return [`it needs to ${change.change} but is blocked${because}`];
}

function obstacles(decision: Decision, instance: PrimitiveInstance): readonly string[] {
  const { clusterState } = decision;
  const names = namesOf(decision);
  const found: string[] = [];
  if (
    !clusterState.hasQuorum &&
    clusterState.options.noQuorumPolicy !== 'ignore' &&
    instance.recoveryClass !== 'stateless'
  )
    found.push(`this partition has no quorum (no-quorum-policy is ${clusterState.options.noQuorumPolicy})`);
  if (lacksFencing(clusterState.options) && instance.recoveryClass !== 'stateless')
    found.push('fencing is enabled but no fence device is configured, so only stateless resources will be started');
  if (clusterState.options.isMaintenance)
    found.push('the cluster is in maintenance mode; to end it: systole maintenance off');
  else if (instance.isMaintenance)
    found.push(`it is in maintenance mode; to end it: systole resource maintenance ${instance.configId} off`);
  if (instance.isDisabled) {
    found.push(
      isToBeStopped(instance)
        ? `it is disabled (target-role=Stopped); to start it: ${commandFor(names, 'start', instance.configId)}`
        : `it is kept unpromoted by target-role; to allow promotion: systole resource promote ${topOf(instance, false).configId}`,
    );
  }
  // A blocked resource is also unmanaged; report only the more specific state.
  if (!instance.isManaged && !instance.isMaintenance && !instance.isBlocked)
    found.push(`it is unmanaged; to manage it again: systole resource manage ${instance.configId}`);
  if (instance.isBlocked)
    found.push(
      `it is blocked after a failure; fix the cause, then run: ${commandFor(names, 'cleanup', instance.configId)}`,
    );
  if (instance.hasIgnoredFailure)
    found.push(
      'on-fail=ignore: the cluster treats its failed operation as successful, whether or not the resource is running',
    );
  if (instance.pending !== undefined)
    found.push(`${instance.pending.operation} on ${instance.pending.node.name} is still in progress`);
  for (const [node, record] of instance.lastFailures)
    found.push(`${names.operation(instance.id, record.operation)} failed on ${node.name}: ${describeOutcome(record)}`);
  return found;
}

export const renderExplanation = (
  answers: readonly InstanceAnswer[],
  onlyNode: string | undefined,
  names = plainIds,
): string => answers.map((answer) => oneExplanation(answer, onlyNode, names)).join('\n\n');

/** Lists each node with its score and the contributions to it. Nodes with identical results share a line. */
function nodeLines(answer: InstanceAnswer, onlyNode: string | undefined): readonly string[] {
  const byText = new Map<string, string[]>();
  for (const { node, score, reasons, isHere } of answer.where) {
    if (onlyNode !== undefined && node !== onlyNode) continue;
    const mark = isHere ? ', current node' : node === answer.wanted ? ', chosen' : '';
    const text = [`${scoreText(score)}${mark}`, ...reasons.map((reason) => `      ${reason}`)].join('\n');
    const names = byText.get(text);
    if (names === undefined) byText.set(text, [node]);
    else names.push(node);
  }
  return [...byText].map(([text, names]) => `  ${names.join(', ')}: ${text}`);
}

function scoreText(score: number | undefined): string {
  if (score === undefined) return 'not allowed';
  return score <= -INFINITY ? 'banned (-INFINITY)' : `score ${formatScore(score)}`;
}

/** Initial probes are summarized in one line for all nodes, unless they wait for another action. */
const isFirstProbe = ({ key, waitsFor }: ActionAnswer): boolean => key.endsWith('_monitor_0') && waitsFor.length === 0;

function oneExplanation(answer: InstanceAnswer, onlyNode: string | undefined, names: ResourceNames): string {
  const at = answer.nodes.length === 0 ? 'is not running' : `is ${answer.role} on ${answer.nodes.join(', ')}`;
  const moves =
    answer.wanted !== undefined && !answer.nodes.includes(answer.wanted)
      ? `; it would be placed on ${answer.wanted}`
      : '';
  const obstacles = answer.obstacles.map((text) => `  ! ${text}`);
  const nodes = nodeLines(answer, onlyNode);
  const probed = answer.actions.filter(isFirstProbe);
  const probes =
    probed.length === 0
      ? []
      : [
          `  > probe: its state on ${probed.map(({ node }) => node).join(', ')} is unknown and must be checked before it starts`,
        ];
  const others = answer.actions.filter((action) => !isFirstProbe(action));
  const actions = others.map(({ operation, sentence, waitsFor, after: inWords = waitsFor }) => {
    const shown = inWords.slice(0, 3).join(', ');
    const more = waitsFor.length > 3 ? ` and ${waitsFor.length - 3} more` : '';
    const after = waitsFor.length === 0 ? '' : `; after ${shown}${more}`;
    return `  > ${operation}: ${sentence}${after}`;
  });
  const why = answer.sentence === '' ? [] : [`  ${answer.sentence}`];
  return [`${names.of(answer.resource)} ${at}${moves}`, ...why, ...obstacles, ...nodes, ...probes, ...actions].join(
    '\n',
  );
}
