/** A prelude for clusters with an HTTP witness. It needs a healthy cluster, so it comes before the seed's other faults. */
import { between, share } from '../determinism/random-choices.ts';
import { type FaultPlan, type PlanEntry, withPrelude } from './fault-plan.ts';
import { firstMachines } from './machine-numbers.ts';
import { startupMs } from './settings.ts';

const PRELUDE_SHARE = 0.3;
const SPLIT_MS = 5000;

/**
 * The server begins to ignore the conditions of writes, too recently for a periodic check to notice. The cluster then
 * splits, and the server stalls, so that both sides read the object before either has written it.
 */
export function withUnconditionalWitness(plan: FaultPlan): FaultPlan {
  const { seed, settings } = plan;
  if (settings.witness !== 'http' || share(seed, 'unconditional') >= PRELUDE_SHARE) return plan;
  const at = startupMs(settings) + between(2000, 4000, seed, 'unconditionalAt');
  const side = firstMachines(Math.floor(settings.nodes / 2));
  const entries: readonly PlanEntry[] = [
    { at, fault: { kind: 'witness', fault: { kind: 'unconditional' }, forMs: SPLIT_MS + 1000 } },
    {
      at,
      fault: { kind: 'witness', fault: { kind: 'hangs' }, forMs: between(1600, 3000, seed, 'unconditionalStall') },
    },
    { at, fault: { kind: 'partition', side, forMs: SPLIT_MS } },
  ];
  return withPrelude(plan, entries, at + SPLIT_MS + 2000);
}
