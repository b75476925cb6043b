/** Inputs and verdicts common to all witnesses, and the rules for which views may claim a witness's vote. */
import { byNumber, type NodeId } from '@systole/kernel';
import type { DeviceVerdict, ReportedView } from '../voters/device.ts';
import { sameView, type ViewName } from '../voters/view-name.ts';
import { nodeVotes, sumOfVotes } from '../voters/voter-set.ts';
import {
  hasMoreToRecord,
  type UpToDateNodes,
  changesElsewhere,
  absentUpToDateNodes,
  upToDateNodesWith,
  numberTooLow,
} from '../voters/up-to-date-nodes.ts';
import { type DeviceOptions, tieNode } from '../voters/options.ts';

/** The current view, as seen by one of its members. */
export interface WitnessView extends ReportedView {
  /**
   * Whether the view is quorate only with the witness's vote. Otherwise it does not take the vote, so that a surviving
   * member never has to wait for a dead node's lease to expire.
   */
  readonly isNeeded: boolean;
  /** This node has left the cluster gracefully, and this was its last view. */
  readonly hasLeft?: boolean;
  /** The runs of other nodes that have left the cluster gracefully. */
  readonly departed?: readonly Holder[];
}

/** One run of a node's daemon. */
interface Holder {
  readonly node: NodeId;
  readonly incarnation: number;
}

/** A lease that was not released. Each node must watch it expire before it can claim the vote. */
export interface UnreleasedLease {
  /** Undefined if the lease is unreadable. */
  readonly holder: Holder | undefined;
  /** When it has expired for every member of the view, including one that has just started. */
  readonly until: number;
}

/** When two halves race for the vote, the half with the tie-breaker node gets this head start. */
const TIE_START_MS = 1000;
/** A minority waits at least this long, because a majority may still be forming its view. Less than `TIE_START_MS`. */
const MINORITY_START_MS = 750;
/** Safety factor on the wait for another node's lease, in case the holder's clock runs slower than ours. */
export const CLOCK_MARGIN = 1.2;
/** A new view waits this long for the vote before it loses quorum, so meanwhile it looks for a release or a new record more often. */
const NEW_VIEW_MS = 2000;
const NEW_VIEW_POLL_MS = 250;

/** The delay until the next read while a view is denied the vote, or cannot read it. */
export const pollWhileDeniedMs = (viewAgeMs: number, intervalMs: number): number =>
  viewAgeMs < NEW_VIEW_MS ? NEW_VIEW_POLL_MS : intervalMs;

/**
 * Whether a node must release the lease that it took for the view `leased`. Messaging counts a grant for as long as its
 * view lasts, so that view must be over.
 */
export const mustRelease = (self: NodeId, view: WitnessView, leased: ViewName): boolean =>
  view.hasLeft === true ||
  (view.active && !sameView(view.view, leased) && !(view.isNeeded && view.members[0] === self));

/**
 * Whether a lease's holder has left gracefully. That ends the lease even if the holder could not write its release.
 */
export const hasDeparted = ({ node, incarnation }: Holder, view: WitnessView | undefined): boolean =>
  view?.departed?.some((one) => one.node === node && one.incarnation === incarnation) === true;

/**
 * Whether an absent node may still rely on a lease that has ended early, because it is paused in the holder's view. The
 * new holder then has the vote, but is not exclusive until that lease would have expired.
 */
export const mayStillBeReliedOn = (holder: NodeId, { base, members }: WitnessView): boolean =>
  base.voters.some(({ node }) => node !== holder && !members.includes(node));

/** Returns how long the view must wait before claiming the vote, or undefined if it is not eligible. */
export function startAfterMs(view: WitnessView, device: DeviceOptions): number | undefined {
  const votes = sumOfVotes(view.base, view.members);
  const of = nodeVotes(view.base);
  if (votes === 0 || (device.algorithm === 'ffsplit' && 2 * votes < of)) return undefined;
  const isContested = view.base.voters.some(
    ({ node }) => !view.members.includes(node) && view.departed?.some((one) => one.node === node) !== true,
  );
  if (2 * votes > of || !isContested) return 0;
  const tie = tieNode(device.tieBreaker, view.base.voters.map(({ node }) => node).toSorted(byNumber));
  if (tie === undefined || !view.members.includes(tie)) return TIE_START_MS;
  return 2 * votes < of ? MINORITY_START_MS : 0;
}

/** Returns the record that a view must write even though it does not take the vote, if any. */
export function upToDateNodesWithoutVote(before: UpToDateNodes, view: WitnessView): UpToDateNodes | undefined {
  const storing = { ...view, acknowledgesAlone: false };
  if (view.isNeeded || view.storedOn.length === 0 || !hasMoreToRecord(before, storing)) return undefined;
  return upToDateNodesWith(before, storing);
}

/** A verdict that carries only a vote and a reason. */
export const verdictFor = ({ view }: WitnessView, vote: DeviceVerdict['vote'], reason: string): DeviceVerdict => ({
  type: 'deviceVerdict',
  view,
  vote,
  leaseUntil: 0,
  exclusiveAfterMs: 0,
  reason,
});

/** The verdict for a view that may not have the newest state. */
export function deniedAsOutdated(view: WitnessView, recorded: UpToDateNodes): DeviceVerdict {
  const newestOn = absentUpToDateNodes(recorded, view);
  return { ...verdictFor(view, 'deny', changesElsewhere(newestOn)), newestOn };
}

/** The verdict for a view whose number is not above that of an earlier holder of the vote. */
export const renumbering = (view: WitnessView, mustExceed: number): DeviceVerdict => ({
  ...verdictFor(view, 'wait', numberTooLow(mustExceed)),
  mustExceed,
});

/** The reason given when a view does not take the vote. */
export const notNeeded = 'the vote is not needed at present and is not being claimed';
