/** Chooses which instances of a promotable clone are promoted, once all of them have a node. */
import { addScores, INFINITY, type Score } from '@systole/cib';
import { type CloneInstance, type Instance, type Node, primitivesOf, rank } from '../observe/cluster-state.ts';
import type { Context } from './context.ts';
import { considerDependents } from './dependents.ts';
import { isForPromotion, leadOf, type Link } from './links.ts';
import { nearness, primaryHosts } from './primaries.ts';
import { agentScore, hostOf } from './promotion-score.ts';
import { descending } from './ranking.ts';
import { inherited, locationScore } from './scope.ts';
import { ScoreSheet } from './score-sheet.ts';
import { forbidsPromotion } from './ticket-loss.ts';

interface Candidate {
  readonly instance: Instance;
  readonly node: Node;
  /** The node that constraints refer to. In a bundle, that is the container's host. */
  readonly host: Node;
}

export function promoteInstances(context: Context, clone: CloneInstance): void {
  const { board } = context;
  const candidates = clone.children.flatMap((instance): readonly Candidate[] => {
    const node = board.placeOf(leadOf(instance))?.node;
    return node === undefined ? [] : [{ instance, node, host: clone.parent === undefined ? node : hostOf(board, node) }];
  });
  scoreCandidates(context, clone, candidates);
  const scoreOf = ({ instance }: Candidate): Score => board.promotionScores.get(instance) ?? -INFINITY;
  const isPinned = ({ instance }: Candidate): boolean => board.isPinned(leadOf(instance));
  const chosen = candidates.filter((one) => isPinned(one) && one.instance.role === 'Promoted');
  const ranked = descending(
    candidates.filter((one) => !isPinned(one) && scoreOf(one) >= 0),
    (one) => [scoreOf(one), rank(one.instance.role), Number(one.instance.activeNodes.includes(one.node)), agentScore(board, one.instance, one.node) ?? 0, Number(!one.instance.isFailed)],
  );
  const stuck = stuckPromoted(context, clone);
  for (const candidate of ranked) {
    const limit = clone.promotedMax - (isIncumbent(candidate) ? 0 : stuck);
    if (chosen.length >= limit) continue;
    if (chosen.filter(({ node }) => node === candidate.node).length < clone.promotedNodeMax) chosen.push(candidate);
  }
  for (const { instance } of chosen) for (const primitive of primitivesOf(instance)) board.promote(primitive);
}

const isIncumbent = ({ instance, node }: Candidate): boolean =>
  instance.role === 'Promoted' && !instance.isFailed && instance.activeNodes.includes(node);

/** Counts the failed instances that may still be promoted and that the cluster may not demote. */
function stuckPromoted({ state, board }: Context, { children }: CloneInstance): number {
  if (!state.options.isLive) return 0;
  return children.filter((child) => primitivesOf(child).some((part) => part.role === 'Promoted' && part.isFailed && board.isPinned(part))).length;
}

/** A candidate's fitness decides whether it can be promoted. The appeal of its node only ranks those that can. */
function scoreCandidates(context: Context, clone: CloneInstance, candidates: readonly Candidate[]): void {
  const { state, board, links, ownScores } = context;
  const owner = clone.parent ?? clone;
  const primaries = [...new Set([owner, clone])].flatMap((one) => links.toPrimaries(one)).filter(isForPromotion);
  const scored = candidates.map((candidate) => ({ ...candidate, fitness: fitnessOf(context, candidate, primaries) }));
  const best = new Map<Node, Score>();
  for (const { host, fitness } of scored) if (fitness >= (best.get(host) ?? 0)) best.set(host, fitness);
  const own = owner === clone ? ownScores(clone) : ScoreSheet.blank(state.nodes);
  const start = own.plus({ type: 'promotion' }, (node) => best.get(node) ?? -INFINITY);
  const dependents = links.fromDependents(owner).filter(({ primaryRole }) => primaryRole !== 'Unpromoted');
  const appeal = considerDependents(context, owner, start, dependents);
  for (const { instance, host, fitness } of scored) {
    const score = fitness < 0 ? fitness : Math.max(0, addScores(appeal.on(host), fitness - (best.get(host) ?? 0)));
    board.promotionScores.set(instance, score);
  }
}

/** An agent has to ask for promotion, so a missing score counts against it. */
const unpublishedScore = -1;

function fitnessOf(context: Context, candidate: Candidate, primaries: readonly Link[]): Score {
  const { state, constraints, board } = context;
  const { instance, node, host } = candidate;
  if (isBarred(context, candidate)) return -INFINITY;
  let score = agentScore(board, instance, node) ?? unpublishedScore;
  for (const location of inherited(constraints.locationsOf, instance)) {
    if (location.role !== 'Promoted') continue;
    const onHost = state.options.isLive ? locationScore(location, host) : undefined;
    score = addScores(score, locationScore(location, node) ?? onHost ?? 0);
  }
  for (const link of primaries) {
    const hosts = primaryHosts(board, link);
    if (hosts === undefined) continue;
    if (nearness(link, hosts)(host)) score = addScores(score, link.score);
    else if (link.score >= INFINITY) return -INFINITY;
  }
  return score;
}

function isBarred({ state, constraints }: Context, { instance }: Candidate): boolean {
  if (inherited(constraints.ticketsOf, instance).some(forbidsPromotion)) return true;
  const policy = state.hasQuorum || instance.requires === 'nothing' ? undefined : state.options.noQuorumPolicy;
  if (policy === 'demote' || (policy === 'freeze' && instance.role !== 'Promoted')) return true;
  return primitivesOf(instance).some(({ targetRole, roleLimit }) => targetRole === 'Unpromoted' || roleLimit?.role === 'Unpromoted');
}
