/** Keeps a deploy from following an interrupted `--once` command before the operator has checked its effects. */
import {
  type Cib,
  describeInterruptedOnce,
  interruptedOnceIn,
  unfinishedOnceMetaName,
  unfinishedOnceOf,
} from '@systole/cib';
import { withValue } from '@systole/language/model/values';
import { type Failure, progressOf } from '@systole/procedures/driven-record';
import { done, editing } from '@systole/procedures/driven-steps';
import type { ServiceAction, ServiceRound } from './memory.ts';
import { namesOf, plansOf, type RolloutPlan } from './rollout-plan.ts';

function withRecord(cib: Cib, plan: RolloutPlan, value: string | undefined): Cib {
  const tops = cib.configuration.resources.filter(
    (top) => plansOf(plan).some(({ service }) => service === top.id) && unfinishedOnceOf(top) !== value,
  );
  if (tops.length === 0) return cib;
  return editing((draft) => {
    for (const { id } of tops) draft.update(withValue(draft.need(id), 'meta', unfinishedOnceMetaName, value));
  })(cib);
}

export const withOnceGuard = ({ cib, procedure }: ServiceRound, plan: RolloutPlan, node: string): Cib =>
  withRecord(cib, plan, `${node} ${procedure.runId}`);

export const withoutOnceGuard = (cib: Cib, plan: RolloutPlan): Cib => withRecord(cib, plan, undefined);

/** A release without `--once` is refused too, because it may rely on the complete migration. */
export function onceRefusal(cib: Cib, plan: RolloutPlan): Failure | undefined {
  if (plan.kind !== 'release' || plan.isOnceChecked) return undefined;
  const found = interruptedOnceIn(cib).find((one) => plansOf(plan).some(({ service }) => service === one.service));
  return found && { code: 'refused', cause: describeInterruptedOnce(found) };
}

/** In a rollback, the result of `--once` is known only if its node has reported a failure other than an interruption. */
export const settlingOnce = (plan: RolloutPlan): ServiceAction => ({
  text: `restoring the previous release of ${namesOf(plan)}`,
  decide: ({ cib, procedure, memory: { once } }) => {
    const { node, reasonCode } = progressOf(procedure)?.rollback ?? {};
    const isKnown = once !== undefined && node === once.node && reasonCode === undefined;
    return isKnown ? { ...done, cib: withoutOnceGuard(cib, plan) } : done;
  },
});
