/** Refuses a change that would move a primary to a replica that is broken, or that may not be promoted yet. */
import { type Cib, hasStaleReplica, withQuorum } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { present } from '../host/time-zone.ts';
import type { Context } from './context.ts';

export async function refuseBrokenPromotion(context: Context, before: Cib, after: Cib): Promise<void> {
  if (!hasStaleReplica(before.status)) return;
  const { checkPromotions } = await import('@systole/diagnostics/questions/broken-promotions');
  const warning = checkPromotions(
    withQuorum(before, true),
    withQuorum(after, true),
    present(),
    context.options.isForced,
  );
  if (warning !== undefined && !context.remarks.includes(warning)) context.remark(warning);
}

/** The cluster would keep the primary where it is, so the move could never finish. */
export async function refuseBrokenTarget(cib: Cib, ids: readonly string[], node: string): Promise<void> {
  if (!hasStaleReplica(cib.status)) return;
  const { brokenPromotionRefusal, brokenReplicas, rowsIn } =
    await import('@systole/diagnostics/questions/broken-promotions');
  const replica = brokenReplicas(rowsIn(cib, present())).find((one) => one.node === node && ids.includes(one.resource));
  if (replica !== undefined) throw new SystoleError('refused', brokenPromotionRefusal(replica));
}
