/**
 * Explains which score or tie-break put a resource on its node and why the other nodes lost, with every contribution to
 * each score. The tie-breaks mirror `placement/compare-nodes.ts`.
 */
import { formatScore, INFINITY } from '@systole/cib';
import { type Contribution, type ContributionSource, formatLacking, type Place } from '../placement/placement.ts';
import {
  type Instance,
  isToBeStopped,
  type Node,
  type PrimitiveInstance,
  topOf,
} from '../cluster-state/nodes-and-instances.ts';
import type { Options } from '../config/options.ts';
import type { Decision } from './schedule.ts';
import { whyUnsupported } from '../read-configuration/unsupported-connections.ts';

export interface NodeExplanation {
  readonly node: string;
  readonly isChosen: boolean;
  /** Absent if the resource is not allowed on the node. */
  readonly score?: number;
  readonly sentence: string;
  readonly contributions: readonly ContributionExplanation[];
}

interface ContributionExplanation {
  readonly score: number;
  readonly type: ContributionSource['type'];
  /** The constraint that contributed the score, if any. */
  readonly constraint?: string;
  readonly sentence: string;
}

/** The resource that `instance` must run with, if that is what rules out other nodes. */
function leaderOf({ placement }: Decision, instance: PrimitiveInstance): string | undefined {
  const place = placement.places[instance.index]?.node;
  for (const { instance: own, score, source } of placement.contributions) {
    if (!isOwn(own, instance) || score > -INFINITY || source.type !== 'colocation') continue;
    if (source.direction === 'dependent' && placement.places[source.other.index]?.node === place)
      return source.other.id;
  }
  return undefined;
}

export function whyHere(decision: Decision, instance: PrimitiveInstance, place: Place | undefined): string {
  const chosen = place?.node;
  if (chosen === undefined) return `${instance.id} will not run: ${whyUnplaced(decision, instance, place)}`;
  const score = place?.allowed[chosen.index]?.score ?? 0;
  const others = decision.clusterState.nodes.filter((node) => node !== chosen && isPossible(decision, place, node));
  if (others.length === 0) {
    const leader = leaderOf(decision, instance);
    return `${instance.id} will run on ${chosen.name}, ${leader === undefined ? 'the only eligible node' : `together with ${leader}`}`;
  }
  const best = Math.max(...others.map((node) => place?.allowed[node.index]?.score ?? -INFINITY));
  if (score > best) {
    return `${instance.id} will run on ${chosen.name}: its score there, ${formatScore(score)}, is the highest (next: ${formatScore(best)})`;
  }
  if (score < best) {
    return `${instance.id} will run on ${chosen.name} with score ${formatScore(score)}, because its parent resource was placed there`;
  }
  return `${instance.id} will run on ${chosen.name}: ${whyTie(decision, instance, place, chosen, others)}`;
}

/** Explains a tie: the current node wins, otherwise the tie-breaks in `placement/compare-nodes.ts` decide. */
function whyTie(
  decision: Decision,
  instance: PrimitiveInstance,
  place: Place | undefined,
  chosen: Node,
  others: readonly Node[],
): string {
  const score = place?.allowed[chosen.index]?.score ?? 0;
  const equal = others.filter((node) => place?.allowed[node.index]?.score === score).map((node) => node.name);
  const scores = `its score, ${formatScore(score)}, is the same on ${equal.join(', ')}`;
  if (instance.activeNodes.includes(chosen)) return `${scores}; it is already there and has no reason to move`;
  const criteria = tieBreaks[decision.clusterState.options.placementStrategy];
  return `${scores}; ties go to ${criteria}`;
}

const tieBreaks = {
  default: 'the node with fewer resources placed so far, then to the name that sorts first',
  utilization: 'the node with fewer resources placed so far, then to the name that sorts first',
  balanced: 'the node with more free capacity, then with fewer resources, then to the name that sorts first',
  minimal: 'the name that sorts first',
} as const satisfies Record<Options['placementStrategy'], string>;

function whyUnplaced(decision: Decision, instance: PrimitiveInstance, place: Place | undefined): string {
  const { clusterState, placement } = decision;
  const top = topOf(instance, false);
  if (instance.isRemoved && top.kind === 'clone') return `${top.id} is limited to ${top.max} instances (clone-max)`;
  if (instance.isRemoved) return 'it is no longer configured';
  if (isToBeStopped(instance)) return 'target-role is Stopped';
  if (clusterState.options.stopsAll) return 'stop-all-resources is set';
  if (place?.lock !== undefined) {
    return `it is locked to ${place.lock.node.name}, which was shut down, until that node returns (shutdown-lock); "systole resource refresh ${instance.id}" releases the lock`;
  }
  const own = placement.contributions.filter((one) => isOwn(one.instance, instance) && one.score <= -INFINITY);
  const everywhere = own.find((one) => one.node === undefined && one.source.type !== 'targetRole');
  const [first] = clusterState.nodes;
  if (everywhere !== undefined && first !== undefined) return contributionText(everywhere.source, first);
  const available = clusterState.nodes.filter((node) => placement.nodes[node.index]?.isAvailable === true);
  if (available.length === 0) return 'no node is available';
  const possible = available.filter((node) => isPossible(decision, place, node));
  if (possible.length > 0) {
    const names = possible.map((node) => node.name).join(', ');
    return `${names} could run it, but a requirement is not met (a colocated resource, a free instance or capacity)`;
  }
  const bans = available.flatMap((node) => {
    const ban = own.find((one) => one.node === node);
    return ban === undefined ? [] : [`${node.name} (${contributionText(ban.source, node)})`];
  });
  if (bans.length === 0 && !clusterState.options.isSymmetric)
    return 'with symmetric-cluster=false it needs a location constraint for an available node';
  const shown =
    bans.length === 0 ? '' : `: ${bans.slice(0, NODES_SHOWN).join(', ')}${bans.length > NODES_SHOWN ? ', …' : ''}`;
  return `it is not allowed on any available node${shown}`;
}

/** Maximum number of nodes listed in one sentence. Each node also gets its own explanation. */
const NODES_SHOWN = 4;

function isPossible(decision: Decision, place: Place | undefined, node: Node): boolean {
  const allowed = place?.allowed[node.index];
  return decision.placement.nodes[node.index]?.isAvailable === true && allowed !== undefined && allowed.score >= 0;
}

export function explainNode(
  decision: Decision,
  instance: PrimitiveInstance,
  place: Place | undefined,
  node: Node,
): NodeExplanation {
  const allowed = place?.allowed[node.index];
  const isChosen = place?.node === node;
  const contributions = decision.placement.contributions
    .filter((one) => isOwn(one.instance, instance) && (one.node === undefined || one.node === node))
    .map((one) => explainContribution(one, node));
  return {
    node: node.name,
    isChosen,
    ...(allowed === undefined ? {} : { score: allowed.score }),
    sentence: nodeSentence(decision, place, node, isChosen, contributions),
    contributions,
  };
}

/** Whether `of` is the instance or one of its ancestors. A group's preferences apply to its members. */
function isOwn(of: Instance, instance: Instance): boolean {
  for (let at: Instance | undefined = instance; at !== undefined; at = at.parent) if (at === of) return true;
  return false;
}

function nodeSentence(
  decision: Decision,
  place: Place | undefined,
  node: Node,
  isChosen: boolean,
  contributions: readonly ContributionExplanation[],
): string {
  const allowed = place?.allowed[node.index];
  const state = unavailability(decision, node);
  if (isChosen) return `chosen, with score ${formatScore(allowed?.score ?? 0)}`;
  if (state !== undefined) return `not possible: ${node.name} ${state}`;
  if (allowed === undefined) {
    return decision.clusterState.options.isSymmetric
      ? 'not allowed there'
      : 'not allowed there: symmetric-cluster is false, and no constraint allows it';
  }
  if (allowed.score < 0) {
    const worst = contributions.filter((one) => one.score < 0).toSorted((a, b) => a.score - b.score)[0];
    return `not possible: score ${formatScore(allowed.score)}${worst === undefined ? '' : `, because ${worst.sentence}`}`;
  }
  const chosen = place?.node;
  if (chosen === undefined) return `possible, with score ${formatScore(allowed.score)}, but it will not run anywhere`;
  const best = place?.allowed[chosen.index]?.score ?? 0;
  return allowed.score < best
    ? `possible, but its score, ${formatScore(allowed.score)}, is below the ${formatScore(best)} on ${chosen.name}`
    : `possible, with the same score as ${chosen.name}, which won the tie`;
}

/** Why a node cannot run resources now; undefined if it can. */
function unavailability(decision: Decision, node: Node): string | undefined {
  const placed = decision.placement.nodes[node.index];
  if (placed === undefined || placed.isAvailable) return undefined;
  if (placed.isUnclean) return 'is unclean and must be fenced first';
  if (!placed.isOnline) {
    const { connection } = node;
    const why = connection && whyUnsupported(decision.clusterState.options, connection);
    if (why !== undefined) return `is not connected: ${why}`;
    return node.isPending ? 'has not finished joining' : 'is offline';
  }
  if (placed.isShutdown) return 'is shutting down';
  if (node.isStandbyByFailure) return 'is in standby because an operation with on-fail=standby failed';
  if (node.isStandby) return 'is in standby';
  return node.isMaintenance ? 'is in maintenance' : 'cannot run resources now';
}

function explainContribution({ score, source }: Contribution, node: Node): ContributionExplanation {
  return {
    score,
    type: source.type,
    ...('constraint' in source ? { constraint: source.constraint } : {}),
    sentence: `${score >= 0 ? '+' : ''}${formatScore(score)} ${contributionText(source, node)}`,
  };
}

/** Without `node`, the text fits any node, so that equal explanations can be merged. */
export function contributionText(source: ContributionSource, node?: Node): string {
  const where = node === undefined ? 'there' : `on ${node.name}`;
  switch (source.type) {
    case 'status':
      return source.reason;
    case 'location':
      return `location ${source.constraint}${source.rule === undefined ? '' : ` (rule ${source.rule})`}`;
    case 'stickiness':
      return `stickiness: it is already running ${where}`;
    case 'failures':
      return source.count >= INFINITY
        ? `it failed ${where} and its fail count is INFINITY: fix the cause, then clean up the resource`
        : `its fail count ${where} is ${source.count}, and migration-threshold is ${source.threshold}`;
    case 'health':
      return `node health ${where}`;
    case 'ticket':
      return `ticket ${source.ticket} is not granted (constraint ${source.constraint})`;
    case 'lock':
      return 'it is locked to the node that was shut down (shutdown-lock)';
    case 'exclusiveDiscovery':
      return 'it is allowed only on nodes with a resource-discovery=exclusive constraint';
    case 'remote':
      return 'this kind of resource cannot run on remote nodes';
    case 'utilization':
      return `not enough free capacity ${where} (${formatLacking(source.lacking)})`;
    case 'targetRole':
      return 'it must be stopped (target-role, or on-fail after a failure)';
    case 'limit':
      return 'the maximum number of instances has been reached';
    case 'promotion':
      return `promotion score of the agent ${where}`;
    case 'colocation': {
      // Colocations implied by a group or clone have generated names that would mean nothing to the reader.
      const name = source.constraint.startsWith('#') ? 'implicit colocation' : `colocation ${source.constraint}`;
      return source.direction === 'dependent'
        ? `${name} with ${source.other.id}`
        : `${name}: ${source.other.id} is colocated with it`;
    }
  }
}
