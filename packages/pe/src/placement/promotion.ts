/** Chooses which instances of a promotable clone are promoted, once all of them have a node. */
import {
  addScores,
  INFINITY,
  isBundled,
  isPausedVerdict,
  parseReplication,
  type Replication,
  replicationAttribute,
  type Score,
} from '@systole/cib';
import type { Cause } from '../observe/cause.ts';
import { type CloneInstance, type Instance, type Node, primitivesOf, rank } from '../observe/cluster-state.ts';
import { verdictOn } from '../observe/verdicts.ts';
import type { Context } from './context.ts';
import { asRanking, considerDependents } from './dependents.ts';
import { tenure } from './instances.ts';
import { affectsPromotion, isMandatory, leadOf, type Link, pairsInstances } from './links.ts';
import { nearness, onNodesOf, primaryCopies, targetsOf, wholeOf } from './primaries.ts';
import { agentScore, isKnownToScore, hostOf } from './promotion-score.ts';
import { descending } from './ranking.ts';
import { restrictionsOn } from './adjustments.ts';
import { inherited, locationScore } from './scope.ts';
import { ScoreSheet } from './score-sheet.ts';
import { forbidsPromotion } from './ticket-loss.ts';

interface Candidate {
  readonly instance: Instance;
  readonly node: Node;
  /** The node that constraints refer to. In a bundle, that is the container's host. */
  readonly host: Node;
}

const unreadyReplicaBar: Cause = { type: 'unreadyReplica' };

type ScoredCandidate = Candidate & { readonly fitness: Score };

export function promoteInstances(context: Context, clone: CloneInstance): void {
  const { board } = context;
  const candidates = clone.children.flatMap((instance): readonly Candidate[] => {
    const node = board.placeOf(leadOf(instance))?.node;
    return node === undefined
      ? []
      : [{ instance, node, host: clone.parent === undefined ? node : hostOf(board, node) }];
  });
  const primaries = [clone.parent ?? [], clone]
    .flat()
    .flatMap((one) => context.links.toPrimaries(one))
    .filter(affectsPromotion);
  const isScored = candidates.some(({ instance, node }) => agentScore(context, instance, node) !== undefined);
  const scored = candidates.map((candidate) => ({
    ...candidate,
    fitness: fitnessOf(context, candidate, primaries, isScored),
  }));
  const appeal = scoreCandidates(context, clone, scored);
  const scoreOf = ({ instance }: Candidate): Score => board.promotionScores.get(instance) ?? -INFINITY;
  const isPinned = ({ instance }: Candidate): boolean => board.isPinned(leadOf(instance));
  // This includes surplus instances, which have no place.
  const pinned = clone.children.flatMap((instance) =>
    instance.role === 'Promoted' && board.isPinned(leadOf(instance)) ? { instance, node: instance.activeNodes[0] } : [],
  );
  const chosen: { instance: Instance; node: Node | undefined }[] = [...pinned];

  const tenureOf = tenure(context, clone);
  // In a failover, every replica has lost its connection, so only the agent's score can tell which are current.
  const isPlanned = clone.children.some(isWorkingPrimary);
  const isLastChoice = (one: Candidate): boolean =>
    (isPlanned && isBrokenReplica(one)) || (isScored && awaitsScore(context, one));
  const isOutranked = unreachableRanking(clone, scored);
  const order = descending(scored, (one) => [
    Number(!isLastChoice(one)),
    Number(isIncumbent(one) || !keptFailing(context, one)),
    Number(!isOutranked(one)),
    scoreOf(one),
    Number(!isBrokenReplica(one)),
    rank(one.instance.role),
    one.fitness,
    Number(one.instance.activeNodes.includes(one.node)),
    ...tenureOf(one.instance),
  ]);
  board.collectives.set(clone, {
    scores: board.collectives.get(clone)?.scores ?? context.ownScores(clone),
    appeal,
    ranking: [...new Set([...order.map(({ instance }) => instance), ...clone.children])],
  });
  const ranked = order.filter((one) => !isPinned(one) && scoreOf(one) >= 0);
  // An instance that has failed and cannot be demoted prevents new promotions, but is no reason to demote a healthy one.
  const failed = pinned.filter(({ instance }) => instance.isFailed).length;
  for (const candidate of ranked) {
    const limit = clone.promotedMax + (isIncumbent(candidate) ? failed : 0);
    const isPassedOver = chosen.length > 0 && isLastChoice(candidate);
    if (isPassedOver) board.promotionBars.set(candidate.instance, unreadyReplicaBar);
    if (chosen.length >= limit || isPassedOver) continue;
    if (chosen.filter(({ node }) => node === candidate.node).length < clone.promotedNodeMax) chosen.push(candidate);
  }
  // An advisory colocation says where the promoted role should be, not whether there should be one.
  if (chosen.length === 0 && clone.promotedMax > 0 && clone.promotedNodeMax > 0) {
    const isFit = (one: Candidate): boolean =>
      !isPinned(one) &&
      fitnessOf(
        context,
        one,
        primaries.filter((link) => link.score > 0 || isMandatory(link)),
        isScored,
      ) >= 0;
    chosen.push(...order.filter(isFit).slice(0, 1));
  }
  for (const { instance } of chosen) for (const primitive of primitivesOf(instance)) board.promote(primitive);
}

/** A standby that clients cannot reach gives way to one that they can. That never prevents a promotion, and an operator's move outranks it. */
function unreachableRanking(
  clone: CloneInstance,
  scored: readonly ScoredCandidate[],
): (one: ScoredCandidate) => boolean {
  const standbys = scored.filter((one) => !isIncumbent(one) && one.fitness >= 0);
  // A confirmed failure is worse than one that may still turn out to be a rate limit.
  const severityOf = ({ node, fitness }: ScoredCandidate): number => {
    const verdict = verdictOn(clone, node);
    if (fitness >= INFINITY || verdict === undefined || verdict.state === 'reachable') return 0;
    return verdict.isAvoided === true ? 2 : Number(isPausedVerdict(verdict));
  };
  const least = Math.min(...standbys.map(severityOf));
  return (one) => standbys.includes(one) && severityOf(one) > least;
}

/** An instance that self-healing has brought back is promoted only if no other can be. */
const keptFailing = ({ backoffs }: Context, { instance, node }: Candidate): boolean =>
  primitivesOf(instance)
    .flatMap((member) => member.backoffs.get(node) ?? [])
    .some((backoff) => backoffs.has(backoff) || (backoff.excludesNode && !backoff.isForgotten));

const isIncumbent = ({ instance, node }: Candidate): boolean =>
  instance.role === 'Promoted' && !instance.isFailed && instance.activeNodes.includes(node);

const replicationOf = ({ instance, node }: Candidate): readonly Replication[] =>
  primitivesOf(instance).flatMap(
    ({ configId }) => parseReplication(node.attributes.get(replicationAttribute(configId))) ?? [],
  );

const isWorkingPrimary = ({ role, isFailed, activeNodes }: Instance): boolean =>
  role === 'Promoted' && !isFailed && activeNodes.some(({ isOnline, isUnclean }) => isOnline && !isUnclean);

/** A primary's own report describes no replica. */
const isBrokenReplica = (candidate: Candidate): boolean =>
  !isIncumbent(candidate) && replicationOf(candidate).some(({ state }) => state === 'broken');

/** A working primary brings an asynchronous replica in sync when it is notified of the switchover. Any scored replica is preferred. */
function offeredScore(context: Context, candidate: Candidate): Score | undefined {
  const { instance, node } = candidate;
  const canCatchUp = (): boolean =>
    replicationOf(candidate).some(({ state }) => state === 'asynchronous') &&
    instance.activeNodes.includes(node) &&
    !instance.isFailed &&
    instance.parent?.children.some(isWorkingPrimary) === true;
  return agentScore(context, instance, node) ?? (canCatchUp() ? 0 : undefined);
}

/**
 * The bundled agents, and all that report replication, withhold the score of a replica that they would refuse to promote, or that
 * has not started. A location constraint can outweigh that, but it must displace neither the primary nor a replica with a score.
 */
function awaitsScore(context: Context, candidate: Candidate): boolean {
  const { instance } = candidate;
  if (isIncumbent(candidate) || (offeredScore(context, candidate) ?? unpublishedScore) >= 0) return false;
  return primitivesOf(instance).some(({ agent }) => isBundled(agent)) || replicationOf(candidate).length > 0;
}

/** For a node that the dependents reject: a promoted instance without them is better than none. */
const lastResortScore = 1;

/** A candidate's fitness decides whether it can be promoted. The appeal of its node only ranks those that can. */
function scoreCandidates(context: Context, clone: CloneInstance, scored: readonly ScoredCandidate[]): ScoreSheet {
  const { state, board, links } = context;
  const owner = clone.parent ?? clone;
  const best = new Map<Node, Score>();
  for (const { host, fitness } of scored) if (fitness >= (best.get(host) ?? 0)) best.set(host, fitness);
  const dependents = links.fromDependents(owner);
  const blank = ScoreSheet.blank(state.nodes);
  const forRunning = board.collectives.get(clone)?.scores ?? blank;
  const start = blank.plus({ type: 'promotion' }, (node) =>
    addScores(Math.max(0, forRunning.on(node)), best.get(node) ?? 0),
  );
  const appeal = considerDependents(
    context,
    owner,
    start,
    dependents.filter(({ primaryRole }) => primaryRole === 'Promoted'),
    { grant: rankingWithFinalRejections(owner, [...best.keys()]) },
  );
  for (const { instance, host, fitness } of scored) {
    const ranking = addScores(appeal.on(host), fitness - (best.get(host) ?? 0));
    const eligible = ranking < 0 ? lastResortScore : ranking;
    board.promotionScores.set(instance, fitness < 0 ? fitness : eligible);
  }
  return appeal;
}

/**
 * A ranking rules out no node, so it would forget that a dependent cannot run on one. Neither the stickiness of the
 * parts behind that dependent, nor that of a rival on the remaining nodes, may make up for the rejection.
 */
function rankingWithFinalRejections(owner: Instance, hosts: readonly Node[]): typeof asRanking {
  const [byAny, byThis] = [new Set<number>(), new Set<number>()];
  return (context, scores, link, wish) => {
    if (link.primary === owner) byThis.clear();
    const remaining = hosts.filter(({ index }) => !byAny.has(index));
    const isVeto = remaining.every((node) => addScores(scores.on(node), wish[node.index] ?? 0) < 0);
    if (link.score < 0 && isVeto && remaining.length < hosts.length) return undefined;
    const next = asRanking(
      context,
      scores,
      link,
      wish.map((score, index) => (byThis.has(index) ? Math.min(0, score) : score)),
    );
    for (const [index, score] of wish.entries())
      if (next !== undefined && link.score > 0 && score <= -INFINITY) for (const set of [byAny, byThis]) set.add(index);
    return next;
  };
}

/** An agent has to ask for promotion, so a missing score counts against it. */
const unpublishedScore = -1;

/** `isScored`: some instance of the clone has a promotion score. */
function fitnessOf(context: Context, candidate: Candidate, primaries: readonly Link[], isScored: boolean): Score {
  const { constraints, board } = context;
  const { instance, node, host } = candidate;
  if (board.isPinned(leadOf(instance)) && instance.role === 'Promoted') return INFINITY;

  let score = (mayPredateCrash(candidate) ? undefined : offeredScore(context, candidate)) ?? unpublishedScore;
  for (const location of inherited(constraints.locationsOf, instance)) {
    if (location.role !== 'Promoted') continue;
    score = addScores(score, locationScore(location, node) ?? locationScore(location, host) ?? 0);
  }
  const effects = primaries.flatMap((link) =>
    linkEffects(context, link, candidate).map((effect) => ({ link, effect })),
  );
  const colocated = effects.map(({ effect }) => effect).reduce(addScores, 0);
  const [worst] = effects.toSorted((a, b) => a.effect - b.effect);
  const isDecisive = worst !== undefined && score >= 0 && addScores(score, colocated) < 0;
  // Some agents never set a score, and rely on a colocation. Any other has a reason to withhold it, such as outdated data.
  const isWithheld =
    score < 0 &&
    !isIncumbent(candidate) &&
    (isScored ||
      (isKnownToScore(instance) && !primaries.some(isMandatory)) ||
      replicationOf(candidate).some(({ state }) => state !== 'in-sync'));
  score = addScores(score, isWithheld ? Math.min(0, colocated) : colocated);
  // A group whose anti-colocations outweigh its priority is not promoted.
  const isRepelled =
    instance.kind === 'group' && colocated + Math.max(0, instance.priority) < 0 && !isIncumbent(candidate);
  const bar: Cause | undefined =
    whyBarred(context, candidate) ??
    (worst !== undefined && (isDecisive || isRepelled)
      ? { type: 'ruledOut', constraint: worst.link.id, resource: worst.link.primary.id, node: host }
      : undefined);
  if (bar === undefined) return score;
  board.promotionBars.set(instance, bar);
  return score >= 0 ? -INFINITY : score;
}

function linkEffects(context: Context, link: Link, candidate: Candidate): readonly Score[] {
  const { board } = context;
  const copies = primaryCopies(board, link);
  if (copies === undefined) return [];
  const tests = pairsInstances(link)
    ? [onNodesOf(copies.map((copy) => wholeOf(board, link, copy)))]
    : targetsOf(link, copies).map((target) => nearness(board, link, target));
  return tests.map((isNear) => linkEffect(context, link, candidate, isNear(candidate.host)));
}

/** The score of a node that has not been probed must not displace a promoted instance. */
const mayPredateCrash = ({ instance, node }: Candidate): boolean =>
  node.kind !== 'guest' &&
  instance.parent?.role === 'Promoted' &&
  !primitivesOf(instance).some(({ probedNodes, activeNodes }) => probedNodes.has(node) || activeNodes.includes(node));

function linkEffect({ board }: Context, link: Link, candidate: Candidate, isNear: boolean): Score {
  const { dependentRole, primary, primaryRole, score } = link;
  if (dependentRole === 'Unpromoted') return isNear ? -score : 0;
  if (score < INFINITY) return isNear ? score : 0;
  if (primary.kind !== 'clone' || primaryRole !== undefined || pairsInstances(link))
    return isNear ? INFINITY : -INFINITY;
  // A clone may run everywhere, so it only permits a promotion. An instance that is already promoted
  // where the clone does not run is not demoted for that.
  if (isNear) return 0;
  if (!isIncumbent(candidate) || primary.activeNodes.includes(candidate.node)) return -INFINITY;
  board.tolerate(link, candidate.node);
  return 0;
}

/** Why the instance may not be promoted, whatever its score. */
function whyBarred(context: Context, { instance, node, host }: Candidate): Cause | undefined {
  const { state, constraints, board, restrictions } = context;
  // A guest whose machine or container has no node, or depends on this very clone, cannot be relied on.
  const launcher = node.connection?.launcher;
  if (launcher !== undefined && board.placeOf(launcher)?.node === undefined)
    return { type: 'machineUnplaced', resource: launcher.id };
  if (node.isStandby) return { type: 'standby', node };
  const stopped = instance.children.find((member) => board.placeOf(member)?.node === undefined);
  if (stopped !== undefined) return { type: 'memberUnplaced', resource: stopped.id };
  const ticket = inherited(constraints.ticketsOf, instance).find(forbidsPromotion)?.ticket;
  if (ticket !== undefined) return { type: 'ticketMissing', ticket };
  const policy = state.hasQuorum || instance.requires === 'nothing' ? undefined : state.options.noQuorumPolicy;
  if (policy === 'demote' || (policy === 'freeze' && instance.role !== 'Promoted'))
    return { type: 'quorumPolicy', policy };
  for (const primitive of primitivesOf(instance)) {
    if (primitive.targetRole === 'Unpromoted') return { type: 'keptUnpromoted' };
    if (primitive.roleLimit?.role === 'Unpromoted') return primitive.roleLimit.reason;
    for (const { isForPromotion, nodes, reason } of restrictionsOn(restrictions, primitive))
      if (isForPromotion && nodes.includes(host)) return reason;
  }
  return undefined;
}
