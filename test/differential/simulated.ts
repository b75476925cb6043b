/** Captures the policy inputs of simulator runs. */
import { mixedLimits, planFor, quickLimits, run, shipped } from '@systole/simulator';
import type { Engine } from '../support/released-engine.ts';
import type { Situation } from './compare.ts';

/** The inputs of one run with a random combination of features. Inputs that lead to the same actions count once. */
export function simulatedSituations(seed: number, engine: Engine): readonly Situation[] {
  const byActions = new Map<string, Situation>();
  run(planFor(seed, mixedLimits(seed, quickLimits)), {
    ...shipped,
    schedule: (cib, now) => {
      const { transition } = engine.schedule(cib, { now });
      byActions.set(transition.actions.map(({ key, node }) => `${key} ${node}`).join(), { cib, now });
      return { type: 'transition', transition };
    },
  });
  return [...byActions.values()];
}
