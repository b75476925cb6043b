/** Selects the settled actions and links that go into the transition graph. */
import { Flag, isOptional, isPseudo, isRunnable } from './draft.ts';
import { has, OrderFlag } from './order-flags.ts';
import type { ActionPlan } from './action-plan.ts';
import type { ActionDraft, Link } from './plan-elements.ts';

/** Whether an action belongs in the transition graph. */
export function isInGraph(plan: ActionPlan, draft: ActionDraft): boolean {
  if (!isRunnable(draft)) return false;
  if (isOptional(draft) && !has(draft.flags, Flag.always)) return false;
  const { subject, node } = draft;
  // Unmanaged resources are only probed and monitored.
  if (subject !== undefined && !subject.isManaged && draft.operation !== 'monitor' && draft.intervalMs === 0)
    return false;
  if (isPseudo(draft) || draft.operation === 'stonith' || draft.operation === 'do_shutdown') return true;
  if (node === undefined) return false;
  if (has(draft.flags, Flag.onDc)) return true;
  if (node.kind === 'guest' && !plan.needsReset(node)) return true;
  return plan.isOnline(node) && !plan.isUnclean(node);
}

/** Calls `use` once for each predecessor of an action, with the combined active flags of its links. */
export function forEachBefore(draft: ActionDraft, use: (first: ActionDraft, orderFlags: number) => void): void {
  const { before } = draft;
  if (before.length === 1) {
    const [link] = before;
    if (link !== undefined) use(link.first, link.active);
    return;
  }
  const byPredecessor = new Map<ActionDraft, number>();
  for (const { first, active } of before) byPredecessor.set(first, (byPredecessor.get(first) ?? 0) | active);
  for (const [first, orderFlags] of byPredecessor) use(first, orderFlags);
}

const onlyOrder = OrderFlag.thenImpliesFirstGraphed | OrderFlag.firstImpliesThenGraphed | OrderFlag.ordered;

/** Whether `then` waits for `first`, given the combined flags of their links. Both actions must be in the graph. */
export function isWaitedFor(first: ActionDraft, then: ActionDraft, orderFlags: number): boolean {
  if (orderFlags === OrderFlag.nothing) return false;
  if (!isRunnable(first)) {
    if ((orderFlags & ~onlyOrder) === 0) return false;
    if (has(orderFlags, OrderFlag.minRunnable | OrderFlag.unmigratableThenBlocks)) return false;
  }
  const canMigrate = has(first.flags, Flag.migratable);
  if (has(orderFlags, OrderFlag.ifFirstUnmigratable) && canMigrate) return false;
  const isStop = first.key.endsWith('stop_0') && first.subject !== undefined;
  if (orderFlags === OrderFlag.ordered && canMigrate && isStop) return false;
  if (orderFlags === OrderFlag.ifOnSameNodeOrTarget) {
    if (then.subject !== undefined && then.operation === 'migrate_to') return first.node === then.subject.assigned;
    return first.node === then.node && !isOptional(first);
  }
  if (orderFlags === OrderFlag.ifRequiredOnSameNode) {
    const isElsewhere = first.node !== undefined && then.node !== undefined && first.node !== then.node;
    return !isElsewhere && !isOptional(first);
  }
  // A failed, unmanaged instance does not prevent its clone from stopping.
  const owner = first.subject;
  if (owner !== undefined && owner !== then.subject && owner.isFailed && !owner.isManaged && isStop) {
    if (then.subject?.kind === 'clone') return false;
  }
  return !isOptional(first) || has(first.flags, Flag.always);
}

/**
 * Disables invalid links: configured orderings between a guest's launcher and resources on that guest, and cycles
 * between migrations.
 */
export function dropInvalid(plan: ActionPlan): void {
  const hasGuests = plan.clusterState.nodes.some(({ kind }) => kind !== 'member');
  for (const draft of plan.drafts.toReversed()) {
    if (!hasGuests && draft.operation !== 'migrate_to') continue;
    for (let at = draft.before.length - 1; at >= 0; at--) {
      const link = draft.before[at] as Link;
      if (link.active === OrderFlag.nothing) continue;
      if (isInsideOwnGuest(plan, draft, link)) link.active = OrderFlag.nothing;
      else if (link.active === OrderFlag.ifOnSameNodeOrTarget && draft.operation === 'migrate_to') {
        // Two resources that swap nodes by migration cannot both wait for the other to leave.
        if (isWaitedFor(link.first, draft, link.active) && leadsTo(draft, link.first)) link.active = OrderFlag.nothing;
      }
    }
  }
}

function isInsideOwnGuest(plan: ActionPlan, draft: ActionDraft, { first, active }: Link): boolean {
  if (has(active, OrderFlag.guestAllowed) || first.subject === undefined || first.node === undefined) return false;
  return first.node.kind !== 'member' && draft.subject !== undefined && plan.launcherOf(first.node) === draft.subject;
}

/** Whether `from` precedes `to` through active links. */
function leadsTo(from: ActionDraft, to: ActionDraft): boolean {
  const visited = new Set<ActionDraft>();
  const waiting = [to];
  for (let draft = waiting.pop(); draft !== undefined; draft = waiting.pop()) {
    if (draft === from) return true;
    if (visited.has(draft)) continue;
    visited.add(draft);
    for (const { first, active } of draft.before) if (isWaitedFor(first, draft, active)) waiting.push(first);
  }
  return false;
}
