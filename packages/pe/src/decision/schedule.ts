/**
 * The policy engine's pipeline. Each stage is a pure function of the earlier stages' results, and the only external
 * inputs are `cib` and `now`.
 *
 * 1. `readClusterState` reads nodes and instances (`read-configuration/`), then their state and its demands
 * (`read-status/`).
 * 2. `readConstraints` resolves sets, tags and rules in all constraints (`constraints/`).
 * 3. `assign` chooses a node and role for each instance (`placement/`).
 * 4. `planActions` drafts the actions (`actions/`), then orders them and drops optional and unrunnable ones (`graph/`).
 *
 * `summarize.ts` and `explain.ts` describe the result for operators.
 *
 * A stage keeps per-node and per-instance data in its own array, indexed by `index`, or in a Map. The cluster state is
 * never modified, so that "before" and "after" can be compared and a decision can be explained from its inputs.
 */
import type { Cib } from '@systole/cib';
import { planActions, type Planned } from '../actions/plan-actions.ts';
import { assign } from '../placement/assign.ts';
import type { Placement } from '../placement/placement.ts';
import type { Constraints } from '../constraints/constraint.ts';
import { readConstraints } from '../constraints/read-constraints.ts';
import type { Message, Recheck, ClusterState } from '../cluster-state/cluster-state.ts';
import { earlier } from '../cluster-state/cluster-state.ts';
import { readClusterState } from '../read-status/read-cluster-state.ts';
import type { Transition } from '../graph/transition.ts';

export interface ScheduleOptions {
  /** Milliseconds since the Unix epoch. */
  readonly now: number;
  /** Time zone for dates in rules. Default: UTC. */
  readonly timeZone?: string;
  /** Record the source of each score for `explain()`. Costs time and memory. */
  readonly explains?: boolean;
  /**
   * Secrets in the CIB may have been masked, as in stored inputs. Digests of secret parameters are then not compared.
   */
  readonly mayBeMasked?: boolean;
}

/**
 * The results of all stages. `transition` is plain data; the other fields are linked objects that cannot be serialized.
 */
export interface Decision {
  readonly transition: Transition;
  readonly clusterState: ClusterState;
  readonly constraints: Constraints;
  readonly placement: Placement;
  readonly planned: Planned;
  /** Errors and warnings about the configuration, for the operator. */
  readonly messages: readonly Message[];
  /** When the decision may change through the passage of time alone; absent if never. */
  readonly recheck?: Recheck;
}

/** A pure function: the same CIB and time always produce a byte-identical decision. */
export function schedule(cib: Cib, options: ScheduleOptions): Decision {
  const { now, timeZone, explains = false, mayBeMasked = false } = options;
  const clusterState = readClusterState(cib, now, timeZone === undefined ? {} : { timeZone });
  const constraints = readConstraints(clusterState);
  const placement = assign(clusterState, constraints, { explains });
  const planned = planActions(clusterState, constraints, placement, { mayBeMasked });
  const recheck = earlier(earlier(clusterState.recheck, constraints.recheck), placement.recheck);
  const cycles = planned.cycles.map((keys): Message => {
    return {
      level: 'error',
      text: `ordering cycle: these actions wait for each other, so their order is not enforced: ${keys.join(', ')}`,
    };
  });
  return {
    transition: planned.transition,
    clusterState,
    constraints,
    placement,
    planned,
    messages: [...clusterState.messages, ...constraints.messages, ...placement.messages, ...cycles],
    ...(recheck === undefined ? {} : { recheck }),
  };
}
