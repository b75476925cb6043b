/** What a witness is told and says, whatever it stands on; and which views may ask for its vote at all. */
import { type Base, byNumber, type NodeId } from '@systole/kernel';
import type { ViewName } from '../base/view-name.ts';
import { nodeVotes, sumOfVotes } from '../base/base.ts';
import {
  hasMoreToNote,
  type Newest,
  newestElsewhere,
  newestOutside,
  newestWith,
  numberTooLow,
} from '../base/newest-on.ts';
import type { DeviceOptions, TieBreaker } from '../base/options.ts';

/** The present view, as one of its members sees it. */
export interface WitnessView {
  readonly type: 'view';
  readonly view: ViewName;
  /** In the view's order: the first one goes to the witness for all. */
  readonly members: readonly NodeId[];
  readonly active: boolean;
  readonly base: Base;
  /** The highest quorate view that any member of this view has been in. */
  readonly lineage: number;
  /**
   * It may act with the vote, and not without. Else it leaves the vote alone: a member that then loses the others need not
   * wait for the end of a dead node's lease.
   */
  readonly isNeeded: boolean;
  /** The members that have its CIB on disk; none before it has had quorum. */
  readonly storedOn: readonly NodeId[];
  /** Something is to be acknowledged that only the members of this view will have. */
  readonly acknowledgesAlone?: boolean;
  /** The operator goes on without what only absent nodes have. */
  readonly goesOnWithout?: boolean;
}

export interface WitnessVerdict {
  readonly type: 'deviceVerdict';
  readonly view: ViewName;
  readonly vote: 'grant' | 'deny' | 'wait';
  /** An instant of this node's clock. */
  readonly leaseUntil: number;
  readonly exclusiveAfterMs: number;
  readonly reason: string;
  /** With `grant`: the witness says that this view's members alone have what is newest. */
  readonly isNoted?: boolean;
  /** With `deny`: only these nodes have what is newest, and none of them is in this view. */
  readonly newestOn?: readonly NodeId[];
  /** With `wait`: the same members may go on in a view with a higher number than this. */
  readonly mustExceed?: number;
}

/** Where two halves race for the vote, the one without the tie breaker's node gives the other so long a start. */
const TIE_START_MS = 1000;
/** A lease may run slower at its holder than the wait for its end does here. */
export const CLOCK_MARGIN = 1.2;

/** Undefined if this view must not have the vote; else how long it lets others go first. */
export function startAfterMs(view: WitnessView, device: DeviceOptions): number | undefined {
  const votes = sumOfVotes(view.base, view.members);
  const of = nodeVotes(view.base);
  if (votes === 0 || (device.algorithm === 'ffsplit' && 2 * votes < of)) return undefined;
  if (2 * votes > of) return 0;
  const tie = tieNode(device.tieBreaker, view.base.voters.map(({ node }) => node).toSorted(byNumber));
  return tie !== undefined && view.members.includes(tie) ? 0 : TIE_START_MS;
}

function tieNode(setting: TieBreaker, nodes: readonly NodeId[]): NodeId | undefined {
  if (setting === 'lowest') return nodes[0];
  if (setting === 'highest') return nodes.at(-1);
  return setting.find((node) => nodes.includes(node));
}

/** The note that a view has to write although it leaves the vote alone. Undefined: none. */
export function newestWithout(before: Newest, view: WitnessView): Newest | undefined {
  const storing = { ...view, acknowledgesAlone: false };
  if (view.isNeeded || view.storedOn.length === 0 || !hasMoreToNote(before, storing)) return undefined;
  return newestWith(before, storing);
}

/** No more than a word and its reason. */
export const verdictFor = ({ view }: WitnessView, vote: WitnessVerdict['vote'], reason: string): WitnessVerdict => ({
  type: 'deviceVerdict',
  view,
  vote,
  leaseUntil: 0,
  exclusiveAfterMs: 0,
  reason,
});

/** For a view that may lack what is newest. */
export function lacksNewest(view: WitnessView, noted: Newest): WitnessVerdict {
  const newestOn = newestOutside(noted, view);
  return { ...verdictFor(view, 'deny', newestElsewhere(newestOn)), newestOn };
}

/** For a view that would write to the witness, if another had not had the vote under that number. */
export const renumbering = (view: WitnessView, mustExceed: number): WitnessVerdict => ({
  ...verdictFor(view, 'wait', numberTooLow(mustExceed)),
  mustExceed,
});

/** What is told where a view leaves the vote alone. */
export const notNeeded = 'the vote would change nothing now: it is left alone';
