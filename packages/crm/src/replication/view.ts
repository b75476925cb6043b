/** The controller's state for a view: its members, and their progress towards agreeing on one CIB. */
import type { Instant } from '@systole/kernel';
import type { ViewMember } from '../contract/contract.ts';
import type { Hello } from '../contract/messages.ts';

export interface View {
  readonly number: number;
  readonly members: readonly ViewMember[];
  isActive: boolean;
  /** When all members came to have the same CIB. */
  agreedAt?: Instant;
  /** Each member's `hello`, by name. */
  readonly hellos: Map<string, Hello>;
}

/** The hellos received so far, in rank order. */
export function candidates(view: View): readonly (Hello & { readonly name: string })[] {
  return view.members.flatMap(({ name }) => {
    const hello = view.hellos.get(name);
    return hello === undefined ? [] : [{ ...hello, name }];
  });
}
