/** The first half of colocation: a dependent follows, or avoids, the primaries that have been placed. */
import { INFINITY } from '@systole/cib';

import type { Instance, Node } from '../observe/cluster-state.ts';
import type { Board } from './board.ts';
import { isMandatory, isReplicated, leadOf, type Link } from './links.ts';
import type { Place } from './placement.ts';
import { descending } from './ranking.ts';
import type { ScoreSheet, Source } from './score-sheet.ts';

export function followPrimaries(board: Board, given: ScoreSheet, links: readonly Link[]): ScoreSheet {
  let scores = given;
  for (const link of links) {
    const copies = primaryCopies(board, link);
    if (copies !== undefined)
      scores = isMandatory(link) ? obey(scores, link, copies) : heed(board, scores, link, copies);
  }
  return scores;
}

export const sourceOf = ({ id, primary }: Link): Source => ({
  type: 'colocation',
  constraint: id,
  other: primary,
  direction: 'dependent',
});

function obey(scores: ScoreSheet, link: Link, copies: readonly Place[]): ScoreSheet {
  const isNear = nearness(link, copies);
  if (link.score < 0) return scores.banning(sourceOf(link), isNear);
  const role = link.primaryRole;
  // A clone serves only the nodes that it runs on, whatever `node-attribute` says.
  const isServed =
    link.nodeAttribute !== '#uname' && isReplicated(link.primary) && role === undefined
      ? nearness({ ...link, nodeAttribute: '#uname' }, copies)
      : isNear;
  const confined = scores.banning(sourceOf(link), (node) => !isServed(node));
  if (role === undefined) return confined;
  // Among several instances in the role, the dependent prefers the best one, such as the most recent replica.
  return confined.plus(sourceOf(link), (node) =>
    Math.max(0, copies.find((copy) => copy.node === node)?.scores.on(node) ?? 0),
  );
}

/** Each copy attracts or repels, and a missing one counts against all nodes, but never against the last candidate. */
function heed(board: Board, given: ScoreSheet, link: Link, copies: readonly Place[]): ScoreSheet {
  let scores = given;
  const importanceOf = ({ instance, nextRole }: Place): readonly number[] => [
    Number(nextRole === 'Promoted'),
    board.promotionScores.get(instance) ?? -INFINITY,
    instance.activeNodes.length,
    Number(!instance.isFailed),
  ];
  for (const copy of link.score < 0 ? descending(copies, importanceOf) : copies) {
    const isNear = nearness(link, [copy]);
    const next = scores.plus(sourceOf(link), (node) => {
      if (copy.node === undefined) return Math.min(0, -link.score);
      return isNear(node) ? link.score : 0;
    });
    if (board.hasCandidate(next)) scores = next;
  }
  return scores;
}

/** Nodes with the same site count as one location for the link. */
export const siteOf = ({ nodeAttribute }: Link, node: Node): Node | string | undefined =>
  nodeAttribute === '#uname' ? node : node.attributes.get(nodeAttribute)?.toLowerCase();

export function nearness(link: Link, copies: readonly Place[]): (node: Node) => boolean {
  const only = copies.length === 1 && link.nodeAttribute === '#uname' ? copies[0] : undefined;
  if (only !== undefined) return (node) => node === only.node;
  const sites = new Set<Node | string | undefined>();
  for (const { node } of copies) if (node !== undefined) sites.add(siteOf(link, node));
  return (node) => sites.has(siteOf(link, node));
}

/** The places of the primary's copies in the link's role. Undefined if the primary has not been placed yet. */
export function primaryCopies(board: Board, link: Link): readonly Place[] | undefined {
  const role = link.primaryRole;
  const copies: Place[] = [];
  for (const { located, served } of witnesses(link.primary, link)) {
    const place = board.placeOf(located);
    if (place === undefined) return undefined;
    // A blocked instance provides no service, but it may still be running, so it still repels.
    if (located.isBlocked && isReplicated(link.primary) && link.score > 0) continue;
    if (role === undefined || board.placeOf(served)?.nextRole === role) copies.push(place);
  }
  return copies;
}

/** For each copy of a resource, the primitive that shows its node and the one that shows its role. */
function witnesses(resource: Instance, link: Link): readonly { located: Instance; served: Instance }[] {
  switch (resource.kind) {
    case 'primitive':
      return [{ located: resource, served: resource }];
    case 'group': {
      if (!resource.isColocated || resource.children.length === 0)
        return resource.children.flatMap((member) => witnesses(member, link));
      // The last member runs only if all members do.
      const last = link.score >= INFINITY ? resource.children.at(-1) : undefined;
      return witnesses(last ?? leadOf(resource), link);
    }
    case 'clone':
      return resource.children.flatMap((child) => witnesses(child, link));
    case 'bundle':
      return resource.replicas.map(({ container, child }) => ({ located: container, served: child ?? container }));
  }
}
