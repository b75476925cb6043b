/** The second half of colocation: a primary chooses a node that also suits the resources that will follow it. */
import { INFINITY, type Score } from '@systole/cib';
import type { Instance, Node } from '../observe/cluster-state.ts';
import type { Context } from './context.ts';
import { leadOf, type Link } from './links.ts';
import { siteOf } from './primaries.ts';
import type { ScoreSheet } from './score-sheet.ts';

/** A dependent counts once for each path that leads to it. The limit keeps a lattice of constraints from exploding. */
const pathsMax = 8;
/** How many links in a row, other than "must run with", can carry a preference. This keeps long chains linear. */
const looseLinksMax = 16;

interface Visit {
  readonly link: Link;
  /** The number of links between the primary and this one. */
  readonly depth: number;
  readonly looseLinks: number;
}

/**
 * Adds the preferences of the dependents behind `links`, and of theirs in turn. A primary never gives up running for
 * the sake of a dependent: one that would leave it no node is disregarded, along with everything behind it.
 */
export function considerDependents(context: Context, primary: Instance, given: ScoreSheet, links: readonly Link[]): ScoreSheet {
  if (links.length === 0) return given;
  let scores = given;
  const path: Instance[] = [];
  const visited = new Map<Instance, { count: number; depth: number }>();
  const waiting = links.map((link): Visit => ({ link, depth: 0, looseLinks: 0 })).reverse();
  for (let visit = waiting.pop(); visit !== undefined; visit = waiting.pop()) {
    const { link, depth } = visit;
    const dependent = leadOf(link.dependent);
    const { count = 0, depth: lastDepth = depth } = visited.get(dependent) ?? {};
    const isCycle = dependent === primary || (lastDepth < depth && path[lastDepth] === dependent);
    if (isCycle || count >= pathsMax || !hasInfluence(link, depth === 0 ? primary : link.primary)) continue;
    visited.set(dependent, { count: count + 1, depth });
    path[depth] = dependent;

    const source = { type: 'colocation', constraint: link.id, other: link.dependent, direction: 'primary' } as const;
    const next = scores.plus(source, wishOf(context, link, scores));
    if (!context.board.hasCandidate(next)) continue;
    scores = next;
    const looseLinks = visit.looseLinks + Number(link.score < INFINITY);
    if (looseLinks >= looseLinksMax) continue;
    for (const further of context.links.fromDependents(dependent).toReversed()) waiting.push({ link: further, depth: depth + 1, looseLinks });
  }
  return scores;
}

function hasInfluence(link: Link, primary: Instance): boolean {
  if (primary.activeNodes.length === 0) return true;
  // Moving a guest for the sake of its connection would restart everything in it.
  const { dependent } = link;
  const isReplicaConnection = dependent.kind === 'primitive' && dependent.replica?.remote === dependent;
  return link.hasInfluence && !(isReplicaConnection && !primary.isFailed);
}

/** The dependent's scores, weighted by the link's. A dependent cannot open a node that the primary has ruled out. */
function wishOf({ state, board, ownScores }: Context, link: Link, current: ScoreSheet): (node: Node) => Score {
  const dependent = leadOf(link.dependent);
  const theirs = board.placeOf(dependent)?.scores ?? ownScores(dependent);
  const theirScore = bestBySite(link, theirs, board.available);
  // A node that an anti-colocated dependent dislikes is no reason to move, unless that frees its only node.
  const makesRoom = link.score < 0 && board.candidates(theirs).length === 1 && link.primary.stickiness < -link.score;
  const wishes = state.nodes.map((node) => {
    if (current.on(node) < 0 || !board.slot(node).isAvailable) return 0;
    const score = theirScore(node);
    return link.score < 0 && score < 0 && !makesRoom ? 0 : weighted(score, link.score);
  });
  return (node) => wishes[node.index] ?? 0;
}

function bestBySite(link: Link, scores: ScoreSheet, nodes: readonly Node[]): (node: Node) => Score {
  if (link.nodeAttribute === '#uname') return (node) => scores.on(node);
  const sites = Map.groupBy(nodes, (node) => siteOf(link, node));
  return (node) => Math.max(-INFINITY, ...(sites.get(siteOf(link, node)) ?? []).map((peer) => scores.on(peer)));
}

/** However weak the link, a preference still breaks a tie. */
function weighted(score: Score, weight: Score): Score {
  if (score === 0 || weight >= INFINITY) return score;
  const exact = (score * weight) / INFINITY;
  return Math.sign(exact) * Math.max(1, Math.round(Math.abs(exact)));
}
