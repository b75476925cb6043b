/** Delays or refuses a change that would move a primary to a replica that is broken, or that may not be promoted yet. */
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
  const { brokenPromotionRefusal, unfitTarget, rowsIn } =
    await import('@systole/diagnostics/questions/broken-promotions');
  const replica = unfitTarget(rowsIn(cib, present()), ids, node);
  if (replica !== undefined) throw new SystoleError('refused', brokenPromotionRefusal(replica));
}

/** The procedures are loaded only if they may have to wait. */
export async function letReplicasCatchUp(context: Context, nodes: readonly string[]): Promise<void> {
  if (context.options.isDryRun || context.copy !== undefined) return;
  const { resources, isPartial } = await context.client.status();
  if (isPartial === true || !resources.some(({ replication }) => replication?.state === 'catching-up')) return;
  const [{ execute, startRun }, { awaitReplicas }] = await Promise.all([
    import('./procedure.ts'),
    import('@systole/procedures/take-out'),
  ]);
  await execute(context, awaitReplicas(startRun(context), nodes));
}
