/** Explains why a resource runs where it does and not elsewhere, using the policy engine's own scores. */
import { formatScore, INFINITY } from '@systole/cib';
import { describeOutcome } from '@systole/kernel';
import type { InstanceAnswer, PlaceAnswer } from '@systole/api';
import { ResourceNames } from '@systole/api/resource-names';
import {
  type ActionExplanation,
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

/**
 * Explains every primitive that an ID refers to: the primitive itself, the instances of a clone or the members of a
 * group.
 */
export function explainResource(decision: Decision, id: string): readonly InstanceAnswer[] {
  const { clusterState } = decision;
  const found = clusterState.instances.filter((instance) => instance.id === id || instance.configId === id);
  const describePins = pinDescriber(decision.plan);
  return found
    .flatMap(primitivesOf)
    .map((one) => explainInstance(decision, one, one.isManaged ? describePins(one) : []));
}

function explainInstance(decision: Decision, instance: PrimitiveInstance, pins: readonly string[]): InstanceAnswer {
  const { clusterState, placement } = decision;
  const place = placement.places[instance.index];
  const explained = explain(decision, instance.id)?.instances.find((one) => one.instance === instance.id);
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

/** Returns a resource's score on one node, and what contributes to it. */
export function explainPlace(decision: Decision, instance: PrimitiveInstance, node: ClusterNode): PlaceAnswer {
  const { placement } = decision;
  const scores = placement.places[instance.index]?.scores;
  const score = placement.isAllowed(instance, node) ? scores?.on(node) : undefined;
  const state = nodeReasons(decision, node);
  const here = (scores?.contributionsOn(node) ?? []).filter(({ score: added }) => added !== 0);
  const reasons = here.map(
    ({ score: added, source }) => `${formatScore(added).padStart(9)}  ${contributionText(source)}`,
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

function obstacles({ clusterState }: Decision, instance: PrimitiveInstance): readonly string[] {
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
        ? `it is disabled (target-role=Stopped); to start it: systole resource start ${instance.configId}`
        : `it is kept unpromoted by target-role; to allow promotion: systole resource promote ${topOf(instance, false).configId}`,
    );
  }
  // A blocked resource is also unmanaged; report only the more specific state.
  if (!instance.isManaged && !instance.isMaintenance && !instance.isBlocked)
    found.push(`it is unmanaged; to manage it again: systole resource manage ${instance.configId}`);
  if (instance.isBlocked)
    found.push(`it is blocked after a failure; fix the cause, then run: systole resource cleanup ${instance.configId}`);
  if (instance.hasIgnoredFailure)
    found.push(
      'on-fail=ignore: the cluster treats its failed operation as successful, whether or not the resource is running',
    );
  if (instance.pending !== undefined)
    found.push(`${instance.pending.operation} on ${instance.pending.node.name} is still in progress`);
  for (const [node, record] of instance.lastFailures)
    found.push(`${record.operation} failed on ${node.name}: ${describeOutcome(record)}`);
  return found;
}

export function renderExplanation(
  answers: readonly InstanceAnswer[],
  onlyNode: string | undefined,
  names: ResourceNames = new ResourceNames([]),
): string {
  return answers.map((answer) => oneExplanation(withNames(answer, names), onlyNode)).join('\n\n');
}

/** Names the parts of services in the subject and in colocations. Constraints and commands keep their IDs. */
function withNames(answer: InstanceAnswer, names: ResourceNames): InstanceAnswer {
  if (names.partOf(answer.resource) === undefined) return answer;
  const named = (text: string): string =>
    text
      .replace(/implicit colocation(?= with )/u, 'it must run')
      .replace(/implicit colocation: (\S+) is colocated/u, (_text, id: string) => `${names.of(id)} must run`)
      .replaceAll(/(?<=^|(?:run|together) with )[^\s,;]+/gu, (id) => names.of(id));
  return {
    ...answer,
    resource: names.of(answer.resource),
    sentence: named(answer.sentence),
    where: answer.where.map((place) => ({ ...place, reasons: place.reasons.map(named) })),
  };
}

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
const isFirstProbe = ({ key, waitsFor }: ActionExplanation): boolean =>
  key.endsWith('_monitor_0') && waitsFor.length === 0;

function oneExplanation(answer: InstanceAnswer, onlyNode: string | undefined): string {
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
  const actions = others.map(({ operation, sentence, waitsFor }) => {
    const shown = waitsFor.slice(0, 3).join(', ');
    const more = waitsFor.length > 3 ? ` and ${waitsFor.length - 3} more` : '';
    const after = waitsFor.length === 0 ? '' : `; after ${shown}${more}`;
    return `  > ${operation}: ${sentence}${after}`;
  });
  const why = answer.sentence === '' ? [] : [`  ${answer.sentence}`];
  return [`${answer.resource} ${at}${moves}`, ...why, ...obstacles, ...nodes, ...probes, ...actions].join('\n');
}
