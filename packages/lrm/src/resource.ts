/**
 * The local resource manager's state for one resource: its queue, current operation, recurring operations and history.
 */
import type { AgentName, Health, OperationRecord, ResourceHistory } from '@systole/cib';
import type { AgentResult, Epoch, Instant, ProcessEnded } from '@systole/kernel';
import type { LocatedAgent } from '@systole/ra';
import type { Execute, Forget, SavedResource, StartedWith } from './contract.ts';
import { type HintHistory, noHints } from './hint-history.ts';
import type { Excuse } from './tolerance.ts';

/** A queued operation. */
export interface Queued {
  readonly request: Execute;
  readonly queuedAt: Instant;
  /** Whether this is a recovery probe, run after a restart to check what the previous run left. */
  readonly isAdoption: boolean;
  /** Set on a stop that was inserted before a start. */
  readonly makesRoom?: true;
}

/** The phase of the operation in progress. */
type Phase =
  | { readonly type: 'delaying' }
  /** A killed agent of the resource has not exited yet. */
  | { readonly type: 'blocked'; readonly obstacle: string }
  | { readonly type: 'readingSecrets'; readonly id: string }
  | { readonly type: 'askingDevice'; readonly requestId: string }
  | {
      readonly type: 'running';
      readonly located: LocatedAgent;
      readonly processId: string;
      /** Before this operation, the resource had been started or found here. */
      readonly mayHaveRun: boolean;
      /** The agent's successful run, if the process is the health check that follows it. */
      readonly checks?: { readonly result: AgentResult; readonly ended: ProcessEnded };
      /** The parameters with secrets substituted. Never reported. */
      readonly parameters: Readonly<Record<string, string>>;
    }
  /** The agent has exited, but its metadata, which the record needs, is still being read. */
  | {
      readonly type: 'awaitingDescription';
      readonly result: AgentResult;
      readonly ended: ProcessEnded;
      readonly parameters: Readonly<Record<string, string>>;
    };

export interface Current extends Queued {
  /** The request as executed, with the parameters that the resource was started with. */
  readonly run: Execute;
  readonly callId: number;
  readonly phase: Phase;
  readonly startedAt?: Epoch;
  readonly begunAt?: Instant;
  /** The operation was cancelled and its process signalled, so its result is ignored. */
  readonly isCancelled: boolean;
  /** For a monitor: the hint that was pending when it started. */
  readonly hint?: NoticedHint;
  /** The DC wants to stop the resource, so the operation does not wait for its health check. */
  readonly skipsCheck?: true;
  /** Set if the agent has succeeded and only the health check has failed. */
  readonly check?: CheckFailure;
}

/** `unhealthy` applies to a start that leaves the service running. The others apply to a monitor. */
export type CheckFailure = 'failed' | 'confirmed' | 'busy' | 'restarting' | 'unhealthy';

interface NoticedHint {
  readonly what: string;
  readonly at: Instant;
}

/** A recurring operation between its runs. */
export interface Recurring {
  readonly request: Execute;
  /** The last reported result. Absent until the first run has finished. */
  readonly last?: {
    readonly status: number;
    readonly exitCode: number;
    readonly changedAt: Epoch;
    readonly health: Health | undefined;
    readonly excuse: Excuse | undefined;
  };
  /** The operation was requested again, so its next result is reported even if unchanged. */
  readonly mustReport: boolean;
  /** The agent has reported the promoted role to this monitor (`promoted-role.ts`). */
  readonly hasReportedRole?: boolean;
  /** The previous run failed ambiguously, and was not reported. The next result decides. */
  readonly isConfirming?: true;
  /** When the first of the consecutive runs began whose health check failed. */
  readonly failingSince?: Instant;
  /** For a hot standby instance: when its check began to fail the last two times, oldest first. */
  readonly checkFailures?: readonly Epoch[];
}

export interface ResourceState {
  readonly name: string;
  agent: AgentName;
  queue: readonly Queued[];
  current: Current | undefined;
  readonly recurring: Map<string, Recurring>;
  /** Results by record id. */
  readonly records: Map<string, OperationRecord>;
  /** Pending operations, by the record id of their future result. They hide the previous record with that id. */
  readonly pending: Map<string, OperationRecord>;
  /** Set from the moment a start begins until the resource is known to be stopped. */
  startedWith: StartedWith | undefined;
  /** The latest stop or probe, from which another probe can be derived while the resource is stopped. */
  lastChecked: Execute | undefined;
  /** No process could be created for the last start, and no agent has run since. The resource is still stopped. */
  wasNeverLaunched: boolean;
  /** How long the last successful start took, including the wait for the health check. */
  usualStartMs: number | undefined;
  /** When the start would have timed out, if it did not wait for its health check and that has not passed since. */
  readyBy: Instant | undefined;
  /** An incoming live migration, and the time until which the resource may still arrive. */
  arriving: { readonly request: Execute; readonly until: Instant } | undefined;
  /** For stonith-class resources: whether the device is known to be started on this node. */
  isDeviceStarted: boolean;
  /** The mark that identifies the resource's processes, allocated with the first one. */
  mark: number | undefined;
  /** The oldest hint that no monitor has consumed yet. `hints` is the rate-limiting state. */
  hint: NoticedHint | undefined;
  hints: HintHistory;
  /** Why the cluster has killed the resource since its last start. */
  killReason: string | undefined;
  /** A request to clear the history, deferred until the operation in progress has finished. */
  forgetting: Forget | undefined;
}

export const newResource = (name: string, agent: AgentName): ResourceState => ({
  name,
  agent,
  queue: [],
  current: undefined,
  recurring: new Map(),
  records: new Map(),
  pending: new Map(),
  startedWith: undefined,
  lastChecked: undefined,
  wasNeverLaunched: false,
  usualStartMs: undefined,
  readyBy: undefined,
  arriving: undefined,
  isDeviceStarted: false,
  mark: undefined,
  hint: undefined,
  hints: noHints,
  killReason: undefined,
  forgetting: undefined,
});

const timerPrefix = { delay: 'lrm/delay/', hint: 'lrm/hint/', interval: 'lrm/interval/' } as const;

export const delayTimer = (state: ResourceState): string => `${timerPrefix.delay}${state.name}`;
export const hintTimer = (state: ResourceState): string => `${timerPrefix.hint}${state.name}`;
export const intervalTimer = (state: ResourceState, key: string): string =>
  `${timerPrefix.interval}${state.name}/${key}`;

/** Parses an LRM timer id. Returns undefined for any other id. */
export function readTimer(
  id: string,
):
  | { readonly type: 'delay'; readonly resource: string }
  | { readonly type: 'hint'; readonly resource: string }
  | { readonly type: 'interval'; readonly resource: string; readonly key: string }
  | undefined {
  if (id.startsWith(timerPrefix.delay)) return { type: 'delay', resource: id.slice(timerPrefix.delay.length) };
  if (id.startsWith(timerPrefix.hint)) return { type: 'hint', resource: id.slice(timerPrefix.hint.length) };
  if (!id.startsWith(timerPrefix.interval)) return undefined;
  // Resource names may contain a slash, but operation names never do.
  const slash = id.lastIndexOf('/');
  return { type: 'interval', resource: id.slice(timerPrefix.interval.length, slash), key: id.slice(slash + 1) };
}

export const recurringKey = (operation: string, intervalMs: number): string => `${operation}_${intervalMs}`;

/**
 * The resource's history as it appears in the status section, with pending operations hiding the results that they will
 * replace.
 */
export function historyOf(state: ResourceState): ResourceHistory {
  const byId = new Map([...state.records, ...state.pending]);
  return { id: state.name, agent: state.agent, operations: [...byId.values()] };
}

export function savedForm(state: ResourceState, callId: number): SavedResource {
  const { current } = state;
  return {
    resource: state.name,
    agent: state.agent,
    records: [...state.records.values()],
    recurring: [...state.recurring.values()].map(({ request }) => request),
    ...(state.startedWith === undefined ? {} : { startedWith: state.startedWith }),
    ...(current?.phase.type === 'running'
      ? { inFlight: { request: current.run, processId: current.phase.processId, callId: current.callId } }
      : {}),
    callId,
    ...(state.mark === undefined ? {} : { mark: state.mark }),
    ...(state.usualStartMs === undefined ? {} : { usualStartMs: state.usualStartMs }),
  };
}
