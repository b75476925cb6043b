/** The first half of colocation: a dependent follows, or avoids, the primaries that have been placed. */
import { INFINITY } from '@systole/cib';
import { usesHostAttributes } from '../constraints/locations.ts';
import { type Instance, isReplicated, type Node } from '../observe/cluster-state.ts';
import type { Board } from './board.ts';
import type { Context } from './context.ts';
import { avoidUnready, followServing } from './hot-standby.ts';
import {
  followsHotStandby,
  isClientAddress,
  isMandatory,
  leadOf,
  type Link,
  pairsInstances,
  tailOf,
  unitsIn,
} from './links.ts';
import type { Place } from './placement.ts';
import { attributeHolder } from './promotion-score.ts';
import { compareEquals } from './capacity.ts';
import type { ScoreSheet, Source } from './score-sheet.ts';

export function followPrimaries(context: Context, given: ScoreSheet, links: readonly Link[]): ScoreSheet {
  const { board } = context;
  const permitted = links.length > 1 && links.some(pairsInstances) ? obeyingAll(board, given, links) : given;
  let scores = given;
  for (const link of links) {
    const copies = primaryCopies(board, link);
    if (copies === undefined) continue;
    if (followsHotStandby(link)) {
      const confined = isMandatory(link) ? follow(board, scores, link, copies) : scores;
      scores = followServing(context, confined, link, link.primary) ?? follow(board, scores, link, copies);
      continue;
    }
    scores = pairsInstances(link)
      ? followPartner(context, scores, link, copies, permitted)
      : follow(board, scores, link, copies);
    if (isClientAddress(link)) scores = avoidUnready(context, scores, link.primary);
    if (link.score <= -INFINITY && link.dependentRole === undefined)
      scores = avoidOtherCopies(board, scores, link, copies);
  }
  return scores;
}

/** An interleaved instance needs its partner on its own node and in any role, even if the link names only one. */
export function besidePartners(board: Board, given: ScoreSheet, links: readonly Link[]): ScoreSheet {
  let scores = given;
  for (const link of links) {
    const isRequired =
      link.dependentRole !== undefined &&
      link.score >= INFINITY &&
      link.dependent.kind === 'clone' &&
      link.dependent.isPromotable;
    const copies = isRequired && pairsInstances(link) ? primaryCopies(board, link) : undefined;
    const isNear = copies && onNodesOf(copies);
    if (isNear !== undefined) scores = scores.banning(sourceOf(link), (node) => !isNear(node));
  }
  return scores;
}

/** Rules out the nodes that some mandatory link would rule out, whichever partners are chosen. */
function obeyingAll(board: Board, given: ScoreSheet, links: readonly Link[]): ScoreSheet {
  return links.filter(isMandatory).reduce((scores, link) => {
    const copies = primaryCopies(board, link)?.map((copy) =>
      pairsInstances(link) ? wholeOf(board, link, copy) : copy,
    );
    if (copies === undefined) return scores;
    return pairsInstances(link) && link.score < 0
      ? avoidOtherCopies(board, scores, link, copies)
      : follow(board, scores, link, copies);
  }, given);
}

export const sourceOf = ({ id, primary }: Link): Source => ({
  type: 'colocation',
  constraint: id,
  other: primary,
  direction: 'dependent',
});

function follow(board: Board, scores: ScoreSheet, link: Link, copies: readonly Place[]): ScoreSheet {
  if (isMandatory(link)) {
    const obeying = obey(board, scores, link, copies);
    // An instance should run where it could be promoted, but it is still useful elsewhere.
    return link.dependentRole === 'Promoted' && !board.hasCandidate(obeying) ? scores : obeying;
  }
  // If every node has a copy that repels, the last one is spared. That must be the node that the dependent is on.
  const isHome = ({ node }: Place): number =>
    Number(link.score < 0 && link.dependent.activeNodes.some((one) => one === node));
  const homeLast = copies.length > 1 ? copies.toSorted((a, b) => isHome(a) - isHome(b)) : copies;
  return targetsOf(link, homeLast).reduce((sum, target) => heed(board, sum, link, target), scores);
}

/** An advisory score counts for each copy, but only once for a role, however many instances have it. */
export const targetsOf = (link: Link, copies: readonly Place[]): readonly (readonly Place[])[] =>
  isMandatory(link) || link.primaryRole !== undefined ? [copies] : copies.map((copy) => [copy]);

/** An instance's partner is the copy of the primary on the node that the instance would otherwise choose. */
function followPartner(
  context: Context,
  scores: ScoreSheet,
  link: Link,
  copies: readonly Place[],
  permitted: ScoreSheet,
): ScoreSheet {
  const { board } = context;
  const isRuledOut = (node: Node): number => Number(link.score >= INFINITY && permitted.on(node) <= -INFINITY);
  const isBetter = (a: Node, b: Node): boolean =>
    (isRuledOut(a) - isRuledOut(b) || scores.on(b) - scores.on(a) || compareEquals(context, a, b, undefined)) < 0;
  let partner: Place | undefined;
  for (const copy of copies) {
    if (copy.node === undefined || !board.slot(copy.node).isAvailable || board.isBlocked(unitOf(copy))) continue;
    if (partner?.node === undefined || isBetter(copy.node, partner.node)) partner = copy;
  }
  // Avoiding only the partner on its own node would drive the instance off each node that it goes to.
  const isAtHome = link.dependent.activeNodes.some((node) => node === partner?.node);
  if (isAtHome && link.score < 0 && !isMandatory(link)) return heed(board, scores, link, copies);
  return follow(board, scores, link, partner === undefined ? [] : [wholeOf(board, link, partner)]);
}

/** For a mandatory colocation, a cloned group counts only if all its members run. */
export const wholeOf = (board: Board, { score }: Link, copy: Place): Place =>
  (score >= INFINITY ? board.placeOf(tailOf(unitOf(copy))) : undefined) ?? copy;

/**
 * A mandatory anti-colocation also covers the copies other than the partner, and the duplicates of an unmanaged primary.
 * An instance that already runs beside one of them is not stopped for that.
 */
function avoidOtherCopies(board: Board, scores: ScoreSheet, link: Link, copies: readonly Place[]): ScoreSheet {
  const isShared = (node: Node): boolean =>
    link.dependent.activeNodes.includes(node) && link.primary.activeNodes.includes(node);
  const occupied = new Set(
    copies.flatMap(({ instance, node }) => (board.isPinned(instance) ? instance.activeNodes : (node ?? []))),
  );
  for (const node of occupied) if (isShared(node) && scores.on(node) > -INFINITY) board.tolerate(link, node);
  return scores.banning(sourceOf(link), (node) => occupied.has(node) && scores.on(node) > -INFINITY && !isShared(node));
}

const unitOf = ({ instance }: Place): Instance => (instance.parent?.kind === 'group' ? instance.parent : instance);

function obey(board: Board, scores: ScoreSheet, link: Link, copies: readonly Place[]): ScoreSheet {
  if (link.score < 0) return scores.banning(sourceOf(link), nearness(board, link, copies));
  // Unless it is interleaved with the dependent, a clone serves only the nodes that it runs on.
  // A replica's address is of use only on the container's own host, but one that is running elsewhere is not disturbed.
  const isLocal =
    (isReplicated(link.primary) && !pairsInstances(link)) ||
    (link.id === '#replica-address' && link.dependent.activeNodes.every(({ kind }) => kind !== 'guest'));
  const isServed = isLocal ? onNodesOf(copies) : nearness(board, link, copies);
  const confined = scores.banning(sourceOf(link), (node) => !isServed(node));
  if (link.primaryRole === undefined) return confined;
  // Among several instances in the role, the dependent prefers the best one, such as the most recent replica.
  return confined.plus(sourceOf(link), (node) =>
    Math.max(0, copies.find((copy) => copy.node === node)?.scores.on(node) ?? 0),
  );
}

/** A running copy attracts or repels, and a stopped one counts against all nodes, but never against the last candidate. */
function heed(board: Board, scores: ScoreSheet, link: Link, copies: readonly Place[]): ScoreSheet {
  const isNear = nearness(board, link, copies);
  const elsewhere = copies.some(({ node }) => node === undefined) ? Math.min(0, -link.score) : 0;
  const next = scores.plus(sourceOf(link), (node) => (isNear(node) ? link.score : elsewhere));
  return board.hasCandidate(next) ? next : scores;
}

/** Nodes with the same site count as one location for the link. */
export const siteOf = ({ nodeAttribute }: Link, node: Node): Node | string | undefined =>
  nodeAttribute === '#uname' ? node : node.attributes.get(nodeAttribute)?.toLowerCase();

/** Each node is a site of its own. */
export const isByNode = ({ nodeAttribute, primary, dependent }: Link): boolean =>
  nodeAttribute === '#uname' && !usesHostAttributes(primary) && !usesHostAttributes(dependent);

export function onNodesOf(copies: readonly Place[]): (node: Node) => boolean {
  const only = copies.length === 1 ? copies[0] : undefined;
  if (only !== undefined) return (node) => node === only.node;
  const nodes = new Set(copies.map(({ node }) => node));
  return (node) => nodes.has(node);
}

export function nearness(board: Board, link: Link, copies: readonly Place[]): (node: Node) => boolean {
  const { primary, dependent } = link;
  if (isByNode(link)) return onNodesOf(copies);
  const sites = new Set(
    copies.flatMap(({ node }) => (node ? [siteOf(link, attributeHolder(board, primary, node))] : [])),
  );
  const near = board.slots.map(({ node }) => sites.has(siteOf(link, attributeHolder(board, dependent, node))));
  return (node) => near[node.index] === true;
}

/** The places of the primary's copies in the link's role. Undefined if the primary has not been placed yet. */
export function primaryCopies(board: Board, link: Link): readonly Place[] | undefined {
  const { primary, primaryRole, score } = link;
  const copies: Place[] = [];
  for (const unit of unitsOf(board, link)) {
    const place = board.placeOf(leadOf(unit));
    if (place === undefined) return undefined;
    // A blocked instance provides no service, but it may still be running, so it still repels.
    if (isReplicated(primary) && score >= INFINITY && board.isBlocked(unit)) continue;
    if (isReplicated(primary) && unit.isRemoved && place.node === undefined) continue;
    const served = place.instance.replica?.child ?? place.instance;
    if (primaryRole === undefined || board.placeOf(served)?.nextRole === primaryRole)
      copies.push(isReplicated(primary) && !pairsInstances(link) ? servingCopy(board, link, place) : place);
  }
  return copies;
}

/** A dependent that already runs beside a cloned group without its last member is not stopped for that. */
function servingCopy(board: Board, link: Link, copy: Place): Place {
  const { node } = copy;
  const whole = wholeOf(board, link, copy);
  if (node === undefined || whole.node !== undefined) return copy;
  if (!link.dependent.activeNodes.includes(node) || whole.instance.activeNodes.includes(node)) return whole;
  board.tolerate(link, node);
  return copy;
}

/** The parts of the primary that each stand for one copy of it. */
function unitsOf(board: Board, { primary, score }: Link): readonly Instance[] {
  switch (primary.kind) {
    case 'primitive':
      return [primary];
    case 'group':
      if (!primary.isColocated) return primary.children;
      // The last member runs only if all members do.
      return [score >= INFINITY ? tailOf(primary) : primary];
    case 'clone':
      return board.collectives.get(primary)?.ranking ?? primary.children;
    case 'bundle':
      return unitsIn(primary);
  }
}
