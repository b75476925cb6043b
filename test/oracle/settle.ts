/** Executes plans as the DC does: until nothing is left to do, and again whenever the last plan asked for that. */
import type { Decision, TransitionAction } from '@systole/pe';
import { PaperCluster } from './cluster.ts';

/** Each failed start, and each promotion score that an agent publishes, costs a transition. */
const TRANSITIONS_MAX = 24;

export interface Observer {
  /** Sees each decision before it is executed. */
  readonly planned?: (decision: Decision) => void;
  readonly executing?: (action: TransitionAction) => void;
}

/** Returns the last decision, which has actions only if the cluster never settles. */
export function settle(cluster: PaperCluster, { planned, executing }: Observer = {}): Decision {
  for (let round = 1; ; round++) {
    const decision = cluster.scenario.decide();
    planned?.(decision);
    const actions = PaperCluster.sequenceOf(decision);
    if (actions.length === 0 || round > TRANSITIONS_MAX) return decision;
    for (const action of actions) {
      executing?.(action);
      if (!cluster.execute(action)) break;
    }
  }
}

/** The engine runs only at the times that it has asked for, so a missing recheck shows as a missing retry. */
export function wait(cluster: PaperCluster, seconds: number, observer: Observer = {}): Decision {
  const { scenario } = cluster;
  let decision = settle(cluster, observer);
  const end = cluster.recordedUntil + seconds * 1000;
  for (;;) {
    const dueAt = (decision.recheck?.at ?? Infinity) * 1000;
    if (dueAt > end || PaperCluster.sequenceOf(decision).length > 0) return decision;
    scenario.now = Math.max(dueAt, cluster.recordedUntil);
    decision = settle(cluster, observer);
  }
}
