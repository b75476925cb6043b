/**
 * The policy engine's output: a graph of actions that takes the cluster from its current state to the desired one. The
 * transition engine executes it and the shell displays it. Field names follow the `systole-simulate/1` format.
 */
import { md5, type Unmanaged } from '@systole/cib';

export interface Transition {
  readonly settings: TransitionSettings;
  readonly actions: readonly TransitionAction[];
  /** Pairs of indexes into `actions`: the first must complete before the second may start. Acyclic. */
  readonly orderings: readonly (readonly [number, number])[];
  /** Only while operations are pending. */
  readonly pending?: readonly PendingDependents[];
  /** More work follows from this transition's stops, and can be planned only after them. */
  readonly isProvisional?: true;
  /** The results of this transition decide which instances are serving or may be promoted, which calls for another plan. */
  readonly needsFollowUp?: true;
  /** The tests of hot standby instances, which time out at `recheckBy`. The cluster is not idle during them. */
  readonly watches?: readonly Watch[];
  /** The resources for which the recovery search reached its work limit. `recheckBy` asks for another run. */
  readonly unfinished?: readonly string[];
  /** Absent if everything is managed. The DC has a resource probed again when it leaves this list. */
  readonly unmanaged?: Unmanaged;
}

/** The instance of a hot standby on `next` is updated when a test of the one on `node` has ended. For the last instance, both are the same. */
export interface Watch {
  /** The name of the test. */
  readonly awaits: string;
  readonly resource: string;
  readonly node: string;
  readonly next: string;
}

/** An operation that was already in flight when the transition was planned, and the actions that must wait for it. */
export interface PendingDependents {
  /** The resource's name in the operation history. */
  readonly resource: string;
  readonly node: string;
  /** The configured timeout of the pending operation. */
  readonly timeoutMs: number;
  /** The resource has a health check, for which the operation may be waiting. */
  readonly hasHealthCheck?: true;
  /** Indexes of the actions that depend on it directly. */
  readonly actions: readonly number[];
}

export interface TransitionSettings {
  readonly clusterDelayMs: number;
  readonly fencingTimeoutMs: number;
  /** Maximum number of concurrent actions; 0 or less means no limit. */
  readonly batchLimit: number;
  /** Maximum number of concurrent agent operations per node; absent means no limit. */
  readonly nodeActionLimit?: number;
  /** Maximum number of concurrent live migrations per node; -1 means no limit. */
  readonly migrationLimit: number;
  /** The amount that a failed stop or start adds to the fail count: INFINITY or 1. */
  readonly failedStopOffset: number;
  readonly failedStartOffset: number;
  /** When to recompute because a failure expires or a date rule changes, in seconds since the Unix epoch. */
  readonly recheckBy?: number;
}

type ActionKind =
  /** An operation of a resource agent. */
  | 'rsc'
  /** Fencing or unfencing a node. */
  | 'fence'
  /** An action of the cluster manager itself: `do_shutdown` or `clear_failcount`. */
  | 'cluster'
  /** Executes nothing and only orders other actions. */
  | 'pseudo';

export interface TransitionAction {
  readonly kind: ActionKind;
  /** `start`, `stop`, `monitor`, `promote`, …; `reboot`, `off`, `on`; `do_shutdown`, …; `running`, `stopped`, … */
  readonly operation: string;
  /** `RESOURCE_OPERATION_INTERVAL`, using the resource's name in the history. */
  readonly key: string;
  /** The node that runs the action or, for fencing, the target. Absent for pseudo-actions. */
  readonly node?: string;
  readonly nodeId?: string;
  /** The cluster member that relays the action to a remote or guest node. */
  readonly via?: string;
  /** The resource's configured id (`resource`) and, for a clone instance, the instance name (`instance`). */
  readonly resource?: string;
  readonly instance?: string;
  readonly instanceKey?: string;
  /** `class:provider:type`. */
  readonly agent?: string;
  readonly intervalMs?: number;
  readonly timeoutMs?: number;
  /**
   * On starts, probes and `migrate_from`: the stop timeout, in case the resource is no longer configured when it is
   * stopped.
   */
  readonly stopTimeoutMs?: number;
  /** The exit code that means success: 0, 7 (not running) for probes, or 8 for monitors of the promoted role. */
  readonly expectedExitCode?: number;
  readonly role?: string;
  /** When a limit makes actions wait, higher priorities run first. */
  readonly priority?: number;
  /** The fencing of a guest node, implied by the recovery of its launcher. */
  readonly isImplied?: boolean;
  /** The fenced node runs resources that are blocked or in maintenance. Only a new plan can recover them. */
  readonly releasesResources?: boolean;
  /** The transition continues even if this action fails. */
  readonly canFail?: boolean;
  /** Source and target node of a live migration. */
  readonly source?: string;
  readonly target?: string;
  /** Ids of nodes that this action takes down. */
  readonly downed?: readonly string[];
  /** The new maintenance state to send to each remote node, by node id. */
  readonly maintenance?: Readonly<Record<string, boolean>>;
  /** The resource stays locked to this node. The value is the lock time in seconds since the Unix epoch. */
  readonly shutdownLock?: number;
  /** The agent's parameters, by name. */
  readonly parameters: Readonly<Record<string, string>>;
  /**
   * The resource's parameters alone. Present if the operation has its own parameters, which may differ from those used
   * for the start.
   */
  readonly resourceParameters?: Readonly<Record<string, string>>;
  /** Meta attributes of the resource and operation, without the `CRM_meta_` prefix. */
  readonly meta: Readonly<Record<string, string>>;
  /** Why this action is in the graph, as operator text. */
  readonly reason?: string;
}

/**
 * The meta attributes that the executor passes to the agent: `meta` plus those with dedicated action fields. The
 * executor itself adds the ones common to all operations, such as the timeout.
 */
export function executorMeta(action: TransitionAction): Readonly<Record<string, string>> {
  const { role, source, target, expectedExitCode } = action;
  return {
    ...action.meta,
    ...(role === undefined ? {} : { role }),
    ...(source === undefined ? {} : { migrate_source: source }),
    ...(target === undefined ? {} : { migrate_target: target }),
    ...(expectedExitCode === undefined ? {} : { op_target_rc: String(expectedExitCode) }),
  };
}

/** A hash of the settings, actions and orderings, for checking that a recomputed decision is identical. */
export const transitionDigest = ({ settings, actions, orderings }: Transition): string =>
  md5(JSON.stringify([settings, actions, orderings]));
