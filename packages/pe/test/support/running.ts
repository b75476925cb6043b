/** Running clusters with fencing, for tests that describe an incident step by step. */
import { applyTransition, inject } from '@systole/pe';
import { schedule } from './checked.ts';
import { type Decided, planOf } from './decided.ts';
import { Scenario } from './scenario.ts';

/** The fence device is disabled so that it adds no actions. The engine only requires that one is configured. */
export const basics = `
property systole-guest-nodes=true
rsc_defaults resource-stickiness=100
primitive power stonith:fence_test meta target-role=Stopped
`;

/** An idle cluster with the members n1, n2 and n3. */
export const running = (script: string): Scenario =>
  new Scenario({ schedule, applyTransition, inject }, ['n1', 'n2', 'n3'], basics + script).settle();

export const next = (cluster: Scenario): Decided => planOf(cluster.decide());

/** Executes only these actions of the next plan. */
export function execute(cluster: Scenario, ...actions: readonly string[]): Scenario {
  for (const action of actions.map(next(cluster).find)) cluster.complete(action);
  return cluster;
}

/** Whether an action of the next plan waits for an operation in flight. */
export function isDelayed(cluster: Scenario, action: string): boolean {
  const decision = cluster.decide();
  const { actions, orderings, pending } = decision.transition;
  const reached = new Set(pending?.flatMap((one) => one.actions));
  for (const index of reached) for (const [first, then] of orderings) if (first === index) reached.add(then);
  return reached.has(actions.indexOf(planOf(decision).find(action)));
}
