/**
 * The quorum device's *record* of which nodes have the latest acknowledged changes. The device stores no CIB, so two
 * views that it made quorate may have no member in common. Before a change is acknowledged with the help of its vote,
 * the device therefore records the nodes that alone have the newest state, and afterwards votes only for views that
 * include one of them.
 *
 * A node name does not identify a disk: a clone may have used the name, or an old disk image may have been restored.
 * The record therefore also contains the number of a view that these nodes must remember.
 *
 * Of two CIBs, the one from the higher-numbered quorate view wins. Disjoint views choose their numbers independently,
 * so the device grants its vote only to increasing view numbers.
 */
import { type VoterSet, byNumber, type NodeId } from '@systole/kernel';
import { sumOfVotes, totalVotes } from './voter-set.ts';
import type { ReportedView } from './device.ts';
import { sameView, type ViewName } from './view-name.ts';

/** The record, in the form common to all three kinds of device. */
export interface UpToDateNodes {
  /** The nodes that have the newest state. Absent if any set of members with enough votes has it. */
  readonly newestOn?: readonly NodeId[];
  /** A node with the newest state has been in this quorate view or a later one. */
  readonly newestSince?: number;
}

/** Extracts the record from a record that contains one. */
export const upToDateNodesIn = ({ newestOn, newestSince }: UpToDateNodes = {}): UpToDateNodes => ({
  ...(newestOn === undefined ? {} : { newestOn }),
  ...(newestSince === undefined ? {} : { newestSince }),
});

export const sameUpToDateNodes = (a: UpToDateNodes, b: UpToDateNodes): boolean =>
  a.newestSince === b.newestSince && a.newestOn?.toSorted(byNumber).join() === b.newestOn?.toSorted(byNumber).join();

type Claimant = Pick<ReportedView, 'members' | 'base' | 'lineage' | 'goesOnWithout'>;

const needNoDevice = (nodes: readonly NodeId[], voterSet: VoterSet): boolean =>
  2 * sumOfVotes(voterSet, nodes) > totalVotes(voterSet);

/** Whether the record allows this view to have the vote. */
export function includesUpToDateNode({ newestOn, newestSince = 0 }: UpToDateNodes, claimant: Claimant): boolean {
  const { members, base, lineage, goesOnWithout = false } = claimant;
  if (newestOn === undefined || goesOnWithout) return true;
  // A cluster that was rebuilt from scratch remembers no view of its predecessor, but may proceed if it needs no
  // device.
  const remembers = lineage >= newestSince || needNoDevice(members, base);
  return remembers && members.some((node) => newestOn.includes(node));
}

/**
 * For a denied view: the nodes of which at least one must join it. If the record names only its own members, any absent
 * voter may have newer state.
 */
export function absentUpToDateNodes({ newestOn = [] }: UpToDateNodes, { members, base }: Claimant): readonly NodeId[] {
  const isAbsent = (node: NodeId): boolean => !members.includes(node);
  return newestOn.some(isAbsent) ? newestOn.filter(isAbsent) : base.voters.map(({ node }) => node).filter(isAbsent);
}

/** The reason given for such a denial. */
export const changesElsewhere = (newestOn: readonly NodeId[]): string =>
  `the latest acknowledged changes are only on node ${newestOn.join(', ')}`;

/** A quorate view, with the progress of its members in storing its CIB. */
export interface StoringView extends Pick<ReportedView, 'view' | 'members' | 'base' | 'acknowledgesAlone'> {
  /** The members that have stored the view's CIB. If absent, all members count. */
  readonly storedOn?: readonly NodeId[];
}

/**
 * Returns the record as updated for a quorate view. A view that uses the vote but changes nothing excludes no node from
 * getting it next.
 */
export function upToDateNodesWith(before: UpToDateNodes, view: StoringView): UpToDateNodes {
  const { storedOn, base, acknowledgesAlone = false } = view;
  const { number } = view.view;
  const mayAcknowledge = storedOn !== undefined && (acknowledgesAlone || needNoDevice(storedOn, base));
  const newestOn = nodesWith(before.newestOn ?? (mayAcknowledge ? storedOn : undefined), view);
  const newestSince = mayAcknowledge ? number : Math.min(number, before.newestSince ?? 0);
  return { ...(newestOn === undefined ? {} : { newestOn }), ...(newestSince === 0 ? {} : { newestSince }) };
}

/**
 * A member is added to the record only once it has stored the view's CIB. If no member was in the previous record, an
 * operator has chosen their state, and it replaces the old one.
 */
function nodesWith(before: UpToDateNodes['newestOn'], view: StoringView): UpToDateNodes['newestOn'] {
  const { members, storedOn = members, acknowledgesAlone = false } = view;
  if (acknowledgesAlone) return members.toSorted(byNumber);
  if (before === undefined) return undefined;
  if (members.some((node) => before.includes(node))) return [...new Set([...before, ...storedOn])].toSorted(byNumber);
  return (storedOn.length > 0 ? storedOn : members).toSorted(byNumber);
}

export const hasMoreToRecord = (recorded: UpToDateNodes, view: StoringView): boolean =>
  !sameUpToDateNodes(recorded, upToDateNodesWith(recorded, view));

/** Whether the record already allows the view to acknowledge changes that only its members will have. */
export const isRecordedAlone = (recorded: UpToDateNodes, view: StoringView): boolean =>
  !hasMoreToRecord(recorded, { ...view, acknowledgesAlone: true });

/**
 * Returns the number above which `view` must be re-formed, because another view with at least its number was granted
 * the vote or is in the record. Undefined if its own number is the highest.
 */
export function numberToExceed(
  view: ViewName,
  granted: readonly (ViewName | undefined)[],
  { newestSince = 0 }: UpToDateNodes,
): number | undefined {
  const others = granted.flatMap((other) => (other === undefined || sameView(other, view) ? [] : [other.number]));
  const highest = Math.max(0, ...others, newestSince > view.number ? newestSince : 0);
  return highest >= view.number ? highest : undefined;
}

/** The reason given when a view must be renumbered. */
export const numberTooLow = (mustExceed: number): string =>
  `a more recent membership (number ${mustExceed}) has held the vote; forming the membership again`;
