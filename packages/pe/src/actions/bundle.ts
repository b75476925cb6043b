/** Orderings between a bundle, its containers with their IP addresses and connections, and the bundled resource. */
import { OrderFlag } from '../graph/order-flags.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import type { Subject } from '../graph/plan-elements.ts';
import { orderRoleChanges } from './clone.ts';

export function orderBundle(
  plan: ActionPlan,
  bundle: Subject,
  inner: Subject | undefined,
  orderPart: (part: Subject) => void,
): void {
  const graphed = OrderFlag.thenImpliesFirstGraphed;
  for (const { container, ip, remote, child } of bundle.replicas) {
    orderPart(container);
    plan.orderActions(bundle, 'start', container, 'start', OrderFlag.unrunnableFirstBlocks | graphed);
    if (child !== undefined) plan.orderActions(bundle, 'stop', child, 'stop', graphed);
    plan.orderActions(bundle, 'stop', container, 'stop', graphed);
    plan.orderActions(container, 'start', bundle, 'running', OrderFlag.firstImpliesThenGraphed);
    plan.orderActions(container, 'stop', bundle, 'stopped', OrderFlag.firstImpliesThenGraphed);
    if (ip !== undefined) {
      orderPart(ip);
      plan.orderActions(ip, 'start', container, 'start', OrderFlag.unrunnableFirstBlocks | OrderFlag.guestAllowed);
      plan.orderActions(container, 'stop', ip, 'stop', OrderFlag.thenImpliesFirst | OrderFlag.guestAllowed);
    }
    if (remote !== undefined) orderPart(remote);
  }
  if (inner === undefined) return;
  plan.orderActions(bundle, 'start', inner, 'start', graphed);
  plan.orderActions(inner, 'running', bundle, 'running', OrderFlag.firstImpliesThenGraphed);
  plan.orderActions(bundle, 'stop', inner, 'stop', graphed);
  plan.orderActions(inner, 'stopped', bundle, 'stopped', OrderFlag.firstImpliesThenGraphed);
  orderPart(inner);
  if (!inner.of.isPromotable) return;
  orderRoleChanges(plan, bundle);
  plan.orderActions(bundle, 'demote', inner, 'demote', graphed);
  plan.orderActions(inner, 'demoted', bundle, 'demoted', OrderFlag.firstImpliesThenGraphed);
  plan.orderActions(bundle, 'promote', inner, 'promote', graphed);
  plan.orderActions(inner, 'promoted', bundle, 'promoted', OrderFlag.firstImpliesThenGraphed);
}
