/** Explains each action of an instance: what it is for, what caused it, and what it waits for. */
import type { ResourceNames } from '@systole/cib';
import type { Transition, TransitionAction } from '../graph/transition.ts';
import { describeCause } from '../observe/cause.ts';
import type { Instance, PrimitiveInstance } from '../observe/cluster-state.ts';
import type { Outcome, Verdict } from '../plan/decide/outcomes.ts';
import { whyLeaving } from '../plan/steps/lifecycle.ts';
import type { ResourceStep } from '../plan/steps/step.ts';
import type { Decision } from '../schedule.ts';

export interface ActionExplanation {
  readonly key: string;
  readonly operation: string;
  readonly node?: string;
  readonly sentence: string;
  /** The nearest real predecessors, such as `db_start_0 on n1`. */
  readonly waitsFor: readonly string[];
  /** The same in words, if they belong to services: `start of db on n1`. */
  readonly after: readonly string[];
}

interface Index {
  readonly actionsOf: ReadonlyMap<Instance | undefined, readonly number[]>;
  readonly incoming: ReadonlyMap<number, Transition['orderings']>;
}

/** Callers may explain every resource of a decision. */
const indexes = new WeakMap<Decision, Index>();

export function explainActions(
  decision: Decision,
  instance: PrimitiveInstance,
  names: ResourceNames,
): readonly ActionExplanation[] {
  const { plan, transition } = decision;
  const index = indexes.get(decision) ?? {
    actionsOf: Map.groupBy(plan.steps.keys(), (at) => plan.steps[at]?.instance),
    incoming: Map.groupBy(transition.orderings, ([, then]) => then),
  };
  indexes.set(decision, index);
  return (index.actionsOf.get(instance) ?? []).flatMap((at) => {
    const [step, action] = [plan.steps[at], transition.actions[at]];
    if (step?.instance === undefined || action === undefined || action.kind === 'pseudo') return [];
    const sentence = sentenceOf(step, plan.outcomeOf(instance), names);
    const before = predecessors(transition, index, at);
    return {
      key: action.key,
      operation: action.operation,
      node: step.node.name,
      sentence,
      waitsFor: before.map(({ key, node }) => `${key} on ${node}`),
      after: before.map(({ key, node, operation, resource = '' }) =>
        names.isOfService(resource)
          ? `${names.operation(resource, operation)} of ${names.of(resource)} on ${node}`
          : `${key} on ${node}`,
      ),
    };
  });
}

function predecessors({ actions }: Transition, { incoming }: Index, start: number): readonly TransitionAction[] {
  const found: TransitionAction[] = [];
  const visited = new Set([start]);
  for (const at of visited) {
    const action = actions[at];
    if (at !== start && action?.node !== undefined) found.push(action);
    else for (const [first] of incoming.get(at) ?? []) visited.add(first);
  }
  return found;
}

const because = (verdict: Verdict | undefined, names: ResourceNames): string =>
  verdict === undefined || ['placement', 'unpromoted', 'failure', 'fencing'].includes(verdict.cause.type)
    ? ''
    : `, because ${describeCause(verdict.cause, names)}`;

function sentenceOf({ task, node, reason, recurring }: ResourceStep, outcome: Outcome, names: ResourceNames): string {
  const { name } = node;
  const isCopy = outcome.migratesFrom === undefined && outcome.instance.activeNodes.includes(node);
  switch (task) {
    case 'probe':
      return `its state on ${name} is unknown: probe it before starting it anywhere`;
    case 'monitor':
      return `monitor it on ${name} every ${(recurring?.intervalMs ?? 0) / 1000}s`;
    case 'start':
      return `it should run on ${name}${because(outcome.start, names)}`;
    case 'stop':
      return `stopped on ${name}: ${isCopy && outcome.stop !== undefined ? whyLeaving(outcome, outcome.stop, node, names) : reason}`;
    case 'promote':
      return `it should be promoted on ${name}${because(outcome.promote, names)}`;
    case 'demote':
      return `it must not stay promoted on ${name}${because(outcome.demote, names)}`;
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
