/** Last step of the action stage: converts the settled drafts into the transition to execute. */
import { type Recheck } from '../cluster-state/cluster-state.ts';
import type { Transition, TransitionAction, TransitionSettings } from './transition.ts';
import { INFINITY } from '@systole/cib';
import type { ActionDraft } from './plan-elements.ts';
import { withoutCycles } from './break-cycles.ts';
import { keysOf } from './action-keys.ts';
import type { ActionPlan } from './action-plan.ts';
import { forEachBefore, isInGraph, isWaitedFor } from './prune.ts';

export interface BuiltTransition {
  readonly transition: Transition;
  /** The draft of each transition action, at the same index. */
  readonly drafts: readonly ActionDraft[];
  /** The action keys in each ordering cycle that was found. */
  readonly cycles: readonly (readonly string[])[];
}

export function buildTransition(
  plan: ActionPlan,
  describe: (draft: ActionDraft) => TransitionAction,
  recheck: Recheck | undefined,
): BuiltTransition {
  const chosen = plan.drafts.filter((draft) => isInGraph(plan, draft));
  const { drafts, pairs, cycles } = withoutCycles(chosen, pairsOf(plan, chosen));
  return {
    transition: { settings: settings(plan, recheck), actions: drafts.map(describe), orderings: pairs },
    drafts,
    cycles: cycles.map((cycle) => cycle.map((draft) => keysOf(draft).key)),
  };
}

type Pair = readonly [number, number];

/** The orderings, as pairs of indexes into `chosen`. */
function pairsOf(plan: ActionPlan, chosen: readonly ActionDraft[]): readonly Pair[] {
  const indexOf = new Int32Array(plan.drafts.length).fill(-1);
  for (const [index, draft] of chosen.entries()) indexOf[draft.id] = index;
  const pairs: Pair[] = [];
  for (const [index, draft] of chosen.entries()) {
    forEachBefore(draft, (first, orderFlags) => {
      const before = indexOf[first.id] as number;
      if (before >= 0 && isWaitedFor(first, draft, orderFlags)) pairs.push([before, index]);
    });
  }
  return pairs;
}

function settings(plan: ActionPlan, recheck: Recheck | undefined): TransitionSettings {
  const { options } = plan.clusterState;
  return {
    clusterDelayMs: options.clusterDelayMs,
    fencingTimeoutMs: options.fencingTimeoutMs,
    batchLimit: options.batchLimit,
    ...(options.nodeActionLimit > 0 ? { nodeActionLimit: options.nodeActionLimit } : {}),
    migrationLimit: options.migrationLimit,
    failedStopOffset: INFINITY,
    failedStartOffset: options.isStartFailureFatal ? INFINITY : 1,
    ...(recheck === undefined ? {} : { recheckBy: recheck.at }),
  };
}
