/**
 * Pseudo-actions and orderings for groups. Members start and stop in sequence; the pseudo-actions mark when all of them
 * have started or stopped.
 */
import { metaAttribute } from '@systole/cib';
import { Flag, set } from '../graph/draft.ts';
import { OrderFlag } from '../graph/order-flags.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import type { Subject } from '../graph/plan-elements.ts';
import type { GroupInstance } from '../cluster-state/nodes-and-instances.ts';

/** Drafts the group's own pseudo-actions. The caller drafts the members' actions. */
export function draftGroupPseudoActions(plan: ActionPlan, group: Subject): void {
  const operations = ['start', 'running', 'stop', 'stopped'];
  if (metaAttribute(group.of.meta, 'promotable')) operations.push('demote', 'demoted', 'promote', 'promoted');
  for (const operation of operations) {
    set(plan.action(group, operation, { isOptional: true }), Flag.pseudo | Flag.runnable);
  }
}

/**
 * Orders a group relative to its members, and adjacent members relative to each other. `orderMember` adds each member's
 * own orderings.
 */
export function orderGroup(plan: ActionPlan, group: Subject, orderMember: (member: Subject) => void): void {
  const { isOrdered } = group.of as GroupInstance;
  const isPromotable = group.top.of.isPromotable;
  plan.orderActions(group, 'stop', group, 'stopped', OrderFlag.unrunnableFirstBlocks);
  plan.orderActions(group, 'stopped', group, 'start', OrderFlag.ordered);
  plan.orderActions(group, 'start', group, 'running', OrderFlag.unrunnableFirstBlocks);

  const needsFirst = OrderFlag.firstImpliesThen | OrderFlag.unrunnableFirstBlocks;
  let previous: Subject | undefined;
  let lastActive: Subject | undefined;
  for (const member of group.children) {
    orderMember(member);
    const isFirst = previous === undefined;
    // An ordered group's stop is tied to its first member, which is the last to stop.
    const down = OrderFlag.thenImpliesFirstGraphed | (isFirst && isOrdered ? OrderFlag.ordered : 0);
    const isDown = isFirst && isOrdered ? OrderFlag.firstImpliesThen : OrderFlag.firstImpliesThenGraphed;
    const isUp = needsFirst | OrderFlag.firstImpliesThenGraphed;
    if (isPromotable) {
      plan.orderActions(group, 'demote', member, 'demote', down);
      plan.orderActions(member, 'demote', group, 'demoted', isDown);
      plan.orderActions(member, 'promote', group, 'promoted', isUp);
      plan.orderActions(group, 'promote', member, 'promote', OrderFlag.thenImpliesFirstGraphed);
    }
    plan.orderActions(group, 'stop', member, 'stop', down);
    plan.orderActions(member, 'stop', group, 'stopped', isDown);
    plan.orderActions(group, 'start', member, 'start', OrderFlag.thenImpliesFirstGraphed);
    plan.orderActions(member, 'start', group, 'running', isUp);

    if (!isOrdered) {
      plan.orderActions(group, 'start', member, 'start', needsFirst | OrderFlag.thenImpliesFirstGraphed);
      if (isPromotable) {
        plan.orderActions(group, 'promote', member, 'promote', needsFirst | OrderFlag.thenImpliesFirstGraphed);
      }
    } else if (previous !== undefined) {
      orderNeighbours(plan, previous, member, isPromotable);
    }

    // In a partially active group, the active members must still stop in sequence.
    if (isActive(member)) {
      if (isOrdered && previous !== undefined && !isActive(previous) && lastActive !== undefined) {
        plan.orderActions(member, 'stop', lastActive, 'stop', OrderFlag.ordered);
      }
      lastActive = member;
    }
    previous = member;
  }
}

function orderNeighbours(plan: ActionPlan, previous: Subject, member: Subject, isPromotable: boolean): void {
  const needsFirst = OrderFlag.firstImpliesThen | OrderFlag.unrunnableFirstBlocks;
  plan.orderActions(previous, 'start', member, 'start', needsFirst);
  plan.orderActions(member, 'stop', previous, 'stop', OrderFlag.ordered | OrderFlag.restart);
  // If an inactive member precedes an active one, the active member stops before the inactive one starts.
  if (isActive(member) && !isActive(previous)) {
    plan.orderActions(member, 'stop', previous, 'start', OrderFlag.thenImpliesFirst | OrderFlag.unrunnableFirstBlocks);
  }
  if (isPromotable) {
    plan.orderActions(previous, 'promote', member, 'promote', needsFirst);
    plan.orderActions(member, 'demote', previous, 'demote', OrderFlag.ordered);
  }
}

const isActive = (member: Subject): boolean => member.of.activeNodes.length > 0;
