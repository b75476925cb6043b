/** The first half of colocation: a dependent follows, or avoids, the primaries that have been placed. */
import { INFINITY, type Score } from '@systole/cib';
import type { Instance, Node } from '../observe/cluster-state.ts';
import type { Board } from './board.ts';
import { leadOf, type Link, rolesHolder } from './links.ts';
import type { ScoreSheet, Source } from './score-sheet.ts';

/** Mandatory links always apply. An advisory one is dropped if it would leave the dependent without a node. */
export function followPrimaries(board: Board, given: ScoreSheet, links: readonly Link[]): ScoreSheet {
  let scores = given;
  for (const link of links) {
    const hosts = primaryHosts(board, link);
    if (hosts === undefined) continue;
    const source: Source = { type: 'colocation', constraint: link.id, other: link.primary, direction: 'dependent' };
    const next = scores.plus(source, linkScores(link, hosts));
    if (Math.abs(link.score) >= INFINITY || board.hasCandidate(next)) scores = next;
  }
  return scores;
}

/** What a link adds to each node if its primary is on `hosts`. */
export function linkScores(link: Link, hosts: readonly Node[]): (node: Node) => Score {
  const { score } = link;
  const isNear = nearness(link, hosts);
  if (score >= INFINITY) return (node) => (isNear(node) ? 0 : -INFINITY);
  return (node) => (isNear(node) ? score : 0);
}

/** Nodes with the same site count as one location for the link. */
export const siteOf = ({ nodeAttribute }: Link, node: Node): Node | string | undefined =>
  nodeAttribute === '#uname' ? node : node.attributes.get(nodeAttribute)?.toLowerCase();

export function nearness(link: Link, hosts: readonly Node[]): (node: Node) => boolean {
  const sites = hosts.map((host) => siteOf(link, host));
  return (node) => sites.includes(siteOf(link, node));
}

/** Where the primary will run in the link's role. Undefined if that is still open, which happens only in a cycle. */
export function primaryHosts(board: Board, link: Link): readonly Node[] | undefined {
  const { primary } = link;
  const role = rolesHolder(primary).isPromotable ? link.primaryRole : undefined;
  const hosts: Node[] = [];
  for (const { located, served } of witnesses(primary, link)) {
    const place = board.placeOf(located);
    if (place === undefined) return undefined;
    const isLost = located.isBlocked && (primary.kind === 'clone' || primary.kind === 'bundle');
    if (place.node === undefined || isLost) continue;
    if (role === undefined || board.placeOf(served)?.nextRole === role) hosts.push(place.node);
  }
  return hosts;
}

/** For each copy of a resource, the primitive that shows its node and the one that shows its role. */
function witnesses(resource: Instance, link: Link): readonly { located: Instance; served: Instance }[] {
  switch (resource.kind) {
    case 'primitive':
      return [{ located: resource, served: resource }];
    case 'group': {
      if (!resource.isColocated || resource.children.length === 0) return resource.children.flatMap((member) => witnesses(member, link));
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
