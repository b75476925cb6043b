/** Members, votes and links as messaging and quorum know them, with node names instead of ids. */
import { defined } from '@systole/kernel';
import { isTwoNodeMode } from '@systole/quorum';
import type { StatusSources } from './status-sources.ts';

interface LinkedPeer {
  readonly node: string;
  /** Absent if it is not configured and the peer was never heard from. */
  readonly address?: string;
  readonly isUp: boolean;
}

interface MembershipLink {
  readonly id: number;
  readonly address?: string;
  readonly mtu: number;
  readonly peers: readonly LinkedPeer[];
}

export interface Membership {
  /** The view number. `first` is the member that orders messages. */
  readonly view: number;
  readonly first: string;
  /** The members of the view, with their votes. */
  readonly members: readonly { readonly node: string; readonly votes: number }[];
  /** All votes including the quorum device's, the votes present, and the votes needed for quorum. */
  readonly votes: { readonly total: number; readonly present: number; readonly needed: number };
  /** The quorum device, if there is one. */
  readonly device?: { readonly votes: number; readonly hasVoted: boolean };
  readonly isTwoNode: boolean;
  readonly waitsForAll: boolean;
  readonly isLastManStanding: boolean;
  readonly hasTieBreaker: boolean;
  readonly links: readonly MembershipLink[];
}

export type MembershipSources = Pick<StatusSources, 'node' | 'now' | 'ownAddress' | 'isOverCorosync'>;

export function membershipOf({ node, now, ownAddress }: MembershipSources): Membership {
  const { view, quorum, memory, peers, links, deviceLeaseMs, node: self } = node.messagingStatus(now());
  const nameOf = (id: number): string => node.nodeName(id) ?? `#${id}`;
  const votesOf = (id: number): number => memory.base.voters.find((voter) => voter.node === id)?.votes ?? 0;
  const members = view.members.map(({ node: id }) => ({ node: nameOf(id), votes: votesOf(id) }));
  const total = memory.base.voters.reduce((sum, { votes }) => sum + votes, memory.base.deviceVotes);
  const { decision } = quorum;
  const { deviceVotes } = memory.base;
  const { twoNode, lastManStanding = false, waitForAll, autoTieBreaker = false } = node.quorumSettings;
  const isTwoNode = isTwoNodeMode(memory.base, twoNode);
  return {
    view: view.tag.number,
    first: members[0]?.node ?? nameOf(self),
    members,
    votes: {
      total: decision?.total ?? total,
      present: decision?.votes ?? members.reduce((sum, { votes }) => sum + votes, 0),
      needed: decision?.needed ?? Math.floor(total / 2) + 1,
    },
    ...(deviceVotes === 0 ? {} : { device: { votes: deviceVotes, hasVoted: deviceLeaseMs > 0 } }),
    isTwoNode,
    waitsForAll: waitForAll ?? (isTwoNode || lastManStanding),
    isLastManStanding: lastManStanding,
    hasTieBreaker: autoTieBreaker !== false,
    links: links.map(({ link, mtu }) => {
      const address = ownAddress(link);
      const written = node.network.links.find(({ id }) => id === link)?.peers ?? [];
      return {
        id: link,
        ...defined({ address }),
        mtu,
        peers: peers.map(({ node: id, links: reached }) => {
          const path = reached.find((one) => one.link === link);
          const known = written.find((peer) => peer.node === id)?.address.host ?? path?.address;
          return { node: nameOf(id), ...defined({ address: known }), isUp: path?.up === true };
        }),
      };
    }),
  };
}

/** All nodes, starting with this one, each with its address on the first link if known. */
export function nodeAddresses(
  sources: MembershipSources,
): readonly { readonly name: string; readonly address?: string }[] {
  const [link] = membershipOf(sources).links;
  const own = link?.address;
  const others = (link?.peers ?? []).map(({ node, address }) => ({ name: node, ...defined({ address }) }));
  return [{ name: sources.node.self, ...defined({ address: own }) }, ...others];
}

export const memberNames = (sources: Pick<StatusSources, 'node' | 'now'>): readonly string[] =>
  sources.node.messagingStatus(sources.now()).view.members.flatMap(({ node }) => sources.node.nodeName(node) ?? []);
