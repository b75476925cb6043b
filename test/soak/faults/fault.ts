/** What a kind of fault is. To add one, write a `FaultKind` and list it in `all.ts`. */
import type { Allowances } from '../allowances.ts';
import type { Choices } from '../random.ts';
import type { Report } from '../report.ts';
import type { SoakCluster } from '../rig/cluster.ts';
import type { SoakNode } from '../rig/node.ts';
import type { Topology } from '../topologies.ts';

export interface FaultContext {
  readonly cluster: SoakCluster;
  readonly report: Report;
  /** Declare here what the cluster may do about the fault, before injecting it. */
  readonly allow: Allowances;
  /** The target. It was on when the fault began, but overlapping faults may switch it off at any time. */
  readonly node: SoakNode;
  /** Another node, which may be off. */
  readonly other: SoakNode;
  /** The only source of randomness. */
  readonly random: Choices;
  /** The cluster's `fencing-grace` in this round. */
  readonly graceMs: number;
  /** The planned duration. */
  readonly durationMs: number;
  /** Call when the fault is in effect. Resolves when it should end, but not before `minimumMs`. */
  readonly hold: (minimumMs?: number) => Promise<void>;
}

export interface FaultKind {
  readonly name: string;
  /** Relative frequency, a whole number. */
  readonly weight: number;
  /**
   * Every kind occurs in mixed rounds. A role also puts it into degraded rounds (see `plan.ts`):
   *
   * - `degradation`: the cluster must keep working normally while it lasts;
   * - `failure`: takes down the target's home service, which must recover despite the degradations;
   * - `disturbance`: must not affect any service, despite the degradations.
   */
  readonly role?: 'degradation' | 'failure' | 'disturbance';
  /** Default: all topologies. */
  readonly appliesTo?: (topology: Topology) => boolean;
  /** Injects the fault and undoes it. */
  readonly inject: (context: FaultContext) => Promise<void>;
}

/** Whether the kind can follow the degradations of a degraded round. */
export const isTrigger = ({ role }: FaultKind): boolean => role === 'failure' || role === 'disturbance';
