/**
 * A guest node is fenced implicitly, by the stop of its machine or the fencing of its host, so the policy engine emits
 * only a pseudo-action. But the status would still list the guest's resources as running. The pseudo-action is
 * therefore turned into a fencing action, which the DC reports to all members.
 */
import type { Transition } from '@systole/pe';

export function withGuestsFenced(transition: Transition): Transition {
  const { actions } = transition;
  if (!actions.some(({ isImplied }) => isImplied === true)) return transition;
  return {
    ...transition,
    actions: actions.map((action) => (action.isImplied === true ? { ...action, kind: 'fence' } : action)),
  };
}
