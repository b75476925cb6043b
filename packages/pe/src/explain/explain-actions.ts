/** Explains each action of an instance: what it is for, what caused it, and what it waits for. */
import type { Transition } from '../graph/transition.ts';
import type { Instance, PrimitiveInstance } from '../observe/cluster-state.ts';
import { describeCause } from '../plan/decide/cause.ts';
import type { Outcome, Verdict } from '../plan/decide/outcomes.ts';
import type { ResourceStep } from '../plan/steps/step.ts';
import type { Decision } from '../schedule.ts';

export interface ActionExplanation {
  readonly key: string;
  readonly operation: string;
  readonly node?: string;
  readonly sentence: string;
  /** The nearest real predecessors, such as `db_start_0 on n1`. */
  readonly waitsFor: readonly string[];
}

interface Index {
  readonly actionsOf: ReadonlyMap<Instance | undefined, readonly number[]>;
  readonly incoming: ReadonlyMap<number, Transition['orderings']>;
}

/** Callers may explain every resource of a decision. */
const indexes = new WeakMap<Decision, Index>();

export function explainActions(decision: Decision, instance: PrimitiveInstance): readonly ActionExplanation[] {
  const { plan, transition } = decision;
  const index = indexes.get(decision) ?? {
    actionsOf: Map.groupBy(plan.steps.keys(), (at) => plan.steps[at]?.instance),
    incoming: Map.groupBy(transition.orderings, ([, then]) => then),
  };
  indexes.set(decision, index);
  return (index.actionsOf.get(instance) ?? []).flatMap((at) => {
    const [step, action] = [plan.steps[at], transition.actions[at]];
    if (step?.instance === undefined || action === undefined || action.kind === 'pseudo') return [];
    const sentence = sentenceOf(step, plan.outcomeOf(instance));
    return {
      key: action.key,
      operation: action.operation,
      node: step.node.name,
      sentence,
      waitsFor: predecessors(transition, index, at),
    };
  });
}

function predecessors({ actions }: Transition, { incoming }: Index, start: number): readonly string[] {
  const found: string[] = [];
  const visited = new Set([start]);
  for (const at of visited) {
    const action = actions[at];
    if (at !== start && action?.node !== undefined) found.push(`${action.key} on ${action.node}`);
    else for (const [first] of incoming.get(at) ?? []) visited.add(first);
  }
  return found;
}

const because = (verdict: Verdict | undefined): string =>
  verdict === undefined || ['placement', 'unpromoted', 'failure', 'fencing'].includes(verdict.cause.type)
    ? ''
    : `, because ${describeCause(verdict.cause)}`;

function sentenceOf({ task, node: { name }, reason, recurring }: ResourceStep, outcome: Outcome): string {
  switch (task) {
    case 'probe':
      return `its state on ${name} is unknown: probe it before starting it anywhere`;
    case 'monitor':
      return `monitor it on ${name} every ${(recurring?.intervalMs ?? 0) / 1000}s`;
    case 'start':
      return `it should run on ${name}${because(outcome.start)}`;
    case 'stop':
      return `stopped on ${name}: ${reason}`;
    case 'promote':
      return `it should be promoted on ${name}${because(outcome.promote)}`;
    case 'demote':
      return `it must not stay promoted on ${name}${because(outcome.demote)}`;
    case 'migrate_to':
      return `it migrates live from ${name} to ${outcome.target?.name}`;
    case 'migrate_from':
      return `${name} takes it over from ${outcome.migratesFrom?.name}`;
    case 'notify':
      return 'its clone has notify=true';
    case 'cancel':
      return 'this monitor no longer matches its role or configuration';
    case 'reload-agent':
      return 'its parameters have changed and can be reloaded without a restart';
    case 'clear_failcount':
      return `its failures on ${name} no longer count`;
    case 'delete':
      return `its operation history on ${name} is no longer needed`;
  }
}
