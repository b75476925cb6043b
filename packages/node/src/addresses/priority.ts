/** Which of two nodes that cannot exchange heartbeats should have a floating address. Each puts its priority in its probes. */

/**
 * How sure this node can be that no other partition serves the address.
 *
 * - `exclusive`: it has quorum, and no other partition can.
 * - `peerDeaf`: it receives heartbeats from one lost member, which has stopped receiving.
 * - `shared`: it has quorum as one half of a pair, and the other half may have it too.
 * - `none`: its quorum is in doubt, or lost.
 */
export type Authority = 'exclusive' | 'peerDeaf' | 'shared' | 'none';

/** The criteria, with the most important first. */
export interface Standing {
  /** The node reaches no other member, and has evidence that the fault is its own. */
  readonly isIsolated: boolean;
  /** The service behind the address does not run on the node, or fails its health check. */
  readonly isFailing: boolean;
  readonly reachesGateway: boolean;
  readonly authority: Authority;
  /** A `new` holder has had the address for a few seconds. */
  readonly tenure: 'none' | 'new' | 'established';
  /** The node's position among the configured ones. */
  readonly position: number;
}

const authorities: readonly Authority[] = ['none', 'shared', 'peerDeaf', 'exclusive'];
const tenures: readonly Standing['tenure'][] = ['none', 'new', 'established'];

/** The priority of a holder that never yields. */
export const highestPriority = 0xffff;

/** A number of 16 bits; the higher one wins. Different releases compare it, so the layout must not change. */
export const priorityOf = ({ isIsolated, isFailing, reachesGateway, authority, tenure, position }: Standing): number =>
  (isIsolated ? 0 : 1 << 14) |
  (isFailing ? 0 : 1 << 13) |
  (reachesGateway ? 1 << 12 : 0) |
  (authorities.indexOf(authority) << 10) |
  (tenures.indexOf(tenure) << 8) |
  Math.max(0, 0xff - position);
