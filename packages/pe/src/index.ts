/** The policy engine: a pure function from a CIB and a time to a transition and its explanation. */
export { describeNote } from './actions/reason.ts';
export { type ClusterState, isPrimitive } from './cluster-state/cluster-state.ts';
export { expectedExitCode, failCount } from './cluster-state/fail-counts.ts';
export {
  type BundleInstance,
  type CloneInstance,
  type GroupInstance,
  type Instance,
  isActiveRole,
  isToBeStopped,
  type Node,
  type PrimitiveInstance,
  rank,
  topOf,
} from './cluster-state/nodes-and-instances.ts';
export { operationTimeoutMs } from './cluster-state/operation-meta.ts';
export { parametersOn } from './cluster-state/parameters.ts';
export { readConstraints } from './constraints/read-constraints.ts';
export { ticketDependents, ticketUses } from './constraints/ticket-dependents.ts';
export type { ActionExplanation } from './decision/explain-actions.ts';
export { explain } from './decision/explain.ts';
export { type Decision, schedule } from './decision/schedule.ts';
export { type Change, summarize } from './decision/summarize.ts';
export { executorMeta, type Transition, type TransitionAction, transitionDigest } from './graph/transition.ts';
export { currentNode, readClusterState } from './read-status/read-cluster-state.ts';
export { isActive, pendingRole, reportStatus, type StatusReport } from './read-status/status-report.ts';
export { resourceRows, type ResourceStatusRow } from './read-status/status-rows.ts';
export { applyTransition } from './simulate/apply-transition.ts';
export { type Injections, inject, parseResultSpec } from './simulate/inject.ts';
export { simulateResult } from './simulate/result.ts';
export { type Simulation, simulate, timeFor } from './simulate/simulate.ts';
export { formatLacking } from './placement/placement.ts';
export { contributionText } from './decision/explain-placement.ts';
export { activeElsewhereAttribute } from './constraints/location.ts';
