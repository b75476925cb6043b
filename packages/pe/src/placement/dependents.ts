/** The second half of colocation: a primary chooses a node that also suits the resources that will follow it. */
import { addScores, INFINITY, type Score } from '@systole/cib';
import { append } from '../graph/lists.ts';
import {
  type Instance,
  isReplicated,
  type Node,
  none,
  type PrimitiveInstance,
  primitivesOf,
} from '../observe/cluster-state.ts';
import type { Context } from './context.ts';
import { affectsNodes, followerOf, isMandatory, leadOf, type Link } from './links.ts';
import type { Place } from './placement.ts';
import { followPrimaries, isByNode, primaryCopies, siteOf, sourceOf } from './primaries.ts';
import { attributeHolder } from './promotion-score.ts';
import { isReplicaConnection } from './scope.ts';
import type { Board } from './board.ts';
import { ScoreSheet } from './score-sheet.ts';

/** How many links in a row, other than "must share the node", can carry a preference. This keeps long chains linear. */
const looseLinksMax = 16;
/** With how many different weights one dependent can count. This keeps a lattice of advisory links polynomial. */
const weightsMax = 8;
/** How many dependents count in the displayed score of a resource that had no choice. This keeps the table linear. */
const displayedDependentsMax = 32;

/** A resource on the path from the primary to the dependent that is being heard. */
interface Step {
  readonly resource: Instance;
  /** The links from its dependents, and how many of them have been followed. */
  readonly links: readonly Link[];
  followed: number;
  /** The product of the scores on the path, each as a fraction of INFINITY. */
  readonly weight: number;
  readonly looseLinks: number;
  /** By node: its own wish, plus the granted wishes of everything behind it. Missing entries are 0. */
  readonly granted: Score[];
}

/**
 * Adds the preferences of the dependents behind `links`, and of theirs in turn. A primary never gives up running for
 * the sake of a dependent: one that would leave it no node is disregarded, along with everything behind it.
 *
 * A dependent counts once for each path that leads to it. Further paths reuse the sum that the first one found.
 */
export function considerDependents(
  context: Context,
  primary: Instance,
  given: ScoreSheet,
  links: readonly Link[],
  {
    grant = unlessStranded,
    onward = (resource: Instance): readonly Link[] => context.links.fromDependents(resource),
  } = {},
): ScoreSheet {
  if (links.length === 0) return given;
  let scores = given;
  const root: Step = { resource: primary, links, followed: 0, weight: 1, looseLinks: 0, granted: [] };
  const path = [root];
  const onPath = new Set([primary]);
  const heard = new Map<Instance, Step[]>();
  for (let step = path.at(-1); step !== undefined; step = path.at(-1)) {
    const link = step.links.at(step.followed++);
    if (link === undefined) {
      path.pop();
      onPath.delete(step.resource);
      append(heard, step.resource, step);
      addInto(path.at(-1)?.granted ?? [], step.granted);
      continue;
    }
    const resource = leadOf(link.dependent);
    const earlier = heard.get(resource) ?? none;
    if (onPath.has(resource) || earlier.length >= weightsMax || !hasInfluence(link, step.resource)) continue;
    const weight = (step.weight * link.score) / INFINITY;
    const repeated = stepWithWeight(earlier, weight);
    if (repeated?.granted.every(isNeutral) === true) continue;
    const wish = repeated?.granted ?? wishOfDependent(context, link, weight);
    const next = grant(context, scores, link, wish);
    if (next === undefined || evictsReplica(primary, links[root.followed - 1], next, wish)) continue;
    scores = next;
    const looseLinks = step.looseLinks + Number(link.score < INFINITY || link.nodeAttribute !== '#uname');
    const further = repeated === undefined && looseLinks < looseLinksMax ? onward(resource) : none;
    if (further.length === 0) {
      addInto(step.granted, wish);
    } else {
      path.push({ resource, links: further, followed: 0, weight, looseLinks, granted: [...wish] });
      onPath.add(resource);
    }
  }
  return scores;
}

/**
 * An unpromoted instance may stay for a dependent that avoids only the promoted role, because they can share a node. It may also stay
 * for one that follows that role, and is content with the present primary.
 */
function evictsReplica(primary: Instance, link: Link | undefined, scores: ScoreSheet, wish: readonly Score[]): boolean {
  if (link?.primaryRole !== 'Promoted' || primary.kind !== 'primitive' || primary.role !== 'Unpromoted') return false;
  const suits = ({ role, isFailed, activeNodes }: PrimitiveInstance): boolean =>
    role === 'Promoted' && !isFailed && activeNodes.every(({ index }) => (wish[index] ?? 0) >= 0);
  return (
    primary.activeNodes.some((node) => scores.on(node) <= -INFINITY) &&
    (link.score < 0 || primitivesOf(link.primary).some(suits))
  );
}

const stepWithWeight = (steps: readonly Step[], weight: number): Step | undefined =>
  steps.find((step) => step.weight === weight);

const isNeutral = (score: Score): boolean => score === 0;

/** Adds a wish to the scores, or returns undefined to disregard it. */
type Grant = (context: Context, scores: ScoreSheet, link: Link, wish: readonly Score[]) => ScoreSheet | undefined;

const unlessStranded: Grant = ({ board }, scores, link, wish) => {
  const next = withWish(scores, link, wish);
  return board.hasCandidate(next) ? next : undefined;
};

/** The wish can reorder the eligible nodes, but rules none out. A preferred node stays just ahead of a neutral one. */
export const asRanking: Grant = ({ board }, scores, link, wish) => {
  const isRejected = (node: Node): boolean => addScores(scores.on(node), wish[node.index] ?? 0) < 0;
  if (board.available.every((node) => scores.on(node) !== 0 && isRejected(node))) return undefined;
  return withWish(scores, link, wish, (before, change) => {
    const after = addScores(before, change);
    return before >= 0 && after < 0 ? Math.sign(before) : after;
  });
};

/** Adds the dependents that placement skipped because they could not change the node. This is only for display. */
export function withSkippedDependents(context: Context, { instance, node, scores }: Place): ScoreSheet {
  let left = displayedDependentsMax;
  const grant: Grant = (_, sum, link, wish) => {
    const next = withWish(sum, link, wish);
    return left-- > 0 && node !== undefined && next.on(node) >= 0 ? next : undefined;
  };
  return considerDependents(context, instance, scores, context.links.fromDependents(instance), { grant });
}

function addInto(totals: Score[], scores: readonly Score[]): void {
  for (let at = 0; at < scores.length; at++) totals[at] = addScores(totals[at] ?? 0, scores[at] ?? 0);
}

const withWish = (
  scores: ScoreSheet,
  { id, dependent }: Link,
  wish: readonly Score[],
  combine = addScores,
): ScoreSheet =>
  wish.length === 0
    ? scores
    : scores.plus(
        { type: 'colocation', constraint: id, other: dependent, direction: 'primary' },
        (node) => wish[node.index] ?? 0,
        combine,
      );

function hasInfluence(link: Link, primary: Instance): boolean {
  if ((isReplicated(link.primary) ? link.primary : primary).activeNodes.length === 0) return true;
  // A connection that can run on any member is no reason to move a healthy container.
  return link.hasInfluence && (primary.isFailed || link.score >= INFINITY || !isReplicaConnection(link.dependent));
}

/** A dependent that is waiting for several primaries draws the later ones to where the earlier ones have gone. */
function scoresSoFar(context: Context, dependent: Instance, through: Link): ScoreSheet {
  const { board, links } = context;
  const waiting = board.waiting.get(dependent);
  if (waiting === undefined) return latestScores(context, dependent);
  const primaries = links.toPrimaries(dependent);
  for (let link = primaries[waiting.followed]; link !== undefined; link = primaries[++waiting.followed]) {
    // As in its own choice, the resources that must follow it count before any advisory link.
    if (!isMandatory(link) && !waiting.hasHeard) {
      waiting.hasHeard = true;
      waiting.scores = considerDependents(
        context,
        dependent,
        waiting.scores,
        links.fromDependents(dependent).filter(isMandatory),
      );
    }
    if (link === through || primaryCopies(board, link) === undefined) break;
    if (affectsNodes(link)) waiting.scores = followPrimaries(context, waiting.scores, [link]);
  }
  return waiting.scores;
}

function wishOfDependent(context: Context, link: Link, weight: number): readonly Score[] {
  const { state, wishes } = context;
  const { dependent, primary, score } = link;
  let theirs = scoresSoFar(context, leadOf(dependent), link);
  // A group's locations are kept with its first member, but they matter to the primary of any member.
  if (dependent.parent !== undefined && followerOf(link) !== leadOf(dependent)) {
    const group = wishes(dependent.parent);
    theirs = theirs.plus(sourceOf(link), (node) => group.on(node));
  }
  const options = dependent.kind === 'group' ? wishes(dependent) : theirs;
  const makesRoom =
    weight < 0 &&
    dependent !== primary &&
    state.nodes.filter((node) => options.on(node) >= 0).length === 1 &&
    primary.stickiness < (score < 0 ? -score : -weight * INFINITY);
  return wishOf(context, link, theirs, weight, makesRoom);
}

/**
 * Another resource's scores, weighted by the links that lead to it. A node that an anti-colocated resource dislikes is
 * no reason to move, unless that `makesRoom` on its only node.
 */
export function wishOf(
  { state, board }: Context,
  link: Link,
  theirs: ScoreSheet,
  weight: number,
  makesRoom = false,
): readonly Score[] {
  // Most resources have no preference. If they can run everywhere, they ask for nothing.
  if (theirs.isBlank && isByNode(link) && board.available.length === state.nodes.length) return none;
  const theirScore = bestBySite(board, link, theirs);
  return state.nodes.map((node) => {
    const score = theirScore(node);
    return weight < 0 && score < 0 && !makesRoom ? 0 : weighted(score, weight);
  });
}

function bestBySite(board: Board, link: Link, scores: ScoreSheet): (node: Node) => Score {
  const { dependent, primary } = link;
  if (isByNode(link)) return (node) => (board.slot(node).isAvailable ? scores.on(node) : -INFINITY);
  const site = (node: Node) => siteOf(link, attributeHolder(board, primary, node));
  const peers = Map.groupBy(board.available, (node) => siteOf(link, attributeHolder(board, dependent, node)));
  return (node) => Math.max(-INFINITY, ...(peers.get(site(node)) ?? []).map((peer) => scores.on(peer)));
}

/** A resource's links, changed so that following them yields the wishes of its primaries. */
export const askingPrimaries = ({ links }: Context, resource: Instance): readonly Link[] =>
  links.toPrimaries(resource).map((link) => ({ ...link, dependent: link.primary, hasInfluence: true }));

/** How much a clone's primaries, and everything that follows them or it, like each node. */
export function likingAround(context: Context, collective: Instance): ScoreSheet {
  const { state, links } = context;
  const always: Grant = (_, scores, link, wish) => withWish(scores, link, wish);
  // The question is asked on behalf of an instance, so the clone itself counts among the followers of its primaries.
  const [instance = collective] = collective.children;
  const liking = considerDependents(
    context,
    instance,
    ScoreSheet.blank(state.nodes),
    askingPrimaries(context, collective),
    { grant: always },
  );
  return considerDependents(context, collective, liking, links.fromDependents(collective), { grant: asRanking });
}

function latestScores({ board, wishes }: Context, resource: Instance): ScoreSheet {
  const standing = board.collectives.get(resource);
  return board.placeOf(resource)?.scores ?? standing?.appeal ?? standing?.scores ?? wishes(resource);
}

/**
 * However weak the link, it still breaks a tie. It does so in the link's own direction, even for a dislike, because
 * earlier releases did, and a tie that fell the other way would move resources during an upgrade.
 */
function weighted(score: Score, weight: number): Score {
  if (score === 0) return 0;
  const exact = score * weight;
  return Math.sign(exact) * Math.round(Math.abs(exact)) || Math.sign(weight);
}
