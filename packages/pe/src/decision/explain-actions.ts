/** Explains why each action of a resource is in the transition, and what it waits for. */
import { describeNote } from '../actions/reason.ts';
import { isProbe } from '../config/operations.ts';
import type { PrimitiveInstance } from '../cluster-state/nodes-and-instances.ts';
import type { Decision } from './schedule.ts';
import type { TransitionAction } from '../graph/transition.ts';

export interface ActionExplanation {
  readonly key: string;
  readonly operation: string;
  readonly node?: string;
  readonly sentence: string;
  /** Keys of the actions that must complete first, excluding pseudo-actions. */
  readonly waitsFor: readonly string[];
}

export type Waits = (index: number) => readonly number[];

/**
 * Returns a lookup of the real actions that must complete before an action, following orderings through pseudo-actions.
 */
export function waitsFor({ transition }: Decision): Waits {
  const direct = new Map<number, number[]>();
  for (const [first, then] of transition.orderings) {
    const before = direct.get(then);
    if (before === undefined) direct.set(then, [first]);
    else before.push(first);
  }
  return (index: number): readonly number[] => {
    const seen = new Set<number>();
    const real = new Set<number>();
    const waiting = [...(direct.get(index) ?? [])];
    for (const at of waiting) {
      if (seen.has(at)) continue;
      seen.add(at);
      if (transition.actions[at]?.kind === 'pseudo') waiting.push(...(direct.get(at) ?? []));
      else real.add(at);
    }
    return [...real].toSorted((a, b) => a - b);
  };
}

export function actionsOf(decision: Decision, instance: PrimitiveInstance, waits: Waits): readonly ActionExplanation[] {
  const { transition, planned } = decision;
  const explained: ActionExplanation[] = [];
  for (const [index, action] of transition.actions.entries()) {
    if (action.kind === 'pseudo' || planned.drafts[index]?.subject?.of !== instance) continue;
    explained.push({
      key: action.key,
      operation: action.operation,
      ...(action.node === undefined ? {} : { node: action.node }),
      sentence: actionSentence(action, instance, describeNote(planned.drafts[index]?.reason)),
      waitsFor: waits(index).map((at) => describe(transition.actions[at])),
    });
  }
  return explained;
}

const describe = (action: TransitionAction | undefined): string =>
  action === undefined ? '' : `${action.key}${action.node === undefined ? '' : ` on ${action.node}`}`;

/** Describes an action's purpose and, if known, its cause. */
function actionSentence(action: TransitionAction, instance: PrimitiveInstance, note: string | undefined): string {
  const because = note === undefined ? '' : `, because ${note}`;
  const { operation, node = 'its node', intervalMs = 0 } = action;
  if (isProbe(operation, intervalMs)) {
    return instance.probedNodes.size > 0 && instance.activeNodes.some((one) => one.name === node)
      ? `check its state on ${node} again${because}`
      : `its state on ${node} is unknown: probe it before starting it anywhere${because}`;
  }
  switch (operation) {
    case 'monitor':
      return `monitor it on ${node} every ${intervalMs / 1000}s${because}`;
    case 'start':
      return `it should run on ${node}${because}`;
    case 'stop':
      return because === '' && action.reason !== undefined
        ? `stopped on ${node}: ${action.reason}`
        : `it must leave ${node} or restart there${because}`;
    case 'promote':
      return `it should be promoted on ${node}${because}`;
    case 'demote':
      return `it must not stay promoted on ${node}${because}`;
    case 'migrate_to':
      return `it migrates live from ${action.source} to ${action.target}${because}`;
    case 'migrate_from':
      return `${action.target} takes it over from ${action.source}${because}`;
    case 'notify':
      return `its clone has notify=true${because}`;
    case 'cancel':
      return `this monitor no longer matches its role or configuration${because}`;
    case 'reload-agent':
      return `its parameters have changed and can be reloaded without a restart${because}`;
    case 'clear_failcount':
      return `its failures on ${node} no longer count${because}`;
    case 'delete':
    case 'lrm_delete':
      return `its operation history on ${node} is no longer needed${because}`;
    default:
      return `${operation} on ${node}${because}`;
  }
}
