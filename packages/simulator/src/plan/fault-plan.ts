/**
 * A fault plan: the settings and timed faults of a run, which are its only input. A plan can be printed, edited, shrunk
 * and run again.
 */
import type { Fault } from './fault.ts';
import type { ClusterSettings } from './settings.ts';

export interface PlanEntry {
  /** Milliseconds after the cluster was set up. */
  readonly at: number;
  readonly fault: Fault;
}

export interface FaultPlan {
  readonly seed: number;
  readonly settings: ClusterSettings;
  /** Length of the fault phase. Afterwards everything is repaired and the cluster must converge. */
  readonly faultsMs: number;
  readonly entries: readonly PlanEntry[];
}
