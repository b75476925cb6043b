/**
 * Cluster history derived from the events of all nodes: a merged timeline, failovers with their phases, and resource
 * availability.
 */
import type { CibVersion, Origin, ProcedureOutcome, ProcedureRun } from '@systole/cib';
import type { Outage } from './availability.ts';
import type { EventRow } from './status.ts';

export interface TimelineRow extends EventRow {
  /** The nodes that reported the event, sorted. */
  readonly tellers: readonly string[];
}

/** What a query for events is for. Members send only the events that it needs. */
export type HistoryTopic = 'timeline' | 'transitions' | 'failovers' | 'availability';

/** A failover or another incident, from the first sign of failure until the cluster was idle again. */
export interface Failover {
  /** The id of the transition that recovered the most resources. */
  readonly id: string;
  /** Milliseconds since the Unix epoch. */
  readonly from: number;
  readonly to: number;
  readonly cause: string;
  /** No member saw it begin, so `from` and the durations are estimates. */
  readonly isEstimated?: true;
  /** The resource and the nodes whose failure began it. */
  readonly subjects?: readonly string[];
  /** Consecutive phases, without gaps. */
  readonly phases: readonly FailoverPhase[];
  /** How long each service was down. `isOngoing` is set if it still is. */
  readonly outages: readonly { readonly resource: string; readonly ms: number; readonly isOngoing?: true }[];
}

export interface FailoverPhase {
  readonly name: 'detect' | 'quorum' | 'decide' | 'fence' | 'stop' | 'start' | 'settle';
  readonly ms: number;
  readonly text: string;
}

/** One configuration change. */
export interface ConfigurationRow {
  readonly version: CibVersion;
  /** Seconds since the Unix epoch. */
  readonly at: number;
  readonly user: string;
  readonly command?: string;
  /** What kind of command it was. */
  readonly origin?: Origin;
  /** The run of a procedure that the change was a step of. */
  readonly procedure?: ProcedureRun;
  /** Present if that procedure has added a service, and disabled its units. */
  readonly disabled?: DisabledUnits;
  /** How the command has ended, if this change or the status tells. */
  readonly outcome?: Pick<ProcedureOutcome, 'runId' | 'kind' | 'result' | 'cause'>;
}

export interface DisabledUnits {
  readonly service: string;
  /** With the nodes on which each was enabled. */
  readonly units: readonly { readonly unit: string; readonly nodes: readonly string[] }[];
}

/** The periods in which a node was not a member of the cluster. */
export interface NodeOutages {
  readonly node: string;
  /** Its first recorded event, in milliseconds since 1970. */
  readonly since: number;
  readonly outages: readonly Outage[];
}
