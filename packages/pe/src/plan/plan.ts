/** The planning stage: decides what happens to each instance and node, lists the steps, and orders them. */
import type { Transition } from '../graph/transition.ts';
import type { Message } from '../observe/cluster-state.ts';
import { actionsOf } from './actions.ts';
import { decide, type Outcomes } from './decide/outcomes.ts';
import type { Situation } from './decide/situation.ts';
import { pendingDependents } from './pending.ts';
import { sequence } from './sequence/sequence.ts';
import { listSteps } from './steps/list-steps.ts';
import type { Step } from './steps/step.ts';

export interface Plan extends Outcomes {
  /** `steps[i]` is what `graph.actions[i]` performs. */
  readonly steps: readonly Step[];
  readonly graph: Omit<Transition, 'settings'>;
  readonly messages: readonly Message[];
}

export function planTransition(situation: Situation): Plan {
  const decisions = decide(situation);
  const listed = listSteps(decisions);
  const { steps, orderings, messages, disordered } = sequence(decisions, listed);
  // A live migration starts before it stops. If the orders do not allow that, the resource stops and starts instead.
  const unmigratable = disordered.flatMap((step) => (step.task === 'migrate_to' ? step.instance : []));
  if (unmigratable.length > 0)
    return planTransition({ ...situation, unmigratable: [...(situation.unmigratable ?? []), ...unmigratable] });
  const actions = actionsOf(decisions, listed, steps);
  const pending = pendingDependents(decisions, listed, steps);
  const { accessOf, outcomeOf } = decisions;
  return {
    ...situation,
    accessOf,
    outcomeOf,
    steps,
    messages,
    graph: { actions, orderings, ...(pending.length > 0 && { pending }) },
  };
}
