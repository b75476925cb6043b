/** The engine's entry points for tests. They throw if the independent checker finds a plan unsafe. */
import type { Cib } from '@systole/cib';
import type { Decision } from '@systole/pe';
import * as pe from '../../../../test/support/engine.ts';
import { checkPlan } from '../../../simulator/src/plan-check/check-plan.ts';

function assertSafe(cib: Cib, decision: Decision): void {
  const violations = checkPlan(cib, decision);
  if (violations.length > 0) throw new Error(`unsafe plan: ${violations.join('; ')}`);
}

export const schedule: typeof pe.schedule = (cib, options) => {
  const decision = pe.schedule(cib, options);
  assertSafe(cib, decision);
  return decision;
};

export const simulate: typeof pe.simulate = (cib, options) => {
  const simulation = pe.simulate(cib, options);
  assertSafe(cib, simulation.decision);
  return simulation;
};
