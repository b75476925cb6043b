/** Decides from a member's status entry whether it is online, still joining, safely down, or must be fenced. */
import type { NodeState } from '@systole/cib';
import { booleanOf, secondsOf, wholeNumber } from '../configuration/values.ts';
import type { Cause } from './cause.ts';
import type { Node } from './cluster-state.ts';
import type { Setting } from './observer.ts';

/** Flags in the status are words, or the time at which they became true. */
export const isSet = (text: string | undefined): boolean =>
  text === 'online' || (booleanOf(text) ?? (wholeNumber(text) ?? 0) > 0);

export const wasFenced = (status: NodeState | undefined): boolean =>
  isSet(status?.wasFenced) ||
  (status?.expected === 'down' && status.inCluster === 'false' && status.history.length === 0);

interface Facts {
  readonly isSeen: boolean;
  readonly isInMembership: boolean;
  readonly hasController: boolean;
  readonly isPresent: boolean;
  readonly isJoined: boolean;
  readonly isJoining: boolean;
  readonly isExpected: boolean;
  /** The node is absent, and was not expected to be anything else. */
  readonly isDown: boolean;
  readonly isLeaving: boolean;
  readonly isFencingRequested: boolean;
  readonly isOverdue: boolean;
}

/** Each of these makes a node unclean, unless it is leaving gracefully or is down. The first match is the reason. */
const hazards: readonly (readonly [reason: Cause, applies: (facts: Facts) => boolean])[] = [
  [{ type: 'unseen' }, (node) => !node.isSeen],
  [{ type: 'lost' }, (node) => node.isExpected && !node.isInMembership],
  [{ type: 'daemonStopped' }, (node) => node.isExpected && !node.hasController],
  [{ type: 'fencingRequested' }, (node) => node.isFencingRequested],
  [{ type: 'joinOverdue' }, (node) => node.isOverdue],
  [{ type: 'notAdmitted' }, (node) => node.isPresent && !node.isJoined && !node.isJoining],
];

export type Condition = Pick<Node, 'isOnline' | 'isPending' | 'uncleanReason'>;

export const offline: Condition = { isOnline: false, isPending: false, uncleanReason: undefined };

export function memberCondition(
  setting: Setting,
  status: NodeState | undefined,
  attributes: Node['attributes'],
): Condition {
  const { options, hasQuorum } = setting;
  if (status === undefined && !options.isStartupFencing) return offline;
  const facts = factsOf(setting, status, attributes);
  const { isInMembership, hasController, isLeaving } = facts;
  if (!options.isFencingEnabled) {
    const hasCrashed = facts.isExpected && isInMembership && !hasController && !isLeaving;
    const uncleanReason: Cause | undefined = hasCrashed ? { type: 'daemonStopped' } : undefined;
    return { isOnline: facts.isPresent && facts.isJoined, isPending: false, uncleanReason };
  }
  if (facts.isDown) return offline;
  const isOnline = isLeaving ? hasController : isInMembership;
  const hazard = isLeaving ? undefined : hazards.find(([, applies]) => applies(facts))?.[0];
  const lacksQuorum = isOnline && !hasQuorum && options.noQuorumPolicy === 'fence';
  return {
    isOnline,
    isPending: !isLeaving && hazard === undefined && !(facts.isExpected && facts.isJoined),
    uncleanReason: hazard ?? (lacksQuorum ? { type: 'fencedWithoutQuorum' } : undefined),
  };
}

export const requestsShutdown = (attributes: Node['attributes']): boolean =>
  (attributes.get('shutdown') ?? '0') !== '0';

function factsOf(setting: Setting, status: NodeState | undefined, attributes: Node['attributes']): Facts {
  const { inCluster, controller, join, expected = 'down' } = status ?? {};
  const isInMembership = isSet(inCluster);
  const hasController = isSet(controller);
  const isExpected = expected !== 'down';
  return {
    isSeen: inCluster !== undefined,
    isInMembership,
    hasController,
    isPresent: isInMembership && hasController,
    isJoined: join === 'member',
    isJoining: join === 'pending' || join === 'down' || (join === undefined && !isExpected),
    isExpected,
    isDown: inCluster !== undefined && !isExpected && !isInMembership && !hasController,
    isLeaving: requestsShutdown(attributes),
    isFencingRequested: isSet(attributes.get('terminate')),
    isOverdue: !isExpected && !hasController && isOverdue(setting, wholeNumber(inCluster) ?? 0),
  };
}

function isOverdue({ options, now, recheckAt }: Setting, memberSince: number): boolean {
  // 1 is a boolean, not a time.
  if (options.nodePendingTimeoutMs === 0 || memberSince <= 1) return false;
  const deadline = memberSince + secondsOf(options.nodePendingTimeoutMs);
  recheckAt(deadline, 'a pending node will be fenced');
  return now >= deadline;
}

/** Without quorum, a partition may fence only its own nodes. The others may be the ones that have quorum. */
export const mayFence = ({ options, hasQuorum }: Setting, isOwn: boolean): boolean =>
  options.isFencingEnabled && options.hasFencing && (hasQuorum || isOwn || options.noQuorumPolicy === 'ignore');

/** Nothing is compared on other nodes, because their resources are about to stop or cannot be touched. */
export const isInService = ({ isOnline, isUnclean, isStandby, isShutdown, isMaintenance }: Node): boolean =>
  isOnline && !isUnclean && !isStandby && !isShutdown && !isMaintenance;
