/** Runs a complete simulation: the current status, the decision, and the status after executing it. */
import { type Cib, policyInput, type PolicyInput } from '@systole/cib';
import { type Decision, schedule, type ScheduleOptions } from '../schedule.ts';
import { readClusterState } from '../observe/read-cluster-state.ts';
import { type NodeReport, reportStatus, type StatusReport } from '../report/status-report.ts';
import { type Applied, applyTransition } from './apply-transition.ts';

export interface Simulation {
  readonly decision: Decision;
  readonly before: StatusReport;
  readonly after: StatusReport;
  readonly applied: Applied;
}

export interface SimulateOptions extends ScheduleOptions {
  /** Exit codes of the actions that should fail, by `RESOURCE_OPERATION_INTERVAL@NODE`. */
  readonly failures?: ReadonlyMap<string, number>;
}

export function simulate(cib: PolicyInput, options: SimulateOptions): Simulation {
  const decision = schedule(cib, options);
  const applied = applyTransition(cib, decision.transition, {
    at: decision.clusterState.now,
    ...(options.failures === undefined ? {} : { failures: options.failures }),
  });
  const { now, timeZone } = options;
  const before = reportStatus(decision.clusterState);
  const after = reportStatus(readClusterState(policyInput(applied.cib, 'recorded'), { now, timeZone }), {
    showsPending: false,
  });
  return { decision, applied, before, after: { ...after, nodes: withLeft(after.nodes, before.nodes) } };
}

/** Lists a remote node whose connection was removed as offline, instead of dropping it from the report. */
function withLeft(after: readonly NodeReport[], before: readonly NodeReport[]): readonly NodeReport[] {
  const known = new Set(after.map(({ name }) => name));
  const left = before.filter(({ name, kind }) => kind === 'remote' && !known.has(name));
  return [...after, ...left.map(({ name, kind }): NodeReport => ({ name, kind, state: 'offline' }))];
}

/**
 * The time to simulate, in milliseconds since the Unix epoch: `at` if given, otherwise the CIB's execution date,
 * otherwise `clock`.
 */
export const timeFor = (cib: Cib, at: number | undefined, clock: number): number =>
  at ?? (cib.header.executionDate === undefined ? clock : cib.header.executionDate * 1000);
