/** Determines what a colocation between two primitives can still affect: the dependent's node, its role, or nothing. */
import { UNKNOWN, UNPROMOTED, type ColocationLink, type Slot } from './placement-state.ts';
import { innerOf } from './bundle-parts.ts';

export type Effect = 'nothing' | 'place' | 'role';

/**
 * The current effect of a colocation; with `isPreview`, ignoring whether the resources have been assigned. Roles are
 * compared with the next roles decided so far.
 */
export function effectOf(dependent: Slot, primary: Slot, link: ColocationLink, isPreview: boolean): Effect {
  if (!isPreview && primary.isProvisional) return 'nothing';
  const dependentRoleSlot = innerOf(dependent) ?? dependent;
  const primaryRoleSlot = innerOf(primary) ?? primary;
  if (
    link.dependentRole >= UNPROMOTED &&
    dependentRoleSlot.parent?.instance.isPromotable === true &&
    !dependentRoleSlot.isProvisional
  ) {
    return 'role';
  }
  if (!isPreview && !dependent.isProvisional) return 'nothing';
  if (link.dependentRole !== UNKNOWN && link.dependentRole !== dependentRoleSlot.nextRole) return 'nothing';
  if (link.primaryRole !== UNKNOWN && link.primaryRole !== primaryRoleSlot.nextRole) return 'nothing';
  return 'place';
}
