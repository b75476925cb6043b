/**
 * Who has what was acknowledged last, as a quorum device notes it. Its vote has no disk with the configuration behind it: two
 * views that it made quorate may have no member in common. So it notes who alone has what is newest, before anything is
 * acknowledged with its vote, and gives the vote to no view without one of them.
 *
 * A name is not a disk: a copy of the machine may have had it meanwhile, or an old disk was brought back. So the note also has
 * the number of a view that these nodes remember (simulator, seed 1003033).
 *
 * Of two CIBs that of the quorate view with the higher number counts. Views without a member in common choose their numbers
 * without knowing of each other, so the device gives its vote to rising numbers only.
 */
import { type Base, byNumber, type NodeId } from '@systole/kernel';
import { sumOfVotes, totalVotes } from './base.ts';
import { sameView, type ViewName } from './view-name.ts';

/** The note, as all three devices keep it. */
export interface Newest {
  /** Absent: any members with enough votes have it. */
  readonly newestOn?: readonly NodeId[];
  /** Who has it has been in this quorate view, or in a later one. Earlier releases do not note it. */
  readonly newestSince?: number;
}

/** The note alone, of a record that has one. */
export const newestIn = ({ newestOn, newestSince }: Newest = {}): Newest => ({
  ...(newestOn === undefined ? {} : { newestOn }),
  ...(newestSince === undefined ? {} : { newestSince }),
});

export const isSameNewest = (a: Newest, b: Newest): boolean =>
  a.newestSince === b.newestSince && a.newestOn?.toSorted(byNumber).join() === b.newestOn?.toSorted(byNumber).join();

interface Claimant {
  readonly members: readonly NodeId[];
  readonly base: Base;
  /** The highest quorate view that any of them has been in. */
  readonly lineage: number;
  /** The operator goes on without what only absent nodes have. */
  readonly goesOnWithout?: boolean;
}

const needNoDevice = (nodes: readonly NodeId[], base: Base): boolean => 2 * sumOfVotes(base, nodes) > totalVotes(base);

/** Whether a view may have the vote, as far as that goes. */
export function mayKnowNewest({ newestOn, newestSince = 0 }: Newest, claimant: Claimant): boolean {
  const { members, base, lineage, goesOnWithout = false } = claimant;
  if (newestOn === undefined || goesOnWithout) return true;
  // A cluster that was set up anew remembers no view of the one before it.
  const remembers = lineage >= newestSince || needNoDevice(members, base);
  return remembers && members.some((node) => newestOn.includes(node));
}

/** The nodes of which one must join a view that may not have it. Where its own members are named, any other may know more. */
export function newestOutside({ newestOn = [] }: Newest, { members, base }: Claimant): readonly NodeId[] {
  const isAbsent = (node: NodeId): boolean => !members.includes(node);
  return newestOn.some(isAbsent) ? newestOn.filter(isAbsent) : base.voters.map(({ node }) => node).filter(isAbsent);
}

/** Why it may not. */
export const newestElsewhere = (newestOn: readonly NodeId[]): string =>
  `what was acknowledged last is on node ${newestOn.join(', ')} alone`;

/** A view that may act. */
export interface StoringView {
  readonly view: ViewName;
  readonly members: readonly NodeId[];
  readonly base: Base;
  /** The members that have its CIB on disk. Absent: their release does not tell, and all count. */
  readonly storedOn?: readonly NodeId[];
  /** All have it, and something is to be acknowledged that only they will have. */
  readonly acknowledgesAlone?: boolean;
}

/** The note once this view may act. A view that needs the vote and changes nothing keeps nobody from having it next. */
export function newestWith(before: Newest, view: StoringView): Newest {
  const { storedOn, base, acknowledgesAlone = false } = view;
  const { number } = view.view;
  const mayAcknowledge = storedOn !== undefined && (acknowledgesAlone || needNoDevice(storedOn, base));
  const newestOn = nodesWith(before.newestOn ?? (mayAcknowledge ? storedOn : undefined), view);
  const newestSince = mayAcknowledge ? number : Math.min(number, before.newestSince ?? 0);
  return { ...(newestOn === undefined ? {} : { newestOn }), ...(newestSince === 0 ? {} : { newestSince }) };
}

/**
 * A member counts from when the view's CIB is on its disk (simulator, seed 651225). Where none of them had what is newest, an
 * operator has chosen what they have.
 */
function nodesWith(before: Newest['newestOn'], view: StoringView): Newest['newestOn'] {
  const { members, storedOn = members, acknowledgesAlone = false } = view;
  if (acknowledgesAlone) return members.toSorted(byNumber);
  if (before === undefined) return undefined;
  if (members.some((node) => before.includes(node))) return [...new Set([...before, ...storedOn])].toSorted(byNumber);
  return (storedOn.length > 0 ? storedOn : members).toSorted(byNumber);
}

export const hasMoreToNote = (noted: Newest, view: StoringView): boolean =>
  !isSameNewest(noted, newestWith(noted, view));

/** The view may acknowledge what only its members will have. */
export const isNotedAlone = (noted: Newest, view: StoringView): boolean =>
  !hasMoreToNote(noted, { ...view, acknowledgesAlone: true });

/**
 * The number above which the members of `view` must form it anew, since another has had the vote under that one (simulator, seed
 * 651114) or is noted. Undefined: its own is the highest.
 */
export function numberToExceed(
  view: ViewName,
  granted: readonly (ViewName | undefined)[],
  { newestSince = 0 }: Newest,
): number | undefined {
  const others = granted.flatMap((other) => (other === undefined || sameView(other, view) ? [] : [other.number]));
  const highest = Math.max(0, ...others, newestSince > view.number ? newestSince : 0);
  return highest >= view.number ? highest : undefined;
}

/** Why it must. */
export const numberTooLow = (mustExceed: number): string =>
  `view ${mustExceed} has had the vote: this one is formed anew with a higher number`;
