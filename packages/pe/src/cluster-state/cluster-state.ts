/**
 * The state of the cluster at one instant, read from the CIB. It is the input of every later stage and is immutable
 * after `readClusterState` returns.
 *
 * Objects refer to each other directly (`instance.parent`, `node.running`). Each node and instance has a small `index`,
 * so that stages can keep their own values in arrays. Collections have no defined order unless their comment gives one.
 */
import type { Cib, OperationRecord, RuleContext } from '@systole/cib';
import type { Instance, PrimitiveInstance, Node } from './nodes-and-instances.ts';
import type { Options } from '../config/options.ts';
import type { ActiveRecurring, Demand, FailedOperation, PostponedCheck, ReadScore } from './demand.ts';
import type { RecordedHistory } from './recorded-history.ts';

export interface ClusterState {
  readonly cib: Cib;
  /** The evaluation time, in seconds (`now`) and milliseconds (`nowMs`) since the Unix epoch. */
  readonly now: number;
  readonly nowMs: number;
  /** Time, time zone and references for evaluating rules. Callers add the node or agent. */
  readonly ruleContext: RuleContext;
  readonly options: Options;
  readonly hasQuorum: boolean;

  /** Sorted by name, case-insensitively and with embedded numbers compared numerically. `nodes[i].index === i`. */
  readonly nodes: readonly Node[];
  readonly nodeByName: ReadonlyMap<string, Node>;
  readonly nodeById: ReadonlyMap<string, Node>;

  /** Every instance, parents before children. `instances[i].index === i`. */
  readonly instances: readonly Instance[];
  /** Top-level instances by descending priority, then in configuration order. Removed resources come last. */
  readonly roots: readonly Instance[];
  /** Instances by `id`. If an id is duplicated, the first instance wins. */
  readonly instanceById: ReadonlyMap<string, Instance>;
  /**
   * All instances of a configured resource by `configId`, in instance order. For a cloned group, these are the group
   * instances.
   */
  readonly instancesByConfigId: ReadonlyMap<string, readonly Instance[]>;
  /** Ids of the primitives that use each template, by template id. */
  readonly templateUsers: ReadonlyMap<string, readonly string[]>;

  readonly recorded: RecordedHistory;

  /** Tickets by id. A ticket that only constraints mention is absent, which means not granted. */
  readonly tickets: ReadonlyMap<string, Ticket>;

  /** In the order in which the status section was read. */
  readonly demands: readonly Demand[];
  readonly activeRecurring: readonly ActiveRecurring[];
  readonly failedOperations: readonly FailedOperation[];
  readonly postponedChecks: readonly PostponedCheck[];
  /** Recurring operations whose failure has expired and that must be rescheduled. */
  readonly rescheduled: ReadonlySet<OperationRecord>;
  readonly readScores: readonly ReadScore[];
  /** When this state will next change through the passage of time alone, and why. Undefined if it never will. */
  readonly recheck: Recheck | undefined;
  /** Configuration errors and warnings for the operator. */
  readonly messages: readonly Message[];
}

export interface Recheck {
  readonly at: number;
  readonly reason: string;
}

export interface Message {
  readonly level: 'error' | 'warning';
  readonly text: string;
}

export interface Ticket {
  readonly id: string;
  readonly isGranted: boolean;
  readonly isStandby: boolean;
  /** Seconds since the Unix epoch; absent if the ticket was never granted. */
  readonly lastGranted?: number;
}

/** The earlier of two recheck times. */
export const earlier = (a: Recheck | undefined, b: Recheck | undefined): Recheck | undefined =>
  a === undefined || (b !== undefined && b.at < a.at) ? b : a;

export const isPrimitive = (instance: Instance): instance is PrimitiveInstance => instance.kind === 'primitive';
