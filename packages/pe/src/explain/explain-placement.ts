/** Turns a primitive's score sheet into sentences: why it runs on its node, and why not on each of the others. */
import { formatScore, INFINITY, type ResourceNames, type Score } from '@systole/cib';
import { type Cause, describeCause } from '../observe/cause.ts';
import { cloneOf, type Node, type PrimitiveInstance } from '../observe/cluster-state.ts';
import { leadOf } from '../placement/links.ts';
import type { Place } from '../placement/placement.ts';
import type { Contribution, Source } from '../placement/score-sheet.ts';
import { runs } from '../plan/decide/outcomes.ts';
import type { Decision } from '../schedule.ts';
import { contributionText } from './contribution-text.ts';
import type { NamedDecision } from './summarize.ts';

export interface NodeExplanation {
  readonly node: string;
  readonly isChosen: boolean;
  /** Absent if the node is not allowed. */
  readonly score?: Score;
  readonly sentence: string;
  /** What rules the node out, without scores. It begins with the node's name. */
  readonly obstacle?: string;
  readonly contributions: readonly {
    readonly score: Score;
    readonly type: Source['type'];
    readonly constraint?: string;
    readonly sentence: string;
  }[];
}

const listedNodesMax = 4;

export function explainNode(decision: NamedDecision, place: Place, node: Node): NodeExplanation {
  const isAllowed = decision.placement.isAllowed(place.instance, node);
  return {
    node: node.name,
    isChosen: node === place.node,
    ...(isAllowed && { score: place.scores.on(node) }),
    sentence: verdictOn(decision, place, node),
    ...obstacleOn(decision, place, node),
    contributions: (isAllowed ? place.scores.contributionsOn(node) : []).map(({ score, source }) => ({
      score,
      type: source.type,
      ...('constraint' in source && { constraint: source.constraint }),
      sentence: signedText({ score, source }, decision.names, node),
    })),
  };
}

const signedText = ({ score, source }: Contribution, names: ResourceNames, node: Node): string =>
  `${score > 0 ? '+' : ''}${formatScore(score)} ${contributionText(source, names, node)}`;

const worstOn = ({ scores }: Place, node: Node): Contribution | undefined =>
  scores.contributionsOn(node).toSorted((a, b) => a.score - b.score)[0];

function obstacleOn({ placement, names }: NamedDecision, place: Place, node: Node): Pick<NodeExplanation, 'obstacle'> {
  if (node === place.node) return {};
  if (placement.nodes[node.index]?.isAvailable !== true)
    return { obstacle: `${node.name} ${whyUnavailable(node, placement.ticketFencing.has(node))}` };
  const worst =
    placement.isAllowed(place.instance, node) && place.scores.on(node) < 0 ? worstOn(place, node) : undefined;
  return worst === undefined ? {} : { obstacle: `${node.name}: ${contributionText(worst.source, names)}` };
}

function verdictOn({ clusterState, placement, names }: NamedDecision, place: Place, node: Node): string {
  const { instance, scores, node: chosen } = place;
  const score = formatScore(scores.on(node));
  if (node === chosen) return `chosen, with score ${score}`;
  if (placement.nodes[node.index]?.isAvailable !== true)
    return `not possible: ${node.name} ${whyUnavailable(node, placement.ticketFencing.has(node))}`;
  if (!placement.isAllowed(instance, node))
    return `not allowed there${clusterState.options.isSymmetric ? '' : ': symmetric-cluster is false, and no constraint allows it'}`;
  const worst = scores.on(node) < 0 ? worstOn(place, node) : undefined;
  if (worst !== undefined) return `not possible: score ${score}, because ${signedText(worst, names, node)}`;
  if (chosen === undefined) return `possible, with score ${score}, but it will not run anywhere`;
  if (scores.on(node) > scores.on(chosen)) return `possible, with score ${score}, but it stays on ${chosen.name}`;
  return scores.on(node) === scores.on(chosen)
    ? `possible, with the same score as ${chosen.name}, which won the tie`
    : `possible, but its score, ${score}, is below the ${formatScore(scores.on(chosen))} on ${chosen.name}`;
}

function whyUnavailable(node: Node, hasLostTicket: boolean): string {
  if (node.isUnclean || hasLostTicket) return 'is unclean and must be fenced first';
  if (node.whyUnsupported !== undefined) return `is not connected: ${node.whyUnsupported}`;
  if (node.isPending) return 'has not finished joining';
  if (!node.isOnline) return 'is offline';
  if (node.isShutdown) return 'is shutting down';
  if (node.isStandby)
    return `is in standby${node.isStandbyByFailure ? ' because an operation with on-fail=standby failed' : ''}`;
  return node.isMaintenance ? 'is in maintenance' : 'will be disconnected, because its connection cannot run';
}

/** What keeps an instance from running on the node that it was given. */
export function whyNotRunning({ plan }: Decision, instance: PrimitiveInstance): Cause | undefined {
  const { start, stop } = plan.outcomeOf(instance);
  return instance.copies.length === 0 || runs(stop) ? start?.obstacle : undefined;
}

export function placementSentence(decision: NamedDecision, place: Place): string {
  const { instance, node } = place;
  const available = decision.placement.nodes.filter(({ isAvailable }) => isAvailable).map((use) => use.node);
  const obstacle = whyNotRunning(decision, instance);
  const name = decision.names.of(instance.id);
  if (node !== undefined && obstacle !== undefined)
    return `${name} cannot run on ${node.name}: ${describeCause(obstacle, decision.names)}`;
  return node === undefined
    ? `${name} will not run: ${whyNowhere(decision, place, available)}`
    : `${name} will run on ${node.name}${whyThere(decision, place, node, available)}`;
}

const nodeNames = (nodes: readonly Node[]): string => nodes.map(({ name }) => name).join(', ');

const tieBreakers = {
  default: 'the node with fewer resources placed so far, then to the name that sorts first',
  utilization: 'the node with fewer resources placed so far, then to the name that sorts first',
  balanced: 'the node with more free capacity, then with fewer resources, then to the name that sorts first',
  minimal: 'the name that sorts first',
};

function whyThere(decision: NamedDecision, place: Place, chosen: Node, available: readonly Node[]): string {
  const { instance, scores } = place;
  if (!decision.plan.manages(instance)) return ': it is unmanaged, so it stays on its current node';
  const rivals = available.filter((node) => node !== chosen && scores.on(node) >= 0);
  if (rivals.length === 0) {
    const partner = partnerOf(decision, place);
    return partner === undefined ? ', the only eligible node' : `, together with ${decision.names.of(partner)}`;
  }
  const score = formatScore(scores.on(chosen));
  const next = Math.max(...rivals.map((node) => scores.on(node)));
  if (next < scores.on(chosen)) return `: its score there, ${score}, is the highest (next: ${formatScore(next)})`;
  if (next > scores.on(chosen))
    return ` with score ${score}: it is already there, and the better nodes go to other instances`;
  const tie = instance.activeNodes.includes(chosen)
    ? 'it is already there and has no reason to move'
    : `ties go to ${tieBreakers[decision.clusterState.options.placementStrategy]}`;
  return `: its score, ${score}, is the same on ${nodeNames(rivals.filter((node) => scores.on(node) === next))}; ${tie}`;
}

/** The primary on the chosen node whose mandatory colocation rules out other nodes. */
function partnerOf({ clusterState, constraints }: NamedDecision, { scores }: Place): string | undefined {
  for (const { score, source } of clusterState.nodes.flatMap((node) => scores.contributionsOn(node))) {
    if (score > -INFINITY || source.type !== 'colocation' || source.direction !== 'dependent') continue;
    if (!constraints.colocations.some((one) => one.id === source.constraint && one.score < 0)) return source.other.id;
  }
  return undefined;
}

function whyNowhere(decision: NamedDecision, place: Place, available: readonly Node[]): string {
  const { clusterState, placement } = decision;
  const { instance, scores } = place;
  const general = settingThatStops(decision, place) ?? banEverywhere(place, clusterState.nodes, decision.names);
  if (general !== undefined) return general;
  // The first member chooses for a cloned group, so only its scores show why the instance has no node.
  const lead = instance.parent?.parent?.kind === 'clone' ? placement.places[leadOf(instance.parent).index] : undefined;
  if (lead !== undefined && lead.instance !== instance && lead.node === undefined)
    return whyNowhere(decision, lead, available);
  if (available.length === 0) return 'no node is available';
  const allowed = available.filter((node) => placement.isAllowed(instance, node));
  if (allowed.length === 0)
    return instance.replica?.child === instance
      ? 'its container is not available'
      : 'with symmetric-cluster=false it needs a location constraint for an available node';
  if (allowed.some((node) => scores.on(node) >= 0))
    return 'the cluster does not start a resource that is unmanaged or blocked';
  const reasons = allowed.slice(0, listedNodesMax).flatMap((node) => {
    const worst = worstOn(place, node);
    return worst === undefined ? [] : `${node.name} (${contributionText(worst.source, decision.names, node)})`;
  });
  return `it is not allowed on any available node: ${reasons.join(', ')}${allowed.length > listedNodesMax ? ', …' : ''}`;
}

function settingThatStops({ clusterState, names }: NamedDecision, { instance }: Place): string | undefined {
  const clone = cloneOf(instance);
  if (clone !== undefined && instance.isRemoved)
    return `${names.of(clone.id)} is limited to ${clone.max} instance${clone.max === 1 ? '' : 's'} (clone-max)`;
  if (instance.isRemoved) return 'it is no longer configured';
  if (instance.targetRole === 'Stopped')
    return names.isOfService(instance.id) ? 'it was stopped on request' : 'target-role is Stopped';
  if (clusterState.options.stopsAll) return 'stop-all-resources is set';
  if (instance.lock === undefined) return undefined;
  return `it is locked to ${instance.lock.node.name}, which was shut down, until that node returns (shutdown-lock); "systole resource refresh ${instance.configId}" releases the lock`;
}

/** A failure or a missing ticket that rules out every node is reported once. */
function banEverywhere({ scores }: Place, nodes: readonly Node[], names: ResourceNames): string | undefined {
  const [first = [], ...others] = nodes.map((node) =>
    scores
      .contributionsOn(node)
      .filter(({ score }) => score <= -INFINITY)
      .map(({ source }) => source),
  );
  const common = first.find(
    (source) =>
      ['status', 'ticket', 'targetRole'].includes(source.type) && others.every((sources) => sources.includes(source)),
  );
  return common && contributionText(common, names);
}
