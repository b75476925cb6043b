/**
 * A fault plan: the settings and timed faults of a run, which are its only input. A plan can be printed, edited, shrunk
 * and run again.
 */
import { byNumber } from '@systole/kernel';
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

/** Adds entries to a plan, in order of time. */
export const withEntries = (plan: FaultPlan, entries: readonly PlanEntry[]): FaultPlan => ({
  ...plan,
  entries: [...plan.entries, ...entries].toSorted((a, b) => byNumber(a.at, b.at)),
});

/** Starts a plan with `entries`, and postpones the rest of it by `forMs`. */
export const withPrelude = (plan: FaultPlan, entries: readonly PlanEntry[], forMs: number): FaultPlan => ({
  ...plan,
  faultsMs: plan.faultsMs + forMs,
  entries: [...entries, ...plan.entries.map((entry) => ({ ...entry, at: entry.at + forMs }))],
});
