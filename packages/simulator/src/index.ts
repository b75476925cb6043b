/** Whole clusters in one process under a seed: the code that ships on a virtual network, clock, disk and services. */
export { explainFailure } from './failure.ts';
export type { Fault } from './plan/fault.ts';
export { planFor, quickLimits } from './plan/plan-from-seed.ts';
export { mixedLimits, variations } from './plan/variations.ts';
export type { Plan, PlanEntry } from './plan/plan.ts';
export { type ClusterSettings, primitivesOf } from './plan/settings.ts';
export { run, type Subject } from './run.ts';
export { shipped } from './shipped.ts';
export { type MakeRemote, shippedRemote } from './world/daemons/remote-executors.ts';
export type { MakeNode, SimNode } from './world/daemons/daemon-run.ts';
