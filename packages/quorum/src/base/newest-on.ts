/**
 * Who has what was acknowledged last, as a quorum device notes it. Its vote has no disk with the configuration behind it: two
 * views that it made quorate may have no member in common. So it notes who alone has what is newest, before anything is
 * acknowledged with its vote, and gives the vote to no view without one of them.
 *
 * Of two CIBs that of the quorate view with the higher number counts. Views without a member in common choose their numbers
 * without knowing of each other, so the device gives its vote to rising numbers only.
 */
import { byNumber, type NodeId } from '@systole/kernel';
import { sameView, type ViewName } from './view-name.ts';

/** Absent: any members with enough votes have it. */
export type NewestOn = readonly NodeId[] | undefined;

interface Claimant {
  readonly members: readonly NodeId[];
  /** The operator goes on without what only absent nodes have. */
  readonly goesOnWithout?: boolean;
}

/** Whether a view may have the vote, as far as that goes. */
export const mayKnowNewest = (newestOn: NewestOn, { members, goesOnWithout = false }: Claimant): boolean =>
  newestOn === undefined || goesOnWithout || members.some((node) => newestOn.includes(node));

/** Why it may not. */
export const newestElsewhere = (newestOn: readonly NodeId[]): string =>
  `what was acknowledged last is on node ${newestOn.join(', ')} alone`;

/** A view that may act. */
export interface StoringView {
  readonly members: readonly NodeId[];
  /** The members that have its CIB on disk. Absent: their release does not tell, and all count. */
  readonly storedOn?: readonly NodeId[];
  /** All have it, and something is to be acknowledged that only they will have. */
  readonly acknowledgesAlone?: boolean;
}

/**
 * Who has what is newest once this view may act. A member counts from when the view's CIB is on its disk (simulator, seed 651225).
 * Where none of them had it, an operator has chosen what they have.
 */
export function newestWith(before: NewestOn, view: StoringView): NewestOn {
  const { members, storedOn = members, acknowledgesAlone = false } = view;
  if (acknowledgesAlone) return members.toSorted(byNumber);
  if (before === undefined) return undefined;
  if (members.some((node) => before.includes(node))) return [...new Set([...before, ...storedOn])].toSorted(byNumber);
  return (storedOn.length > 0 ? storedOn : members).toSorted(byNumber);
}

/**
 * The number above which the members of `view` must form it anew, since another has had the vote under that one (simulator, seed
 * 651114). Undefined: its own is the highest.
 */
export function numberToExceed(view: ViewName, granted: readonly (ViewName | undefined)[]): number | undefined {
  const others = granted.flatMap((other) => (other === undefined || sameView(other, view) ? [] : [other.number]));
  const highest = Math.max(0, ...others);
  return highest >= view.number ? highest : undefined;
}

/** Why it must. */
export const numberTooLow = (mustExceed: number): string =>
  `view ${mustExceed} has had the vote: this one is formed anew with a higher number`;

export const isSameSet = (a: NewestOn, b: NewestOn): boolean =>
  a?.toSorted(byNumber).join() === b?.toSorted(byNumber).join();
