/** Types for the parsed operation history of a resource on a node, in execution order. */
import type { OperationRecord, ResourceHistory } from '@systole/cib';

/** An operation record from the status section, with its commonly used fields parsed. */
export interface HistoryEntry {
  readonly record: OperationRecord;
  readonly operation: string;
  readonly intervalMs: number;
  /** `RESOURCE_OPERATION_INTERVAL`. */
  readonly key: string;
  /** -1 while pending. */
  readonly callId: number;
  /** The recorded execution status: -1 pending, 0 done, and so on. */
  readonly status: number;
  readonly exitCode: number;
  /** The exit code that the transition expected; -1 if not recorded. */
  readonly expectedExitCode: number;
  /** Seconds since the Unix epoch; 0 if not recorded. */
  readonly lastChange: number;
}

/** All of a resource's entries on one node, oldest first. */
export interface ResourceHistoryOnNode {
  readonly source: ResourceHistory;
  /** The resource's name in the history: `web`, or `web:1` for an instance of a unique clone. */
  readonly id: string;
  readonly entries: readonly HistoryEntry[];
  /**
   * Indexes of the latest relevant start and stop. Entries before the start, or up to and including the stop, are no
   * longer active.
   */
  readonly startIndex: number;
  readonly stopIndex: number;
}

/** A history that was attributed to an instance. */
export interface ReadHistory<Node> {
  readonly node: Node;
  readonly source: ResourceHistory;
  /**
   * Undefined if the history is only a probe that found the resource stopped. Most histories are like that and are
   * parsed on demand.
   */
  readonly parsed: ResourceHistoryOnNode | undefined;
}
