/** Delays or refuses a change that would move a primary to a replica that is broken, or that may not be promoted yet. */
import { type Cib, hasReplicas, withQuorum } from '@systole/cib';
import { awaitedReplica } from '@systole/diagnostics/findings/switchover';
import { isSteady } from '@systole/diagnostics/findings/running';
import { SystoleError } from '@systole/kernel';
import type { Target } from '@systole/language/edits/move';
import { present } from '../host/time-zone.ts';
import type { Context } from './context.ts';

export async function refuseBrokenPromotion(context: Context, before: Cib, after: Cib): Promise<void> {
  if (!hasReplicas(before.status)) return;
  const { checkPromotions } = await import('@systole/diagnostics/questions/broken-promotions');
  const warning = checkPromotions(
    withQuorum(before, true),
    withQuorum(after, true),
    present(),
    context.options.isForced,
  );
  if (warning !== undefined && !context.remarks.includes(warning)) context.remark(warning);
}

/** The cluster keeps the primary where it is until the replica is ready. A lasting move may take effect later. */
export async function refuseBrokenTarget(
  context: Context,
  cib: Cib,
  ids: readonly string[],
  { node = '', isTemporary }: Target,
): Promise<void> {
  if (!hasReplicas(cib.status)) return;
  const { brokenPromotionRefusal, mayBeDeferred, unfitTarget } =
    await import('@systole/diagnostics/questions/broken-promotions');
  const replica = unfitTarget(cib, ids, node, present());
  if (replica === undefined) return;
  const refusal = brokenPromotionRefusal(replica);
  if (!mayBeDeferred(replica)) throw new SystoleError('refused', refusal);
  if (!isTemporary)
    context.remark(
      `${replica.service ?? replica.resource} will be promoted on ${node} when its replica there is in sync`,
    );
  else if (context.options.isForced) context.remark(`warning: ${refusal}`);
  else throw new SystoleError('refused', `${refusal}, or try anyway with --force`);
}

/** Waits for the replicas that have to take over from these nodes. The procedures are loaded only if there is something to wait for. */
export async function letReplicasCatchUp(
  context: Context,
  nodes: readonly string[],
  only?: readonly string[],
): Promise<void> {
  if (context.options.isDryRun || context.copy !== undefined) return;
  const status = await context.client.status();
  if (status.isPartial === true || awaitedReplica({ status, isIdle: isSteady(status) }, nodes, only) === undefined)
    return;
  const [{ execute, startRun }, { awaitReplicas }] = await Promise.all([
    import('./procedure.ts'),
    import('@systole/procedures/take-out'),
  ]);
  await execute(context, awaitReplicas(startRun(context), nodes, only));
}
